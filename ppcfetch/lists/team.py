"""Transfer team lists and revoke access, when a user leaves the team or a list is closed to it.

The team is all colleagues and operators; they can edit every domain list with `for_team`. Only a
member can set that flag, so that no outsider can choose whose verdicts on advertisers apply to a
user. A disabled account's brand alerts no longer search, so `attached_alerts` detaches them.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from sqlalchemy import Connection

from ppcfetch.followed import editable_lists_sql, visible_lists_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.store import copy_team_verdicts
from ppcfetch.verdicts.team import is_in_team, is_team_domain


def read_stopped_webhook_authors(
    connection: Connection, list_id: int, user_id: int
) -> Sequence[str]:
    """Return the addresses of disabled members whose webhooks miss a list's news. For its team."""
    # The disabled members whose webhook gets a team list's news, unless somebody has replaced it.
    query = t"""
        SELECT DISTINCT email FROM subscriptions stopped
        JOIN users author ON author.id = stopped.user_id
        WHERE list_id = {list_id} AND channel = 'webhook' AND next_at IS NOT NULL
            AND disabled_at IS NOT NULL AND (operator OR colleague)
            AND list_id IN (SELECT id FROM ({editable_lists_sql(user_id)}) edited WHERE for_team)
            AND NOT EXISTS (
                SELECT FROM subscriptions other JOIN users ON users.id = other.user_id
                WHERE list_id = {list_id} AND channel = 'webhook' AND users.disabled_at IS NULL
                    AND (other.chosen_at > author.disabled_at OR other.address = stopped.address)
            )
        ORDER BY email
    """
    return run_sql(connection, query).scalars().all()


def is_member(connection: Connection, user_id: int, *, lock: bool = False) -> bool:
    """Return whether a user is in the team. With `lock`, that cannot change until the commit."""
    if lock:
        # The row is locked so that nobody leaves the team while opening a list to it.
        query = t"SELECT operator OR colleague FROM users WHERE id = {user_id} FOR SHARE"
    else:
        query = t"SELECT {is_in_team(user_id)}"
    return bool(run_sql(connection, query).scalar())


@contextmanager
def keeping_team_verdicts(connection: Connection, list_id: int | None = None) -> Iterator[None]:
    """Let the owners of lists keep the team's verdicts that the block's change takes from them.

    The team's verdicts apply only to members, and only on the domains of the team's lists. Without
    a copy, closing a list would turn a client's own account back into a stranger, even in reports
    that were sent. Pass `list_id` if the block changes only that list.
    """
    # One row per member and domain in the member's own lists, on which the team's verdicts apply.
    shared_domains = t"""
        SELECT DISTINCT user_id, domain FROM lists JOIN list_domains ON list_id = lists.id
        WHERE {is_in_team(t"lists.user_id")} AND domain IN (
            SELECT domain FROM list_domains JOIN lists ON lists.id = list_id
            -- NULL matches all.
            WHERE for_team AND list_id = coalesce(CAST({list_id} AS bigint), list_id)
        )
    """
    shared = run_sql(connection, shared_domains).all()
    yield
    if shared:
        users, domains = map(list, zip(*shared, strict=True))
        # Those of the given pairs that are still in a list of the user, but without the team's
        # verdicts.
        unshared_domains = t"""
            SELECT owner_id, listed
            FROM unnest(CAST({users} AS bigint[]), CAST({domains} AS text[]))
                AS pairs (owner_id, listed)
            WHERE NOT ({is_in_team(t"owner_id")} AND {is_team_domain(t"listed")}) AND EXISTS (
                SELECT FROM lists JOIN list_domains ON list_id = lists.id
                WHERE user_id = owner_id AND domain = listed
            )
        """
        unshared = run_sql(connection, unshared_domains)
        copy_team_verdicts(connection, [(user_id, domain) for user_id, domain in unshared])


def hand_over_team_lists(connection: Connection, user_id: int) -> None:
    """Give a user's team lists to the oldest other enabled member; without one, close them."""
    new_owner = t"""
        SELECT id FROM users
        WHERE id <> {user_id} AND (operator OR colleague) AND disabled_at IS NULL
        ORDER BY id LIMIT 1 FOR SHARE
    """
    heir = run_sql(connection, new_owner).scalar()
    if heir is None:
        close = t"UPDATE lists SET for_team = false WHERE user_id = {user_id} AND for_team"
        run_sql(connection, close)
        return
    # Gives a user's team lists, and the team's watches on them, to `heir`. A name that the heir
    # already uses gets a random suffix.
    transfer = t"""
        WITH copied_watches AS (
            INSERT INTO list_watches (user_id, list_id, created_at)
            SELECT {heir}, list_id, list_watches.created_at
            FROM list_watches
            JOIN lists ON lists.id = list_id AND lists.user_id = list_watches.user_id
            WHERE lists.user_id = {user_id} AND for_team
            ON CONFLICT DO NOTHING
        )
        UPDATE lists SET user_id = {heir}, name = CASE
            WHEN EXISTS (SELECT FROM lists own WHERE own.user_id = {heir} AND own.name = lists.name)
            THEN left(lists.name, 90) || ' (' || left(CAST(gen_random_uuid() AS text), 6) || ')'
            ELSE lists.name
        END
        WHERE user_id = {user_id} AND for_team
    """
    run_sql(connection, transfer)


def revoke_member_access(connection: Connection, user_id: int) -> None:
    """Delete a former member's links, subscriptions and watches on team lists."""
    team_lists = t"SELECT id FROM lists WHERE for_team ORDER BY id FOR NO KEY UPDATE"
    list_ids = run_sql(connection, team_lists).scalars().all()
    _revoke_access(connection, [user_id], list_ids)


def revoke_team_access(connection: Connection, list_id: int) -> None:
    """Delete the team's links, subscriptions and watches on a list that was closed to it."""
    members = t"SELECT id FROM users WHERE operator OR colleague"
    member_ids = run_sql(connection, members).scalars().all()
    _revoke_access(connection, member_ids, [list_id])


def _revoke_access(
    connection: Connection, user_ids: Sequence[int], list_ids: Sequence[int]
) -> None:
    """Delete what users have set up on those of the lists that they can no longer edit (`lost`).

    This is permanent: rejoining the team or reopening the list restores nothing. Reports can quote
    private notes and brand findings, so they are deleted even if the list is still shared with
    everybody.
    """
    revoke = t"""
        WITH lost AS (
            SELECT users.id AS user_id, lists.id AS list_id,
                lists.id IN (SELECT id FROM ({visible_lists_sql(t"users.id")}) seen) AS is_visible
            FROM users, lists
            WHERE users.id = ANY(CAST({user_ids} AS bigint[]))
                AND lists.id = ANY(CAST({list_ids} AS bigint[]))
                AND lists.id NOT IN (SELECT id FROM ({editable_lists_sql(t"users.id")}) edited)
        ), ended_reports AS (
            DELETE FROM reports WHERE (user_id, list_id) IN (SELECT user_id, list_id FROM lost)
        ), ended_choices AS (
            DELETE FROM report_choices
            WHERE (user_id, list_id) IN (SELECT user_id, list_id FROM lost)
        ), ended_offer_links AS (
            DELETE FROM offer_links WHERE (user_id, list_id) IN (SELECT user_id, list_id FROM lost)
        ), ended_subscriptions AS (
            DELETE FROM subscriptions
            WHERE (user_id, list_id) IN (SELECT user_id, list_id FROM lost)
        ), ended_watches AS (
            DELETE FROM list_watches
            WHERE (user_id, list_id) IN (SELECT user_id, list_id FROM lost WHERE NOT is_visible)
        )
        DELETE FROM list_alerts USING brand_alerts
        WHERE brand_alerts.id = alert_id
            AND (user_id, list_id) IN (SELECT user_id, list_id FROM lost)
    """
    run_sql(connection, revoke)
