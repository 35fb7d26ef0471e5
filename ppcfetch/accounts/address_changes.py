"""Changes of an account's e-mail address: the new address confirms, and the old one is told.

The mail goes through the queue of `account_mail`, so a request takes the same time whether the
new address has an account or not. A link works only for its signed-in requester, so the owner of
a mistyped address cannot take the account. If an invitation has not been accepted, the old address
may be a stranger's: it is told nothing, and the invitation goes to the new one.
"""

from sqlalchemy import Connection, Engine, exc, text

from ppcfetch.accounts.administration import user_target
from ppcfetch.accounts.links import LIFE, LinkExpired
from ppcfetch.accounts.passwords import NO_PASSWORD
from ppcfetch.accounts.tokens import new_token, token_hash
from ppcfetch.accounts.users import AddressTaken, EmailAddress, User
from ppcfetch.infrastructure.audit import Action, OperatorAction, note
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.words import _, duration

_CONFIRM_SUBJECT = _("Confirm your new address for ppcfetch")
_CONFIRM_TEXT = _("""\
Somebody, probably you, asked to use this address for their ppcfetch account. To confirm, open:

{link}

The link works once, within {time}. If it was not you, ignore this message.
""")
_NOTICE_SUBJECT = _("The address of your ppcfetch account has changed")
_NOTICE_TEXT = _("""\
Your account at {site} now has the address {new}, and {old} gets no more mail from it.

If you did not want this, tell the operators of the site at once.
""")

_LOCK_USER = text("SELECT email FROM users WHERE id = :user FOR UPDATE")
_CANCEL = text("DELETE FROM address_changes WHERE user_id = :user AND NOT is_done")
_ADD = text("""
WITH change AS (
    INSERT INTO address_changes (user_id, old_email, new_email, is_done)
    VALUES (:user, :old, :new, :is_done) RETURNING id
)
INSERT INTO account_mail (change_id, is_new) SELECT id, false FROM change
""")
_READ = text("SELECT * FROM address_changes WHERE id = :id")
_IS_TAKEN = text("""
SELECT EXISTS (SELECT FROM users WHERE email = ANY(CAST(:spellings AS text[])) AND id <> :user)
""")
_SET_LINK = text("""
UPDATE address_changes
SET token_hash = :token_hash, expires_at = clock_timestamp() + CAST(:life AS interval)
WHERE id = :id
""").bindparams(life=LIFE)
_BY_LINK = text("""
SELECT new_email FROM address_changes
WHERE token_hash = :token_hash AND user_id = :user AND expires_at > clock_timestamp()
""")
_MOVE = text("""
WITH links AS (DELETE FROM password_links WHERE user_id = :user)
UPDATE users SET email = :new WHERE id = :user
""")
_INVITE_AGAIN = text("""
WITH invited AS (
    UPDATE users SET invitation_error = NULL
    WHERE id = :user AND password_hash = ANY(:unused) RETURNING email
), unsent AS (
    DELETE FROM account_mail WHERE email IN (SELECT email FROM invited) AND email <> :new
)
INSERT INTO account_mail (email, is_new, is_invitation) SELECT :new, false, true FROM invited
ON CONFLICT (email) DO UPDATE SET is_invitation = true, created_at = now(), due_at = now()
""").bindparams(unused=[*NO_PASSWORD])
_FORGET = text("""
DELETE FROM address_changes WHERE expires_at <= now()
    AND NOT EXISTS (SELECT FROM account_mail WHERE change_id = address_changes.id)
""")


class AddressChanges:
    """Changes of address in PostgreSQL. The engine needs the rights of the site."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def request(self, user_id: int, new: EmailAddress) -> None:
        """Queue a confirmation link to the new address, in place of any earlier request."""
        with translated(), self._engine.begin() as connection:
            _replace_change(connection, user_id, new, is_done=False)

    def new_address(self, user_id: int, token: str) -> EmailAddress:
        """Return the address that a user's link confirms. Raises: LinkExpired."""
        with translated(), self._engine.connect() as connection:
            return _by_link(connection, user_id, token)

    def confirm(self, user_id: int, token: str) -> None:
        """Use up a link and change the address. Raises: LinkExpired, AddressTaken."""
        action = OperatorAction(user_target(user_id), Action.CHANGE_ADDRESS)
        with translated(), self._engine.begin() as connection:
            connection.execute(_LOCK_USER, {"user": user_id})
            _move(connection, user_id, _by_link(connection, user_id, token), action)

    def change(self, user: User, new: EmailAddress, action: OperatorAction) -> None:
        """Change an address for an operator, without a confirmation. Raises: AddressTaken."""
        with translated(), self._engine.begin() as connection:
            _move(connection, user.id, new, action)

    def compose(self, change_id: int, site: str) -> tuple[str, str, str, str | None] | None:
        """Return recipient, subject, text and link of a change's mail; None if it gets none."""
        with translated(), self._engine.begin() as connection:
            change = connection.execute(_READ, {"id": change_id}).one_or_none()
            if change is None:
                return None
            old, new = change.old_email, change.new_email
            if change.is_done:
                return old, _NOTICE_SUBJECT, _NOTICE_TEXT.format(site=site, old=old, new=new), None
            # The row looks the same for a taken address, because its requester can download it.
            token = new_token()
            connection.execute(_SET_LINK, {"id": change_id, "token_hash": token_hash(token)})
            if _is_taken(connection, change.user_id, EmailAddress(new)):
                return None
        link = f"{site}/account/address/{token}"
        return new, _CONFIRM_SUBJECT, _CONFIRM_TEXT.format(link=link, time=duration(LIFE)), link

    def forget_old(self) -> None:
        """Delete the changes that have neither a working link nor a waiting mail."""
        with translated(), self._engine.begin() as connection:
            connection.execute(_FORGET)


def _by_link(connection: Connection, user_id: int, token: str) -> EmailAddress:
    new = connection.scalar(_BY_LINK, {"token_hash": token_hash(token), "user": user_id})
    if new is None:
        raise LinkExpired(_("This link has expired, was used already, or is for another account."))
    return EmailAddress(new)


def _is_taken(connection: Connection, user_id: int, email: EmailAddress) -> bool:
    return bool(connection.scalar(_IS_TAKEN, {"spellings": email.spellings, "user": user_id}))


def _replace_change(
    connection: Connection, user_id: int, new: EmailAddress, *, is_done: bool
) -> None:
    """Cancel a user's unconfirmed change, and store another one with its mail."""
    old = connection.scalar(_LOCK_USER, {"user": user_id})
    connection.execute(_CANCEL, {"user": user_id})
    connection.execute(_ADD, {"user": user_id, "old": old, "new": new.text, "is_done": is_done})


def _move(connection: Connection, user_id: int, new: EmailAddress, action: OperatorAction) -> None:
    """Change the address, end the password links that went to the old one, and queue the mail."""
    taken = AddressTaken(_("{} already has an account.").format(new.text))
    if _is_taken(connection, user_id, new):
        raise taken
    if not connection.execute(_INVITE_AGAIN, {"user": user_id, "new": new.text}).rowcount:
        _replace_change(connection, user_id, new, is_done=True)
    try:
        connection.execute(_MOVE, {"user": user_id, "new": new.text})
    except exc.IntegrityError:  # somebody registered it at this very moment
        raise taken from None
    note(connection, action, user_target(user_id))
