"""The start page of the operators' console: current problems, advice and the worker pools.

An operator opens the console to learn whether anything needs attention. The page begins with a list
of *concerns*, each of which says what is wrong and what to do, such as "Redis does not answer, so
no job can start. Start it, or correct PPCFETCH_REDIS_URL."

`operations.console.overview` reads the data. Concerns come from its alarms (lasting problems),
paused or stopped pools, delays and dead (permanently failed) jobs, and from failed invitations.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime

from flask import url_for
from werkzeug.wrappers import Response

from ppcfetch.accounts.undelivered import read_undelivered
from ppcfetch.archive.pace import Pace
from ppcfetch.catalogue.backlog import describe_ad_backlog
from ppcfetch.formatting import _, format_moment, plural
from ppcfetch.infrastructure.audit import SIGN_INS
from ppcfetch.operations.alarms import Alarm
from ppcfetch.operations.console.audit_log import read_audit_log
from ppcfetch.operations.console.overview import MAX_JOB_ROWS, ConsoleOverview, PoolOverview
from ppcfetch.operations.doctor import PoolCondition
from ppcfetch.operations.plan import diagnose_plan
from ppcfetch.operations.status import MAX_COUNTED_JOBS
from ppcfetch.pool import Pool
from ppcfetch.watches.budget.monthly_report import read_spending
from web.console import blueprint
from web.console.requests import console, ops_services
from web.console.responses import page, sentence
from web.http.visitor import require_user, site

RECENT_ACTIONS = 5
ALARM_LINKS = {
    "stuck": (_("See the jobs"), "ops.list_jobs"),
    "pending": (_("See the workers"), "ops.list_workers"),
    "crash_loop": (_("See the workers"), "ops.list_workers"),
    "jobs_die": (_("Review dead jobs"), "ops.list_dead"),
}
"""The link (label, endpoint) shown with an alarm, keyed by a prefix of the alarm's name."""
_DELAY_ALARMS = frozenset({"archive_away", "plan_low", "provider_refuses"})
"""Alarms that already explain why requests to the ad archive are delayed."""


@dataclass(frozen=True, slots=True)
class OperatorConcern:
    """Something that is wrong, and what to do about it."""

    text: str
    advice: str = ""
    command: str = ""
    since: datetime | None = None
    link: tuple[str, str] | None = None
    """The label and URL of a page with details."""
    resume: Pool | None = None
    """The paused pool for which to show a Resume button."""


@blueprint.get("")
def show_overview() -> Response:
    """Show the overview, the web equivalent of `ppcfetch status`."""
    overview, read = console().overview(), ops_services().catalogue.read
    return page(
        "overview",
        overview=overview,
        concerns=list(_collect_concerns(overview)),
        backlog=describe_ad_backlog(overview.backlog),
        entries=read(read_audit_log, RECENT_ACTIONS, without=SIGN_INS),
        spending=read(read_spending, require_user().id) if site().source.is_billed else None,
        most=MAX_COUNTED_JOBS,
        switched_off=list(_disabled_features()),
    )


def _disabled_features() -> Iterator[tuple[str, str]]:
    """Yield (description, setting to change) for each disabled feature that users may expect."""
    if not site().sends_mail:
        yield _("E-mail is off: no notification or password link is mailed."), "PPCFETCH_MAIL_URL"
    if site().schedule_every is None:
        yield _("Watched domains are not checked automatically."), "PPCFETCH_SCHEDULE_HOURS"


def _collect_concerns(overview: ConsoleOverview) -> Iterator[OperatorConcern]:
    """Yield outages before mere delays, omitting alarms that would repeat another concern."""
    redundant_alarms = set()
    if not overview.has_redis:
        redundant_alarms.add("redis_away")
        yield OperatorConcern(
            _("Redis does not answer, so no job can start."),
            _("Start it, or correct PPCFETCH_REDIS_URL. Jobs wait safely in the database."),
        )
    for pool in overview.pools:
        concern = _pool_concern(pool)
        if concern:
            redundant_alarms.add(f"stuck_{pool.state.pool}")
            yield concern

    alarms = {alarm.name: alarm for alarm in overview.alarms if alarm.name not in redundant_alarms}
    for alarm in alarms.values():
        yield _alarm_concern(alarm)

    if _DELAY_ALARMS.isdisjoint(alarms):
        # A pool's `pace` says whether its requests are delayed.
        paces = [pool.pace for pool in overview.pools]
        delays = [_delay_concern(pace) for pace in paces if pace.continues_at or pace.outage]
        yield from dict.fromkeys(delays)  # Both pools may report the same delay.

    unsent = read_undelivered(ops_services().writing)
    if unsent:
        text = plural(len(unsent), "{} invitation has failed.", "{} invitations have failed.")
        link = _("See the people"), url_for("ops.list_accounts")
        yield OperatorConcern(text, sentence(unsent[0].error), link=link)

    dead = sum(pool.state.dead for pool in overview.pools)
    if dead and "jobs_die" not in alarms:
        text = plural(dead, "{} dead job needs a decision.", "{} dead jobs need a decision.")
        if dead >= MAX_JOB_ROWS:  # Counting stopped at this limit.
            text = _("At least {}").format(text)
        yield OperatorConcern(text, link=_alarm_link("jobs_die"))


def _delay_concern(pace: Pace) -> OperatorConcern:
    """Explain why requests to the ad archive are delayed, before that becomes an alarm.

    For a provider's search quota, the advice is the same as in `ppcfetch doctor`.
    """
    if pace.quota and pace.quota_pause:
        advice = diagnose_plan(pace.quota).advice
        return OperatorConcern(pace.sentence, _("What to do: {}.").format(advice))
    if pace.advice:  # A block or the provider makes work wait, and the operator can help.
        return OperatorConcern(pace.sentence, pace.advice.sentence)
    if not pace.continues_at:  # Requests are sent, but all of them fail.
        return OperatorConcern(pace.outage, _("To see why:"), command="ppcfetch status --egresses")
    return OperatorConcern(pace.sentence, _("There is nothing to do: work continues by itself."))


def _pool_concern(pool: PoolOverview) -> OperatorConcern | None:
    """Return a concern if the pool is paused, or has no worker outside a restore rehearsal."""
    name, pause = pool.state.pool, pool.state.pause
    if pause:
        if pause.ends_at:
            until = format_moment(pause.ends_at)
            headline = _("The {} pool is paused until {}.").format(name, until)
        else:
            headline = _("The {} pool is paused.").format(name)
        return OperatorConcern(
            headline,
            sentence(_("Paused by {}: {}").format(pause.by, pause.reason or _("no reason given"))),
            since=pause.since,
            resume=name,
        )
    if pool.condition is PoolCondition.STOPPED and not site().is_drill:
        return OperatorConcern(
            _("The {} pool has stopped: no worker is running.").format(name),
            _("Nothing is lost, and its jobs start as soon as a worker does. Start one with"),
            command=f"ppcfetch worker --pool {name}",
        )
    return None


def _alarm_concern(alarm: Alarm) -> OperatorConcern:
    """Build a concern from an alarm, whose message has the form "cause; advice"."""
    cause, advice = alarm.message, ""
    if "; " in alarm.message:
        cause, advice = alarm.message.rsplit("; ", 1)
    if advice.startswith("ppcfetch "):
        advice = f"{advice}."  # `sentence` would capitalise the command, and so spoil it.
    else:
        advice = sentence(advice)
    return OperatorConcern(sentence(cause), advice, since=alarm.since, link=_alarm_link(alarm.name))


def _alarm_link(alarm_name: str) -> tuple[str, str] | None:
    for prefix, (label, endpoint) in ALARM_LINKS.items():
        if alarm_name.startswith(prefix):
            return label, url_for(endpoint)
    return None
