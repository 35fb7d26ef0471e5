"""Store the logo on each user's client reports. `web.reports` serves it at a secret URL."""

from uuid import UUID

from sqlalchemy import Engine

from ppcfetch.errors import NotAllowedNow, PreviewUnreadable
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.reports.logo_picture import MAX_LOGO_PIXELS, MAX_WEBP_PIXELS, LogoPicture, make_logo

MAX_LOGO_BYTES = 4 * 2**20
LOGO_RULE = _(
    "A logo is a PNG, JPEG, GIF or WebP file of up to {} MiB and {} megapixels (WebP: {})."
).format(MAX_LOGO_BYTES // 2**20, MAX_LOGO_PIXELS // 10**6, MAX_WEBP_PIXELS // 10**6)


class Logos:
    """The store of users' logos. Raises: DatabaseUnavailable from every method."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def replace(self, user_id: int, file: bytes) -> str | None:
        """Store an upload as the user's logo; return any warning. Raises: NotAllowedNow."""
        logo = _encode(file)
        query = t"""
            INSERT INTO logos (user_id, body) VALUES ({user_id}, {logo.body})
            ON CONFLICT (user_id) DO UPDATE
            SET body = excluded.body, secret = DEFAULT, uploaded_at = DEFAULT
        """
        with translate_db_errors(), self._engine.begin() as connection:
            run_sql(connection, query)
        return logo.advice or None

    def remove(self, user_id: int) -> None:
        """Delete a user's logo, if they have one."""
        with translate_db_errors(), self._engine.begin() as connection:
            run_sql(connection, t"DELETE FROM logos WHERE user_id = {user_id}")

    def secret_of(self, user_id: int) -> UUID | None:
        """Return the secret in the URL of a user's logo, if they have one."""
        query = t"SELECT secret FROM logos WHERE user_id = {user_id}"
        with translate_db_errors(), self._engine.connect() as connection:
            secret: UUID | None = run_sql(connection, query).scalar()
        return secret

    def find(self, secret: UUID) -> bytes | None:
        """Return a logo as WebP; None if it is gone, or while its account is disabled."""
        query = t"""
            SELECT body
            FROM logos
            JOIN users ON users.id = logos.user_id AND users.disabled_at IS NULL
            WHERE secret = {secret}
        """
        with translate_db_errors(), self._engine.connect() as connection:
            body: bytes | None = run_sql(connection, query).scalar()
        return body


def _encode(file: bytes) -> LogoPicture:
    """Return a logo on white, so that it looks the same on paper and in the dark theme."""
    if not file:
        raise NotAllowedNow(_("Choose the file with your logo."))
    if len(file) > MAX_LOGO_BYTES:
        raise NotAllowedNow(f"{_('That is too large.')} {LOGO_RULE}")
    try:
        return make_logo(file)
    except PreviewUnreadable as error:
        sentence = _("This file cannot be your logo. {} {}")
        raise NotAllowedNow(sentence.format(error, LOGO_RULE)) from None
