"""Transfer team lists and revoke access, when a user leaves the team or a list is closed to it.

The team is all colleagues and operators; they can edit every domain list with `for_team`. Only a
member can set that flag, so that no outsider can choose whose verdicts on advertisers apply to a
user. A disabled account's brand alerts no longer search, so `attached_alerts` detaches them.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from sqlalchemy import Connection, text

from ppcfetch.followed import editable_lists_sql, visible_lists_sql
from ppcfetch.verdicts.store import copy_team_verdicts
from ppcfetch.verdicts.team import is_in_team, is_team_domain

_IS_MEMBER = text(f"SELECT {is_in_team(':user')}")

# The row is locked so that nobody leaves the team while opening a list to it.
_LOCK_MEMBER = text("SELECT operator OR colleague FROM users WHERE id = :user FOR SHARE")

_SELECT_NEW_OWNER = text("""
SELECT id FROM users WHERE id <> :user AND (operator OR colleague) AND disabled_at IS NULL
ORDER BY id LIMIT 1 FOR SHARE
""")

_LOCK_TEAM_LISTS = text("SELECT id FROM lists WHERE for_team ORDER BY id FOR NO KEY UPDATE")

# Gives a user's team lists, and the team's watches on them, to `:heir`. A name that the heir
# already uses gets a random suffix.
_TRANSFER_LISTS = text("""
WITH copied_watches AS (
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

_CLOSE_LISTS = text("UPDATE lists SET for_team = false WHERE user_id = :user AND for_team")

# Deletes what `:users` have set up on those `:lists` that they can no longer edit (`lost`). This is
# permanent: rejoining the team or reopening the list restores nothing. Reports can quote private
# notes and brand findings, so they are deleted even if the list is still shared with everybody.
_REVOKE_ACCESS = text(f"""
WITH lost AS (
    SELECT users.id AS user_id, lists.id AS list_id,
        lists.id IN (SELECT id FROM ({visible_lists_sql("users.id")}) seen) AS is_visible
    FROM users, lists
    WHERE users.id = ANY(CAST(:users AS bigint[])) AND lists.id = ANY(CAST(:lists AS bigint[]))
        AND lists.id NOT IN (SELECT id FROM ({editable_lists_sql("users.id")}) edited)
), ended_reports AS (
    DELETE FROM reports WHERE (user_id, list_id) IN (SELECT user_id, list_id FROM lost)
), ended_choices AS (
    DELETE FROM report_choices WHERE (user_id, list_id) IN (SELECT user_id, list_id FROM lost)
), ended_offer_links AS (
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

_SELECT_MEMBERS = text("SELECT id FROM users WHERE operator OR colleague")

# One row per member and domain in the member's own lists, on which the team's verdicts apply.
_SELECT_SHARED_DOMAINS = text(f"""
SELECT DISTINCT user_id, domain FROM lists JOIN list_domains ON list_id = lists.id
WHERE {is_in_team("lists.user_id")} AND domain IN (
    SELECT domain FROM list_domains JOIN lists ON lists.id = list_id
    WHERE for_team AND list_id = coalesce(CAST(:list AS bigint), list_id)  -- NULL matches all.
)
""")

# Those of the given pairs that are still in a list of the user, but without the team's verdicts.
_SELECT_UNSHARED_DOMAINS = text(f"""
SELECT owner_id, listed
FROM unnest(CAST(:users AS bigint[]), CAST(:domains AS text[])) AS pairs (owner_id, listed)
WHERE NOT ({is_in_team("owner_id")} AND {is_team_domain("listed")}) AND EXISTS (
    SELECT FROM lists JOIN list_domains ON list_id = lists.id
    WHERE user_id = owner_id AND domain = listed
)
""")

# The disabled members whose webhook gets a team list's news, unless somebody has replaced it.
_SELECT_STOPPED_WEBHOOK_AUTHORS = text(f"""
SELECT DISTINCT email FROM subscriptions stopped JOIN users author ON author.id = stopped.user_id
WHERE list_id = :list AND channel = 'webhook' AND next_at IS NOT NULL
    AND disabled_at IS NOT NULL AND (operator OR colleague)
    AND list_id IN (SELECT id FROM ({editable_lists_sql(":user")}) edited WHERE for_team)
    AND NOT EXISTS (
        SELECT FROM subscriptions other JOIN users ON users.id = other.user_id
        WHERE list_id = :list AND channel = 'webhook' AND users.disabled_at IS NULL
            AND (other.chosen_at > author.disabled_at OR other.address = stopped.address)
    )
ORDER BY email
""")


def read_stopped_webhook_authors(
    connection: Connection, list_id: int, user_id: int
) -> Sequence[str]:
    """Return the addresses of disabled members whose webhooks miss a list's news. For its team."""
    parameters = {"list": list_id, "user": user_id}
    return connection.scalars(_SELECT_STOPPED_WEBHOOK_AUTHORS, parameters).all()


def is_member(connection: Connection, user_id: int, *, lock: bool = False) -> bool:
    """Return whether a user is in the team. With `lock`, that cannot change until the commit."""
    return bool(connection.scalar(_LOCK_MEMBER if lock else _IS_MEMBER, {"user": user_id}))


@contextmanager
def keeping_team_verdicts(connection: Connection, list_id: int | None = None) -> Iterator[None]:
    """Let the owners of lists keep the team's verdicts that the block's change takes from them.

    The team's verdicts apply only to members, and only on the domains of the team's lists. Without
    a copy, closing a list would turn a client's own account back into a stranger, even in reports
    that were sent. Pass `list_id` if the block changes only that list.
    """
    shared = connection.execute(_SELECT_SHARED_DOMAINS, {"list": list_id}).all()
    yield
    if shared:
        users, domains = map(list, zip(*shared, strict=True))
        unshared = connection.execute(
            _SELECT_UNSHARED_DOMAINS, {"users": users, "domains": domains}
        )
        copy_team_verdicts(connection, [(user_id, domain) for user_id, domain in unshared])


def hand_over_team_lists(connection: Connection, user_id: int) -> None:
    """Give a user's team lists to the oldest other enabled member; without one, close them."""
    heir = connection.scalar(_SELECT_NEW_OWNER, {"user": user_id})
    connection.execute(
        _CLOSE_LISTS if heir is None else _TRANSFER_LISTS, {"user": user_id, "heir": heir}
    )


def revoke_member_access(connection: Connection, user_id: int) -> None:
    """Delete a former member's links, subscriptions and watches on team lists."""
    list_ids = connection.scalars(_LOCK_TEAM_LISTS).all()
    connection.execute(_REVOKE_ACCESS, {"users": [user_id], "lists": list_ids})


def revoke_team_access(connection: Connection, list_id: int) -> None:
    """Delete the team's links, subscriptions and watches on a list that was closed to it."""
    member_ids = connection.scalars(_SELECT_MEMBERS).all()
    connection.execute(_REVOKE_ACCESS, {"users": member_ids, "lists": [list_id]})
