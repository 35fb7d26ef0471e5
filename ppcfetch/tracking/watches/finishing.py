"""When the checks of a list end, from their places in the line for the rate limit."""

from sqlalchemy import Connection, text

from ppcfetch.fetching.permits.forecast import Forecast, read_forecast
from ppcfetch.fetching.refresh.postgres.spending import LIMIT_CODES
from ppcfetch.tracking.watches.due import RUNNING, describe_limits

# The last to end is the last in line, or the largest.
_LAST = text("""
WITH checks AS MATERIALIZED (
    SELECT jobs.id, jobs.pool, jobs.turn, fetches.total_upper
    FROM list_domains
    JOIN fetches ON fetches.domain = list_domains.domain AND fetches.state = 'active'
    JOIN jobs ON jobs.id = fetches.job_id AND jobs.due_at <= statement_timestamp()
    WHERE list_id = :list
)
(SELECT id FROM checks ORDER BY pool = 'bulk' DESC, turn DESC, id DESC LIMIT 1)
UNION
(SELECT id FROM checks WHERE total_upper IS NOT NULL ORDER BY total_upper DESC LIMIT 1)
""")

_WAITING = text(f"""
SELECT count(*) FILTER (WHERE needs_consent AND partly_read_at IS NULL),
    array_remove(array_agg(limited_by), NULL)
FROM list_domains JOIN ({RUNNING}) running USING (domain) JOIN domains USING (domain)
WHERE list_id = :list
""")


def read_waiting(connection: Connection, list_id: int, *, with_stopped: bool = True) -> str:
    """Return why some checks of a list have no end in sight; empty if none waits.

    The stopped check of a partly read domain is left to that domain's row.
    """
    values = {"list": list_id, "limits": LIMIT_CODES}
    unconfirmed, limits = connection.execute(_WAITING, values).one()
    return describe_limits(unconfirmed if with_stopped else 0, limits or ())


def read_last_forecast(connection: Connection, list_id: int) -> Forecast | None:
    """Return the forecast of the list's check that ends last, if there is any."""
    last = connection.scalars(_LAST, {"list": list_id}).all()
    forecasts = [read_forecast(connection, job_id) for job_id in last]
    return max(filter(None, forecasts), key=lambda one: one.end, default=None)
