"""Request many domains in one transaction, by the rules of `request`."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta

from sqlalchemy import Connection, Engine, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.fetch import IN_THE_FUTURE, Fetch, FetchReason, WalkScope
from ppcfetch.fetching.refresh.parties import party_of
from ppcfetch.fetching.refresh.postgres.budget import BudgetUsed, checks_left, keep_budget
from ppcfetch.fetching.refresh.postgres.continuing import (
    Continuation,
    continue_for_watcher,
    stop_if_waiting,
)
from ppcfetch.fetching.refresh.postgres.fetches import POOLS, walk_job
from ppcfetch.fetching.refresh.postgres.handover import note_allowance
from ppcfetch.fetching.refresh.postgres.parties import add_party, read_parties
from ppcfetch.fetching.refresh.postgres.requesters import keep_from_joining
from ppcfetch.fetching.refresh.postgres.spending import read_sizes
from ppcfetch.fetching.refresh.price import price_check, price_short_check
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.admission import admit_committed
from ppcfetch.queue.postgres.kinds import put
from ppcfetch.words import _, number

_STORED = text("SELECT domain FROM domains WHERE domain = ANY(CAST(:domains AS text[]))")

_ADD_DOMAINS = text("""
INSERT INTO domains (domain, title)
SELECT * FROM unnest(CAST(:domains AS text[]), CAST(:titles AS text[])) AS asked (domain, title)
ORDER BY domain
ON CONFLICT (domain) DO NOTHING
""")

# Waits for the pruner: a domain that it deletes meanwhile has to be added again.
_KEEP_DOMAINS = text("""
SELECT kept.domain FROM unnest(CAST(:domains AS text[])) AS asked (domain)
CROSS JOIN LATERAL (
    SELECT domain FROM domains WHERE domains.domain = asked.domain OFFSET 0 FOR KEY SHARE
) kept
""")

# Active ones first: a domain that is being fetched is not fresh, whatever its marks say. Each
# domain is looked up separately (OFFSET 0): a list grows the tables while it is read, and a plan
# that reads whole tables costs each batch more than the one before.
_STATES = text(f"""
SELECT asked.domain, active.id AS active,
    (known.checked_at > clock_timestamp() - CAST(:window AS interval)
        AND NOT known.checked_at {IN_THE_FUTURE}) IS true AS fresh
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
LEFT JOIN LATERAL (
    SELECT fetches.id FROM fetches
    WHERE fetches.domain = asked.domain AND fetches.state = 'active'
    UNION ALL
    SELECT id FROM stopped_checks WHERE domain = asked.domain AND :reason <> 'schedule'
        AND finished_at > clock_timestamp() - CAST(:window AS interval)
    OFFSET 0
) active ON true
LEFT JOIN LATERAL (
    SELECT domains.checked_at FROM domains WHERE domains.domain = asked.domain
    OFFSET 0
) known ON true
""")  # noqa: S608 -- our own text

_ASKING = text(
    "SELECT count(*) FROM fetches WHERE id = ANY(CAST(:ids AS bigint[])) AND needs_consent"
)

# A check that two people want waits in the shorter of their lines, so neither can hold it back.
# Finding the front of a line may read all of that line, so it is done once and not for each job.
_TAKE_OVER = text("""
WITH own AS MATERIALIZED (
    SELECT next_turn('bulk', :requester, 0) AS turn, count(*) AS jobs FROM jobs
    WHERE pool = 'bulk' AND requester = :requester AND state IN ('queued', 'running')
), waiting AS MATERIALIZED (
    SELECT jobs.id, requester, turn FROM fetches JOIN jobs ON jobs.id = job_id
    WHERE fetches.id = ANY(CAST(:ids AS bigint[])) AND pool = 'bulk' AND jobs.state = 'queued'
        AND requester <> :requester
), fronts AS MATERIALIZED (
    SELECT requester, (
        SELECT min(turn) FROM jobs
        WHERE pool = 'bulk' AND requester = waiting.requester AND state IN ('queued', 'running')
    ) AS first_turn
    FROM waiting GROUP BY requester
), theirs AS MATERIALIZED (
    SELECT id, row_number() OVER (ORDER BY id) - 1 AS place, turn - first_turn AS ahead
    FROM waiting JOIN fronts USING (requester)
), moved AS (
    SELECT jobs.id, own.turn + place AS turn FROM own, theirs JOIN jobs USING (id)
    WHERE ahead > own.jobs + place AND state = 'queued' AND pool = 'bulk'
    FOR UPDATE OF jobs SKIP LOCKED
)
UPDATE jobs SET requester = :requester, turn = moved.turn FROM moved WHERE jobs.id = moved.id
""")

# If someone else requests the same domain at this moment, no fetch is added for it.
# Jobs take their turns in the order of their IDs, but rows are locked in the order of domains.
_ADD_FETCHES = text("""
WITH numbered AS MATERIALIZED (
    SELECT *, nextval('jobs_id_seq') AS job_id
    FROM unnest(CAST(:domains AS text[]), CAST(:kinds AS text[]), CAST(:ends AS timestamptz[]))
        AS wanted (domain, kind, until)
    ORDER BY domain = ANY(CAST(:rivals AS text[])), domain
)
INSERT INTO fetches (
    domain, reason, asked_by, asked_at, kind, until, job_id, is_paced, postpones_full
)
SELECT domain, :reason, CAST(:user AS bigint), clock_timestamp(), kind, until,
    job_id, :is_paced, :postpones_full
FROM numbered
ORDER BY domain
ON CONFLICT (domain) WHERE state = 'active' DO NOTHING
RETURNING id, job_id, domain, until
""")

_CHARGE = text("UPDATE jobs SET payer = :payer WHERE id = ANY(CAST(:ids AS bigint[]))")


@dataclass(frozen=True, slots=True)
class BulkRequest:
    """What is wanted of every domain."""

    reason: FetchReason
    window: timedelta
    """How old a domain may be to count as fresh."""
    requester: str
    """Whose turn the fetches take: that of a person, or of an imported file."""
    reach: WalkScope = field(default_factory=WalkScope)
    asked_by: int | None = None
    """The number of a user."""
    pages_per_day: int | None = None
    """The most pages that the user's fetches may read, None for no limit."""
    is_paced: bool = False
    """Whether the fetches count against the share of the pace that watches get."""
    is_unattended: bool = True
    """Whether a program requests them, so that nobody can be shown a price."""
    is_accepted: bool = False
    """Whether the person has been shown the sum of their ceilings."""
    postpones_full: bool = False
    """Whether they are short in place of the full checks that are due."""
    payer: int | None = None
    """Whose allowance pays for those above an ordinary look-up, in place of `asked_by`."""
    ceilings: Mapping[DomainName, int] = field(default_factory=dict, hash=False)
    """The searches that the schedule allows each check out of a watcher's share."""
    newest_page_only: frozenset[DomainName] = frozenset()
    """The domains whose checks stop after their first page."""
    rivals: frozenset[DomainName] = frozenset()
    """The rivals of a list, which are queued after its clients."""


@dataclass(frozen=True, slots=True)
class BulkResult:
    """How many domains were fresh or already being fetched, and the jobs to publish."""

    fresh: int
    active: int
    jobs: tuple[tuple[int, Pool], ...] = ()
    asking: int = 0
    """How many of those have just stopped at their ceiling. Only `look` counts them."""


class PostgresImports:
    """Requests for many domains, each given once."""

    def __init__(self, engine: Engine, window: int) -> None:
        self._engine = engine
        self._window = window

    def ask(self, domains: Sequence[DomainName], wish: BulkRequest) -> BulkResult:
        """Make a fetch with its job for each domain that is neither fresh nor active.

        Raises: BudgetUsed, after those were made that fit into the budget.
        """
        with translated(), self._engine.begin() as connection:
            fresh, active, needed = _sorted_out(connection, domains, wish)
            if active:
                party = party_of(wish.requester)
                # A withdrawal may end a check until it is locked, so look again afterwards.
                keep_from_joining(connection, _not_yet_joined(connection, active, party))
                fresh, active, needed = _sorted_out(connection, domains, wish)
                joined = _not_yet_joined(connection, active, party)
                note_allowance(connection, joined, wish.pages_per_day)
                add_party(connection, joined, party)
                connection.execute(_TAKE_OVER, {"ids": active, "requester": wish.requester})
            if needed:
                keep_budget(connection, wish.asked_by, wish.pages_per_day)
            fitting = needed[: checks_left(connection, wish.asked_by, wish.pages_per_day)]
            made = _make(connection, fitting, wish) if fitting else 0
        if len(fitting) < len(needed):
            sentence = _(
                "Not all domains are being checked: your checks may read {} pages of the archive"
                " in 24 hours. Please check the rest later."
            )
            raise BudgetUsed(sentence.format(number(wish.pages_per_day)))
        jobs = admit_committed(self._engine, self._window)
        return BulkResult(fresh, len(active) + len(needed) - made, jobs)

    def look(self, domains: Sequence[DomainName], wish: BulkRequest) -> BulkResult:
        """Return what asking would find, and change nothing."""
        with translated(), self._engine.connect() as connection:
            fresh, active, _needed = _sorted_out(connection, domains, wish)
            asking = connection.execute(_ASKING, {"ids": active}).scalar_one()
        return BulkResult(fresh, len(active), asking=asking)

    def resume(self, fetch: Fetch, user_id: int, wish: BulkRequest) -> BulkResult:
        """Continue a stopped check for a watcher, as far as its entry in `ceilings` allows."""
        most = wish.ceilings[fetch.domain]
        rest = Continuation(POOLS[wish.reason], wish.requester, searches=most, pages=most)
        with translated(), self._engine.begin() as connection:
            goes_on = continue_for_watcher(connection, fetch, rest, user_id, is_paced=wish.is_paced)
        return BulkResult(0, int(not goes_on), admit_committed(self._engine, self._window))

    def give_up(self, fetch: Fetch) -> None:
        """End a check that waits for its payer's limit, so that a new one can take its place."""
        with translated(), self._engine.begin() as connection:
            stop_if_waiting(connection, fetch)

    def stored(self, domains: Sequence[DomainName]) -> set[DomainName]:
        """Return those of the domains that have been looked up before."""
        with translated(), self._engine.connect() as connection:
            names = connection.scalars(_STORED, {"domains": [one.name for one in domains]})
            return set(map(DomainName, names))


def _sorted_out(
    connection: Connection, domains: Sequence[DomainName], wish: BulkRequest
) -> tuple[int, list[int], list[str]]:
    """Return how many domains are fresh, the active fetches, and the names of all others.

    A check that has just stopped at its ceiling counts as active, unless the schedule asks.
    """
    asked = {"domains": [one.name for one in domains], "window": wish.window}
    rows = connection.execute(_STATES, {**asked, "reason": str(wish.reason)}).all()
    active = [row.active for row in rows if row.active is not None]
    needed = [row.domain for row in rows if row.active is None and not row.fresh]
    return len(rows) - len(active) - len(needed), active, needed


def _not_yet_joined(connection: Connection, fetch_ids: Sequence[int], party: str) -> list[int]:
    checks = read_parties(connection, fetch_ids, with_ended=True)
    return [check.fetch_id for check in checks if party not in check]


def _make(connection: Connection, domains: Sequence[str], wish: BulkRequest) -> int:
    added = {"domains": domains, "titles": [DomainName(domain).title for domain in domains]}
    connection.execute(_ADD_DOMAINS, added)
    if len(connection.execute(_KEEP_DOMAINS, {"domains": domains}).all()) < len(domains):
        connection.execute(_ADD_DOMAINS, added)
    sizes = read_sizes(connection, domains)
    price_of = price_short_check if wish.postpones_full else price_check
    prices = {domain: price_of(size, wish.reach) for domain, size in sizes.items()}
    values = {
        "domains": list(prices),
        "rivals": [domain for domain in prices if DomainName(domain) in wish.rivals],
        "kinds": [str(price.kind) for price in prices.values()],
        "ends": [price.until for price in prices.values()],
        "reason": str(wish.reason),
        "user": wish.asked_by,
        "is_paced": wish.is_paced,
        "postpones_full": wish.postpones_full,
    }
    jobs, large = [], []
    for row in connection.execute(_ADD_FETCHES, values).all():
        price, is_first = prices[row.domain], sizes[row.domain].checked_at is None
        accepted = price.ceiling if wish.is_accepted else None
        most = price.allowed(accepted, is_unattended=wish.is_unattended)
        most = wish.ceilings.get(DomainName(row.domain), most)
        job = walk_job(
            row,
            POOLS[wish.reason],
            wish.requester,
            is_first=is_first,
            max_searches=most,
            is_newest_page=DomainName(row.domain) in wish.newest_page_only,
        )
        jobs.append(job)
        if price.needs_agreement and most > price.ordinary:
            large.append(row.job_id)
    put(connection, jobs)
    if large and wish.payer:
        connection.execute(_CHARGE, {"ids": large, "payer": str(wish.payer)})
    return len(jobs)
