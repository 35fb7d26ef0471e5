"""Tests with a few live requests whether Google's ad archive still behaves as this release expects.

Our parsers rely on assumptions taken from recorded responses. Each probe in `ARCHIVE_PROBES`, at
the end of this module, tests one assumption. The first probe fetches the page of ads that most
others examine. Workers and `ppcfetch archive verify` run the probes.
"""

import base64
import re
from collections.abc import Callable, Mapping, Sequence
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
from ppcfetch.archive.sources.source import Feature, Source
from ppcfetch.days import RECORDS_BEGIN, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import (
    ControlHasNoAds,
    NotYet,
    Permanent,
    PpcFetchError,
    PreviewGone,
    Retryable,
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


@dataclass(frozen=True, slots=True)
class ProbeResult:
    """The result of one probe. The field names are the keys of the command's JSON output."""

    name: str
    asked: str
    """A description of the request, such as "second page"."""
    expected: str
    found: str
    holds: bool | None
    """Whether the probe passed; None if it was skipped or inconclusive."""
    breaks: str
    """What stops working in the product if the probe fails."""


@dataclass(slots=True)
class ProbeContext:
    """The clients and state that the probes share."""

    archive: ArchiveClient
    previews: PreviewClient
    domain: DomainName
    """The domain to search for. It should have several hundred ads."""
    take_turn: Callable[[], str]
    """Waits until a request is allowed, and returns the egress (proxy or direct route) to use."""
    first_page: ArchivePage = field(default_factory=lambda: ArchivePage((), None, None))
    paced: Callable[[RequestKind, Callable[..., Any]], Any] | None = None
    """Sends a request within the workers' rate limits, in place of `take_turn`."""
    source: Source = GOOGLE
    refusal: NotYet | None = None
    """The error that ended the verification early, such as a block. It does not fail a probe."""
    last_request_kind: RequestKind = RequestKind.SEARCHES
    """The kind of the latest request."""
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
        # A warning begins with its count: "2 × row without a name".
        counts = (warning.partition(" × ") for warning in self.first_page.warnings)
        return sum(int(count) for count, _, text in counts if any(kind in text for kind in kinds))


def verify(context: ProbeContext, *, with_one_search: bool = False) -> list[ProbeResult]:
    """Run the probes that apply to the source, and return their results.

    `with_one_search` omits probes that need more than the first page and its previews. No further
    requests are sent if the first page has no ads, or once the archive refuses a request.
    """
    results: list[ProbeResult] = []
    skip_reason = ""
    for probe in ARCHIVE_PROBES:
        if not probe.applies_to(context.source) or (with_one_search and probe.needs_search):
            continue
        passed, observed = None, skip_reason
        if not skip_reason:
            try:
                passed, observed = probe.run(context)
            except NotYet as error:
                context.refusal = error
                skip_reason, observed = "not checked", str(error)
            except PpcFetchError as error:
                passed, observed = False, str(error)
        results.append(
            ProbeResult(probe.name, probe.request, probe.expected, observed, passed, probe.breaks)
        )
        if not context.ads:
            skip_reason = "not checked"
    return results


def responds_as_expected(context: ProbeContext) -> bool:
    """Send one search; return False if the result calls for a full verification.

    An unreachable archive returns True, since that is no sign of a changed format.
    """
    try:
        return bool(context.search(Query(context.domain)).ads)
    except Permanent as error:
        return isinstance(error, ControlHasNoAds)
    except Retryable as failure:
        return not isinstance(failure, NotYet)


def _probe_first_page(context: ProbeContext) -> ProbeOutcome:
    try:
        context.first_page = context.search(Query(context.domain))
    except ControlHasNoAds as problem:
        context.control_problem = problem
        context.archive.only_country = None
        context.first_page = context.search(Query(context.domain))
    return bool(context.ads), f"{len(context.ads)} ads"


def _probe_types(context: ProbeContext) -> ProbeOutcome:
    warnings = [
        text for text in context.first_page.warnings if any(kind in text for kind in _TYPE_WARNINGS)
    ]
    return not warnings, "; ".join(warnings) or "as expected"


def _probe_fields(context: ProbeContext) -> ProbeOutcome:
    def has_fields(ad: Ad) -> bool:
        has_format = ad.format is not AdFormat.UNKNOWN
        return bool(ad.advertiser_name) and has_format and ad.days_shown is not None

    return _most_ads_have(context, has_fields)


def _probe_dates(context: ProbeContext) -> ProbeOutcome:
    return _most_ads_have(context, lambda ad: ad.first_shown and ad.last_shown)


def _probe_days(context: ProbeContext) -> ProbeOutcome:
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


def _probe_overlay(context: ProbeContext) -> ProbeOutcome:
    urls = [ad.preview.url for ad in context.ads if "&overlay=" in (ad.preview.url or "")]
    if not urls:
        return None, "no ad has one"
    readable = sum(bool(overlay_parts(url or "")) for url in urls)
    return readable > 0, f"{readable} of {len(urls)} can be read"


def _probe_previews(context: ProbeContext) -> ProbeOutcome:
    return _most_ads_have(context, lambda ad: ad.preview.url)


def _probe_domain(context: ProbeContext) -> ProbeOutcome:
    count = context.count_warnings("row of another domain")
    return count == 0, f"{count} ads of other domains" if count else "no others"


def _probe_order(context: ProbeContext) -> ProbeOutcome:
    if sum(ad.last_shown is not None for ad in context.ads) < 2:  # noqa: PLR2004 - an order needs two
        return None, "the ads have no dates"
    misplaced = context.count_warnings("row out of order")
    is_ordered = without_strays(last_shown_times(context.ads)) is not None
    return is_ordered, f"{misplaced} ads in another order" if misplaced else "as expected"


def _probe_page_size(context: ProbeContext) -> ProbeOutcome:
    rows = len(context.ads) + context.count_warnings("row of another domain", "ad listed twice")
    return rows == PAGE_SIZE, f"{rows} ads"


def _probe_total(context: ProbeContext) -> ProbeOutcome:
    total = context.first_page.total
    if total is None:
        return False, "no total"
    observed = f"{total.lower:,} to {total.upper:,}"
    min_total = len(context.ads)
    if context.first_page.next_cursor:  # A next page has at least one more ad.
        min_total += 1
    return total.upper >= min_total, observed


def _probe_cursor(context: ProbeContext) -> ProbeOutcome:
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
    is_near = distance < _CURSOR_TOLERANCE.total_seconds()
    return is_near, "as expected" if is_near else "another time"


def _probe_next_page(context: ProbeContext) -> ProbeOutcome:
    if context.first_page.next_cursor is None:
        return False, "no cursor"
    page = context.search(Query(context.domain), context.first_page.next_cursor)
    if page.next_cursor == context.first_page.next_cursor:
        return False, "the same cursor again"
    first_page_ids = {ad.creative_id for ad in context.ads}
    repeated = sum(ad.creative_id in first_page_ids for ad in page.ads)
    new = len(page.ads) - repeated
    return new > repeated, f"{new} other ads, {repeated} of the same"


def _probe_no_ads(context: ProbeContext) -> ProbeOutcome:
    page = context.search(Query(DOMAIN_WITHOUT_ADS))
    cursor_note = ", but a cursor" if page.next_cursor else ""
    return not page.ads and not cursor_note, f"{len(page.ads)} ads{cursor_note}"


def _probe_filter(placement: str, context: ProbeContext) -> ProbeOutcome:
    if placement == COUNTRY and (context.archive.only_country or context.control_problem):
        return None, "no other country is looked up"
    page = context.search(placement_query(context.domain, placement))
    if not page.ads:
        return False, "no ads"
    differs = {ad.creative_id for ad in page.ads} != {ad.creative_id for ad in context.ads}
    return differs, f"{len(page.ads)} ads" if differs else "the same ads as without this filter"


def _probe_details(context: ProbeContext) -> ProbeOutcome:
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


def _probe_script(context: ProbeContext) -> ProbeOutcome:
    def read(preview: Preview) -> ProbeOutcome:
        ad = context.send(RequestKind.SCRIPTS, context.previews.read_script, preview)
        return True, "words" if ad.words else "a picture"

    return _try_preview(context, PreviewKind.SCRIPT, read)


def _probe_picture(context: ProbeContext) -> ProbeOutcome:
    def read(preview: Preview) -> ProbeOutcome:
        picture = context.send(RequestKind.PICTURES, context.previews.read, preview).picture
        return picture is not None, f"{picture.width} × {picture.height}" if picture else "nothing"

    return _try_preview(context, PreviewKind.IMAGE, read)


def _probe_web_page(context: ProbeContext) -> ProbeOutcome:
    def read(preview: Preview) -> ProbeOutcome:
        content = context.send(RequestKind.PICTURES, context.previews.read, preview)
        return True, "words or a link" if content.words else "a page without words"

    return _try_preview(context, PreviewKind.PAGE, read)


def _probe_advertiser_ads(context: ProbeContext) -> ProbeOutcome:
    page = context.search(Query(DomainName(context.ads[0].advertiser_id)))
    warnings = [text for text in page.warnings if "another advertiser" in text]
    return bool(page.ads) and not warnings, "; ".join([f"{len(page.ads)} ads", *warnings])


def _probe_profile(context: ProbeContext) -> ProbeOutcome:
    profile = context.send(
        RequestKind.SEARCHES, context.archive.advertiser, context.ads[0].advertiser_id
    )
    if profile is None:
        return False, "an unknown ID"
    if not profile.name:
        return False, "no name"
    return bool(profile.legal_name), "both" if profile.legal_name else "no legal name"


def _probe_name_search(context: ProbeContext) -> ProbeOutcome:
    names = [ad.advertiser_name for ad in context.ads if ad.advertiser_name]
    if not names:
        return None, "the ads have no names"
    matches = context.send(RequestKind.SEARCHES, context.archive.suggestions, names[0].lower())
    complete = sum(
        bool(entry.name and entry.country and entry.ads_max) for entry in matches.advertisers
    )
    return complete > 0, f"{len(matches.advertisers)} advertisers, {complete} with both"


def _probe_domain_search(context: ProbeContext) -> ProbeOutcome:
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


@dataclass(frozen=True, slots=True)
class _Probe:
    """A probe. `run` tests the archive; the other fields are copied into its `ProbeResult`."""

    name: str
    request: str
    expected: str
    run: Callable[[ProbeContext], ProbeOutcome]
    breaks: str

    @property
    def needs_search(self) -> bool:
        """Whether the probe needs a search beyond the first page."""
        reads_preview = self.run in {_probe_script, _probe_picture, _probe_web_page}
        return self.request != _PAGE_1 and not reads_preview

    def applies_to(self, source: Source) -> bool:
        """Return whether the probe is relevant to a source. Providers have their own cursors."""
        if self.run is _probe_cursor:
            return not source.is_billed
        return self.run not in _REQUIRED_FEATURES or source.offers(_REQUIRED_FEATURES[self.run])


_REQUIRED_FEATURES: Mapping[Callable[[ProbeContext], ProbeOutcome], Feature] = {
    _probe_details: Feature.DETAILS,
    _probe_profile: Feature.PROFILES,
    _probe_name_search: Feature.NAME_SEARCH,
    _probe_domain_search: Feature.NAME_SEARCH,
}
_PAGE_1 = "first page"
# Each entry has a name, the request, the expected result, the test, and what breaks if it fails.
ARCHIVE_PROBES = (
    _Probe("answer", _PAGE_1, "ads", _probe_first_page, "everything: no domain can be checked"),
    _Probe("types", _PAGE_1, "known types of values", _probe_types, "values may be misread"),
    _Probe(
        "facts", _PAGE_1, "advertiser, format, days", _probe_fields, "ads are shown without these"
    ),
    _Probe(
        "dates", _PAGE_1, "first and last day", _probe_dates, "no ad is new, active or gone quiet"
    ),
    _Probe("days", _PAGE_1, "days in Pacific time", _probe_days, "dates may be a day off"),
    _Probe(
        "overlay", _PAGE_1, "parts of ads in addresses", _probe_overlay, "words take more requests"
    ),
    _Probe(
        "previews",
        _PAGE_1,
        "addresses of previews",
        _probe_previews,
        "ads have no words or pictures",
    ),
    _Probe(
        "domain",
        _PAGE_1,
        "only ads of the domain",
        _probe_domain,
        "fewer ads are found on each page",
    ),
    _Probe("order", _PAGE_1, "last shown first", _probe_order, "short checks miss new ads"),
    _Probe("page size", _PAGE_1, f"{PAGE_SIZE} ads", _probe_page_size, "checks take longer"),
    _Probe(
        "total", _PAGE_1, "at least the ads listed", _probe_total, "progress and totals are wrong"
    ),
    _Probe(
        "cursor",
        _PAGE_1,
        "the last ad's time",
        _probe_cursor,
        "interrupted checks may have to start over",
    ),
    _Probe(
        "next page", "second page", "other ads", _probe_next_page, "only the newest ads are found"
    ),
    _Probe("nothing", "unknown domain", "no ads", _probe_no_ads, "such domains cannot be checked"),
    *(
        _Probe(name, f"first page, {value}", "other ads", partial(_probe_filter, value), breaks)
        for name, value, breaks in (
            ("country", COUNTRY, "countries are wrong"),
            ("platform", PLATFORM, "platforms are wrong"),
        )
    ),
    _Probe(
        "details", "an ad's page", "countries with days", _probe_details, "ads' own pages lack them"
    ),
    _Probe("script", "a script", "words or a picture", _probe_script, "many ads have no words"),
    _Probe("picture", "a picture", "a picture", _probe_picture, "text ads have no picture"),
    _Probe(
        "iframe", "an ad that is a page", "a page", _probe_web_page, "such ads have no landing page"
    ),
    _Probe(
        "by advertiser",
        "an advertiser's ads",
        "only its ads",
        _probe_advertiser_ads,
        "advertisers cannot be checked",
    ),
    _Probe(
        "advertiser",
        "an advertiser's ID",
        "name and legal name",
        _probe_profile,
        "known IDs seem unknown or unverified",
    ),
    _Probe(
        "names",
        "an advertiser's name",
        "country and size",
        _probe_name_search,
        "no advertiser is found by name",
    ),
    _Probe(
        "domains",
        "a part of a domain",
        "domains that contain it",
        _probe_domain_search,
        "no domain is found by name",
    ),
)
"""All probes, in the order in which they run."""
