"""A domain's facts as people get them: a line of words, and the chart of its year."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from statistics import median_low

from babel.lists import format_list

from ppcfetch.activity.acts import FALLS
from ppcfetch.activity.levels import Activity, Change
from ppcfetch.activity.thresholds import HORIZON, RUNNING, SETTLED
from ppcfetch.catalogue.words import FORMATS, count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.facts import Facts
from ppcfetch.tracking.events.descriptions import describe
from ppcfetch.tracking.events.event import Event
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.words import LOCALE, _, day, number, plural
from web.rendering.activity_chart import ActivityChart, ChartMark, TimeAxis

_DAY = timedelta(days=1)
_LABELS = {
    Kind.ADS_LAUNCHED: _("Launch"),
    Kind.FORMAT_NEW: _("New format"),
    Kind.ADS_CUT_BACK: _("Cutback"),
    Kind.ADS_STOPPED: _("Stop"),
    Kind.ADS_RESUMED: _("Return"),
}


@dataclass(frozen=True, slots=True)
class ShownFacts:
    """Such as: 53 running ads, up from 28. Started 26 ads: 25 video and 1 text."""

    facts: Facts
    count: str
    change: str
    """What follows the count in its sentence, with the punctuation before it."""
    rest: str
    chart: ActivityChart


def show_facts(
    facts: Facts, today: date, axis: TimeAxis | None = None, *, is_stop_told: bool = False
) -> ShownFacts:
    """Return the words and the chart.

    Without a common axis they are for a domain's own page: the chart ends with the last check, and
    the words name the length of the period.
    """
    running, activity = facts.running_ads, facts.activity
    chart = _chart(facts, axis or _year_to(min(facts.day, activity.last_day)))
    if running is None:
        return ShownFacts(facts, _("No figures"), "", _("The archive keeps only a year."), chart)
    count = plural(running, "{} running ad", "{} running ads") if running else _("No running ads")
    change = "" if facts.day >= today - _DAY else _(" on {}").format(day(facts.day))
    if facts.is_outdated:
        return ShownFacts(facts, count, change + _(", when we last looked"), "", chart)
    span = "" if axis else _(" in {} days").format(facts.period.days)
    if known := facts.change:
        if running < known.after and chart.is_provisional and not known.is_provisional:
            change = _("{} (provisional)").format(change)
        change += _describe_change(known, running, span)
    return ShownFacts(
        facts, count, change, _describe_rest(facts, span, is_stop_told=is_stop_told), chart
    )


def show_side_by_side(
    every: Mapping[DomainName, Facts],
    last: date,
    today: date,
    told_stops: Collection[DomainName] = (),
) -> Mapping[DomainName, ShownFacts]:
    """Return the facts of several domains, with the year up to a day as their common axis.

    `told_stops` are the domains whose stop has a row on the same page.
    """
    axis = _year_to(min(last, today - _DAY))
    return {
        domain: show_facts(facts, today, axis, is_stop_told=domain in told_stops)
        for domain, facts in every.items()
    }


def sum_up_rivals(rivals: Sequence[Facts]) -> str:
    """Return one sentence about those rivals that have figures for the period, if any has."""
    known = [one for one in rivals if one.running_ads is not None and not one.is_outdated]
    if not known:
        return ""
    days = known[0].period.first, known[0].period.last
    started = sum(sum(one.activity.started(*days).values()) for one in known)
    running = sum(one.running_ads or 0 for one in known)
    return _("{} started {} and ended the period with {} running.").format(
        plural(len(known), "{} rival", "Together, {} rivals"),
        count_ads(started) if started else _("no new ads"),
        number(running) if running else _("none"),
    )


def _describe_change(change: Change, running: int, span: str) -> str:
    """A change compares typical days, so the later one is named if today's count differs."""
    if change.difference > 0:
        words = _("up from {}")
    elif change.difference < 0:
        words = _("down from about {}") if change.is_inferred else _("down from {}")
    else:
        words = _("unchanged")
    words = words.format(number(change.before) if change.before else _("none")) + span
    if change.is_provisional:
        words = _("{} (provisional)").format(words)
    if change.after != running:
        counted = _(" (counted over {} days)").format(RUNNING) if running > change.after else ""
        return counted + _("; {} on a typical day, {}").format(number(change.after), words)
    return f", {words}" if running or change.difference else ""


def _describe_rest(facts: Facts, span: str, *, is_stop_told: bool) -> str:
    if facts.is_taken_down:
        return _("Its ads were removed from the archive.")
    started = facts.activity.started(facts.period.first, facts.period.last)
    total, last, sentences = sum(started.values()), facts.activity.last_shown_on, []
    if len(started) > 1:
        parts = [f"{number(ads)} {FORMATS[one]}" for one, ads in started.items()]
        listed = format_list(parts, locale=LOCALE)
        sentences.append(_("Started {}: {}.").format(count_ads(total) + span, listed))
    elif started:
        words = plural(total, "Started {} {{}} ad{{}}.", "Started {} {{}} ads{{}}.")
        sentences.append(words.format(FORMATS[next(iter(started))], span))
    elif facts.running_ads:
        sentences.append(_("Started no new ads{}.").format(span))
    if not (facts.running_ads or is_stop_told) and last and last < facts.day:
        sentences.append(_("Google’s public archive shows no ad since {}.").format(day(last)))
    return " ".join(sentences)


def _year_to(last: date) -> TimeAxis:
    return TimeAxis(last - (HORIZON - 1) * _DAY, last)


def _chart(facts: Facts, axis: TimeAxis) -> ActivityChart:
    activity = facts.activity
    first = max(axis.first, activity.first_day)
    days = slice(
        (first - activity.first_day).days, max((axis.last - activity.first_day).days + 1, 0)
    )
    return ActivityChart(
        axis,
        first,
        {ad_format: levels[days] for ad_format, levels in activity.levels.items()},
        activity.tracked_from,
        _provisional_from(activity),
        list(map(_mark, facts.acts)),
    )


def _provisional_from(activity: Activity) -> date | None:
    """Return the first day that has not settled, if the levels have fallen since."""
    unsettled = activity.regular[-SETTLED:]
    has_fallen = unsettled[-1] < max(unsettled[0], median_low(unsettled))
    return activity.checked_on - SETTLED * _DAY if has_fallen else None


def _mark(event: Event) -> ChartMark:
    line = describe(event)
    edge = event.day + _DAY if event.kind in FALLS else event.day  # A fall follows its day.
    level = max(event.act.before, event.act.after) if event.act else 0
    return ChartMark(edge, event.kind, _LABELS[event.kind], line.sentence, line.path, level)
