"""Why checks or notifications have stopped until a person acts: for the inbox and notifications."""

from collections.abc import Sequence

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import read_pace
from ppcfetch.archive.postgres.quota import Hold
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.words import _, moment

_HOLDS = frozenset({Hold.KEY, Hold.USED_UP, Hold.SHARE_USED})
"""The other holds of a plan pass within the hour."""
_LAST_DAYS = 4
"""Of a period. A share that runs out by then was spent as planned; a late watch is still told."""

_STATE = planned_once("""
SELECT EXISTS (
    SELECT FROM alarms WHERE began_at IS NOT NULL AND ended_at IS NULL
        AND name IN ('stuck_interactive', 'stuck_bulk', 'redis_away', 'provider_refuses')
) AS is_stuck, (
    SELECT min(mail_failing_since) FROM subscriptions WHERE user_id = :user AND next_at IS NOT NULL
) AS mail_failing_since
""")

# Anybody may be able to register, so only the team is told the operators' addresses.
_OPERATORS = text("""
SELECT id, email FROM users
WHERE operator AND disabled_at IS NULL
    AND EXISTS (SELECT FROM users WHERE id = :user AND (operator OR colleague))
ORDER BY id = :user DESC, id LIMIT 3
""")


def why_checks_stopped(connection: Connection, *, is_automatic: bool = True) -> str:
    """Return a sentence about a refused key, a used-up plan or a block, or an empty string."""
    pace = read_pace(connection, is_automatic=is_automatic)
    is_near_renewal = pace.quota is not None and pace.quota.days_left <= _LAST_DAYS
    is_planned = pace.hold is Hold.SHARE_USED and is_near_renewal
    return pace.sentence if pace.block or (pace.hold in _HOLDS and not is_planned) else ""


def read_stoppages(
    connection: Connection, user_id: int, *, follows: bool = True, with_mail: bool = True
) -> Sequence[str]:
    """Return a sentence for each stoppage that affects a person, then one on who can fix it.

    Somebody who `follows` nothing is only affected by what stops look-ups as well.
    """
    state, found = connection.execute(_STATE, {"user": user_id}).one(), []
    if why := why_checks_stopped(connection, is_automatic=follows):
        found.append(f"{_('Checks have stopped.')} {why}")
    elif state.is_stuck:
        found.append(_("Checks are held up by a fault of this site, so news may be missing."))
    if with_mail and state.mail_failing_since:
        sentence = _("Your e-mail notifications have not been sent since {}: mail is not working.")
        found.append(sentence.format(moment(state.mail_failing_since)))
    elif why and read_pace(connection, is_automatic=follows).hold is Hold.SHARE_USED:
        return [*found, _("Fewer watches or a larger plan would help.")]
    return [*found, who_can_fix(connection, user_id)] if found else []


def who_can_fix(connection: Connection, user_id: int) -> str:
    """Return a sentence that points a person to the operators."""
    operators = connection.execute(_OPERATORS, {"user": user_id}).all()
    if not operators:
        return _("The operator of this site can fix that.")
    if operators[0].id == user_id:
        return _("You can fix that: “Operations” says how.")
    return _("An operator can fix that: {}.").format(", ".join(one.email for one in operators))
