"""Sentences about ads and fetches, for the site and the commands."""

import re
from collections.abc import Collection
from datetime import date

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.advice import advice_for
from ppcfetch.archive.details import Exposure
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import UNEXPECTED
from ppcfetch.fetching.refresh.fetch import Fetch, FetchState
from ppcfetch.fetching.refresh.list_end import Listing
from ppcfetch.words import _, day, number, plural, shown_day

FORMATS = {
    AdFormat.TEXT: _("text"),
    AdFormat.IMAGE: _("image"),
    AdFormat.VIDEO: _("video"),
    AdFormat.UNKNOWN: _("other"),
}
KINDS = {
    AdFormat.TEXT: _("Text ad"),
    AdFormat.IMAGE: _("Image ad"),
    AdFormat.VIDEO: _("Video ad"),
    AdFormat.UNKNOWN: _("Ad"),
}
STATES = {
    FetchState.DONE: _("done"),
    FetchState.PARTIAL: _("incomplete"),
    FetchState.FAILED: _("failed"),
    FetchState.CANCELLED: _("stopped"),
}
SHRUNK = _(
    "Almost none of the known ads were returned. This is more likely an archive fault than a real"
    " change, so we kept what we had. The next check reads everything again."
)
MALFORMED = _(
    "Some values in the archive’s responses were incomplete or malformed. Such a value stays"
    " empty; an ad is left out only if its ID or its domain is wrong."
)
"""What the warnings of a check mean."""
POLITICAL = _("This is a political advertiser, and political ads are not covered.")
HIDDEN = _("an unexpected error; operators can see it")
UNREADABLE = _("the archive answered in a way that we do not understand yet")
_FIELD = re.compile("the archive's field .*", re.DOTALL)
_REFUSAL = re.compile(r"\b(?:the archive|(?P<provider>\w+)) rejects the request.*", re.DOTALL)
_NOT_OURS = re.compile(rf"(?:^|(?<=: ))(?:(?:{UNEXPECTED} )?[\w.]+: |Expected `)")
"""The beginning of an unexpected error, or of a parser's own words. Older errors are stored without
the first word."""


def public_error(text: str | None) -> str:
    """Return a stored error as anyone may read it: without what others wrote."""
    text = _FIELD.sub(UNREADABLE, text or "")
    text = _REFUSAL.sub(_describe_refusal, text)
    found = _NOT_OURS.search(text)
    return text[: found.start()] + HIDDEN if found else text


def _describe_refusal(refusal: re.Match[str]) -> str:
    return _("{} refused the request").format(refusal["provider"] or "Google")


def advise_on_check(page: DomainPage) -> str:
    """Return what an operator can do if the source holds up or has failed the latest check."""
    latest, advice = page.latest, None
    if latest and latest.state is FetchState.ACTIVE:
        advice = page.waiting.pace.advice or advice_for(page.waiting.error)
    elif latest and latest.state in {FetchState.FAILED, FetchState.PARTIAL}:
        advice = advice_for(latest.error)
    return advice.sentence if advice else ""


def describe_disorder(page: DomainPage) -> str:
    """Return why a domain has no short checks at present; empty if the archive keeps its order."""
    checks = filter(None, (page.latest, page.complete)) if page.complete else ()
    if not any(check.is_out_of_order for check in checks):
        return ""
    return _(
        "The archive lists these ads out of order. While that lasts, each check has to read all of"
        " them, which takes more searches."
    )


def describe_cut_list(listing: Listing) -> str:
    """Return why a domain has no chart although its check is complete."""
    words = _(
        "The archive has listed only {} of at least {} ads. The chart follows once a check"
        " gets the rest."
    )
    return words.format(number(listing.ads), number(listing.total))


def describe_state(fetch: Fetch, *, is_job_queued: bool = False) -> str:
    """Return where a fetch is. One that has started goes back to the queue between its turns."""
    if fetch.state is not FetchState.ACTIVE:
        return STATES[fetch.state]
    if not fetch.started_at:
        return _("queued")
    return _("waiting for its next turn") if is_job_queued else _("running")


def describe_scope(fetch: Fetch) -> str:
    """Return how much of the archive's list a fetch reads."""
    if fetch.is_refresh:
        return _("ads shown since {}").format(shown_day(fetch.until))
    if fetch.in_order:
        return _("all ads")
    return _("all ads, because the archive’s list was not in order")


def describe_changes(fetch: Fetch) -> str:
    """Return what a fetch changed, such as 14 new, 3 changed, 5 not seen."""
    parts = [
        _("{} new").format(number(fetch.new)),
        _("{} changed").format(number(fetch.changed)),
    ]
    if fetch.unseen is not None:
        parts.append(_("{} not seen").format(number(fetch.unseen)))
    return ", ".join(parts)


def describe_first_day(shown: Exposure) -> str:
    """Return since when an ad was shown in a country; empty if the archive does not say."""
    if shown.first_day:
        return day(shown.first_day)
    return _("{} or earlier").format(day(shown.counted_from)) if shown.counted_from else ""


def count_active(count: int, until: date | None = None) -> str:
    """Return a number of active ads as pages name them, so that nobody takes them for running."""
    if until:
        return _("{} shown in the 30 days to {}").format(count_ads(count), day(until))
    return _("{} shown in the last 30 days").format(count_ads(count))


def count_ads(count: int) -> str:
    """Return a number of ads, such as 2,350 ads."""
    return plural(count, "{} ad", "{} ads")


def describe_gaps(
    undated: int,
    *,
    platform: tuple[int, int] | None = None,
    country: tuple[int, int] | None = None,
) -> list[str]:
    """Return what filters cannot tell; a pair says for how many of how many ads one is known."""
    partly = (
        (
            _("This platform is known for {} of {}. The others are left out, but may match."),
            platform,
        ),
        (_("This country is known for {} of {}. The others are left out, but may match."), country),
    )
    gaps = [
        sentence.format(number(counts[0]), count_ads(counts[1]))
        for sentence, counts in partly
        if counts and counts[0] < counts[1]
    ]
    if undated:
        gaps.append(
            plural(
                undated,
                "{} ad has no start or end date. It is included if it may have run then.",
                "{} ads have no start or end date. Those that may have run then are included.",
            )
        )
    return gaps


def count_pages(count: int) -> str:
    """Return a number of archive pages."""
    return plural(count, "{} page", "{} pages")


def describe_no_ads(
    *, is_unknown: bool, is_political: bool = False, is_confirmed: bool = True
) -> str:
    """Return why a check of an advertiser found nothing; not every source can confirm its ID."""
    if is_unknown:
        return _("The archive knows no advertiser with this ID.")
    if is_political:
        return POLITICAL
    if not is_confirmed:
        return _("The archive lists no ads for this ID.")
    return _("The archive knows this advertiser, but lists no ads for it.")


def count_targets(targets: Collection[DomainName]) -> str:
    """Return how many domains and advertisers these are, such as 2 domains and 1 advertiser."""
    count = sum(1 for target in targets if target.advertiser_id)
    return count_followed(len(targets) - count, count)


def count_followed(domains: int, advertisers: int) -> str:
    """Return numbers of domains and advertisers in words, without a number that is zero."""
    first = plural(domains, "{} domain", "{} domains")
    second = plural(advertisers, "{} advertiser", "{} advertisers")
    if domains and advertisers:
        return _("{} and {}").format(first, second)
    return second if advertisers else first


def describe_loss(ads: int) -> str:
    """Return that a check has confirmed the loss of nearly all ads."""
    words = _("The archive no longer lists {}, as two checks in a row show. We kept what we had.")
    return words.format(count_ads(ads))
