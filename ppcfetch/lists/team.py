"""Transfer team lists and revoke access, when a user leaves the team or a list is closed to it.

The *team* is all colleagues and operators. Each *member* can edit every *team list*, which is a
domain list with `for_team` set. When Ann leaves the team, her team lists pass to another member,
and the report links and subscriptions that she has set up on team lists are deleted.

Members also share their verdicts on the advertisers of the domains in team lists. That is why only
a member can open a list to the team: an outsider could otherwise decide whose verdicts apply to a
member.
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
    """Return the e-mail addresses of disabled members whose webhooks no longer get a list's news.

    The result is empty unless the list is a team list that `user_id` can edit.
    """
    authors = t"""
        SELECT DISTINCT author.email
        FROM subscriptions stopped
        JOIN users author ON author.id = stopped.user_id
        WHERE stopped.list_id = {list_id} AND stopped.channel = 'webhook'
            AND stopped.next_at IS NOT NULL
            AND author.disabled_at IS NOT NULL AND (author.operator OR author.colleague)
            AND stopped.list_id IN (
                SELECT id FROM ({editable_lists_sql(user_id)}) editable_lists WHERE for_team
            )
            -- No enabled user has replaced the webhook, with a later one or at the same address.
            AND NOT EXISTS (
                SELECT FROM subscriptions replacement
                JOIN users ON users.id = replacement.user_id
                WHERE replacement.list_id = {list_id} AND replacement.channel = 'webhook'
                    AND users.disabled_at IS NULL
                    AND (
                        replacement.chosen_at > author.disabled_at
                        OR replacement.address = stopped.address
                    )
            )
        ORDER BY author.email
    """
    return run_sql(connection, authors).scalars().all()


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
    """Copy the team's verdicts to each list owner for whom they stop applying inside the block.

    The team's verdicts apply only to members, and only on the domains of the team's lists. Without
    a copy, closing a list would turn a client's own account back into a stranger, even in reports
    that were sent. Pass `list_id` if the block changes only that list.
    """
    covered = _read_covered_domains(connection, list_id)
    yield
    if covered:
        copy_team_verdicts(connection, _read_no_longer_covered(connection, covered))


def _read_covered_domains(connection: Connection, list_id: int | None) -> list[tuple[int, str]]:
    """Return (member, domain) for each domain of a member's own lists that is in a team list."""
    covered = t"""
        SELECT DISTINCT lists.user_id, list_domains.domain
        FROM lists
        JOIN list_domains ON list_domains.list_id = lists.id
        WHERE {is_in_team(t"lists.user_id")}
            AND domain IN (
                SELECT domain FROM list_domains
                JOIN lists ON lists.id = list_id
                WHERE for_team
                    AND list_id = coalesce(CAST({list_id} AS bigint), list_id)  -- NULL matches all.
            )
    """
    return [(row.user_id, row.domain) for row in run_sql(connection, covered)]


def _read_no_longer_covered(
    connection: Connection, covered: Sequence[tuple[int, str]]
) -> list[tuple[int, str]]:
    """Return the (user, domain) pairs to which the team's verdicts have stopped applying."""
    user_ids = [user_id for user_id, _domain in covered]
    domains = [domain for _user_id, domain in covered]
    uncovered = t"""
        SELECT owner_id, owned_domain
        FROM unnest(CAST({user_ids} AS bigint[]), CAST({domains} AS text[]))
            AS covered (owner_id, owned_domain)
        WHERE NOT ({is_in_team(t"owner_id")} AND {is_team_domain(t"owned_domain")})
            -- The verdicts are needed only if the user still has the domain in a list.
            AND EXISTS (
                SELECT FROM lists
                JOIN list_domains ON list_domains.list_id = lists.id
                WHERE lists.user_id = owner_id AND list_domains.domain = owned_domain
            )
    """
    return [(row.owner_id, row.owned_domain) for row in run_sql(connection, uncovered)]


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
    transfer = t"""
        WITH copied_watches AS (
            -- The team's watch of a list is stored under the list's owner.
            INSERT INTO list_watches (user_id, list_id, created_at)
            SELECT {heir}, list_id, list_watches.created_at
            FROM list_watches
            JOIN lists ON lists.id = list_id AND lists.user_id = list_watches.user_id
            WHERE lists.user_id = {user_id} AND for_team
            ON CONFLICT DO NOTHING
        )
        UPDATE lists SET user_id = {heir}, name = CASE
            -- A name that the heir already uses gets a random suffix, within 100 characters.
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
    """Delete what users have set up on those of the lists that they can no longer edit.

    This is permanent: rejoining the team or reopening the list restores nothing. Reports can quote
    private notes and brand findings, so they are deleted even if the list is still shared with
    everybody.
    """
    revoke = t"""
        WITH lost AS (
            -- One row for each user and list that the user cannot edit.
            SELECT users.id AS user_id, lists.id AS list_id,
                lists.id IN (SELECT id FROM ({visible_lists_sql(t"users.id")}) visible_lists)
                    AS is_visible
            FROM users, lists
            WHERE users.id = ANY(CAST({user_ids} AS bigint[]))
                AND lists.id = ANY(CAST({list_ids} AS bigint[]))
                AND lists.id NOT IN (SELECT id FROM ({editable_lists_sql(t"users.id")}) editable)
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
            -- Whoever still sees a list may go on watching it.
            DELETE FROM list_watches
            WHERE (user_id, list_id) IN (SELECT user_id, list_id FROM lost WHERE NOT is_visible)
        )
        DELETE FROM list_alerts USING brand_alerts
        WHERE brand_alerts.id = alert_id
            AND (user_id, list_id) IN (SELECT user_id, list_id FROM lost)
    """
    run_sql(connection, revoke)
