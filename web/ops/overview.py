"""The first page: what is wrong, what to do, and how the pools are doing."""

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime

from flask import url_for
from werkzeug.wrappers import Response

from ppcfetch.accounts.undelivered import read_undelivered
from ppcfetch.archive.pace import Pace
from ppcfetch.catalogue.backlog import describe
from ppcfetch.infrastructure.audit import SIGN_INS, Action
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.database.restored import dismiss_restore_notice
from ppcfetch.operations.alarms import Alarm
from ppcfetch.operations.console.audit_log import read_audit_log
from ppcfetch.operations.console.overview import MAX_READ, Overview, PoolOverview
from ppcfetch.operations.doctor import Condition
from ppcfetch.operations.plan import finding_of_plan
from ppcfetch.operations.status import MAX_COUNTED
from ppcfetch.pool import Pool
from ppcfetch.tracking.watches.spending import read_spending
from ppcfetch.words import _, moment, plural
from web.http.visitor import site
from web.ops import blueprint
from web.ops.requests import by_this_operator, commands, console
from web.ops.responses import done, page, sentence

RECENT_ACTIONS = 5
PAGES_OF_ALARMS = {
    "stuck": (_("See the jobs"), "ops.list_jobs"),
    "pending": (_("See the workers"), "ops.list_workers"),
    "crash_loop": (_("See the workers"), "ops.list_workers"),
    "jobs_die": (_("Review dead jobs"), "ops.list_dead"),
}
"""By the beginning of an alarm's name."""
_EXPLAIN_WAITS = frozenset({"archive_away", "plan_low", "provider_refuses"})
"""Alarms that already say why checks wait."""


@dataclass(frozen=True, slots=True)
class Concern:
    """Something that is wrong, and what to do about it."""

    text: str
    advice: str = ""
    command: str = ""
    since: datetime | None = None
    link: tuple[str, str] | None = None
    """Label and address."""
    resume: Pool | None = None


@blueprint.get("")
def show_overview() -> Response:
    """Show what `status` knows."""
    overview = console().overview()
    return page(
        "overview",
        overview=overview,
        concerns=list(_concerns(overview)),
        backlog=describe(overview.backlog),
        entries=commands().catalogue.read(read_audit_log, RECENT_ACTIONS, without=SIGN_INS),
        spending=commands().catalogue.read(read_spending) if site().source.is_billed else None,
        most=MAX_COUNTED,
        switched_off=list(_switched_off()),
    )


@blueprint.post("/restore/dismiss")
def _dismiss_restore() -> Response:
    """Stop repeating the checklist of a restore."""
    with translated(), commands().writing.begin() as connection:
        dismiss_restore_notice(connection, by_this_operator(Action.DISMISS_RESTORE).record)
    return done("ops.show_overview", _("The notice is dismissed."))


def _switched_off() -> Iterator[tuple[str, str]]:
    """Yield what users may expect but the settings rule out, and the setting to change."""
    if not site().sends_mail:
        yield _("E-mail is off: no notification or password link is mailed."), "PPCFETCH_MAIL_URL"
    if site().schedule_every is None:
        yield _("Watched domains are not checked automatically."), "PPCFETCH_SCHEDULE_HOURS"


def _concerns(overview: Overview) -> Iterator[Concern]:
    """Yield what stops work before what only delays it, and each cause once."""
    alarms = {alarm.name: alarm for alarm in overview.alarms}
    if not overview.has_redis:
        alarms.pop("redis_away", None)
        yield Concern(
            _("Redis does not answer, so no job can start."),
            _("Start it, or correct PPCFETCH_REDIS_URL. Jobs wait safely in the database."),
        )
    for pool in overview.pools:
        if concern := _of_pool(pool):
            alarms.pop(f"stuck_{pool.state.pool}", None)
            yield concern
    yield from map(_of_alarm, alarms.values())
    paces = (pool.pace for pool in overview.pools if not alarms.keys() & _EXPLAIN_WAITS)
    yield from dict.fromkeys(_of_wait(pace) for pace in paces if pace.continues_at or pace.outage)
    if unsent := read_undelivered(commands().writing):
        words = plural(len(unsent), "{} invitation has failed.", "{} invitations have failed.")
        people = _("See the people"), url_for("ops.list_accounts")
        yield Concern(words, sentence(unsent[0].error), link=people)
    dead = sum(pool.state.dead for pool in overview.pools)
    if dead and "jobs_die" not in alarms:
        words = plural(dead, "{} dead job needs a decision.", "{} dead jobs need a decision.")
        least = _("At least {}").format(words) if dead >= MAX_READ else words
        yield Concern(least, link=_link("jobs_die"))


def _of_wait(pace: Pace) -> Concern:
    """Return why checks wait, before that is an alarm. About a plan, the advice is `doctor`'s."""
    if pace.quota and pace.hold:
        advice = finding_of_plan(pace.quota).advice
        return Concern(pace.sentence, _("What to do: {}.").format(advice))
    if pace.advice:
        return Concern(pace.sentence, pace.advice.sentence)
    if not pace.continues_at:
        return Concern(pace.outage, _("To see why:"), command="ppcfetch status --egresses")
    return Concern(pace.sentence, _("There is nothing to do: work continues by itself."))


def _of_pool(pool: PoolOverview) -> Concern | None:
    name, pause = pool.state.pool, pool.state.pause
    if pause:
        headline = _("The {} pool is paused.").format(name)
        if pause.ends_at:
            headline = _("The {} pool is paused until {}.").format(name, moment(pause.ends_at))
        return Concern(
            headline,
            sentence(_("Paused by {}: {}").format(pause.by, pause.reason or _("no reason given"))),
            since=pause.since,
            resume=name,
        )
    if pool.condition is Condition.STOPPED and not site().is_drill:
        return Concern(
            _("The {} pool has stopped: no worker is running.").format(name),
            _("Nothing is lost, and its jobs start as soon as a worker does. Start one with"),
            command=f"ppcfetch worker --pool {name}",
        )
    return None


def _of_alarm(alarm: Alarm) -> Concern:
    """Split a message, whose last clause says what to do."""
    cause, *rest = alarm.message.rsplit("; ", 1)
    advice = "".join(rest)
    return Concern(
        sentence(cause),
        f"{advice}." if advice.startswith("ppcfetch ") else sentence(advice),
        since=alarm.since,
        link=_link(alarm.name),
    )


def _link(alarm: str) -> tuple[str, str] | None:
    for beginning, (label, endpoint) in PAGES_OF_ALARMS.items():
        if alarm.startswith(beginning):
            return label, url_for(endpoint)
    return None
