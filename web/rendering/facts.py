"""Say in a line of text how many ads a domain runs, and whether that has changed.

Domain pages, lists, the inbox and reports show a line such as "53 running ads, up from about 28"
above a chart. Here 53 is the main number, which is the count on one day or a period's average, and
28 is the baseline, an earlier count to compare with. `ppcfetch.ad_volume` computes both numbers,
and `plotting` builds the chart.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import date, timedelta

from babel.lists import format_list

from ppcfetch.ad_volume.activity import rounded
from ppcfetch.ad_volume.comparison import Comparison, measure_difference
from ppcfetch.ad_volume.comparison_sentences import (
    count_date_suffix,
    describe_before,
    describe_count,
    describe_formats,
    format_ad_count,
    remark_on,
)
from ppcfetch.ad_volume.minimums import is_average_minimum
from ppcfetch.catalogue.extent import format_minimum
from ppcfetch.catalogue.words import FORMAT_LABELS, count_ads
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import LOCALE, _, day_in_words, isolate_bidi, number, plural
from ppcfetch.formatting import day as format_day
from ppcfetch.reports.facts import Facts
from ppcfetch.reports.period import ReportPeriod
from web.rendering.activity_chart import ActivityChart
from web.rendering.plotting import build_chart, year_axis
from web.rendering.time_axis import TimeAxis

_DAY = timedelta(days=1)
_RARE_ADS_NOTE = _("Many of its ads were shown only rarely, so its past counts may be too low.")
_REPORT_LEAD_IN = timedelta(days=59)
"""A report's chart begins this long before its period, rounded down to the start of a month."""
_TOLERANCE = 0.2
"""Two counts are about the same if they differ by at most this fraction."""


@dataclass(frozen=True, slots=True)
class ShownFacts:
    """A domain's chart and text, split into the pieces that templates need.

    The text is `count`, `after_count` and `explanation`, for example:

        53 running ads | , up from about 28 | 25 video ads began in the period.

    `after_count` consists of `count_suffix`, `baseline` and `caveat`, any of which may be empty.
    """

    facts: Facts
    count: str
    after_count: str
    explanation: str
    chart: ActivityChart

    # The parts of `count` and `after_count`, for templates that style them separately.
    figure: str = ""
    """The main number alone, such as "53" or "under 1"; empty if there is none."""
    count_suffix: str = ""
    """Either "on average", or the day of an older count."""
    baseline: str = ""
    """What the count is compared with: "up from about 28" or "June: 20"."""
    caveat: str = ""
    """What the numbers omit: "none since 26 December (provisional)"."""
    endings: tuple[str, str] = ("", "")
    """The `baseline` and the `caveat` with their punctuation, as `after_count` ends with them."""
    direction: int = 0
    """The trend arrow: 1 for up, -1 for down, 0 for none."""

    # Details that only some pages show.
    past_day: date | None = None
    """The day of the count, if it is before the latest check."""
    none_since: date | None = None
    """The day of the last showing, if the `caveat` says that no ad has run since."""
    basis: str = ""
    """A sentence that names the baseline's dates, for all counts in a list or report."""
    formats: str = ""
    """A sentence on how the mix of ad formats shifted while the total stayed similar."""

    # Reports fill these in afterwards.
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
        note = self.facts.extent.note
        if self.is_for_client:
            note = self.facts.extent.explanation
        # Missed running ads lower the recent days most, and no earlier check shows by how much.
        if self.chart.formats and self.facts.activity.known_until is None:
            note += " " + _("A fall in the chart may be due to missed ads.")
        return note.strip()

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
        return measure_difference(self.facts.activity, self.facts.comparison)

    @property
    def phrase(self) -> str:
        """`count` and `after_count`, worded to follow "has" or "had" in a sentence."""
        after_count = self.after_count
        if not self.facts.comparison.ads:
            after_count = after_count.removeprefix(_(" on average"))
        return self.count.lower() + after_count


def show_facts(
    facts: Facts, today: date, axis: TimeAxis | None = None, *, is_stop_reported: bool = False
) -> ShownFacts:
    """Build the text and the chart for one domain.

    Pass a common `axis` for lists and reports. Without it, the result is for the domain's own page:
    the chart ends with the last check, and new ads are omitted because the page counts them itself.
    `is_stop_reported` means that a news item on the same page already attributes a stop to the
    archive, so the disclaimer about missing ads is omitted.
    """
    comparison, activity = facts.comparison, facts.activity
    chart = build_chart(facts, axis or year_axis(facts.day), today)
    suffix = _count_suffix(facts, today)

    # There is nothing to compare if the day is too far back, or its count unknown or outdated.
    if facts.day < activity.first_day:
        reason = _("The archive keeps only a year.")
        return ShownFacts(
            facts, count=_("No figures"), after_count="", explanation=reason, chart=chart
        )
    if comparison.ads is None:
        reason = _explain_missing_count(facts)
        return ShownFacts(
            facts,
            _("No count"),
            after_count=suffix,
            explanation=reason,
            chart=chart,
            count_suffix=suffix,
        )
    count = describe_count(comparison)
    figure = format_ad_count(comparison.ads)
    if comparison.is_lower_bound and not comparison.ads:
        figure = ""  # "At least 0" says nothing.
    count_only = ShownFacts(
        facts, count, suffix, explanation="", chart=chart, figure=figure, count_suffix=suffix
    )
    if comparison.is_outdated:
        return count_only
    return _with_comparison(
        count_only, today, is_domain_page=axis is None, is_stop_reported=is_stop_reported
    )


def _with_comparison(
    count_only: ShownFacts, today: date, *, is_domain_page: bool, is_stop_reported: bool
) -> ShownFacts:
    """Add the baseline, the caveat and the explanation to an up-to-date count."""
    facts = count_only.facts
    comparison, activity = facts.comparison, facts.activity
    baseline = describe_before(comparison)
    caveat = remark_on(activity, comparison, today)
    caveat_ending = ""
    if str(caveat):
        caveat_ending = f"; {caveat}"
    baseline_ending = _punctuate_baseline(baseline, comparison)

    sentences = []
    if not is_domain_page:
        sentences.append(_describe_started(facts, caveat.began, today))
        sentences.append(_explain_mismatch(facts))
    needs_disclaimer = bool(caveat.words) and not facts.running_ads and not is_stop_reported
    sentences += _archive_notes(facts, needs_disclaimer=needs_disclaimer)

    formats = describe_formats(activity, comparison)
    if formats:
        formats = _("Its {}.").format(formats)
    basis = ""
    if baseline and not (comparison.is_average or comparison.is_baseline_one_day):
        first, last = comparison.earlier
        template = _("Each count is compared with the daily average from {} to {}.")
        basis = template.format(format_day(first), format_day(last))
    return replace(
        count_only,
        after_count=count_only.count_suffix + baseline_ending + caveat_ending,
        explanation=" ".join(filter(None, sentences)),
        baseline=baseline,
        caveat=str(caveat),
        endings=(baseline_ending, caveat_ending),
        direction=comparison.direction,
        past_day=facts.day if facts.day < activity.checked_on else None,
        none_since=caveat.none_since,
        basis=basis,
        formats=formats,
    )


def _punctuate_baseline(baseline: str, comparison: Comparison) -> str:
    if not baseline:
        return ""
    if comparison.direction and not comparison.is_average:
        return f", {baseline}"  # "53 running ads, up from about 28"
    return f" ({baseline})"  # "22 running ads on average (June: 20)"


def _explain_missing_count(facts: Facts) -> str:
    if facts.activity.completeness.knows(facts.day, facts.day):
        return _("Its ads were removed from the archive, and no check saw until when they ran.")
    return _("No check has read all the ads of that day.")


def _archive_notes(facts: Facts, *, needs_disclaimer: bool) -> Iterator[str]:
    """Yield the sentences that say why the archive may show too few of a domain's ads."""
    comparison, activity = facts.comparison, facts.activity
    periods = (comparison.earlier, (comparison.first, facts.day))
    if any(activity.is_undercounted(first, last) for first, last in periods):
        yield _RARE_ADS_NOTE
    if facts.is_taken_down:
        yield _("Its ads were removed from the archive.")
    elif needs_disclaimer:
        yield _("Google’s public archive may not show every ad.")


def _count_suffix(facts: Facts, today: date) -> str:
    """Return the main number's suffix: " on average", or the day of an older count."""
    if not facts.comparison.is_average:
        return count_date_suffix(facts.comparison, today)
    # An average stands for the whole period even if it lacks the last day, unless it is zero.
    last_needed_day = facts.period.last
    if facts.comparison.ads:
        last_needed_day -= _DAY
    if facts.day >= last_needed_day:
        return _(" on average")
    return _(" on average until {}").format(format_day(facts.day))


def axis_of_report(period: ReportPeriod, today: date) -> TimeAxis:
    """Return the axis of a report's charts: its period and the two or three months before."""
    last = min(period.last, today)
    lead_in_start = (period.first - _REPORT_LEAD_IN).replace(day=1)
    first = max(lead_in_start, year_axis(last).first)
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
        comparison = rivals[domain].facts.comparison
        ads = comparison.ads or 0
        trend_size = comparison.direction * (ads - (comparison.before or 0))
        return trend_size, ads

    up_to_date = [domain for domain, shown in rivals.items() if not shown.facts.is_outdated]
    if not up_to_date:
        return None
    domain = max(up_to_date, key=prominence)
    rival = rivals[domain]
    trend_size, ads = prominence(domain)
    if not (trend_size or ads or rival.difference):
        return None

    name = isolate_bidi(names.get(domain.name) or domain.unicode)
    if rival.count_suffix:
        sentence = _("{} had {}.").format(name, rival.phrase)
    else:
        sentence = _("{} has {}.").format(name, rival.phrase)
    return domain, f"{sentence} {rival.formats}".strip()


def _describe_started(facts: Facts, already_mentioned: int, today: date) -> str:
    """Say how many ads began in the period, and of which formats.

    `already_mentioned` is the number of new ads that the caveat before this sentence names, or 0.
    """
    ads_by_format = facts.activity.started_by_format(facts.period.first, facts.period.last)
    total = sum(ads_by_format.values())
    known_until = facts.activity.known_until
    if known_until is None or facts.activity.completeness.is_lower_bound:
        if not total:
            return ""
        return _("At least {} began in the period.").format(count_ads(total))
    if not total:
        return _describe_no_new_ads(facts, known_until, today)
    if total == already_mentioned:
        return ""

    if known_until < facts.period.last - _DAY:
        when = _("in the period up to {}").format(day_in_words(known_until, today))
    elif already_mentioned:
        when = _("in the whole period")
    else:
        when = _("in the period")

    if len(ads_by_format) == 1:
        [only_format] = ads_by_format
        # `plural` fills in the number, and leaves the doubled braces for `format`.
        template = plural(total, "{} {{}} ad began {{}}.", "{} {{}} ads began {{}}.")
        return template.format(FORMAT_LABELS[only_format], when)
    parts = [
        f"{number(ads)} {FORMAT_LABELS[ad_format]}" for ad_format, ads in ads_by_format.items()
    ]
    return _("{} began {}: {}.").format(count_ads(total), when, format_list(parts, locale=LOCALE))


def _describe_no_new_ads(facts: Facts, known_until: date, today: date) -> str:
    if not facts.running_ads:
        return ""
    known_day = day_in_words(known_until, today)
    if known_until > facts.period.last:
        return _("By {}, Google had listed no new ad for the period.").format(known_day)
    return _("Google had listed no new ad by {}.").format(known_day)


def _explain_mismatch(facts: Facts) -> str:
    """Explain an apparent mismatch: more new ads than the average, or too few for its rise."""
    comparison, activity, period = facts.comparison, facts.activity, facts.period
    if not (comparison.is_average and comparison.ads) or activity.completeness.is_lower_bound:
        return ""
    average = rounded(comparison.ads)
    began = sum(activity.started_by_format(period.first, period.last).values())

    # Say 50 ads began but the average is 20: others ended, or they ran one after another.
    if began > average:
        ended = sum(activity.ended_between(period.first, period.last).values())
        about_as_many_ended = abs(began - ended) <= _TOLERANCE * began
        if about_as_many_ended and not comparison.difference:
            return _("About as many ended.")
        peak = max(activity.counts_between(period.first, facts.day), default=began)
        if began > peak:
            return _("They did not all run at once.")
        return ""

    # Say the average rose from 10 to 40 with only 5 new ads: the rise came before the period.
    opening = activity.running_on(period.first - _DAY) or 0
    baseline = rounded(comparison.before or 0)
    baseline_is_too_low = baseline + began < average
    opening_is_high_enough = opening + began >= average
    if comparison.direction > 0 and baseline_is_too_low and opening_is_high_enough:
        return _("The period opened with {}.").format(count_ads(opening))
    return ""
