"""Build the progress bar above a domain list: how many domains are checked, and the time left.

The text and pictures of a domain's ads are read after its check. The ads that still wait for this
are the backlog. `web.lists.show` renders the bar.
"""

from dataclasses import dataclass
from datetime import timedelta
from math import ceil
from zlib import crc32

from ppcfetch.archive.pace import Pace
from ppcfetch.catalogue.backlog import Backlog, describe_ad_backlog
from ppcfetch.checks.permits.forecast import Forecast
from ppcfetch.checks.permits.shortage import describe_earliest_search
from ppcfetch.formatting import _, ago, number, plural, rough_duration
from ppcfetch.lists.choice import Tab
from ppcfetch.lists.table import Totals
from web.rendering.costs import describe_hourly_limit, describe_plan_balance, describe_shortfall

MIN_ENDED_CHECKS = 5
"""The time left is estimated only once this many checks have ended recently."""
LOW_ESTIMATE_FACTOR, HIGH_ESTIMATE_FACTOR = 0.8, 1.4
"""These factors turn the estimated time left into a range."""
MINUTES_PER_HOUR = 60
ROUNDING_MINUTES = 5
"""Longer estimates are rounded to a multiple of this many minutes."""


@dataclass(frozen=True, slots=True)
class ListBar:
    """The sentences and domain counts that the progress bar shows. Either sentence may be empty."""

    headline: str
    detail: str
    total: int
    done: int
    """Domains with no check in progress."""
    checked: int
    """Domains with at least one complete check."""
    failed: int
    outdated: int
    """Domains that are due for a check, because they have no complete one or it is too old."""
    unread_ads: int = 0
    is_paused: bool = False

    @property
    def is_live(self) -> bool:
        """Whether domains are being checked."""
        return self.done < self.total

    @property
    def version(self) -> str:
        """A fingerprint of the bar's content, which a polling page sends back to detect changes."""
        detail_hash = crc32(self.detail.encode())
        return f"{self.total}.{self.done}.{self.checked}.{self.failed}.{detail_hash}"


def build_list_bar(
    totals: Totals,
    backlog: Backlog,
    pace: Pace | None,
    *,
    forecast: Forecast | None = None,
    waiting: str = "",
    is_paused: bool = False,
) -> ListBar:
    """Build a list's progress bar.

    Args:
        totals: the counts of the list's domains and checks.
        backlog: the list's ads that are still to be read.
        pace: the state of the rate limit, which may slow down or suspend checks.
        forecast: the forecast of the check that ends last, if the rate limit determines it.
        waiting: a sentence about checks that wait for a user's agreement or search budget.
        is_paused: whether the pool that runs the checks of lists is paused.
    """
    total, running = totals.tabs[Tab.ALL], totals.running
    unchecked = totals.unread  # The domains without a complete check.
    if not running:
        headline = _idle_headline(totals, backlog) if total else ""
        details = _idle_details(totals, backlog)
    elif is_paused:
        headline = _("Checks are paused.")
        outlook = plural(
            running, "{} check waits until the pause ends.", "{} checks wait until the pause ends."
        )
        details = [outlook, _("You may close this page.")]
    else:
        headline = _running_headline(totals)
        eta = _describe_time_left(totals, pace, forecast, is_waiting=bool(waiting))
        details = [pace.sentence if pace else "", eta, _("You may close this page.")]
    return ListBar(
        headline,
        " ".join(sentence for sentence in (waiting, *details) if sentence),
        total=total,
        done=total - running,
        checked=total - unchecked,
        failed=totals.to_retry,
        outdated=totals.outdated,
        unread_ads=backlog.ads,
        is_paused=is_paused,
    )


def _idle_details(totals: Totals, backlog: Backlog) -> list[str]:
    """Return the sentences below the headline while no check is running."""
    details = []
    are_all_checked = not totals.unread
    if totals.oldest and totals.now and are_all_checked:
        details.append(_("The oldest check ended {}.").format(ago(totals.oldest, totals.now)))
    # Only an idle bar says how long reading the ads takes, so that it never has two estimates.
    if _has_ads_to_read(backlog):
        details.append(describe_ad_backlog(backlog))
    return details


def _has_ads_to_read(backlog: Backlog) -> bool:
    # `backlog.ads` omits the ads that wait for OCR while no OCR worker is running.
    return bool(backlog.ads or backlog.ads_to_transcribe)


def _estimate_from_recent_rate(totals: Totals) -> str:
    """Describe the time left at the recent rate, as in "About 5–15 min left."; "" if unknown."""
    if totals.ended < MIN_ENDED_CHECKS or not (totals.now and totals.ended_since):
        return ""
    time_per_check = (totals.now - totals.ended_since) / totals.ended
    minutes = totals.running * time_per_check / timedelta(minutes=1)
    low, high = minutes * LOW_ESTIMATE_FACTOR, minutes * HIGH_ESTIMATE_FACTOR
    if high <= 2:  # noqa: PLR2004 - the number in the message
        return _("Less than 2 min left.")
    if low >= 2 * MINUTES_PER_HOUR:
        return _("About {}–{} h left.").format(
            int(low / MINUTES_PER_HOUR), ceil(high / MINUTES_PER_HOUR)
        )
    if high > 2 * ROUNDING_MINUTES:
        low = low // ROUNDING_MINUTES * ROUNDING_MINUTES
        high = ceil(high / ROUNDING_MINUTES) * ROUNDING_MINUTES
    return _("About {}–{} min left.").format(max(1, int(low)), ceil(high))


def _describe_time_left(
    totals: Totals, pace: Pace | None, forecast: Forecast | None, *, is_waiting: bool
) -> str:
    """Say when the running checks will end, or which of a provider's limits holds them up."""
    if pace and (pace.continues_at or pace.outage):  # Requests are suspended or failing.
        return ""
    shortage = forecast.shortage if forecast else None
    searches_needed = totals.running  # Each check needs at least one.
    if shortage and shortage.searches:
        searches_needed = max(shortage.searches, searches_needed)
    quota = pace.quota if pace else None
    if shortfall := describe_shortfall(quota, searches_needed):
        return shortfall
    if shortage and shortage.hourly_limit is None:
        return f"{describe_plan_balance(quota)} {_('That may not be enough to finish.')}"
    if shortage:
        outlook = _("The checks continue whenever the hour has room.")
        earliest = describe_earliest_search(shortage.earliest)
        return f"{describe_hourly_limit(shortage)} {outlook} {earliest}".rstrip()
    if forecast is None or forecast.end is None:
        if is_waiting:  # The recent rate predicts nothing while checks await agreement or budget.
            return ""
        return _estimate_from_recent_rate(totals)
    template = _("Done in about {}.")
    if totals.unread:  # The size of an unchecked domain is unknown.
        template = _("Done in about {}, or later if the remaining domains are large.")
    return template.format(rough_duration(forecast.end))


def _running_headline(totals: Totals) -> str:
    total, running = totals.tabs[Tab.ALL], totals.running
    if not totals.unread:
        return plural(running, "{} domain is being checked.", "{} domains are being checked.")
    # `plural` fills in `{}`, and leaves `{{}}` for the later `format`.
    template = plural(total, "{{}} of {} domain checked.", "{{}} of {} domains checked.")
    return template.format(number(total - totals.unread))


def _describe_unchecked(unchecked: int, partly_read: int) -> str:
    sentences = []
    if unchecked:
        sentences.append(
            plural(
                unchecked,
                "{} domain has not been checked yet.",
                "{} domains have not been checked yet.",
            )
        )
    if partly_read:
        sentences.append(
            plural(partly_read, "{} domain is partly checked.", "{} domains are partly checked.")
        )
    return " ".join(sentences)


def _idle_headline(totals: Totals, backlog: Backlog) -> str:
    if totals.unread:
        return _describe_unchecked(totals.unread - totals.partly_read, totals.partly_read)
    if totals.outdated:
        return plural(totals.outdated, "{} domain is outdated.", "{} domains are outdated.")
    if totals.tabs[Tab.FAILED]:
        return _("Not every domain could be checked.")
    if totals.lower_bounds:
        return plural(
            totals.lower_bounds,
            "All domains have been checked, but ads of {} of them may be missing.",
            "All domains have been checked, but ads of {} of them may be missing.",
        )
    if _has_ads_to_read(backlog):
        return _("All domains have been checked.")
    return _("All domains have been checked and their ads read.")
