"""Find the maintenance tasks and alarms that can be skipped, with one query instead of dozens.

A worker regularly runs a *sweep* of maintenance tasks, and then looks for alarms. This continues
even when nothing is queued, because it is how lost work is noticed. But on a site without jobs,
for example, there is nothing to publish and no pool can be stuck, so those steps are left out.

Each task or alarm below has a SQL condition that is true if it *may* have work to do. The
conditions are deliberately broader than the exact ones in the task or alarm itself. Anything
without a condition always runs. `facts` is a key-value table.
"""

from collections.abc import Mapping
from string.templatelib import Template

from sqlalchemy import Engine, exc

from ppcfetch.errors import PpcFetchError
from ppcfetch.events.activity import COUNTING_RULES
from ppcfetch.followed import IS_ANY_FOLLOWED
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import join_sql, run_sql
from ppcfetch.operations.running_releases import MAY_HAVE_OTHER_RELEASE
from ppcfetch.verdicts.store import MARKED_OTHER

# These compare the stored ads with the workers' source, for example real ads with emulated ones.
_KIND_OF_ADS_DIFFERS = t"""
(SELECT value FROM facts WHERE name = 'kind of ads') IS DISTINCT FROM
(SELECT CAST(value AS json) ->> 'kind' FROM facts WHERE name = 'source of workers')
"""
_COUNTRY_LIMIT_DIFFERS = t"""
(SELECT CAST(value AS json) ->> 'only_country' FROM facts WHERE name = 'source of workers')
<> coalesce((SELECT value FROM facts WHERE name = 'only country'), '')
"""


# PostgreSQL may evaluate the sides of an AND in any order. CASE keeps it from casting other facts.
_IS_CLOCK_RECORDED = t"""
EXISTS (
    SELECT FROM facts WHERE CASE WHEN name = 'clock'
        THEN CAST(value AS timestamptz) BETWEEN now() - interval '1 minute' AND now()
    END
)
"""
_HAS_JOBS = t"EXISTS (SELECT FROM jobs WHERE state IN ('queued', 'running'))"


def idle_tasks(engine: Engine) -> frozenset[str]:
    """Return the maintenance tasks that have nothing to do; none while a failure is stored."""
    # The keys are those of `sweeper.MAINTENANCE_TASK_LABELS`.
    conditions = {
        # Pass queued jobs on to the workers.
        "admitted": t"site.has_jobs",
        "published": t"site.has_jobs",
        # Update brand alerts.
        "alerts": t"""
            site.has_alerts
            OR EXISTS (SELECT FROM brand_queue)
            OR EXISTS (SELECT FROM mention_queue)
        """,
        # Analyse new ad texts, and recount domains that were counted under older rules.
        "wordings": t"""
            EXISTS (SELECT FROM wording_queue)
            OR EXISTS (SELECT FROM event_queue)
            OR EXISTS (SELECT FROM domain_activity WHERE rules < {COUNTING_RULES:literal})
        """,
        # Start work that has become due. This task also runs at least once a minute to record the
        # time, which reveals a clock that was set back.
        "scheduled": t"""
            site.has_jobs OR site.has_alerts OR {IS_ANY_FOLLOWED}
            OR EXISTS (SELECT FROM pauses WHERE ends_at <= now())
            OR EXISTS (SELECT FROM preview_backlog WHERE due_at <= now())
            OR NOT {_IS_CLOCK_RECORDED}
        """,
        # Queue notifications.
        "messages": t"EXISTS (SELECT FROM subscriptions)",
    }
    query = t"""
        SELECT {_as_columns(conditions)}
        FROM (
            SELECT {_HAS_JOBS} AS has_jobs, EXISTS (SELECT FROM brand_alerts) AS has_alerts
        ) site
        WHERE NOT EXISTS (SELECT FROM failed_chores)  -- While any task fails, all tasks run.
    """
    return _read_unneeded(engine, query)


def skippable_alarms(engine: Engine) -> frozenset[str]:
    """Return the alarms that cannot be triggered now; none while a problem is stored."""
    # The keys are those of `alarms.build_alarm_causes`. Most conditions only test whether the
    # alarm's subject exists.
    conditions = {
        "stuck_interactive": t"site.has_jobs",
        "stuck_bulk": t"site.has_jobs",
        "ledger_differs": t"site.has_jobs",
        # A crash loop ends at most an hour after the last death.
        "crash_loop": t"""
            site.has_jobs
            OR EXISTS (SELECT FROM worker_runs WHERE died_at > now() - interval '1 hour')
        """,
        "sweep_fails": t"EXISTS (SELECT FROM failed_chores)",
        "jobs_die": t"EXISTS (SELECT FROM jobs WHERE state = 'dead')",
        "mail_fails": t"""
            EXISTS (SELECT FROM account_mail WHERE error IS NOT NULL)
            OR EXISTS (SELECT FROM subscriptions WHERE mail_failing_since IS NOT NULL)
        """,
        # Backups matter once the operator has tried one, or the site has real ads.
        "backup_fails": t"""
            EXISTS (
                SELECT FROM facts
                WHERE name IN ('last backup', 'failed backup')
                    OR (name = 'kind of ads' AND value = 'real')
            )
        """,
        "closed_after_restore": t"EXISTS (SELECT FROM facts WHERE name = 'restore notice')",
        # Pictures are kept as evidence for saved ads, and for what a user has marked as "other".
        "evidence_large": t"""
            EXISTS ({MARKED_OTHER})
            OR EXISTS (SELECT FROM saved_ads)
            OR EXISTS (SELECT FROM brand_findings WHERE review = 'other')
        """,
        "archive_away": t"site.has_jobs OR EXISTS (SELECT FROM blocks)",
        "plan_low": t"site.has_plan",
        "outsiders_at_limit": t"site.has_plan",
        "provider_refuses": t"site.has_plan",
        "watches_stopped": t"{IS_ANY_FOLLOWED} OR EXISTS (SELECT FROM brand_alerts)",
        "archive_changed": t"EXISTS (SELECT FROM facts WHERE name = 'verification')",
        "mixed_releases": t"site.has_other_release",
        "outdated_release": t"site.has_other_release",
        "wrong_source": t"{_KIND_OF_ADS_DIFFERS} OR coalesce({_COUNTRY_LIMIT_DIFFERS}, false)",
    }
    query = t"""
        SELECT {_as_columns(conditions)}
        FROM (
            SELECT {_HAS_JOBS} AS has_jobs,
                EXISTS (SELECT FROM quota) AS has_plan,
                {MAY_HAVE_OTHER_RELEASE} AS has_other_release
        ) site
        WHERE NOT EXISTS (SELECT FROM alarms)  -- While any problem is stored, all are evaluated.
    """
    return _read_unneeded(engine, query)


def _as_columns(conditions: Mapping[str, Template]) -> Template:
    columns = [t"({condition}) AS {name:identifier}" for name, condition in conditions.items()]
    return join_sql(t", ", columns)


def _read_unneeded(engine: Engine, query: Template) -> frozenset[str]:
    """Return the names of the conditions that are false; none if the query has no row."""
    try:
        with translate_db_errors(), engine.begin() as connection:
            row = run_sql(connection, query).mappings().one_or_none()
    except PpcFetchError, exc.DBAPIError:
        return frozenset()  # Skip nothing: a locked or broken table must not stop other tasks.
    if row is None:
        return frozenset()
    return frozenset(name for name, is_needed in row.items() if not is_needed)
