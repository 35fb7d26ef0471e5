"""With a provider, a large first check is only continued for a watcher who has agreed to its price.

The schedule asks `read_unagreed` before it continues any check, so the rule holds however a watch
began. Until then the domain is *partly read*: in each interval its newest ads are checked with the
unasked searches, and the inbox and notifications ask. Once agreed, see `first_checks`.

An agreement is one person's and is about one domain. For a list it covers the domains whose price
was shown, and none that are added later. It ends with the watch.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import read_ordinary_searches
from ppcfetch.archive.wire.page import PAGE_SIZE
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.fetch import WalkScope
from ppcfetch.fetching.refresh.postgres.fetches import FETCH_COLUMNS, fetch_of
from ppcfetch.fetching.refresh.postgres.spending import read_sizes
from ppcfetch.fetching.refresh.price import price_check, with_margin
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.scope import WANTED
from ppcfetch.tracking.shares.first_checks import Rest, estimate_first_check
from ppcfetch.words import _, plural

MAX_QUOTED = 200
"""Domains that one form agrees to. The inbox then asks about the others."""

# Who has chosen "Read all" has agreed to a price too, as long as that check is under way.
# An agreement from before 0.12.0 promised to delay no other watch, so it holds only as long too.
_UNAGREED = f"""
SELECT user_id, domain, every, partly_read_at FROM ({WANTED}) wanted JOIN domains USING (domain)
WHERE checked_at IS NULL AND EXISTS (SELECT FROM quota)
    AND NOT EXISTS (
        SELECT FROM watch_agreements WHERE user_id = wanted.user_id AND domain = wanted.domain
            AND (goes_first OR EXISTS (
                SELECT FROM fetches
                WHERE domain = wanted.domain AND state = 'active' AND until IS NULL AND pages > 0
            ))
    )
    AND NOT EXISTS (
        SELECT FROM fetches JOIN jobs ON jobs.id = job_id
        WHERE fetches.domain = wanted.domain AND fetches.state = 'active'
            AND (task -> 'confirmed_by') ? CAST(wanted.user_id AS text)
    )
"""

_UNAGREED_AMONG = text(f"""
SELECT user_id, domain FROM ({_UNAGREED}) unagreed WHERE domain = ANY(CAST(:domains AS text[]))
""")

_QUESTIONS = f"""
SELECT DISTINCT user_id, domain FROM ({_UNAGREED}) unagreed
WHERE partly_read_at IS NOT NULL AND coalesce(every, CAST(:every AS interval)) IS NOT NULL
"""

_QUESTIONS_OF = planned_once(f"SELECT domain FROM ({_QUESTIONS}) asked WHERE user_id = :user")

_NOTE_QUESTIONS = text(f"""
WITH asked AS MATERIALIZED ({_QUESTIONS}), answered AS (
    DELETE FROM watch_notices WHERE kind = 'asking' AND (user_id, domain) NOT IN (TABLE asked)
)
INSERT INTO watch_notices (user_id, domain, kind, payer, since, position)
SELECT user_id, domain, 'asking', user_id, now(), next_position() FROM (
    TABLE asked EXCEPT SELECT user_id, domain FROM watch_notices WHERE kind = 'asking'
) untold
ON CONFLICT DO NOTHING
""")

_END_AGREEMENTS = text(f"""
DELETE FROM watch_agreements WHERE (user_id, domain) IN (
    SELECT user_id, domain FROM watch_agreements JOIN users ON id = user_id AND disabled_at IS NULL
    EXCEPT
    SELECT user_id, domain FROM ({WANTED}) wanted LEFT JOIN domains USING (domain)
    WHERE checked_at IS NULL
) OR NOT goes_first AND (user_id, domain) IN (SELECT user_id, domain FROM ({_UNAGREED}) unagreed)
""")

_AGREE = text(f"""
INSERT INTO watch_agreements (user_id, domain, goes_first)
SELECT DISTINCT user_id, domain, true FROM ({WANTED}) wanted
WHERE user_id = :user AND domain = ANY(CAST(:domains AS text[]))
ON CONFLICT (user_id, domain) DO UPDATE SET goes_first = true
""")

_LAST_CHECKS = text(f"""
SELECT last.* FROM domains, LATERAL (
    SELECT {FETCH_COLUMNS} FROM fetches WHERE domain = domains.domain
    ORDER BY needs_consent OR state = 'active' AND until IS NULL AND pages > 0 DESC, id DESC LIMIT 1
) last
WHERE domains.domain = ANY(CAST(:domains AS text[])) AND partly_read_at IS NOT NULL
ORDER BY domains.domain
""")


@dataclass(frozen=True, slots=True)
class FirstCheck:
    """What it costs to read the rest of a partly read domain."""

    domain: DomainName
    searches: int
    is_known: bool
    """If not, the source gives no credible total, and `searches` only pays for the ads so far."""
    rest: Rest = field(default=Rest(1, 1, 1), compare=False)
    """What the schedule reckons with."""


def read_unagreed(connection: Connection, domains: Collection[str]) -> set[tuple[int, str]]:
    """Return each watcher and domain for which the schedule may not continue a first check."""
    rows = connection.execute(_UNAGREED_AMONG, {"domains": list(domains)})
    return {(row.user_id, row.domain) for row in rows}


def read_first_checks(
    connection: Connection, domains: Collection[DomainName | str]
) -> Sequence[FirstCheck]:
    """Return the price of each partly read one among some domains, by name."""
    rows = connection.execute(_LAST_CHECKS, {"domains": list(map(str, domains))}).all()
    sizes = read_sizes(connection, [row.domain for row in rows]) if rows else {}
    found = []
    for check in map(fetch_of, rows):
        size = sizes[check.domain.name]
        price = price_check(size, WalkScope(), check)
        searches = price.estimate if price.is_known else size.partly_read_ads // PAGE_SIZE
        rest = estimate_first_check(size, check)
        found.append(FirstCheck(check.domain, searches, price.is_known, rest))
    return found


def read_questions(
    connection: Connection, user_id: int, every: timedelta | None
) -> Sequence[FirstCheck]:
    """Return the first checks that wait for a person's agreement. `every` is that of watches."""
    asked = connection.scalars(_QUESTIONS_OF, {"user": user_id, "every": every}).all()
    return read_first_checks(connection, asked) if asked else ()


def describe_searches(checks: Sequence[FirstCheck]) -> str:
    """Return the price of some first checks, such as "about 100 searches"."""
    known = sum(one.searches for one in checks if one.is_known)
    searches = plural(known, "{} search", "{} searches")
    if all(one.is_known for one in checks):
        return _("about {}").format(searches)
    return _("more than {}").format(searches) if known else _("an unknown number of searches")


def agree_to_first_checks(
    connection: Connection, user_id: int, shown: Mapping[DomainName, int | None]
) -> Sequence[DomainName]:
    """Let first checks use a watcher's share; return those left out because their price has risen.

    `shown` has the searches that the watcher saw for each domain. With None, a program accepts any
    price. The pages read so far may have to be read again, which is no rise.
    """
    again = read_ordinary_searches(connection)
    dearer = [
        one.domain
        for one in read_first_checks(connection, shown)
        if (seen := shown[one.domain]) is not None and one.searches > with_margin(seen) + again
    ]
    agreed = [domain.name for domain in shown.keys() - dearer]
    connection.execute(_AGREE, {"user": user_id, "domains": agreed})
    return dearer


def note_questions(connection: Connection, every: timedelta | None) -> None:
    """Store what notifications have to ask, and forget the agreements that are over."""
    connection.execute(_END_AGREEMENTS)
    connection.execute(_NOTE_QUESTIONS, {"every": every})
