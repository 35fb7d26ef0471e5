"""User-facing labels and sentences about ads and checks, shared by the site and the CLI.

A check's result should read the same on a page and in a terminal, for example "14 new, 3 changed".
Every function here returns such text, including those named `count_…`, which format a count.

A *full* check reads the archive's whole listing, and a *short* check only the recently shown ads.
"""

import re
from collections.abc import Collection
from datetime import date

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.advice import advice_for
from ppcfetch.archive.details import Exposure
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.checks.lifecycle.check import Check, CheckState
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import UNEXPECTED
from ppcfetch.formatting import _, day, number, plural, shown_day

FORMAT_LABELS = {
    AdFormat.TEXT: _("text"),
    AdFormat.IMAGE: _("image"),
    AdFormat.VIDEO: _("video"),
    AdFormat.UNKNOWN: _("other"),
}
AD_KIND_LABELS = {
    AdFormat.TEXT: _("Text ad"),
    AdFormat.IMAGE: _("Image ad"),
    AdFormat.VIDEO: _("Video ad"),
    AdFormat.UNKNOWN: _("Ad"),
}
CHECK_STATE_LABELS = {
    CheckState.DONE: _("done"),
    CheckState.PARTIAL: _("incomplete"),
    CheckState.FAILED: _("failed"),
    CheckState.CANCELLED: _("stopped"),
}
MISSING_ADS_NOTE = _(
    "Almost none of the known ads were returned. This is more likely an archive fault than a real"
    " change, so we kept what we had. The next check reads everything again."
)
MALFORMED_NOTE = _(
    "Some values in the archive’s responses were incomplete or malformed. Such a value stays"
    " empty; an ad is left out only if its ID or its domain is wrong."
)
"""The explanation that is shown when a check has warnings."""
UNKNOWN_FILTER_REFUSAL = _(
    "There is no file, because it is not known yet whether any ad matches this filter. Countries"
    " and platforms can be looked up on the domain’s page."
)
POLITICAL_NOTE = _("This is a political advertiser, and political ads are not covered.")
HIDDEN_ERROR = _("an unexpected error; operators can see it")
UNREADABLE_ERROR = _("the archive answered in a way that we do not understand yet")
_FIELD_ERROR_PATTERN = re.compile("the archive's field .*", re.DOTALL)
_REFUSAL_PATTERN = re.compile(
    r"\b(?:the archive|(?P<provider>\w+)) rejects the request.*", re.DOTALL
)
_QUOTED_ERROR_PATTERN = re.compile("(?<=failed): .*", re.DOTALL)
_RAW_ERROR_PATTERN = re.compile(
    r"(?:^|(?<=: ))"  # At the start of the text, or after ": ", comes either
    rf"(?:(?:{UNEXPECTED} )?[\w.]+: "  # an exception, such as "KeyError: ",
    r"|Expected `)"  # or a parser's message, such as "Expected `int`".
)
"""Matches where a library's text begins. Older errors lack the `UNEXPECTED` prefix."""


def public_error(text: str | None) -> str:
    """Make a stored error safe to show, by replacing text from other servers and from libraries.

    For example, "the archive rejects the request: …" becomes "Google refused the request", and
    "KeyError: 'id'" becomes `HIDDEN_ERROR`.
    """
    text = _FIELD_ERROR_PATTERN.sub(UNREADABLE_ERROR, text or "")
    text = _REFUSAL_PATTERN.sub(_describe_refusal, text)
    raw_error = _RAW_ERROR_PATTERN.search(text)
    if raw_error:
        return text[: raw_error.start()] + HIDDEN_ERROR
    return text


def without_error(sentence: str) -> str:
    """Cut the error from "The last attempt failed: …", for a client who cannot act on it."""
    return _QUOTED_ERROR_PATTERN.sub(".", sentence)


def _describe_refusal(refusal: re.Match[str]) -> str:
    return _("{} refused the request").format(refusal["provider"] or "Google")


def advise_on_check(page: DomainPage) -> str:
    """Return advice for operators if the archive delays or has failed the latest check, or ""."""
    latest = page.latest
    if latest is None:
        return ""
    advice = None
    if latest.state is CheckState.ACTIVE:
        # If a block or the provider makes all work wait, that matters more than the job's error.
        advice = page.waiting.pace.advice or advice_for(page.waiting.error)
    elif latest.state in {CheckState.FAILED, CheckState.PARTIAL}:
        advice = advice_for(latest.error)
    return advice.sentence if advice else ""


def describe_unsorted_listing(page: DomainPage) -> str:
    """Explain that an unsorted listing rules out short checks; return "" if it is sorted."""
    if page.last_complete is None:
        return ""
    if not any(check and check.is_out_of_order for check in (page.latest, page.last_complete)):
        return ""
    return _(
        "The archive lists these ads out of order. While that lasts, each check has to read all of"
        " them, which takes more searches."
    )


def describe_state(check: Check, *, is_job_queued: bool = False) -> str:
    """Return a check's status label. A started check may be queued again between its runs."""
    if check.state is not CheckState.ACTIVE:
        return CHECK_STATE_LABELS[check.state]
    if not check.started_at:
        return _("queued")
    if is_job_queued:
        return _("waiting for its next turn")
    return _("running")


def describe_scope(check: Check) -> str:
    """Describe which ads a check sets out to read: all, or those shown since a date."""
    if check.is_short:
        # A check reads backwards in time, so `until` is the oldest time that it covers.
        return _("ads shown since {}").format(shown_day(check.until))
    if check.in_order:
        return _("all ads")
    return _("all ads, because the archive’s list was not in order")


def describe_changes(check: Check) -> str:
    """Summarise a check's changes, such as "14 new, 3 changed, 5 not seen"."""
    parts = [
        _("{} new").format(number(check.new)),
        _("{} changed").format(number(check.changed)),
    ]
    if check.unseen is not None:
        parts.append(_("{} not seen").format(number(check.unseen)))
    return ", ".join(parts)


def describe_first_day(shown: Exposure) -> str:
    """Return since when an ad was shown in a country; empty if the archive does not say."""
    if shown.first_day:
        return day(shown.first_day)
    if shown.counted_from:
        return _("{} or earlier").format(day(shown.counted_from))
    return ""


def describe_gaps(
    undated: int,
    *,
    platform: tuple[int, int] | None = None,
    country: tuple[int, int] | None = None,
) -> list[str]:
    """Return warnings about ads that lack the data that a filter needs.

    `undated` counts ads with a missing date. Each pair is (ads with a known value, all ads).
    """
    gaps = []
    platform_gap = _("This platform is known for {} of {}. The others are left out, but may match.")
    country_gap = _("This country is known for {} of {}. The others are left out, but may match.")
    for template, counts in ((platform_gap, platform), (country_gap, country)):
        known, total = counts or (0, 0)
        if known < total:
            gaps.append(template.format(number(known), count_ads(total)))
    if undated:
        gaps.append(
            plural(
                undated,
                "{} ad has no start or end date. It is included if it may have run then.",
                "{} ads have no start or end date. Those that may have run then are included.",
            )
        )
    return gaps


def describe_no_ads(
    *, is_unknown: bool, is_political: bool = False, is_confirmed: bool = True
) -> str:
    """Explain why an advertiser has no ads. Not every data source can confirm that an ID exists."""
    if is_unknown:
        return _("The archive knows no advertiser with this ID.")
    if is_political:
        return POLITICAL_NOTE
    if not is_confirmed:
        return _("The archive lists no ads for this ID.")
    return _("The archive knows this advertiser, but lists no ads for it.")


def describe_loss(ads: int) -> str:
    """Explain that a second check has confirmed that nearly all ads have left the archive."""
    template = _(
        "The archive no longer lists {}, as two checks in a row show. We kept what we had."
    )
    return template.format(count_ads(ads))


def count_ads(count: int) -> str:
    """Format a count, such as "2,350 ads"."""
    return plural(count, "{} ad", "{} ads")


def count_active(count: int, until: date | None = None) -> str:
    """Format a count of active ads, naming the 30 days so that it is not read as "running now"."""
    if until:
        return _("{} shown in the 30 days to {}").format(count_ads(count), day(until))
    return _("{} shown in the last 30 days").format(count_ads(count))


def count_pages(count: int) -> str:
    """Format a count of archive pages, such as "3 pages"."""
    return plural(count, "{} page", "{} pages")


def count_targets(targets: Collection[DomainName]) -> str:
    """Count targets by kind, such as "2 domains and 1 advertiser"."""
    advertiser_count = sum(1 for target in targets if target.advertiser_id)
    return count_followed(len(targets) - advertiser_count, advertiser_count)


def count_followed(domains: int, advertisers: int) -> str:
    """Format both counts, omitting a zero. If both are zero, return "0 domains"."""
    domains_text = plural(domains, "{} domain", "{} domains")
    advertisers_text = plural(advertisers, "{} advertiser", "{} advertisers")
    if domains and advertisers:
        return _("{} and {}").format(domains_text, advertisers_text)
    if advertisers:
        return advertisers_text
    return domains_text
