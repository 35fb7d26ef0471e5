"""Open a site that is closed after a restore, for `ppcfetch db dismiss-restore`.

Older data brings back the API keys, feed URLs, CSV links and webhooks that users had ended, and no
command can tell them from the others. So the operator must choose to revoke or to keep them all.
"""

from dataclasses import dataclass, field

from sqlalchemy import Connection

from ppcfetch.accounts.account_mail import release_held_mail
from ppcfetch.accounts.restore_notices import tell_users
from ppcfetch.accounts.revocation import RevokedSecrets, count_all_secrets, revoke_all_secrets
from ppcfetch.errors import NotAllowedNow
from ppcfetch.infrastructure.database.restored import AuditWriter, dismiss_restore_notice

_CHOICE_NEEDED = """\
the site stays closed, because it has {secrets}, and some may have been ended in the lost data.
Repeat the command with one of these options:
  --revoke  ends them all, so users must create new keys and links, and resume their webhooks
  --keep    lets them all work; use it if no data was lost, as after a planned move"""


@dataclass(frozen=True, slots=True)
class Reopening:
    """What `reopen_site` has done."""

    had_notice: bool
    was_closed: bool = False
    """False in a drill, whose notice closes nothing."""
    revoked: RevokedSecrets = field(default_factory=RevokedSecrets)


def reopen_site(connection: Connection, record: AuditWriter, *, revoke: bool | None) -> Reopening:
    """Dismiss the notice of a restore. If that opens the site, tell users, and `revoke` if true.

    Raises: NotAllowedNow if there are secrets and `revoke` is None; the caller must roll back.
    """
    notice = dismiss_restore_notice(connection, record)
    if notice is None or not notice.closes_site:
        return Reopening(had_notice=notice is not None)
    if revoke is None and (secrets := count_all_secrets(connection).list_counts()):
        raise NotAllowedNow(_CHOICE_NEEDED.format(secrets=secrets))
    revoked = revoke_all_secrets(connection) if revoke else RevokedSecrets()
    tell_users(connection, notice, has_revoked_secrets=bool(revoke))
    release_held_mail(connection, notice.restored_at)
    return Reopening(had_notice=True, was_closed=True, revoked=revoked)
