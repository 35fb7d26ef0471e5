"""Request each picture once, however many ads and scripts show it."""

import re
from collections.abc import Callable
from hashlib import sha256
from threading import Lock

from sqlalchemy import Engine, text

from ppcfetch.archive.content import Picture
from ppcfetch.content.store import store_pictures
from ppcfetch.infrastructure.database.engine import translated

_MIRROR = re.compile(r"^https://i[1-9]\.ytimg\.com/")
"""Scripts name the same poster of a video on several hosts."""

_FIND = text("""
SELECT body, width, height, hash, look FROM picture_addresses JOIN pictures ON hash = picture
WHERE address = :address
""")

_NOTE = text("""
INSERT INTO picture_addresses (address, picture, look)
SELECT :address, hash, :look FROM pictures WHERE hash = :hash FOR KEY SHARE
ON CONFLICT (address) DO NOTHING
""")


class PictureCache:
    """Stored pictures by their URL. Threads that want the same one wait for each other."""

    def __init__(self, database: Engine) -> None:
        self._database = database
        self._locks = [Lock() for _ in range(256)]

    def get(self, url: str, fetch: Callable[[], Picture]) -> Picture:
        """Return the stored picture, or fetch and store it. Raises: DatabaseUnavailable."""
        url = _MIRROR.sub("https://i.ytimg.com/", url)
        address = sha256(url.encode(errors="replace")).digest()
        with self._locks[address[0]]:
            with translated(), self._database.connect() as connection:
                row = connection.execute(_FIND, {"address": address}).one_or_none()
            if row is not None:
                return Picture(*row)
            picture = fetch()
            with translated(), self._database.begin() as connection:
                store_pictures(connection, [picture])
                values = {"address": address, "hash": picture.hash, "look": picture.look}
                connection.execute(_NOTE, values)
            return picture
