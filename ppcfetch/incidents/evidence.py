"""The result of an outage replay, and the queries that measure how ppcfetch's queue behaved.

`ppcfetch incident` replays each outage with a deliberately naive queue and with ppcfetch's. A job
in a replay is a check: it reads one domain's ads, page by page, from an emulated archive.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sqlalchemy import Engine

from ppcfetch.incidents.rig import Rig
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql

type Figures = Mapping[str, int | float]
"""The measurements of one queue in a replay, by name."""


@dataclass(frozen=True, slots=True)
class Replay:
    """The measurements of one outage, replayed with the naive queue and with ppcfetch's.

    `naive` and `ours` have the same keys: `lost` counts unfinished jobs, `doubled` repeated work.
    """

    incident: str
    story: str
    naive: Figures
    ours: Figures
    shown: bool
    """Whether the outage was reproduced with the naive queue."""

    @property
    def holds(self) -> bool:
        """Whether the naive queue had the outage, while ppcfetch lost and repeated nothing."""
        return self.shown and self.ours["lost"] == 0 and self.ours["doubled"] == 0


@dataclass(frozen=True, slots=True)
class CheckEvidence:
    """The measurements of one check."""

    domain: str
    state: str
    waited: float | None
    """Seconds from the request to the start; None if the check has not started."""
    leases: int
    """How many times a worker took the job."""
    pages: int
    """Archive pages stored in the first pass over the listing."""
    ads: int
    """Ads stored in that pass."""


def read_check_evidence(engine: Engine, domains: Sequence[str]) -> list[CheckEvidence]:
    """Return every check of the domains, oldest first."""
    # One row per check. The columns are in the order of the fields of `CheckEvidence`.
    checks = t"""
        SELECT fetches.domain, fetches.state,
            extract(epoch FROM fetches.started_at - fetches.asked_at)::float8 AS waited,
            -- `fence` is the number of leases that a job has had.
            coalesce((SELECT fence FROM jobs WHERE jobs.id = fetches.job_id), 0) AS leases,
            log.pages, coalesce(log.ads, 0)::int8 AS ads
        FROM fetches CROSS JOIN LATERAL (
            SELECT count(*) AS pages, sum(ads) AS ads FROM (
                -- A pass begins at the top, without a cursor.
                SELECT page_log.ads, count(*) FILTER (WHERE page_log.cursor_in IS NULL)
                    OVER (PARTITION BY page_log.job_id ORDER BY page_log.page) AS pass_number
                FROM page_log WHERE page_log.job_id = fetches.job_id
            ) logged
            -- A check rereads its first pages on purpose, so only its first pass is counted.
            WHERE pass_number = 1
        ) log
        WHERE fetches.domain = ANY(CAST({list(domains)} AS text[]))
        ORDER BY fetches.id
    """
    with translate_db_errors(), engine.connect() as connection:
        rows = run_sql(connection, checks)
        return [CheckEvidence(*row) for row in rows]


def peak_workers(engine: Engine, domain: str) -> int:
    """Return the peak number of workers that ran the same job of a domain concurrently."""
    peak_overlap = t"""
        WITH spans AS (
            -- One row per lease, which spans the time from its first to its last write.
            SELECT page_log.job_id, page_log.holder, page_log.fence,
                min(page_log.written_at) AS began, max(page_log.written_at) AS ended
            FROM page_log JOIN jobs ON jobs.id = page_log.job_id
            WHERE jobs.subject = {domain}
            GROUP BY page_log.job_id, page_log.holder, page_log.fence
        )
        SELECT coalesce(max(together), 0) FROM (
            -- For each lease, count the leases of the same job that were active when it began.
            SELECT count(*) AS together
            FROM spans span JOIN spans other
                ON other.job_id = span.job_id AND span.began BETWEEN other.began AND other.ended
            GROUP BY span.job_id, span.holder, span.fence
        ) counted
    """
    with translate_db_errors(), engine.connect() as connection:
        return int(run_sql(connection, peak_overlap).scalar_one())


def wait_until_all_ended(rig: Rig, domains: Sequence[str]) -> None:
    """Wait until every check of the domains has ended, successfully or not."""
    rig.wait(lambda: not unfinished_domains(rig, domains), "our workers have ended all jobs")


def unfinished_domains(rig: Rig, domains: Sequence[str]) -> set[str]:
    """Return the domains whose checks have not ended."""
    ended_domains = t"""
        SELECT domain FROM fetches
        WHERE domain = ANY(CAST({list(domains)} AS text[])) AND state <> 'active'
    """
    with translate_db_errors(), rig.services.reading.connect() as connection:
        ended = set(run_sql(connection, ended_domains).scalars())
    return set(domains) - ended


def count_losses(rig: Rig, domains: Sequence[str]) -> dict[str, int]:
    """Return the measurements `lost` and `doubled` for ppcfetch's queue.

    `lost` counts the domains that were not read to the end or whose stored ads differ from the
    archive's. `doubled` is the number of ads written beyond the number that the archive has.
    """
    checks = read_check_evidence(rig.services.reading, domains)
    done_domains = {check.domain for check in checks if check.state == "done"}
    lost_count, expected_count = 0, 0
    with translate_db_errors(), rig.services.reading.connect() as connection:
        for domain in domains:
            expected_ids = rig.expected_ad_ids(domain)
            ad_ids = t"SELECT creative_id FROM ads WHERE domain = {domain}"
            stored_ids = set(run_sql(connection, ad_ids).scalars())
            if domain not in done_domains or stored_ids != expected_ids:
                lost_count += 1
            expected_count += len(expected_ids)
    return {"lost": lost_count, "doubled": sum(check.ads for check in checks) - expected_count}
