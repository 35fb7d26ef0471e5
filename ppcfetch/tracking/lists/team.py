"""Lists that are open to the team, and what ends when one closes or somebody leaves the team.

Only a member can open a list to the team, so that nobody outside it can choose which verdicts count
for somebody. Disabling an account detaches its alerts, which no longer search.
"""

from sqlalchemy import Connection, text

from ppcfetch.tracking.scope import editable_by, visible_to
from ppcfetch.verdicts.team import is_in_team

_IS_MEMBER = text(f"SELECT {is_in_team(':user')}")

# The row is locked so that nobody leaves the team while opening a list to it.
_LOCK_MEMBER = text("SELECT operator OR colleague FROM users WHERE id = :user FOR SHARE")

_HEIR = text("""
SELECT id FROM users WHERE id <> :user AND (operator OR colleague) AND disabled_at IS NULL
ORDER BY id LIMIT 1 FOR SHARE
""")

_TEAM_LISTS = text("SELECT id FROM lists WHERE for_team ORDER BY id FOR NO KEY UPDATE")

_HAND_OVER = text("""
WITH kept_watches AS (
    INSERT INTO list_watches (user_id, list_id, created_at)
    SELECT :heir, list_id, list_watches.created_at
    FROM list_watches JOIN lists ON lists.id = list_id AND lists.user_id = list_watches.user_id
    WHERE lists.user_id = :user AND for_team
    ON CONFLICT DO NOTHING
)
UPDATE lists SET user_id = :heir, name = CASE
    WHEN EXISTS (SELECT FROM lists own WHERE own.user_id = :heir AND own.name = lists.name)
    THEN left(lists.name, 90) || ' (' || left(CAST(gen_random_uuid() AS text), 6) || ')'
    ELSE lists.name
END
WHERE user_id = :user AND for_team
""")

_CLOSE_OWN = text("UPDATE lists SET for_team = false WHERE user_id = :user AND for_team")

# All of it ends for good: coming back into the team, or opening the list again, revives nothing.
# Reports can quote notes and findings, so they end even if the list is shared with everybody.
_END_ACCESS = text(f"""
WITH lost AS (
    SELECT users.id AS user_id, lists.id AS list_id,
        lists.id IN (SELECT id FROM ({visible_to("users.id")}) seen) AS is_visible
    FROM users, lists
    WHERE users.id = ANY(CAST(:users AS bigint[])) AND lists.id = ANY(CAST(:lists AS bigint[]))
        AND lists.id NOT IN (SELECT id FROM ({editable_by("users.id")}) edited)
), ended_reports AS (
    DELETE FROM reports WHERE (user_id, list_id) IN (SELECT user_id, list_id FROM lost)
), ended_choices AS (
    DELETE FROM report_choices WHERE (user_id, list_id) IN (SELECT user_id, list_id FROM lost)
), ended_addresses AS (
    DELETE FROM offer_links WHERE (user_id, list_id) IN (SELECT user_id, list_id FROM lost)
), ended_subscriptions AS (
    DELETE FROM subscriptions WHERE (user_id, list_id) IN (SELECT user_id, list_id FROM lost)
), ended_watches AS (
    DELETE FROM list_watches
    WHERE (user_id, list_id) IN (SELECT user_id, list_id FROM lost WHERE NOT is_visible)
)
DELETE FROM list_alerts USING brand_alerts
WHERE brand_alerts.id = alert_id AND (user_id, list_id) IN (SELECT user_id, list_id FROM lost)
""")

_MEMBERS = text("SELECT id FROM users WHERE operator OR colleague")


def is_member(connection: Connection, user_id: int, *, lock: bool = False) -> bool:
    """Return whether a person is in the team; with `lock` they stay there until the commit."""
    return bool(connection.scalar(_LOCK_MEMBER if lock else _IS_MEMBER, {"user": user_id}))


def hand_over_team_lists(connection: Connection, user_id: int) -> None:
    """Give a person's team lists to the team's oldest account. Without one, they are closed."""
    heir = connection.scalar(_HEIR, {"user": user_id})
    connection.execute(_CLOSE_OWN if heir is None else _HAND_OVER, {"user": user_id, "heir": heir})


def end_access_of(connection: Connection, user_id: int) -> None:
    """End the links, subscriptions and watches on team lists of somebody who has left the team."""
    lists = connection.scalars(_TEAM_LISTS).all()
    connection.execute(_END_ACCESS, {"users": [user_id], "lists": lists})


def end_access_to(connection: Connection, list_id: int) -> None:
    """End the team's links, subscriptions and watches on a list that was closed to it."""
    members = connection.scalars(_MEMBERS).all()
    connection.execute(_END_ACCESS, {"users": members, "lists": [list_id]})
