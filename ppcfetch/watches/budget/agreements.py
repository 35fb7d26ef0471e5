"""Get a watcher's agreement before the scheduler pays for all ads of a large domain.

A provider bills one *search* per page of ads. If Ada watches a retailer with 8,000 ads, its first
check stops after a few pages and leaves the domain *partly read*. Her inbox and notifications then
*prompt* her with the cost of the rest. Until she agrees, only the newest ads are checked.

An agreement covers one user and one domain, up to a maximum of searches. For a list, it covers only
the domains whose cost was shown. It ends with the watch, with the first complete check, or when the
attempt fails (see `attempts`). `first_checks` decides when an agreed check runs.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.archive.ad import PAGE_SIZE
from ppcfetch.archive.pace import read_default_ceiling
from ppcfetch.checks.billing.domain_size import DomainSize, read_sizes
from ppcfetch.checks.billing.price import price_remainder, with_margin
from ppcfetch.checks.lifecycle.check import Check, CheckState
from ppcfetch.checks.lifecycle.postgres.checks import CHECK_COLUMNS, check_from_row
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import WANTED_DOMAINS_SQL
from ppcfetch.formatting import _, number, plural
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.first_checks import (
    RemainingSearches,
    estimate_first_check,
    maximum_searches,
)

MAX_AGREEMENT_DOMAINS = 200
"""The most domains that a user can agree to in one form. The inbox asks about the others."""

# A row of `fetches` is in the middle of reading all ads: it has no cut-off time, and has begun.
_IS_READING_ALL = t"state = 'active' AND until IS NULL AND pages > 0"

# The watches of domains that have neither a complete check nor the watcher's agreement.
_WITHOUT_AGREEMENT_SQL = t"""
SELECT user_id, domain, every, partly_read_at
FROM ({WANTED_DOMAINS_SQL}) wanted
JOIN domains USING (domain)
WHERE domains.checked_at IS NULL
    AND EXISTS (SELECT FROM quota)  -- Only a site with a paid provider has a quota.
    AND NOT EXISTS (
        SELECT FROM watch_agreements
        WHERE user_id = wanted.user_id AND domain = wanted.domain
            -- Every new agreement has `goes_first`. Users who agreed in an earlier release were
            -- told that their other watches would not be delayed, so such an agreement counts
            -- only while its check is under way.
            AND (goes_first OR EXISTS (
                SELECT FROM fetches
                WHERE domain = wanted.domain AND {_IS_READING_ALL}
            ))
    )
    -- A click on "Read all" also counts as an agreement while its check is active.
    AND NOT EXISTS (
        SELECT FROM fetches
        JOIN jobs ON jobs.id = fetches.job_id
        WHERE fetches.domain = wanted.domain AND fetches.state = 'active'
            AND (jobs.task -> 'confirmed_by') ? CAST(wanted.user_id AS text)
    )
"""


@dataclass(frozen=True, slots=True)
class FirstCheck:
    """The cost, in searches, of completing the first check of a partly read domain."""

    domain: DomainName
    searches: int
    is_known: bool
    """Whether the total of ads is credible. If not, `searches` covers only the ads found so far."""
    remaining: RemainingSearches = field(default=RemainingSearches(), compare=False)
    """The estimates of the remaining searches that the scheduler uses."""
    minimum: int = field(default=1, compare=False)
    """The fewest searches that could finish, given the archive's total and the ads found."""
    maximum: int = field(default=0, compare=False)
    """The most searches that an agreement allows."""
    last_failure: str = field(default="", compare=False)
    """Why the watcher's previous agreement ended. Only `read_awaiting_agreement` sets this."""


def read_watches_without_agreement(
    connection: Connection, domains: Collection[str]
) -> set[tuple[int, str]]:
    """Return the (user ID, domain) pairs whose first check lacks the user's agreement."""
    query = t"""
        SELECT user_id, domain FROM ({_WITHOUT_AGREEMENT_SQL}) without_agreement
        WHERE domain = ANY(CAST({list(domains)} AS text[]))
    """
    rows = run_sql(connection, query)
    return {(row.user_id, row.domain) for row in rows}


def read_first_checks(
    connection: Connection, domains: Collection[DomainName | str]
) -> Sequence[FirstCheck]:
    """Return the cost of completing each of the domains that is partly read, sorted by name."""
    names = [str(domain) for domain in domains]
    last_checks = t"""
        SELECT last_check.*
        FROM domains, LATERAL (
            SELECT {CHECK_COLUMNS} FROM fetches
            WHERE fetches.domain = domains.domain
            -- Prefer a check that has stopped at its limit, or is in the middle of reading all ads.
            ORDER BY (needs_consent OR ({_IS_READING_ALL})) DESC, id DESC
            LIMIT 1
        ) last_check
        WHERE domains.domain = ANY(CAST({names} AS text[])) AND domains.partly_read_at IS NOT NULL
        ORDER BY domains.domain
    """
    rows = run_sql(connection, last_checks).all()
    if not rows:
        return []
    sizes = read_sizes(connection, [row.domain for row in rows])
    return [_estimate_completion(sizes[row.domain], check_from_row(row)) for row in rows]


def _estimate_completion(size: DomainSize, last_check: Check) -> FirstCheck:
    is_active = last_check.state is CheckState.ACTIVE
    if not is_active and not last_check.needs_consent:
        # This check cannot be continued, so the next starts afresh. That costs the same as
        # continuing a check that has stopped before page one.
        last_check = replace(last_check, pages=0, needs_consent=True)

    price = price_remainder(size, last_check)
    remaining = estimate_first_check(size, last_check)
    if is_active:
        remaining = replace(remaining, to_continue=price.estimate)

    stored_ads = size.partly_read_ads
    searches = price.estimate
    if not price.is_known:
        searches = stored_ads // PAGE_SIZE

    total = last_check.total
    if price.is_known and total:
        # The archive gives a range, such as 2,000 to 3,000. If 2,400 ads are stored already, the
        # minimum is 2,400. Our own estimate may raise the maximum.
        min_ads = max(total.lower, min(stored_ads, total.upper))
        max_ads = max(total.upper, size.expected_ads)
    else:
        # Without a credible total, allow for twice the ads stored so far.
        min_ads = stored_ads
        max_ads = max(size.expected_ads, 2 * stored_ads)

    return FirstCheck(
        domain=last_check.domain,
        searches=searches,
        is_known=price.is_known,
        remaining=remaining,
        minimum=max(min_ads // PAGE_SIZE - last_check.pages, 1),
        maximum=maximum_searches(max_ads, size.partly_read_running_ads),
    )


def read_awaiting_agreement(
    connection: Connection, user_id: int, watch_interval: timedelta | None
) -> Sequence[FirstCheck]:
    """Return the first checks that await a user's agreement."""
    prompts = t"""
        SELECT prompts.domain, coalesce(notice.reason, '') AS failure
        FROM ({_prompts_sql(watch_interval)}) prompts
        LEFT JOIN watch_notices notice
            ON notice.user_id = prompts.user_id
            AND notice.domain = prompts.domain
            AND notice.kind = 'asking'
        WHERE prompts.user_id = {user_id}
    """
    rows = run_sql(connection, prompts, plan_once=True)
    failures = {row.domain: row.failure for row in rows}
    if not failures:
        return []
    checks = read_first_checks(connection, failures)
    return [replace(check, last_failure=failures[check.domain.name]) for check in checks]


def describe_searches(checks: Sequence[FirstCheck]) -> str:
    """Describe the total cost of first checks, such as "about 100 searches, at most 140"."""
    total = sum(check.searches for check in checks if check.is_known)
    searches = plural(total, "{} search", "{} searches")
    if all(check.is_known for check in checks):
        price = _("about {}").format(searches)
    elif total:
        price = _("more than {}").format(searches)
    else:
        price = _("an unknown number of searches")
    maximum = sum(check.maximum for check in checks)
    if not maximum:
        return price
    return _("{}, at most {}").format(price, number(maximum))


def agree_to_first_checks(
    connection: Connection,
    user_id: int,
    shown: Mapping[DomainName, int | None],
    maximums: Mapping[DomainName, int] | None = None,
) -> Sequence[DomainName]:
    """Store a user's agreements; return the domains that were skipped because their cost rose.

    `shown` and `maximums` hold the estimate and the limit that the user saw for each domain. An API
    client passes None to accept any cost. Rereading the first pages does not count as a rise.
    """
    reread_cost = read_default_ceiling(connection)
    maximums = maximums or {}
    rejected = []
    for check in read_first_checks(connection, shown):
        shown_cost = shown[check.domain]
        cost_rose = (
            shown_cost is not None and check.searches > with_margin(shown_cost) + reread_cost
        )
        maximum_rose = check.maximum > maximums.get(check.domain, check.maximum)
        if cost_rose or maximum_rose:
            rejected.append(check.domain)

    accepted = shown.keys() - rejected
    names = [domain.name for domain in accepted]
    limits = [maximums.get(domain) for domain in accepted]
    upsert = t"""
        INSERT INTO watch_agreements (user_id, domain, goes_first, searches_left)
        SELECT DISTINCT user_id, domain, true, maximum
        FROM ({WANTED_DOMAINS_SQL}) wanted
        JOIN unnest(CAST({names} AS text[]), CAST({limits} AS bigint[])) AS shown (domain, maximum)
            USING (domain)
        WHERE user_id = {user_id}
        ON CONFLICT (user_id, domain) DO UPDATE
        SET goes_first = true,
            -- A form that is sent twice buys no second attempt.
            searches_left = least(watch_agreements.searches_left, excluded.searches_left)
    """
    run_sql(connection, upsert)
    return rejected


def record_agreement_prompts(connection: Connection, watch_interval: timedelta | None) -> None:
    """Delete ended agreements, and store which agreements notifications must ask for."""
    watches_without_complete_check = t"""
        SELECT user_id, domain
        FROM ({WANTED_DOMAINS_SQL}) wanted
        LEFT JOIN domains USING (domain)
        WHERE domains.checked_at IS NULL
    """
    end_agreements = t"""
        DELETE FROM watch_agreements
        -- The domain is completely checked or no longer watched. Disabled users keep theirs.
        WHERE (user_id, domain) IN (
            SELECT user_id, domain FROM watch_agreements
            JOIN users ON users.id = user_id AND users.disabled_at IS NULL
            EXCEPT {watches_without_complete_check}
        )
        -- An agreement from an earlier release no longer counts.
        OR (
            NOT goes_first
            AND (user_id, domain) IN (
                SELECT user_id, domain FROM ({_WITHOUT_AGREEMENT_SQL}) without_agreement
            )
        )
    """
    run_sql(connection, end_agreements)

    # Keep exactly one 'asking' notice per open prompt, so that notifications report it only once.
    sync_notices = t"""
        WITH prompts AS MATERIALIZED ({_prompts_sql(watch_interval)}),
        answered AS (
            DELETE FROM watch_notices
            WHERE kind = 'asking' AND (user_id, domain) NOT IN (SELECT user_id, domain FROM prompts)
        )
        INSERT INTO watch_notices (user_id, domain, kind, payer, since, position)
        SELECT user_id, domain, 'asking', user_id, now(), next_position()
        FROM (
            SELECT user_id, domain FROM prompts
            EXCEPT
            SELECT user_id, domain FROM watch_notices WHERE kind = 'asking'
        ) new_prompts
        ON CONFLICT DO NOTHING
    """
    run_sql(connection, sync_notices)


def _prompts_sql(watch_interval: timedelta | None) -> Template:
    # A user is prompted to agree only for a partly read domain that has a check interval.
    return t"""
        SELECT DISTINCT user_id, domain FROM ({_WITHOUT_AGREEMENT_SQL}) without_agreement
        WHERE partly_read_at IS NOT NULL
            AND coalesce(every, CAST({watch_interval} AS interval)) IS NOT NULL
    """
