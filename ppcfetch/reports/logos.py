"""The logo on a person's client reports. It is encoded again like the picture of an ad."""

from io import BytesIO
from uuid import UUID

from PIL import Image
from sqlalchemy import Engine, text

from ppcfetch.archive.preview.picture import MAX_PIXELS, save_picture
from ppcfetch.database.engine import translated
from ppcfetch.errors import NotAllowedNow, PreviewUnreadable
from ppcfetch.words import _

MAX_LOGO_BYTES = 2 * 2**20
"""Of the form that uploads one."""
LOGO_RULE = _("A logo is a PNG, JPEG, GIF or WebP file of up to {} MiB and {} megapixels.").format(
    MAX_LOGO_BYTES // 2**20, MAX_PIXELS // 10**6
)
_NEARLY_WHITE = 240

_STORE = text("""
INSERT INTO logos (user_id, body) VALUES (:user, :body)
ON CONFLICT (user_id) DO UPDATE SET body = excluded.body, secret = DEFAULT, uploaded_at = DEFAULT
""")
_REMOVE = text("DELETE FROM logos WHERE user_id = :user")
_OWN = text("SELECT secret FROM logos WHERE user_id = :user")
_FIND = text("""
SELECT body FROM logos JOIN users ON users.id = user_id AND disabled_at IS NULL
WHERE secret = :secret
""")


class Logos:
    """The logos of all people. Raises: DatabaseUnavailable from every method."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def replace(self, user_id: int, file: bytes) -> None:
        """Store what an uploaded file shows. Raises: NotAllowedNow, which says why not."""
        body = _encode(file)
        with translated(), self._engine.begin() as connection:
            connection.execute(_STORE, {"user": user_id, "body": body})

    def remove(self, user_id: int) -> None:
        """Delete a person's logo, if they have one."""
        with translated(), self._engine.begin() as connection:
            connection.execute(_REMOVE, {"user": user_id})

    def secret_of(self, user_id: int) -> UUID | None:
        """Return the secret in the address of a person's logo, if they have one."""
        with translated(), self._engine.connect() as connection:
            secret: UUID | None = connection.scalar(_OWN, {"user": user_id})
        return secret

    def find(self, secret: UUID) -> bytes | None:
        """Return a logo as WebP; None if it is gone, or while its account is disabled."""
        with translated(), self._engine.connect() as connection:
            body: bytes | None = connection.scalar(_FIND, {"secret": secret})
        return body


def _encode(file: bytes) -> bytes:
    """Return a logo on white, so that it looks the same on paper and in the dark theme."""
    if not file:
        raise NotAllowedNow(_("Choose the file with your logo."))
    if len(file) > MAX_LOGO_BYTES:
        raise NotAllowedNow(f"{_('That is too large.')} {LOGO_RULE}")
    try:
        body = save_picture(file, has_text=True).body
    except PreviewUnreadable as refusal:
        sentence = _("This file cannot be your logo. {} {}")
        raise NotAllowedNow(sentence.format(refusal, LOGO_RULE)) from None
    with Image.open(BytesIO(body)) as image:
        if min(image.convert("L").tobytes()) > _NEARLY_WHITE:
            raise NotAllowedNow(_("This logo cannot be seen on white paper. Choose a darker one."))
    return body
