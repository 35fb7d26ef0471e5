"""A database cache that lets workers download each picture once, however many ads show it."""

from collections.abc import Callable
from hashlib import sha256
from threading import Lock

from sqlalchemy import Engine

from ppcfetch.ad_content.store import store_pictures
from ppcfetch.archive.content import Picture
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql


class PictureCache:
    """Stored pictures by their URL. Threads that want the same one wait for each other."""

    def __init__(self, database: Engine) -> None:
        self._database = database
        self._locks = [Lock() for _ in range(256)]

    def get(self, url: str, check: Callable[[], Picture]) -> Picture:
        """Return the stored picture, or fetch and store it. Raises: DatabaseUnavailable."""
        url_hash = sha256(url.encode(errors="replace")).digest()
        with self._locks[url_hash[0]]:
            picture_query = t"""
                SELECT body, width, height, hash, look
                FROM picture_addresses
                JOIN pictures ON pictures.hash = picture_addresses.picture
                WHERE address = {url_hash}
            """
            with translate_db_errors(), self._database.connect() as connection:
                row = run_sql(connection, picture_query).one_or_none()
            if row is not None:
                return Picture(*row)
            picture = check()
            with translate_db_errors(), self._database.begin() as connection:
                store_pictures(connection, [picture])
                remember_url = t"""
                    INSERT INTO picture_addresses (address, picture, look)
                    SELECT {url_hash}, hash, {picture.look} FROM pictures
                    WHERE hash = {picture.hash}
                    FOR KEY SHARE
                    ON CONFLICT (address) DO NOTHING
                """
                run_sql(connection, remember_url)
            return picture
