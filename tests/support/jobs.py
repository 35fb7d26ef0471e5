"""Job rows in any state, for tests of what operators see."""

from tests.support.site import Site

_JOBS = """
INSERT INTO jobs
    (kind, pool, state, subject, error, admitted, turn, finished_at, holder, taken_at, beat_at)
SELECT 'walk', :pool, state, subject, replace(:error, 'SUBJECT', subject), state = 'running', n,
    CASE WHEN state IN ('done', 'dead') THEN now() - CAST(:over AS interval) * n / :count END,
    :holder, now() - interval '3 hours', now()
FROM generate_series(1, :count) n, CAST(:state AS text) state, format('shop-%s.example', n) subject
RETURNING id
"""


def store_jobs(site: Site, count: int, state: str, **values: str) -> list[int]:
    """Store jobs and return their IDs. Ended ones are spread `over` the recent past."""
    defaults = {"pool": "bulk", "error": None, "holder": None, "over": "10 minutes"}
    return [row.id for row in site.run(_JOBS, count=count, state=state, **defaults | values)]
