"""Describe what stops checks or e-mail until somebody acts, for the inbox and notifications."""

from collections.abc import Sequence

from sqlalchemy import Connection

from ppcfetch.archive.pace import read_pace
from ppcfetch.archive.postgres.quota import QuotaPause
from ppcfetch.formatting import _, format_moment
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.pauses import read_pause

_LASTING_HOLDS = frozenset({QuotaPause.KEY, QuotaPause.USED_UP, QuotaPause.SHARE_USED})
"""The lasting reasons why a provider's plan allows no searches. Others pass within the hour."""
_NEAR_RENEWAL_DAYS = 4
"""Using up the share this close to the renewal is expected. Late watches are still reported."""


def why_checks_stopped(connection: Connection, *, is_automatic: bool = True) -> str:
    """Return a sentence about a refused key, a used-up plan or a block, or an empty string."""
    pace = read_pace(connection, is_automatic=is_automatic)
    # `pace.block` is a refusal by the archive.
    is_near_renewal = pace.quota is not None and pace.quota.days_left <= _NEAR_RENEWAL_DAYS
    is_planned = pace.quota_pause is QuotaPause.SHARE_USED and is_near_renewal
    if pace.block or (pace.quota_pause in _LASTING_HOLDS and not is_planned):
        return pace.sentence
    return ""


def read_stoppages(
    connection: Connection, user_id: int | None, *, follows: bool = True, with_mail: bool = True
) -> Sequence[str]:
    """Return a sentence for each problem that affects a user, then one on who can fix it.

    `follows` is whether the user follows any domain. If not, only what stops look-ups is relevant.
    Without a user, the sentences suit an outsider: they mention nobody's mail or address.
    """
    current_faults = t"""
        SELECT
            ARRAY(
                SELECT name FROM alarms
                WHERE began_at IS NOT NULL AND ended_at IS NULL
                    AND name IN (
                        'stuck_interactive', 'stuck_bulk', 'redis_away', 'provider_refuses'
                    )
            ) AS alarms,
            (
                SELECT min(mail_failing_since) FROM subscriptions
                WHERE user_id = {user_id} AND next_at IS NOT NULL
            ) AS mail_failing_since
    """
    faults = run_sql(connection, current_faults, plan_once=True).one()
    reason = why_checks_stopped(connection, is_automatic=follows)
    sentences = []
    if reason:
        sentences.append(f"{_('Checks have stopped.')} {reason}")
    elif faults.alarms:
        sentences.append(_describe_alarms(connection, faults.alarms))
    if with_mail and faults.mail_failing_since:
        template = _("Your e-mail notifications have not been sent since {}: mail is not working.")
        sentences.append(template.format(format_moment(faults.mail_failing_since)))
    elif (
        reason and read_pace(connection, is_automatic=follows).quota_pause is QuotaPause.SHARE_USED
    ):
        return [*sentences, _("Fewer watches or a larger plan would help.")]
    if sentences:
        sentences.append(who_can_fix(connection, user_id))
    return sentences


def _describe_alarms(connection: Connection, alarms: Sequence[str]) -> str:
    """Say what delays checks. A pause without an end raises its pool's alarm, but is no fault."""
    pause_alarms = {f"stuck_{pool}" for pool in Pool if read_pause(connection, pool)}
    if pause_alarms.issuperset(alarms):
        return _("Checks are paused, so news may be missing.")
    return _("Checks are held up by a fault of this site, so news may be missing.")


def who_can_fix(connection: Connection, user_id: int | None) -> str:
    """Return a sentence that points a user, or with None an outsider, to the operators."""
    visible_operators = t"""
        SELECT id, email FROM users
        WHERE operator AND disabled_at IS NULL
            -- Anybody may be able to register, so only the team is shown the operators' addresses.
            AND EXISTS (SELECT FROM users WHERE id = {user_id} AND (operator OR colleague))
        ORDER BY id = {user_id} DESC, id
        LIMIT 3
    """
    operators = run_sql(connection, visible_operators).all()
    if not operators:
        return _("The operator of this site can fix that.")
    if operators[0].id == user_id:
        return _("You can fix that: “Operations” says how.")
    return _("An operator can fix that: {}.").format(", ".join(row.email for row in operators))
