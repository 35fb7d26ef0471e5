"""The probes, each of which tests one of our assumptions about Google's ad archive.

A probe takes a `ProbeContext` and returns whether it passed, with a few words for the operator on
what it saw: `(False, "3 ads of other domains")`. `archive.verify` lists the probes and runs them.
"""

import base64
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial
from typing import Any

from ppcfetch.archive.ad import PAGE_SIZE, Ad, AdFormat, ArchivePage, Preview, PreviewKind, Query
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.details import AdDetails
from ppcfetch.archive.order import last_shown_times, without_strays
from ppcfetch.archive.pace import RequestKind
from ppcfetch.archive.placements import placement_query
from ppcfetch.archive.preview.client import PreviewClient
from ppcfetch.archive.preview.overlay import overlay_parts
from ppcfetch.archive.sources import GOOGLE
from ppcfetch.archive.sources.source import Source
from ppcfetch.days import RECORDS_BEGIN, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import (
    ControlHasNoAds,
    NotYet,
    PreviewGone,
)

COUNTRY = "DE"
PLATFORM = "youtube"
DOMAIN_WITHOUT_ADS = DomainName("ppcfetch-verifies-that-nobody-advertises.example")
MIN_PRESENT_FRACTION = 0.75
"""The fraction of ads that must have a field for a probe to pass. Some ads always lack it."""

_TYPE_WARNINGS = ("expected", "byte order mark", "row that is not an object", "well-formed id")
"""Substrings of the parser's warnings that indicate a value of the wrong type."""

# A decoded cursor begins with a 10-byte protobuf field that encodes the time of the last ad. The
# number counts down from its value at the Unix epoch.
_CURSOR_PATTERN = re.compile(rb"\x0a\x0a(.{10})\x12", re.DOTALL)
_CURSOR_AT_EPOCH = 0x3FBCFFFFFFFFFFFFFF
_CURSOR_TICKS_PER_SECOND = 4_000_000
_CURSOR_TOLERANCE = timedelta(days=1)

type ProbeOutcome = tuple[bool | None, str]
"""Whether a probe passed (None if inconclusive), and a description of what it observed."""


@dataclass(slots=True)
class ProbeContext:
    """The clients and state that the probes share."""

    archive: ArchiveClient
    previews: PreviewClient
    domain: DomainName
    """The domain to search for. It should have several hundred ads."""
    take_turn: Callable[[], str]
    """Waits until a request is allowed, and returns the egress (proxy or direct route) to use."""
    paced: Callable[[RequestKind, Callable[..., Any]], Any] | None = None
    """Sends a request within the workers' rate limits, in place of `take_turn`."""
    source: Source = GOOGLE

    # The probes fill in the following fields.
    first_page: ArchivePage = field(default_factory=lambda: ArchivePage((), None, None))
    refusal: NotYet | None = None
    """The error that ended the verification early, such as a block. It does not fail a probe."""
    last_request_kind: RequestKind = RequestKind.SEARCHES
    control_problem: ControlHasNoAds | None = None
    """Set if the probes dropped the site's country filter, because the domain used to verify empty
    results has no ads in that country. This does not mean that the archive has changed."""

    def send[T](
        self, request_kind: RequestKind, request: Callable[..., T], *arguments: object
    ) -> T:
        """Call a client method under the rate limit, passing it the egress as `via`."""
        self.last_request_kind = request_kind
        if self.paced is None:
            return request(*arguments, via=self.take_turn())
        result: T = self.paced(request_kind, partial(request, *arguments))
        return result

    @property
    def ads(self) -> Sequence[Ad]:
        """The ads of the first page."""
        return self.first_page.ads

    def search(self, query: Query, cursor: str | None = None) -> ArchivePage:
        """Return a page of a search."""
        return self.send(RequestKind.SEARCHES, self.archive.page, query, cursor)

    def count_warnings(self, *kinds: str) -> int:
        """Sum the counts of the first page's warnings that contain any of these substrings."""
        total = 0
        for warning in self.first_page.warnings:
            count, _, text = warning.partition(" × ")  # such as "2 × row without a name"
            if any(kind in text for kind in kinds):
                total += int(count)
        return total


def probe_first_page(context: ProbeContext) -> ProbeOutcome:
    """Fetch the first page of ads, which most other probes examine."""
    try:
        context.first_page = context.search(Query(context.domain))
    except ControlHasNoAds as problem:
        context.control_problem = problem
        context.archive.only_country = None
        context.first_page = context.search(Query(context.domain))
    return bool(context.ads), f"{len(context.ads)} ads"


def probe_types(context: ProbeContext) -> ProbeOutcome:
    """Test that the parser met no value of an unexpected type."""
    warnings = []
    for warning in context.first_page.warnings:
        if any(kind in warning for kind in _TYPE_WARNINGS):
            warnings.append(warning)
    return not warnings, "; ".join(warnings) or "as expected"


def probe_fields(context: ProbeContext) -> ProbeOutcome:
    """Test that most ads have an advertiser's name, a format and a number of days."""

    def has_fields(ad: Ad) -> bool:
        has_format = ad.format is not AdFormat.UNKNOWN
        return bool(ad.advertiser_name) and has_format and ad.days_shown is not None

    return _most_ads_have(context, has_fields)


def probe_dates(context: ProbeContext) -> ProbeOutcome:
    """Test that most ads say when they were first and last shown."""
    return _most_ads_have(context, lambda ad: ad.first_shown and ad.last_shown)


def probe_days(context: ProbeContext) -> ProbeOutcome:
    """Test that each ad's number of days shown fits between its first and last dates."""
    dated_count = excess_count = 0
    for ad in context.ads:
        if ad.days_shown and ad.first_shown and ad.last_shown and ad.first_shown != RECORDS_BEGIN:
            dated_count += 1
            if ad.days_shown > (archive_day(ad.last_shown) - archive_day(ad.first_shown)).days + 1:
                excess_count += 1
    if not dated_count:
        return None, "the ads have no dates"
    # Allow one exception: an out-of-order row has an outdated last day.
    return excess_count <= 1, f"{excess_count} of {dated_count} ads have more days than fit"


def probe_overlay(context: ProbeContext) -> ProbeOutcome:
    """Test that the parts of an ad in a preview URL's `overlay` parameter can be read."""
    urls = [ad.preview.url for ad in context.ads if "&overlay=" in (ad.preview.url or "")]
    if not urls:
        return None, "no ad has one"
    readable = sum(bool(overlay_parts(url or "")) for url in urls)
    return readable > 0, f"{readable} of {len(urls)} can be read"


def probe_previews(context: ProbeContext) -> ProbeOutcome:
    """Test that most ads have the URL of a preview."""
    return _most_ads_have(context, lambda ad: ad.preview.url)


def probe_domain(context: ProbeContext) -> ProbeOutcome:
    """Test that the page has no ads of other domains."""
    count = context.count_warnings("row of another domain")
    if count:
        return False, f"{count} ads of other domains"
    return True, "no others"


def probe_order(context: ProbeContext) -> ProbeOutcome:
    """Test that the most recently shown ads come first, apart from a few strays."""
    if sum(ad.last_shown is not None for ad in context.ads) < 2:  # noqa: PLR2004 - an order needs two
        return None, "the ads have no dates"
    misplaced = context.count_warnings("row out of order")
    is_ordered = without_strays(last_shown_times(context.ads)) is not None
    if misplaced:
        return is_ordered, f"{misplaced} ads in another order"
    return is_ordered, "as expected"


def probe_page_size(context: ProbeContext) -> ProbeOutcome:
    """Test that the page is full, counting the rows that the parser has left out."""
    rows = len(context.ads) + context.count_warnings("row of another domain", "ad listed twice")
    return rows == PAGE_SIZE, f"{rows} ads"


def probe_total(context: ProbeContext) -> ProbeOutcome:
    """Test that the reported total is at least the number of ads that we know of."""
    total = context.first_page.total
    if total is None:
        return False, "no total"
    observed = f"{total.lower:,} to {total.upper:,}"
    min_total = len(context.ads)
    if context.first_page.next_cursor:  # A next page has at least one more ad.
        min_total += 1
    return total.upper >= min_total, observed


def probe_cursor(context: ProbeContext) -> ProbeOutcome:
    """Test that the cursor to the next page encodes the time of this page's last ad."""
    cursor = context.first_page.next_cursor
    if cursor is None:
        return None, "no cursor"
    times = last_shown_times(context.ads)
    if not times:
        return None, "the ads have no dates"
    try:
        match = _CURSOR_PATTERN.match(base64.b64decode(cursor, validate=True))
    except ValueError:
        match = None
    if match is None:
        return False, "a cursor of another kind"
    seconds = (_CURSOR_AT_EPOCH - int.from_bytes(match[1], "big")) / _CURSOR_TICKS_PER_SECOND
    # The last row may have been left out, because it was damaged or belongs to another domain.
    oldest_two = sorted(without_strays(times) or times)[:2]
    distance = min(abs(seconds - time.timestamp()) for time in oldest_two)
    if distance < _CURSOR_TOLERANCE.total_seconds():
        return True, "as expected"
    return False, "another time"


def probe_next_page(context: ProbeContext) -> ProbeOutcome:
    """Test that the cursor leads to a page of mostly other ads."""
    if context.first_page.next_cursor is None:
        return False, "no cursor"
    page = context.search(Query(context.domain), context.first_page.next_cursor)
    if page.next_cursor == context.first_page.next_cursor:
        return False, "the same cursor again"
    first_page_ids = {ad.creative_id for ad in context.ads}
    repeated = sum(ad.creative_id in first_page_ids for ad in page.ads)
    new = len(page.ads) - repeated
    return new > repeated, f"{new} other ads, {repeated} of the same"


def probe_no_ads(context: ProbeContext) -> ProbeOutcome:
    """Test that a domain without ads gives an empty result."""
    page = context.search(Query(DOMAIN_WITHOUT_ADS))
    if page.next_cursor:
        return False, f"{len(page.ads)} ads, but a cursor"
    return not page.ads, f"{len(page.ads)} ads"


def probe_filter(placement: str, context: ProbeContext) -> ProbeOutcome:
    """Test that filtering by a country or a platform changes the result."""
    if placement == COUNTRY and (context.archive.only_country or context.control_problem):
        return None, "no other country is looked up"
    page = context.search(placement_query(context.domain, placement))
    if not page.ads:
        return False, "no ads"
    if {ad.creative_id for ad in page.ads} == {ad.creative_id for ad in context.ads}:
        return False, "the same ads as without this filter"
    return True, f"{len(page.ads)} ads"


def probe_details(context: ProbeContext) -> ProbeOutcome:
    """Test that an ad's details list countries, with the day on which it was last shown there."""

    def fetch_details(ad: Ad) -> AdDetails:
        request = context.archive.details
        return context.send(RequestKind.SEARCHES, request, ad.advertiser_id, ad.creative_id)

    try:
        details = fetch_details(context.ads[0])
    except PreviewGone:  # The archive has no details for some of the ads that it lists.
        details = fetch_details(context.ads[-1])
    countries = details.countries or {}
    dated_count = sum(exposure.last_day is not None for exposure in countries.values())
    return dated_count > 0, f"{len(countries)} countries, {dated_count} with the last day"


def probe_script(context: ProbeContext) -> ProbeOutcome:
    """Test that a preview that is a script can be parsed."""

    def read(preview: Preview) -> ProbeOutcome:
        ad = context.send(RequestKind.SCRIPTS, context.previews.read_script, preview)
        return True, "words" if ad.words else "a picture"

    return _try_preview(context, PreviewKind.SCRIPT, read)


def probe_picture(context: ProbeContext) -> ProbeOutcome:
    """Test that a preview that is a picture can be decoded."""

    def read(preview: Preview) -> ProbeOutcome:
        picture = context.send(RequestKind.PICTURES, context.previews.read, preview).picture
        if picture is None:
            return False, "nothing"
        return True, f"{picture.width} × {picture.height}"

    return _try_preview(context, PreviewKind.IMAGE, read)


def probe_web_page(context: ProbeContext) -> ProbeOutcome:
    """Test that a preview that is a web page can be parsed."""

    def read(preview: Preview) -> ProbeOutcome:
        content = context.send(RequestKind.PICTURES, context.previews.read, preview)
        return True, "words or a link" if content.words else "a page without words"

    return _try_preview(context, PreviewKind.PAGE, read)


def probe_advertiser_ads(context: ProbeContext) -> ProbeOutcome:
    """Test that a search by an advertiser's ID finds only that advertiser's ads."""
    page = context.search(Query(DomainName(context.ads[0].advertiser_id)))
    warnings = [text for text in page.warnings if "another advertiser" in text]
    return bool(page.ads) and not warnings, "; ".join([f"{len(page.ads)} ads", *warnings])


def probe_profile(context: ProbeContext) -> ProbeOutcome:
    """Test that an advertiser's profile has a name and a legal name."""
    profile = context.send(
        RequestKind.SEARCHES, context.archive.advertiser, context.ads[0].advertiser_id
    )
    if profile is None:
        return False, "an unknown ID"
    if not profile.name:
        return False, "no name"
    if not profile.legal_name:
        return False, "no legal name"
    return True, "both"


def probe_name_search(context: ProbeContext) -> ProbeOutcome:
    """Test that a search by name finds an advertiser with both a country and a number of ads."""
    names = [ad.advertiser_name for ad in context.ads if ad.advertiser_name]
    if not names:
        return None, "the ads have no names"
    matches = context.send(RequestKind.SEARCHES, context.archive.suggestions, names[0].lower())
    complete = sum(
        bool(entry.name and entry.country and entry.ads_max) for entry in matches.advertisers
    )
    return complete > 0, f"{len(matches.advertisers)} advertisers, {complete} with both"


def probe_domain_search(context: ProbeContext) -> ProbeOutcome:
    """Test that a search for the domain's first label suggests domains that contain it."""
    label = context.domain.name.partition(".")[0]
    matches = context.send(RequestKind.SEARCHES, context.archive.suggestions, label)
    count = sum(label in domain for domain in matches.domains)
    return count > 0, f"{count} domains"


def _most_ads_have(context: ProbeContext, get_value: Callable[[Ad], object]) -> ProbeOutcome:
    count = sum(1 for ad in context.ads if get_value(ad))
    return count >= MIN_PRESENT_FRACTION * len(context.ads), f"{count} of {len(context.ads)} ads"


def _try_preview(
    context: ProbeContext, kind: PreviewKind, read: Callable[[Preview], ProbeOutcome]
) -> ProbeOutcome:
    """Read the page's first preview of a kind, or its last if the first is gone."""
    previews = [ad.preview for ad in context.ads if ad.preview.kind is kind]
    if not previews:
        return None, "no ad has one"
    try:
        return read(previews[0])
    except PreviewGone:
        return read(previews[-1])
