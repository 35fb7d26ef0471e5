"""Turn a domain's statistics (`Facts`) into a line of text and a chart of its running ads.

Domain pages, lists, the inbox and reports all use this module. The text compares a main number,
which is the count on one day or a period's average, with an earlier baseline: "53 running ads, up
from about 28". The chart marks volume changes, such as launches and stops (see
`ppcfetch.ad_volume`).
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import date, timedelta
from statistics import median_low

from babel.lists import format_list

from ppcfetch.ad_volume.activity import Activity, is_big_difference, rounded
from ppcfetch.ad_volume.comparison import Comparison, measure_difference
from ppcfetch.ad_volume.comparison_sentences import (
    count_date_suffix,
    describe_before,
    describe_count,
    describe_formats,
    format_ad_count,
    remark_on,
)
from ppcfetch.ad_volume.minimums import is_average_minimum, minimum_days
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, HORIZON
from ppcfetch.ad_volume.volume_changes import FALL_KINDS
from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.extent import format_minimum
from ppcfetch.catalogue.words import FORMAT_LABELS, count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import LOCALE, _, day_in_words, isolate_bidi, number, plural
from ppcfetch.formatting import day as format_day
from ppcfetch.news.event import DetailedRow
from ppcfetch.news.sentences.descriptions import describe
from ppcfetch.news_kinds import Kind
from ppcfetch.reports.facts import Facts
from ppcfetch.reports.period import ReportPeriod
from web.rendering.activity_chart import ActivityChart, AverageLine, ChartMark, TimeAxis

_DAY = timedelta(days=1)
_RARE_ADS_NOTE = _("Many of its ads were shown only rarely, so its past counts may be too low.")
_REPORT_LEAD_IN = timedelta(days=59)
"""A report's chart begins this long before its period, rounded down to the start of a month."""
_TOLERANCE = 0.2
"""Two counts are about the same if they differ by at most this fraction."""
_MARKER_LABELS = {
    Kind.ADS_LAUNCHED: _("Launch"),
    Kind.FORMAT_NEW: _("New format"),
    Kind.ADS_CUT_BACK: _("Cutback"),
    Kind.ADS_STOPPED: _("Stop"),
    Kind.ADS_RESUMED: _("Return"),
}


@dataclass(frozen=True, slots=True)
class ShownFacts:
    """A domain's chart and text, split into the pieces that templates need.

    For example, `count` is "53 running ads", `change` is ", up from about 28", and `rest` is "25
    video ads began in the period."
    """

    facts: Facts
    count: str
    change: str
    rest: str
    chart: ActivityChart
    dated: str = ""
    """The first part of `change`: "on average", or the day of an older count."""
    remark: str = ""
    """The baseline, such as "up from about 28" or "June: 20"."""
    caveat: str = ""
    """What the numbers do not say, such as "none since 26 December (provisional)"."""
    direction: int = 0
    """The trend arrow: 1 for up, -1 for down, 0 for none."""
    past_day: date | None = None
    """The day of the count, if it is before the latest check."""
    figure: str = ""
    """The main number alone, such as "22" or "under 1"; empty if there is none."""
    basis: str = ""
    """A sentence that names the baseline's dates, for all counts in a list or report."""
    formats: str = ""
    """A sentence on how the mix of ad formats shifted while the total stayed similar."""
    none_since: date | None = None
    """The day of the last showing, if the `caveat` says that no ad has run since."""
    endings: tuple[str, str] = ("", "")
    """The `remark` and the `caveat` with their punctuation, as `change` ends with them."""
    fall_dependency: str = ""
    """The key under which a stored report tracks the down arrow, in case it proves wrong."""
    idle_dependency: str = ""
    """The corresponding key for the statement "none since …"."""
    is_for_client: bool = False
    """Whether a client reads this, who is not told which kind of check would fill a gap."""

    @property
    def gap_note(self) -> str:
        """Why the counts are minimums, if checks have missed ads, and what will change that."""
        if not self.chart.is_minimum:
            return ""
        # Missed running ads lower the recent days most, and no earlier check shows by how much.
        may_fake_fall = self.chart.formats and self.facts.activity.known_until is None
        caveat = _("A fall in the chart may be due to missed ads.") if may_fake_fall else ""
        extent = self.facts.extent
        return f"{extent.explanation if self.is_for_client else extent.note} {caveat}".strip()

    def format_average(self, first: date, last: date) -> str:
        """Format the average count of some days, such as "22" or "at least 10"."""
        activity = self.facts.activity
        ads = activity.average(first, last)
        if ads is None or not is_average_minimum(activity, first, last):
            return format_ad_count(ads)
        return format_minimum(rounded(ads), is_lower_bound=True)

    @property
    def difference(self) -> float:
        """The change from the baseline in ads, in total or for one format; 0 if it is small."""
        return measure_difference(self.facts.activity, self.facts.numbers)

    @property
    def phrase(self) -> str:
        """`count` and `change`, worded to follow "has" or "had" in a sentence."""
        is_zero = not self.facts.numbers.ads
        change = self.change.removeprefix(_(" on average")) if is_zero else self.change
        return self.count.lower() + change


def show_facts(
    facts: Facts, today: date, axis: TimeAxis | None = None, *, is_stop_reported: bool = False
) -> ShownFacts:
    """Build the text and the chart for one domain.

    Pass a common `axis` for lists and reports. Without it, the result is for the domain's own page:
    the chart ends with the last check, and new ads are omitted because the page counts them itself.
    `is_stop_reported` means that a news item on the same page already attributes a stop to the
    archive, so the disclaimer about missing ads is omitted.
    """
    comparison, activity = facts.numbers, facts.activity
    chart = _build_chart(facts, axis or year_axis(facts.day), today)
    qualifier = _count_suffix(facts, today)
    # There is nothing to compare if the day is too far back, or its count unknown or outdated.
    if facts.day < activity.first_day:
        return ShownFacts(facts, _("No figures"), "", _("The archive keeps only a year."), chart)
    if comparison.ads is None:
        reason = _explain_missing_count(facts)
        return ShownFacts(facts, _("No count"), qualifier, reason, chart, dated=qualifier)
    figure, count = format_ad_count(comparison.ads), describe_count(comparison)
    if comparison.is_lower_bound and not comparison.ads:
        figure = ""  # "At least 0" says nothing.
    if comparison.is_outdated:
        return ShownFacts(facts, count, qualifier, "", chart, dated=qualifier, figure=figure)
    baseline, caveat = describe_before(comparison), remark_on(activity, comparison, today)
    sentences = (
        [_describe_started(facts, caveat.began, today), _explain_mismatch(facts)] if axis else []
    )
    needs_disclaimer = bool(caveat.words) and not facts.running_ads and not is_stop_reported
    sentences += _archive_notes(facts, needs_disclaimer=needs_disclaimer)
    # Either "53 running ads, up from about 28" or "22 … on average (June: 20)".
    baseline_template = ", {}" if comparison.direction and not comparison.is_average else " ({})"
    baseline_ending = baseline_template.format(baseline) if baseline else ""
    caveat_ending = f"; {caveat}" if str(caveat) else ""
    formats = describe_formats(activity, comparison)
    basis = ""
    if baseline and not (comparison.is_average or comparison.is_with_start):
        template = _("Each count is compared with the daily average from {} to {}.")
        basis = template.format(*map(format_day, comparison.earlier))
    return ShownFacts(
        facts,
        count,
        change=qualifier + baseline_ending + caveat_ending,
        rest=" ".join(filter(None, sentences)),
        chart=chart,
        dated=qualifier,
        remark=baseline,
        caveat=str(caveat),
        direction=comparison.direction,
        past_day=facts.day if facts.day < activity.checked_on else None,
        figure=figure,
        formats=_("Its {}.").format(formats) if formats else "",
        endings=(baseline_ending, caveat_ending),
        none_since=caveat.none_since,
        basis=basis,
    )


def _explain_missing_count(facts: Facts) -> str:
    if facts.activity.completeness.knows(facts.day, facts.day):
        return _("Its ads were removed from the archive, and no check saw until when they ran.")
    return _("No check has read all the ads of that day.")


def _archive_notes(facts: Facts, *, needs_disclaimer: bool) -> Iterator[str]:
    """Yield the sentences that say why the archive may show too few of a domain's ads."""
    comparison, activity = facts.numbers, facts.activity
    if comparison.is_before_lower_bound or activity.is_undercounted(comparison.first, facts.day):
        yield _RARE_ADS_NOTE
    if facts.is_taken_down:
        yield _("Its ads were removed from the archive.")
    elif needs_disclaimer:
        yield _("Google’s public archive may not show every ad.")


def _count_suffix(facts: Facts, today: date) -> str:
    """Return the main number's suffix: " on average", or the day of an older count."""
    period = facts.period
    if not facts.numbers.is_average:
        return count_date_suffix(facts.numbers, today)
    is_full = facts.day >= period.last - (_DAY if facts.numbers.ads else timedelta(0))
    return _(" on average") if is_full else _(" on average until {}").format(format_day(facts.day))


def axis_of_report(period: ReportPeriod, today: date) -> TimeAxis:
    """Return the axis of a report's charts: its period and the two or three months before."""
    last = min(period.last, today)
    first = max((period.first - _REPORT_LEAD_IN).replace(day=1), year_axis(last).first)
    return TimeAxis(min(first, period.first), last)


def show_side_by_side(
    facts_by_domain: Mapping[DomainName, Facts],
    last: date,
    today: date,
    reported_stops: Collection[DomainName] = (),
) -> Mapping[DomainName, ShownFacts]:
    """Build each domain's text and chart, on a common axis of the year up to `last`.

    `reported_stops` are the domains whose stop is already a news item on the same page.
    """
    axis = year_axis(min(last, today))
    return {
        domain: show_facts(facts, today, axis, is_stop_reported=domain in reported_stops)
        for domain, facts in facts_by_domain.items()
    }


def describe_top_rival(
    rivals: Mapping[DomainName, ShownFacts], names: Mapping[str, str]
) -> tuple[DomainName, str] | None:
    """Return the most notable rival and a sentence about it, to open a page without lead news.

    That is the rival with the biggest rise or fall, or else with the most ads.
    """

    def prominence(domain: DomainName) -> tuple[float, float]:
        comparison = rivals[domain].facts.numbers
        ads = comparison.ads or 0
        return comparison.direction * (ads - (comparison.before or 0)), ads

    up_to_date = (domain for domain, summary in rivals.items() if not summary.facts.is_outdated)
    domain = max(up_to_date, key=prominence, default=None)
    if domain is None or not (any(prominence(domain)) or rivals[domain].difference):
        return None
    summary, name = rivals[domain], isolate_bidi(names.get(domain.name) or domain.unicode)
    template = _("{} had {}.") if summary.dated else _("{} has {}.")
    return domain, f"{template.format(name, summary.phrase)} {summary.formats}".strip()


def _describe_started(facts: Facts, mentioned: int, today: date) -> str:
    """Say how many ads began in the period, unless the text has `mentioned` that number."""
    started = facts.activity.started(facts.period.first, facts.period.last)
    total = sum(started.values())
    known_until = facts.activity.known_until
    if known_until is None or facts.activity.completeness.is_lower_bound:
        return _("At least {} began in the period.").format(count_ads(total)) if total else ""
    known_day = day_in_words(known_until, today)
    if not total:
        if not facts.running_ads:
            return ""
        if known_until > facts.period.last:
            return _("By {}, Google had listed no new ad for the period.").format(known_day)
        return _("Google had listed no new ad by {}.").format(known_day)
    if total == mentioned:
        return ""
    when = _("in the whole period") if mentioned else _("in the period")
    if known_until < facts.period.last - _DAY:
        when = _("in the period up to {}").format(known_day)
    if len(started) == 1:
        template = plural(total, "{} {{}} ad began {{}}.", "{} {{}} ads began {{}}.")
        return template.format(FORMAT_LABELS[next(iter(started))], when)
    parts = [f"{number(ads)} {FORMAT_LABELS[ad_format]}" for ad_format, ads in started.items()]
    return _("{} began {}: {}.").format(count_ads(total), when, format_list(parts, locale=LOCALE))


def _explain_mismatch(facts: Facts) -> str:
    """Explain an apparent mismatch: more new ads than the average, or too few for its rise."""
    comparison, activity, period = facts.numbers, facts.activity, facts.period
    if not (comparison.is_average and comparison.ads) or activity.completeness.is_lower_bound:
        return ""
    average = rounded(comparison.ads)
    began = sum(activity.started(period.first, period.last).values())
    # Say 50 ads began but the average is 20: others ended, or they ran one after another.
    if began > average:
        ended = sum(activity.ended_between(period.first, period.last).values())
        if abs(began - ended) <= _TOLERANCE * began and not comparison.difference:
            return _("About as many ended.")
        peak = max(activity.counts_between(period.first, facts.day), default=began)
        return _("They did not all run at once.") if began > peak else ""
    # Say the average rose from 10 to 40 with only 5 new ads: the rise came before the period.
    opening = activity.running_on(period.first - _DAY) or 0
    baseline = rounded(comparison.before or 0)
    if comparison.direction > 0 and baseline + began < average <= opening + began:
        return _("The period opened with {}.").format(count_ads(opening))
    return ""


def year_axis(last: date) -> TimeAxis:
    """Return the axis of the 365 days that end on `last`."""
    return TimeAxis(last - (HORIZON - 1) * _DAY, last)


def _build_chart(facts: Facts, axis: TimeAxis, today: date) -> ActivityChart:
    volume_changes = (event for event in facts.volume_changes if not event.is_correction)
    marks = (mark for mark in map(_event_marker, volume_changes) if mark.day <= axis.last)
    return replace(
        plot_counts(facts.activity, axis),
        events=[*marks, *_removal_markers(facts.activity, axis, today)],
        averages=list(_average_lines(facts.numbers)),
    )


def plot_counts(activity: Activity, axis: TimeAxis) -> ActivityChart:
    """Return the chart of a domain's daily counts, without markers and averages."""
    completeness = activity.completeness
    # Drawing the days in a gap would show a rise or a fall that never happened.
    first = max(axis.first, activity.first_day, completeness.first_day)
    last = min(axis.last, completeness.last_charted_day)
    visible = slice((first - activity.first_day).days, max((last - activity.first_day).days + 1, 0))
    unseen_days = (activity.first_day + index * _DAY for index in activity.unseen)
    # A domain without ads has no formats, but its days are known to have a count of 0.
    by_format = activity.counts or {AdFormat.UNKNOWN: [*activity.totals, 0]}
    return ActivityChart(
        axis,
        first,
        {ad_format: counts[visible] for ad_format, counts in by_format.items()},
        activity.tracked_from,
        _provisional_from(activity),
        unknown={day for day in unseen_days if activity.running_on(day) is None},
        is_minimum=completeness.is_lower_bound,
        minimum_days=minimum_days(activity),
        gaps=list(_gap_spans(activity, axis)),
    )


def _gap_spans(activity: Activity, axis: TimeAxis) -> Iterator[tuple[date, date]]:
    """Yield the first and last day of each stretch of the axis whose counts a gap has hidden."""
    completeness, last = activity.completeness, min(axis.last, activity.checked_on)
    if activity.known_until is None:  # Any day may have had far more ads than are drawn.
        yield axis.first, last
    elif completeness.first_day > axis.first:
        yield axis.first, min(completeness.first_day - _DAY, last)
    if completeness.last_charted_day < last:
        yield max(completeness.last_charted_day + _DAY, axis.first), last


def _average_lines(comparison: Comparison) -> Iterator[AverageLine]:
    """Yield a line for each printed average, across the days that it is taken from."""
    if comparison.before and not comparison.is_with_start:
        yield AverageLine(*comparison.earlier, comparison.before)
    if comparison.is_average and comparison.ads:
        yield AverageLine(comparison.first, comparison.day, comparison.ads)


def _provisional_from(activity: Activity) -> date | None:
    """Return the first unconfirmed day if the count has dropped sharply since, or else None.

    The archive reports some ads late, so a drop in the last few days may still be undone.
    """
    if not activity.completeness.covers(activity.checked_on, activity.checked_on):
        return None  # Missed ads explain a drop, and not late ones.
    # `regular` omits ads that often skip days. Removed ads are added back, as they are not late.
    recent_counts = activity.regular[-CONFIRM_DAYS:]
    before = max(recent_counts[0], median_low(recent_counts))
    removed = activity.removals(activity.checked_on - CONFIRM_DAYS * _DAY, activity.checked_on)
    after = recent_counts[-1] + sum(removed.values())
    has_fallen = after < before and is_big_difference(before, after)
    return activity.checked_on - CONFIRM_DAYS * _DAY if has_fallen else None


def _removal_markers(activity: Activity, axis: TimeAxis, today: date) -> Iterator[ChartMark]:
    """Yield a marker for each day on which the archive removed many ads."""
    for day, ads in activity.big_removals(axis.first, axis.last).items():
        text = _("{} left the archive on {}").format(count_ads(ads), day_in_words(day, today))
        yield ChartMark(day, Kind.TAKEN_DOWN, _("Removal"), text, ads=ads)


def _event_marker(event: DetailedRow) -> ChartMark:
    line = describe(event)
    # A cutback or stop is dated to the ads' last day, so the chart drops one day later.
    edge = event.day + _DAY if event.kind in FALL_KINDS else event.day
    ads = abs(event.volume_change.after - event.volume_change.before) if event.volume_change else 0
    label = _MARKER_LABELS[event.kind]
    return ChartMark(edge, event.kind, label, line.sentence, line.path, event_id=event.id, ads=ads)
