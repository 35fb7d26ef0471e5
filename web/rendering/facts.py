"""A domain's facts as people get them: a line of words, and the chart of its year."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from datetime import date, timedelta
from statistics import median_low

from babel.lists import format_list

from ppcfetch.activity.acts import FALLS
from ppcfetch.activity.change_words import (
    date_count,
    describe_before,
    describe_count,
    describe_formats,
    remark_on,
    write_ads,
)
from ppcfetch.activity.comparison import Comparison, measure_difference, rounded
from ppcfetch.activity.levels import Activity, is_big_difference
from ppcfetch.activity.thresholds import HORIZON, SETTLED
from ppcfetch.catalogue.words import FORMATS, count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.facts import Facts
from ppcfetch.reporting.reports.period import Period
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.words.descriptions import describe
from ppcfetch.words import LOCALE, _, day_in_words, isolate, number, plural
from ppcfetch.words import day as format_day
from web.rendering.activity_chart import ActivityChart, AverageLine, ChartMark, TimeAxis

_DAY = timedelta(days=1)
_MONTHS_BEFORE = timedelta(days=59)
_ABOUT = 0.2
"""Two counts are about the same if they differ by at most this share."""
_LABELS = {
    Kind.ADS_LAUNCHED: _("Launch"),
    Kind.FORMAT_NEW: _("New format"),
    Kind.ADS_CUT_BACK: _("Cutback"),
    Kind.ADS_STOPPED: _("Stop"),
    Kind.ADS_RESUMED: _("Return"),
}


@dataclass(frozen=True, slots=True)
class ShownFacts:
    """Such as: 53 running ads, up from about 28. 25 video ads began in the period."""

    facts: Facts
    count: str
    change: str
    """What follows the count in its sentence, with the punctuation before it."""
    rest: str
    chart: ActivityChart
    is_steady: bool = False
    """Whether the count and the formats are known to have had no big change."""
    dated: str = ""
    """The first part of `change`: "on average", or the day of an older count."""
    remark: str = ""
    """The second number, such as "up from about 28" or "June: 20"."""
    caveat: str = ""
    """What the numbers do not say, such as "none since 26 December (provisional)"."""
    direction: int = 0
    """The arrow: 1 for up, -1 for down."""
    past_day: date | None = None
    """The day of the count, if a later check has made another one."""
    figure: str = ""
    """The first number, such as "22" or "under 1". Empty if there is none."""
    basis: str = ""
    """The sentence that explains the second number of all counts in a list or report."""
    formats: str = ""
    """A sentence on how the formats have shifted beneath two similar numbers."""
    none_since: date | None = None
    """The day of the last showing, if the `caveat` says that no ad has run since."""
    endings: tuple[str, str] = ("", "")
    """The `remark` and the `caveat` with their punctuation, as `change` ends with them."""
    fall_ground: str = ""
    """What an arrow down rests on in a report."""
    idle_ground: str = ""
    """What "none since" rests on in a report."""

    @property
    def difference(self) -> float:
        """By how many ads the two numbers or a format differ; 0 if neither differs much."""
        return measure_difference(self.facts.activity, self.facts.numbers)

    @property
    def phrase(self) -> str:
        """The numbers and their remark, to follow "has" or "had" in a sentence."""
        is_nil = not self.facts.numbers.ads
        change = self.change.removeprefix(_(" on average")) if is_nil else self.change
        return self.count.lower() + change


def show_facts(
    facts: Facts, today: date, axis: TimeAxis | None = None, *, is_stop_told: bool = False
) -> ShownFacts:
    """Return the words and the chart, which ends with the period.

    Without a common axis they are for a domain's own page: the chart ends with the last check, and
    the page has its own figure for new ads.
    `is_stop_told` says that a row on the same page names the source of a stop.
    """
    numbers, activity = facts.numbers, facts.activity
    chart, dated = _chart(facts, axis or _year_to(facts.day), today), _qualify(facts, today)
    if facts.day < activity.first_day:
        return ShownFacts(facts, _("No figures"), "", _("The archive keeps only a year."), chart)
    if numbers.ads is None:
        why = _("Its ads were removed from the archive, and no check saw until when they ran.")
        return ShownFacts(facts, _("No count"), dated, why, chart, dated=dated)
    figure, count = write_ads(numbers.ads), describe_count(numbers)
    if numbers.is_outdated:
        return ShownFacts(facts, count, dated, "", chart, dated=dated, figure=figure)
    before, remark = describe_before(numbers), remark_on(activity, numbers, today)
    second = ", {}" if numbers.direction and not numbers.is_average else " ({})"
    rest = [_describe_started(facts, remark.began), _reconcile(facts)] if axis else []
    if facts.is_taken_down:
        rest.append(_("Its ads were removed from the archive."))
    elif remark.words and not (facts.running_ads or is_stop_told):
        rest.append(_("Google’s public archive may not show every ad."))
    endings = before and second.format(before), str(remark) and f"; {remark}"
    formats = describe_formats(activity, numbers)
    basis = _("Each count is compared with the daily average from {} to {}.")
    return ShownFacts(
        facts,
        count,
        dated + "".join(endings),
        " ".join(filter(None, rest)),
        chart,
        numbers.is_level and not (remark.is_news or formats),
        dated=dated,
        remark=before,
        caveat=str(remark),
        direction=numbers.direction,
        past_day=facts.day if facts.day < activity.checked_on else None,
        figure=figure,
        formats=formats and _("Its {}.").format(formats),
        endings=endings,
        none_since=remark.none_since,
        basis=""
        if numbers.is_average or not before
        else basis.format(*map(format_day, numbers.earlier)),
    )


def _qualify(facts: Facts, today: date) -> str:
    """Return what follows the first number: that it is an average, or the day of an older count."""
    period = facts.period
    if not facts.numbers.is_average:
        return date_count(facts.activity, period.first, period.last, today)
    is_whole = facts.day >= period.last - _DAY
    return _(" on average") if is_whole else _(" on average until {}").format(format_day(facts.day))


def axis_of_report(period: Period, today: date) -> TimeAxis:
    """Return the days of a report's charts: its period, after two or three whole months."""
    last = min(period.last, today)
    first = max((period.first - _MONTHS_BEFORE).replace(day=1), _year_to(last).first)
    return TimeAxis(min(first, period.first), last)


def show_side_by_side(
    every: Mapping[DomainName, Facts],
    last: date,
    today: date,
    told_stops: Collection[DomainName] = (),
) -> Mapping[DomainName, ShownFacts]:
    """Return the facts of several domains, with the year up to a day as their common axis.

    `told_stops` are the domains whose stop has a row on the same page.
    """
    axis = _year_to(min(last, today))
    return {
        domain: show_facts(facts, today, axis, is_stop_told=domain in told_stops)
        for domain, facts in every.items()
    }


def tell_standout(
    rivals: Mapping[DomainName, ShownFacts], names: Mapping[str, str]
) -> tuple[DomainName, str] | None:
    """Return a rival and its figures as a sentence, for a page that no row leads.

    The rival is the one with the biggest difference under an arrow, or else with the most ads.
    """

    def prominence(domain: DomainName) -> tuple[float, float]:
        numbers = rivals[domain].facts.numbers
        ads = numbers.ads or 0
        return numbers.direction * (ads - (numbers.before or 0)), ads

    current = (domain for domain, shown in rivals.items() if not shown.facts.is_outdated)
    domain = max(current, key=prominence, default=None)
    if domain is None or not (any(prominence(domain)) or rivals[domain].difference):
        return None
    shown, name = rivals[domain], isolate(names.get(domain.name) or domain.unicode)
    sentence = _("{} had {}.") if shown.dated else _("{} has {}.")
    return domain, f"{sentence.format(name, shown.phrase)} {shown.formats}".strip()


def _describe_started(facts: Facts, told: int) -> str:
    """Return the ads that began in the period, unless as many have just been `told`."""
    started = facts.activity.started(facts.period.first, facts.period.last)
    total = sum(started.values())
    if not total:
        return _("No new ad began in the period.") if facts.running_ads else ""
    if total == told:
        return ""
    when = _("in the whole period") if told else _("in the period")
    if len(started) == 1:
        words = plural(total, "{} {{}} ad began {{}}.", "{} {{}} ads began {{}}.")
        return words.format(FORMATS[next(iter(started))], when)
    parts = [f"{number(ads)} {FORMATS[one]}" for one, ads in started.items()]
    return _("{} began {}: {}.").format(count_ads(total), when, format_list(parts, locale=LOCALE))


def _reconcile(facts: Facts) -> str:
    """Return why a period's new ads are more than its average, or too few for its rise."""
    numbers, activity, period = facts.numbers, facts.activity, facts.period
    if not (numbers.is_average and numbers.ads):
        return ""
    average, began = rounded(numbers.ads), sum(activity.started(period.first, period.last).values())
    if began > average:
        ended = sum(activity.ended_between(period.first, period.last).values())
        if abs(began - ended) <= _ABOUT * began and not numbers.difference:
            return _("About as many ended.")
        peak = max(activity.counts_between(period.first, facts.day), default=began)
        return _("They did not all run at once.") if began > peak else ""
    earlier = activity.running_on(period.first - _DAY) or 0
    if numbers.direction > 0 and rounded(numbers.before or 0) + began < average <= earlier + began:
        return _("The period opened with {}.").format(count_ads(earlier))
    return ""


def _year_to(last: date) -> TimeAxis:
    return TimeAxis(last - (HORIZON - 1) * _DAY, last)


def _chart(facts: Facts, axis: TimeAxis, today: date) -> ActivityChart:
    activity = facts.activity
    first = max(axis.first, activity.first_day)
    days = slice(
        (first - activity.first_day).days, max((axis.last - activity.first_day).days + 1, 0)
    )
    in_doubt = (activity.first_day + index * _DAY for index in activity.unseen)
    steps = (act for act in facts.acts if not act.is_correction)
    marks = (mark for mark in map(_mark, steps) if mark.day <= axis.last)
    return ActivityChart(
        axis,
        first,
        {ad_format: levels[days] for ad_format, levels in activity.counts.items()},
        activity.tracked_from,
        _provisional_from(activity),
        [*marks, *_marks_of_removals(activity, axis, today)],
        unknown={one for one in in_doubt if activity.running_on(one) is None},
        averages=list(_average_lines(facts.numbers)),
    )


def _average_lines(numbers: Comparison) -> Iterator[AverageLine]:
    """Yield a line for each printed average, across the days that it is taken from."""
    if numbers.before:
        yield AverageLine(*numbers.earlier, numbers.before)
    if numbers.is_average and numbers.ads:
        yield AverageLine(numbers.first, numbers.day, numbers.ads)


def _provisional_from(activity: Activity) -> date | None:
    """Return the first day that has not settled, if many ads have ended since."""
    unsettled = activity.regular[-SETTLED:]
    before = max(unsettled[0], median_low(unsettled))
    removed = activity.removals(activity.checked_on - SETTLED * _DAY, activity.checked_on)
    after = unsettled[-1] + sum(removed.values())
    has_fallen = after < before and is_big_difference(before, after)
    return activity.checked_on - SETTLED * _DAY if has_fallen else None


def _marks_of_removals(activity: Activity, axis: TimeAxis, today: date) -> Iterator[ChartMark]:
    """Yield a mark for each step of the chart that the archive has made by removing many ads."""
    for when, ads in activity.big_removals(axis.first, axis.last).items():
        words = _("{} left the archive on {}").format(count_ads(ads), day_in_words(when, today))
        yield ChartMark(when, Kind.TAKEN_DOWN, _("Removal"), words, ads=ads)


def _mark(event: Event) -> ChartMark:
    line = describe(event)
    edge = event.day + _DAY if event.kind in FALLS else event.day  # A fall follows its day.
    level = max(event.act.before, event.act.after) if event.act else 0
    ads = abs(event.act.after - event.act.before) if event.act else 0
    label = _LABELS[event.kind]
    return ChartMark(
        edge, event.kind, label, line.sentence, line.path, level, event_id=event.id, ads=ads
    )
