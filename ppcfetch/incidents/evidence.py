"""What a replay compares: figures of both sides, and what the database says about ours."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from sqlalchemy import Engine, text

from ppcfetch.incidents.rig import Rig
from ppcfetch.infrastructure.database.engine import translated

Figures = Mapping[str, int | float]

_FETCHES = text("""
SELECT fetches.domain, fetches.state,
    extract(epoch FROM fetches.started_at - fetches.asked_at)::float8 AS waited,
    coalesce((SELECT fence FROM jobs WHERE jobs.id = fetches.job_id), 0) AS leases,
    log.pages, coalesce(log.ads, 0)::int8 AS ads
FROM fetches CROSS JOIN LATERAL (
    SELECT count(*) AS pages, sum(ads) AS ads FROM (
        -- A lap begins at the top, without a cursor.
        SELECT page_log.ads, count(*) FILTER (WHERE page_log.cursor_in IS NULL)
            OVER (PARTITION BY page_log.job_id ORDER BY page_log.page) AS lap
        FROM page_log WHERE page_log.job_id = fetches.job_id
    ) logged
    WHERE lap = 1
) log
WHERE fetches.domain = ANY(CAST(:domains AS text[]))
ORDER BY fetches.id
""")

# A worker has a job from the first page it stores until the last.
_AT_ONCE = text("""
WITH spans AS (
    SELECT page_log.job_id, page_log.holder, page_log.fence,
        min(page_log.written_at) AS began, max(page_log.written_at) AS ended
    FROM page_log JOIN jobs ON jobs.id = page_log.job_id
    WHERE jobs.subject = :domain
    GROUP BY page_log.job_id, page_log.holder, page_log.fence
)
SELECT coalesce(max(together), 0) FROM (
    SELECT count(*) AS together
    FROM spans one JOIN spans other
        ON other.job_id = one.job_id AND one.began BETWEEN other.began AND other.ended
    GROUP BY one.job_id, one.holder, one.fence
) counted
""")

_ENDED = text("""
SELECT domain FROM fetches WHERE domain = ANY(CAST(:domains AS text[])) AND state <> 'active'
""")

_STORED = text("SELECT creative_id FROM ads WHERE domain = :domain")


@dataclass(frozen=True, slots=True)
class Replay:
    """One incident, replayed with the usual code and with ours.

    Both have the same figures. `lost` counts jobs that never ended, `doubled` repeated work.
    """

    incident: str
    story: str
    naive: Figures
    ours: Figures
    shown: bool
    """Whether the usual code had the incident."""

    @property
    def holds(self) -> bool:
        """Whether ours lost and doubled nothing while the usual code had the incident."""
        return self.shown and self.ours["lost"] == 0 and self.ours["doubled"] == 0


@dataclass(frozen=True, slots=True)
class FetchEvidence:
    """What happened to one fetch."""

    domain: str
    state: str
    waited: float | None
    """Seconds; None before the fetch has started."""
    leases: int
    pages: int
    """Archive pages stored in the first lap."""
    ads: int
    """Ads stored in the first lap."""


def fetches_of(engine: Engine, domains: Sequence[str]) -> list[FetchEvidence]:
    """Return every fetch of the domains, oldest first."""
    with translated(), engine.connect() as connection:
        rows = connection.execute(_FETCHES, {"domains": list(domains)})
        return [FetchEvidence(*row) for row in rows]


def workers_at_once(engine: Engine, domain: str) -> int:
    """Return the most workers that stored pages of one job of a domain at the same time."""
    with translated(), engine.connect() as connection:
        return int(connection.execute(_AT_ONCE, {"domain": domain}).scalar_one())


def wait_until_all_ended(rig: Rig, domains: Sequence[str]) -> None:
    """Wait until every fetch of the domains has ended, successfully or not."""
    rig.wait(lambda: not still_open(rig, domains), "our workers have ended all jobs")


def still_open(rig: Rig, domains: Sequence[str]) -> set[str]:
    """Return the domains whose fetches have not ended."""
    with translated(), rig.services.reading.connect() as connection:
        return set(domains) - set(connection.scalars(_ENDED, {"domains": list(domains)}))


def losses(rig: Rig, domains: Sequence[str]) -> dict[str, int]:
    """Return the figures `lost` and `doubled` of our side.

    A domain is lost if it was not read to the end or differs from the archive. An ad is doubled if
    it was stored more than once.
    """
    fetches = fetches_of(rig.services.reading, domains)
    done = {one.domain for one in fetches if one.state == "done"}
    lost, ads = 0, 0
    with translated(), rig.services.reading.connect() as connection:
        for domain in domains:
            truth = rig.truth(domain)
            stored = set(connection.scalars(_STORED, {"domain": domain}))
            lost += domain not in done or stored != truth
            ads += len(truth)
    return {"lost": lost, "doubled": sum(one.ads for one in fetches) - ads}
