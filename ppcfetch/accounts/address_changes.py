"""Change an account's e-mail address: the new address confirms, and the old one is notified.

The e-mails go through the queue in `account_mail`, so the response time does not reveal whether the
new address has an account. A confirmation link works only for the signed-in user who requested it,
so the owner of a mistyped address cannot take over the account.

If an invitation has not been accepted yet, the old address may belong to somebody unrelated. That
address is then not notified, and the invitation is sent again to the new address.
"""

from sqlalchemy import Connection, Engine, exc

from ppcfetch.accounts.administration import user_target
from ppcfetch.accounts.links import LINK_TTL, LinkExpired
from ppcfetch.accounts.passwords import NO_PASSWORD
from ppcfetch.accounts.tokens import new_token, token_hash
from ppcfetch.accounts.users import AddressTaken, EmailAddress, User
from ppcfetch.formatting import _, duration
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction, record_audit
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.queue.postgres.restart import restart_jobs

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


class AddressChanges:
    """Address changes in PostgreSQL. The engine needs the website's database privileges."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def request(self, user_id: int, new: EmailAddress) -> None:
        """Queue a confirmation link to the new address, in place of any earlier request."""
        with translate_db_errors(), self._engine.begin() as connection:
            _replace_change(connection, user_id, new, is_done=False)

    def new_address(self, user_id: int, token: str) -> EmailAddress:
        """Return the address that a user's link confirms. Raises: LinkExpired."""
        with translate_db_errors(), self._engine.connect() as connection:
            return _address_for_token(connection, user_id, token)

    def confirm(self, user_id: int, token: str) -> None:
        """Use up a link and change the address. Raises: LinkExpired, AddressTaken."""
        action = OperatorAction(user_target(user_id), AuditAction.CHANGE_ADDRESS)
        with translate_db_errors(), self._engine.begin() as connection:
            _lock_current_email(connection, user_id)
            new_email = _address_for_token(connection, user_id, token)
            _apply_change(connection, user_id, new_email, action)

    def change(self, user: User, new: EmailAddress, action: OperatorAction) -> None:
        """Change an address for an operator, without a confirmation. Raises: AddressTaken."""
        with translate_db_errors(), self._engine.begin() as connection:
            _apply_change(connection, user.id, new, action)

    def compose(self, change_id: int, site: str) -> tuple[str, str, str, str | None] | None:
        """Return a change's e-mail as (recipient, subject, text, link); None if none is due.

        A completed change gets a notice to the old address. A pending change gets a new
        confirmation link under the base URL `site`, unless the new address is taken.
        """
        with translate_db_errors(), self._engine.begin() as connection:
            query = t"SELECT * FROM address_changes WHERE id = {change_id}"
            change = run_sql(connection, query).one_or_none()
            if change is None:
                return None
            old, new = change.old_email, change.new_email
            if change.is_done:
                return old, _NOTICE_SUBJECT, _NOTICE_TEXT.format(site=site, old=old, new=new), None
            # Store a link even if the address is taken. Users can download their own data, so the
            # row must not reveal who has an account.
            token = new_token()
            store_link = t"""
                UPDATE address_changes
                SET token_hash = {token_hash(token)},
                    expires_at = clock_timestamp() + CAST({LINK_TTL} AS interval)
                WHERE id = {change_id}
            """
            run_sql(connection, store_link)
            if _is_taken(connection, change.user_id, EmailAddress(new)):
                return None
        link = f"{site}/account/address/{token}"
        return new, _CONFIRM_SUBJECT, _CONFIRM_TEXT.format(link=link, time=duration(LINK_TTL)), link

    def delete_expired(self) -> None:
        """Delete the changes that have neither a working link nor a waiting mail."""
        statement = t"""
            DELETE FROM address_changes
            WHERE expires_at <= now()
                AND NOT EXISTS (SELECT FROM account_mail WHERE change_id = address_changes.id)
        """
        with translate_db_errors(), self._engine.begin() as connection:
            run_sql(connection, statement)


def _lock_current_email(connection: Connection, user_id: int) -> str | None:
    query = t"SELECT email FROM users WHERE id = {user_id} FOR UPDATE"
    email: str | None = run_sql(connection, query).scalar()
    return email


def _address_for_token(connection: Connection, user_id: int, token: str) -> EmailAddress:
    query = t"""
        SELECT new_email FROM address_changes
        WHERE token_hash = {token_hash(token)}
            AND user_id = {user_id}
            AND expires_at > clock_timestamp()
    """
    new_email = run_sql(connection, query).scalar()
    if new_email is None:
        raise LinkExpired(_("This link has expired, was used already, or is for another account."))
    return EmailAddress(new_email)


def _is_taken(connection: Connection, user_id: int, email: EmailAddress) -> bool:
    query = t"""
        SELECT EXISTS (
            SELECT FROM users
            WHERE email = ANY(CAST({email.spellings} AS text[])) AND id <> {user_id}
        )
    """
    return bool(run_sql(connection, query).scalar())


def _replace_change(
    connection: Connection, user_id: int, new: EmailAddress, *, is_done: bool
) -> None:
    """Cancel a user's pending change, store the new change, and queue its e-mail."""
    old_email = _lock_current_email(connection, user_id)
    run_sql(connection, t"DELETE FROM address_changes WHERE user_id = {user_id} AND NOT is_done")
    insert_change_and_mail = t"""
        WITH change AS (
            INSERT INTO address_changes (user_id, old_email, new_email, is_done)
            VALUES ({user_id}, {old_email}, {new.text}, {is_done})
            RETURNING id
        )
        INSERT INTO account_mail (change_id, is_new) SELECT id, false FROM change
    """
    run_sql(connection, insert_change_and_mail)


def _redirect_invitation(connection: Connection, user_id: int, new_email: EmailAddress) -> bool:
    """Queue an open invitation for the new address. Return False if the account has a password."""
    statement = t"""
        WITH invited AS (
            UPDATE users SET invitation_error = NULL
            WHERE id = {user_id} AND password_hash = ANY({list(NO_PASSWORD)})
            RETURNING email
        ), unsent AS (
            -- Drop the e-mail that is queued for the old address.
            DELETE FROM account_mail
            WHERE email IN (SELECT email FROM invited) AND email <> {new_email.text}
        )
        INSERT INTO account_mail (email, is_new, is_invitation)
        SELECT {new_email.text}, false, true FROM invited
        ON CONFLICT (email) DO UPDATE SET is_invitation = true, created_at = now(), due_at = now()
    """
    return bool(run_sql(connection, statement).rowcount)


def _apply_change(
    connection: Connection, user_id: int, new_email: EmailAddress, action: OperatorAction
) -> None:
    """Change the address, revoke password links, and queue the notice or new invitation."""
    taken_error = AddressTaken(_("{} already has an account.").format(new_email.text))
    if _is_taken(connection, user_id, new_email):
        raise taken_error
    was_only_invited = _redirect_invitation(connection, user_id, new_email)
    if not was_only_invited:
        _replace_change(connection, user_id, new_email, is_done=True)  # Notifies the old address.
    set_email = t"""
        WITH links AS (DELETE FROM password_links WHERE user_id = {user_id})
        UPDATE users SET email = {new_email.text} WHERE id = {user_id}
    """
    try:
        run_sql(connection, set_email)
    except exc.IntegrityError:  # somebody registered it at this very moment
        raise taken_error from None
    # A notification that is being retried must not wait out the old address's delay.
    subjects = t"""
        SELECT 'message ' || id FROM subscriptions WHERE user_id = {user_id} AND channel = 'mail'
    """
    restart_jobs(connection, "message", subjects)
    record_audit(connection, action, user_target(user_id))
