"""Find out what a change to a list or an account would cost, before the change is committed.

A user deletes a list, unaware that a client holds a secret link to one of its reports. The site
first refuses with "1 secret link to a report stops working for good.", and the user can confirm.

`refusing_losses` reads the list's *dependents* (links, drafts, subscriptions and so on) before and
after the change, and rolls it back if any are gone. Thus no rule about what a change deletes is
repeated here. `refusing_account_losses` does the same for a user who leaves the team or is deleted.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from enum import StrEnum
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import UnacceptedLosses
from ppcfetch.followed import visible_lists_sql
from ppcfetch.formatting import plural
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.domain_settings import LINK_COUNT_SQL
from ppcfetch.verdicts.store import overruled_verdicts_sql
from ppcfetch.verdicts.team import is_in_team

# The checks in progress that have bought several pages, with the ID of the user who pays, as text.
# A cancelled check keeps its ads, but the next check has to start from the first page.
_PAID_CHECKS_SQL = t"""
SELECT fetches.id, domain, coalesce(payer, CAST(asked_by AS text)) AS payer
FROM fetches
JOIN jobs ON jobs.id = job_id
WHERE fetches.state = 'active' AND searches > 1
"""


class _Kind(StrEnum):
    """A kind of dependent. `_describe_losses` says what its loss means."""

    LIST = "list"
    LINK = "link"
    RIVALS_IN_LINK = "rivals in link"
    DRAFT = "draft"
    CHOICES = "choices"
    PRESET = "preset"
    SAVED_AD = "saved ad"
    SPREADSHEET = "spreadsheet"
    CLIENT_TABLE = "client table"
    SUBSCRIPTION = "subscription"
    ANY_SUBSCRIPTION = "subscription of account"
    ATTACHED_ALERT = "attached alert"
    VERDICT = "verdict"
    FOLLOWER = "follower"
    CHECK = "check"


@contextmanager
def refusing_losses(
    connection: Connection, list_id: int, user_id: int, *, accepts_losses: bool
) -> Iterator[None]:
    """Raise UnacceptedLosses if the block's change to a list loses something.

    The exception rolls the connection's transaction back. With `accepts_losses`, nothing is read.
    """
    if accepts_losses:
        yield
        return
    before = _read_dependents(connection, list_id, user_id)
    yield
    lost = before - _read_dependents(connection, list_id, user_id)
    if lost:
        raise UnacceptedLosses(_describe_losses(Counter(row.kind for row in lost)))


@contextmanager
def refusing_account_losses(
    connection: Connection, user_id: int, *, accepts_losses: bool
) -> Iterator[None]:
    """Like `refusing_losses`, for a block that changes or deletes an account."""
    if accepts_losses:
        yield
        return
    own_lists = t"SELECT id FROM lists WHERE user_id = {user_id}"
    list_ids = run_sql(connection, own_lists).scalars().all()
    before = _read_account_dependents(connection, user_id, list_ids)
    yield
    lost = before - _read_account_dependents(connection, user_id, list_ids)
    if lost:
        raise UnacceptedLosses(_describe_losses(Counter(row.kind for row in lost)))


def describe_suspended(connection: Connection, user_id: int) -> list[str]:
    """Return a sentence for each kind of thing that others miss while an account is disabled.

    Call this before the account is disabled, which detaches its brand alerts.
    """
    query = t"""
        SELECT
            (SELECT count(*) FROM reports WHERE user_id = {user_id}) AS links,
            (
                SELECT CAST(coalesce(sum({LINK_COUNT_SQL}), 0) AS bigint) FROM offer_links
                WHERE user_id = {user_id}
            ) AS spreadsheets,
            (
                SELECT count(*) FROM subscriptions
                WHERE user_id = {user_id} AND channel = 'webhook' AND next_at IS NOT NULL
            ) AS webhooks,
            (
                SELECT count(DISTINCT alert_id) FROM list_alerts
                JOIN brand_alerts ON brand_alerts.id = alert_id
                JOIN lists ON lists.id = list_id
                WHERE brand_alerts.user_id = {user_id} AND for_team
            ) AS alerts
    """
    counts = run_sql(connection, query).one()
    sentences = {
        "links": plural(
            counts.links,
            "{} secret link to a report does not work while the account is disabled.",
            "{} secret links to reports do not work while the account is disabled.",
        ),
        "spreadsheets": plural(
            counts.spreadsheets,
            "{} secret address for a spreadsheet does not work while the account is disabled.",
            "{} secret addresses for spreadsheets do not work while the account is disabled.",
        ),
        "webhooks": plural(
            counts.webhooks,
            "{} chat or webhook gets no news while the account is disabled.",
            "{} chats or webhooks get no news while the account is disabled.",
        ),
        "alerts": _describe_detached(counts.alerts),
    }
    return [sentence for kind, sentence in sentences.items() if getattr(counts, kind)]


def require_no_paid_check(connection: Connection, user_id: int, domain: DomainName) -> None:
    """Raise UnacceptedLosses if the user is paying for a check of a domain that is partly done."""
    paid_check = t"""
        SELECT id FROM ({_PAID_CHECKS_SQL}) paid
        WHERE domain = {domain.name} AND payer = CAST({user_id} AS text)
    """
    if run_sql(connection, paid_check).scalar():
        raise UnacceptedLosses(_describe_losses(Counter([_Kind.CHECK])))


def _read_dependents(connection: Connection, list_id: int, user_id: int) -> set[Row[Any]]:
    """Return a row per thing that depends on the list. `key` tells the things of one kind apart."""
    # Each branch has a kind, a key, and the user who must see the list for the thing to be of use.
    dependents = t"""
        SELECT kind, key FROM (
            SELECT {_Kind.LINK} AS kind, CAST(id AS text) AS key, user_id
            FROM reports WHERE list_id = {list_id}
            UNION ALL
            {_rivals_in_links_sql(list_id)}
            UNION ALL
            SELECT {_Kind.DRAFT}, concat_ws(':', user_id, client, first_day, last_day), user_id
            FROM report_drafts WHERE list_id = {list_id}
            UNION ALL
            SELECT {_Kind.CHOICES}, concat(user_id, ':', client), user_id
            FROM report_choices WHERE list_id = {list_id}
            UNION ALL
            SELECT {_Kind.PRESET}, domain, {user_id}
            FROM report_presets WHERE list_id = {list_id} AND (name <> '' OR pins <> '{{}}')
            UNION ALL
            SELECT {_Kind.SAVED_AD}, CAST(id AS text), {user_id}
            FROM saved_ads WHERE list_id = {list_id}
            UNION ALL
            SELECT {_Kind.SPREADSHEET}, CAST(user_id AS text), user_id
            FROM offer_links WHERE list_id = {list_id} AND secret IS NOT NULL
            UNION ALL
            SELECT {_Kind.CLIENT_TABLE}, concat(user_id, ':', client), user_id
            FROM offer_links CROSS JOIN jsonb_object_keys(client_secrets) AS client
            WHERE list_id = {list_id}
            UNION ALL
            SELECT {_Kind.SUBSCRIPTION}, CAST(id AS text), user_id
            FROM subscriptions WHERE list_id = {list_id}
            UNION ALL
            {_other_followers_sql(list_id, user_id)}
            UNION ALL
            -- An owner normally keeps a copy of the team's verdicts (see `lists.team`), but not
            -- where the team has overruled a public verdict that the owner gave as an operator.
            SELECT {_Kind.VERDICT}, concat(domain, ':', advertiser_id), {user_id}
            FROM lists
            CROSS JOIN LATERAL ({overruled_verdicts_sql(t"lists.user_id")}) overruled
            WHERE lists.id = {list_id}
            UNION ALL
            SELECT {_Kind.CHECK}, CAST(paid_checks.id AS text), {user_id}
            FROM lists
            JOIN list_domains ON list_id = lists.id
            JOIN ({_PAID_CHECKS_SQL}) paid_checks USING (domain)
            WHERE list_id = {list_id} AND payer = CAST(lists.user_id AS text)
        ) dependent
        -- What stays stored is lost all the same if its user can no longer see the list.
        WHERE EXISTS (
            SELECT FROM ({visible_lists_sql(t"dependent.user_id")}) visible_lists
            WHERE id = {list_id}
        )
    """
    return set(run_sql(connection, dependents))


def _rivals_in_links_sql(list_id: int) -> Template:
    """Return a branch with a row for each report link, whose key ends in its number of rivals.

    If report 12 loses one of three rivals, "12:3" becomes "12:2", and so counts as lost.
    """
    return t"""
        SELECT {_Kind.RIVALS_IN_LINK}, concat(reports.id, ':', (
            SELECT count(*) FROM list_domains
            WHERE list_id = {list_id}
                -- A legacy link without `rivals` names them all.
                AND coalesce(domain = ANY(reports.rivals), true)
                -- The domain was not added after the report was made. NULL means unknown.
                AND (added_at <= created_at) IS NOT false
        )), reports.user_id
        FROM reports WHERE list_id = {list_id}
    """


def _other_followers_sql(list_id: int, user_id: int) -> Template:
    """Return a branch with a row for each other user who gets the list's news."""
    has_own_watch = t"""
        EXISTS (SELECT FROM list_watches WHERE list_id = {list_id} AND user_id = users.id)
    """
    # The team's watch is stored under the list's owner. A check interval counts as a watch too.
    is_watched_by_team = t"""
        refresh_every IS NOT NULL
        OR EXISTS (SELECT FROM list_watches WHERE list_id = {list_id} AND user_id = lists.user_id)
    """
    return t"""
        SELECT {_Kind.FOLLOWER}, CAST(users.id AS text), users.id
        FROM users, lists
        WHERE lists.id = {list_id} AND users.id <> {user_id} AND users.disabled_at IS NULL
            AND (
                {has_own_watch}
                OR (lists.for_team AND {is_in_team(t"users.id")} AND ({is_watched_by_team}))
            )
    """


def _read_account_dependents(
    connection: Connection, user_id: int, list_ids: Sequence[int]
) -> set[Row[Any]]:
    """Return a row per thing that the user has set up, or that anybody has set up on the lists."""
    query = t"""
        SELECT kind, key FROM (
            SELECT {_Kind.LIST} AS kind, CAST(id AS text) AS key, user_id, id AS list_id FROM lists
            UNION ALL
            SELECT {_Kind.LINK}, CAST(id AS text), user_id, list_id FROM reports
            UNION ALL
            SELECT {_Kind.DRAFT}, concat_ws(':', user_id, list_id, client, first_day, last_day),
                user_id, list_id
            FROM report_drafts
            UNION ALL
            SELECT {_Kind.CHOICES}, concat_ws(':', user_id, list_id, client), user_id, list_id
            FROM report_choices
            UNION ALL
            SELECT {_Kind.SPREADSHEET}, concat(user_id, ':', list_id), user_id, list_id
            FROM offer_links WHERE secret IS NOT NULL
            UNION ALL
            SELECT {_Kind.CLIENT_TABLE}, concat_ws(':', user_id, list_id, client), user_id, list_id
            FROM offer_links CROSS JOIN jsonb_object_keys(client_secrets) AS client
            UNION ALL
            SELECT {_Kind.ANY_SUBSCRIPTION}, CAST(id AS text), user_id, list_id FROM subscriptions
            UNION ALL
            SELECT {_Kind.ATTACHED_ALERT}, CAST(id AS text), user_id, list_id
            FROM list_alerts JOIN brand_alerts ON id = alert_id
        ) dependent
        WHERE user_id = {user_id} OR list_id = ANY(CAST({list_ids} AS bigint[]))
    """
    return set(run_sql(connection, query))


def _describe_losses(lost: Counter[str]) -> list[str]:
    counts = lost.copy()
    # A link that has ended is missing under both of its kinds, but is mentioned only once.
    counts[_Kind.RIVALS_IN_LINK] = max(lost[_Kind.RIVALS_IN_LINK] - lost[_Kind.LINK], 0)
    sentences = {
        _Kind.LIST: plural(
            counts[_Kind.LIST],
            "{} list is deleted, with its saved ads.",
            "{} lists are deleted, with their saved ads.",
        ),
        _Kind.LINK: plural(
            counts[_Kind.LINK],
            "{} secret link to a report stops working for good.",
            "{} secret links to reports stop working for good.",
        ),
        _Kind.RIVALS_IN_LINK: plural(
            counts[_Kind.RIVALS_IN_LINK],
            "{} report with a secret link loses a rival for good.",
            "{} reports with a secret link lose a rival for good.",
        ),
        _Kind.DRAFT: plural(
            counts[_Kind.DRAFT], "{} draft of a report is lost.", "{} drafts of reports are lost."
        ),
        _Kind.CHOICES: plural(
            counts[_Kind.CHOICES],
            "{} report form loses its title, and which rivals and rows were unticked.",
            "{} report forms lose their titles, and which rivals and rows were unticked.",
        ),
        _Kind.PRESET: plural(
            counts[_Kind.PRESET],
            "{} domain loses the name or the pinned offers that it has in reports.",
            "{} domains lose the names or the pinned offers that they have in reports.",
        ),
        _Kind.SAVED_AD: plural(
            counts[_Kind.SAVED_AD],
            "{} saved ad is lost, with its note.",
            "{} saved ads are lost, with their notes.",
        ),
        _Kind.SPREADSHEET: plural(
            counts[_Kind.SPREADSHEET],
            "{} secret address for a spreadsheet stops working.",
            "{} secret addresses for spreadsheets stop working.",
        ),
        _Kind.CLIENT_TABLE: plural(
            counts[_Kind.CLIENT_TABLE],
            "{} formula for a client’s table stops working for good.",
            "{} formulas for clients’ tables stop working for good.",
        ),
        _Kind.SUBSCRIPTION: plural(
            counts[_Kind.SUBSCRIPTION],
            "{} subscription to the list ends.",
            "{} subscriptions to the list end.",
        ),
        _Kind.ANY_SUBSCRIPTION: plural(
            counts[_Kind.ANY_SUBSCRIPTION],
            "{} subscription to news ends.",
            "{} subscriptions to news end.",
        ),
        _Kind.ATTACHED_ALERT: _describe_detached(counts[_Kind.ATTACHED_ALERT]),
        _Kind.VERDICT: plural(
            counts[_Kind.VERDICT],
            "{} verdict of the team gives way to one that the list’s owner gave as an operator.",
            "{} verdicts of the team give way to those that the list’s owner gave as an operator.",
        ),
        _Kind.FOLLOWER: plural(
            counts[_Kind.FOLLOWER],
            "{} other user no longer gets the list’s checks and news.",
            "{} other users no longer get the list’s checks and news.",
        ),
        _Kind.CHECK: plural(
            counts[_Kind.CHECK],
            "{} check may end midway, so that its pages have to be paid for again.",
            "{} checks may end midway, so that their pages have to be paid for again.",
        ),
    }
    return [sentence for kind, sentence in sentences.items() if counts[kind]]


def _describe_detached(alert_count: int) -> str:
    return plural(
        alert_count,
        "{} brand alert is detached, so the team and its reports lose the findings.",
        "{} brand alerts are detached, so the team and its reports lose the findings.",
    )
