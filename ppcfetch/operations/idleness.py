"""Find the maintenance tasks and alarms that can be skipped, with one query instead of dozens.

Periodically, a worker runs a sweep of maintenance tasks, then looks for alarms. This continues even
when nothing is queued, because it is how lost work is noticed.

Each column below is named after a task or an alarm, and is true if that may have work to do. The
conditions are deliberately broader than the exact ones in the task or alarm itself. Anything
without a column always runs. `facts` is a key-value table.
"""

from string.templatelib import Template

from sqlalchemy import Engine, exc

from ppcfetch.errors import PpcFetchError
from ppcfetch.events.activity import COUNTING_RULES
from ppcfetch.followed import IS_ANY_FOLLOWED
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.running_releases import MAY_HAVE_OTHER_RELEASE
from ppcfetch.verdicts.store import MARKED_OTHER

# These compare the stored ads with the workers' source. The kind of ads is, for example, emulated.
_KIND_OF_ADS_DIFFERS = t"""
(SELECT value FROM facts WHERE name = 'kind of ads') IS DISTINCT FROM
(SELECT CAST(value AS json) ->> 'kind' FROM facts WHERE name = 'source of workers')
"""
_COUNTRY_LIMIT_DIFFERS = t"""
(SELECT CAST(value AS json) ->> 'only_country' FROM facts WHERE name = 'source of workers')
<> coalesce((SELECT value FROM facts WHERE name = 'only country'), '')
"""


def idle_tasks(engine: Engine) -> frozenset[str]:
    """Return the maintenance tasks that have nothing to do; none while a failure is stored."""
    # One row with a flag per task; no row while any task is failing, so that all tasks run.
    query = t"""
        SELECT
            -- Pass queued jobs on to the workers.
            has_jobs AS admitted, has_jobs AS published,
            -- Update brand alerts.
            has_alerts OR EXISTS (SELECT FROM brand_queue)
                OR EXISTS (SELECT FROM mention_queue) AS alerts,
            -- Analyse new ad texts, and recount domains that were counted under older rules.
            EXISTS (SELECT FROM wording_queue) OR EXISTS (SELECT FROM event_queue)
                OR EXISTS (SELECT FROM domain_activity WHERE rules < {COUNTING_RULES:literal})
                    AS wordings,
            -- Start work that has become due.
            has_jobs OR has_alerts OR {IS_ANY_FOLLOWED}
                OR EXISTS (SELECT FROM pauses WHERE ends_at <= now())
                OR EXISTS (SELECT FROM preview_backlog WHERE due_at <= now())
                -- It also runs at least once a minute to record the time, which reveals a clock set
                -- back.
                OR NOT EXISTS (
                    SELECT FROM facts WHERE CASE WHEN name = 'clock'
                        THEN CAST(value AS timestamptz)
                            BETWEEN now() - interval '1 minute' AND now() END
                ) AS scheduled,
            -- Queue notifications.
            EXISTS (SELECT FROM subscriptions) AS messages
        FROM (
            SELECT EXISTS (SELECT FROM jobs WHERE state IN ('queued', 'running')) AS has_jobs,
                EXISTS (SELECT FROM brand_alerts) AS has_alerts
        ) site
        WHERE NOT EXISTS (SELECT FROM failed_chores)
    """
    return _false_columns(engine, query)


def skippable_alarms(engine: Engine) -> frozenset[str]:
    """Return the alarms that cannot be triggered now; none while a problem is stored."""
    # One row with a flag per alarm; no row while any problem is stored, so that all are evaluated.
    # Most flags only test whether the alarm's subject exists: without jobs, no pool can be stuck.
    query = t"""
        SELECT has_jobs AS stuck_interactive, has_jobs AS stuck_bulk, has_jobs AS ledger_differs,
            has_jobs OR EXISTS (SELECT FROM worker_runs WHERE died_at > now() - interval '1 hour')
                AS crash_loop,
            EXISTS (SELECT FROM failed_chores) AS sweep_fails,
            EXISTS (SELECT FROM jobs WHERE state = 'dead') AS jobs_die,
            EXISTS (SELECT FROM account_mail WHERE error IS NOT NULL)
                OR EXISTS (SELECT FROM subscriptions WHERE mail_failing_since IS NOT NULL)
                    AS mail_fails,
            EXISTS (
                SELECT FROM facts
                WHERE name IN ('last backup', 'failed backup')
                    OR (name = 'kind of ads' AND value = 'real')
            ) AS backup_fails,
            EXISTS (SELECT FROM facts WHERE name = 'restore notice') AS closed_after_restore,
            EXISTS ({MARKED_OTHER}) OR EXISTS (SELECT FROM saved_ads)
                OR EXISTS (SELECT FROM brand_findings WHERE review = 'other') AS evidence_large,
            has_jobs OR EXISTS (SELECT FROM blocks) AS archive_away,
            has_plan AS plan_low, has_plan AS provider_refuses,
            {IS_ANY_FOLLOWED} OR EXISTS (SELECT FROM brand_alerts) AS watches_stopped,
            EXISTS (SELECT FROM facts WHERE name = 'verification') AS archive_changed,
            has_other_release AS mixed_releases, has_other_release AS outdated_release,
            {_KIND_OF_ADS_DIFFERS} OR coalesce({_COUNTRY_LIMIT_DIFFERS}, false) AS wrong_source
        FROM (
            SELECT EXISTS (SELECT FROM jobs WHERE state IN ('queued', 'running')) AS has_jobs,
                EXISTS (SELECT FROM quota) AS has_plan,
                {MAY_HAVE_OTHER_RELEASE} AS has_other_release
        ) site
        WHERE NOT EXISTS (SELECT FROM alarms)
    """
    return _false_columns(engine, query)


def _false_columns(engine: Engine, query: Template) -> frozenset[str]:
    try:
        with translate_db_errors(), engine.begin() as connection:
            row = run_sql(connection, query).mappings().one_or_none()
    except PpcFetchError, exc.DBAPIError:
        return frozenset()  # Skip nothing: a locked or broken table must not stop other tasks.
    if row is None:
        return frozenset()
    return frozenset(name for name, is_needed in row.items() if not is_needed)
