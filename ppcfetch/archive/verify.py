"""Whether the archive still answers as this release expects, found out with a few requests.

Each line of `LINES` is one thing that the product relies on. What an answer looked like when this
was written is known from recordings; `ppcfetch archive verify` says whether it is still true.
"""

import base64
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial
from typing import Any, TypeVar

from ppcfetch.archive.ad import Ad, AdFormat, ArchivePage, Preview, PreviewKind, Query
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.order import times_of, without_strays
from ppcfetch.archive.pace import Lane
from ppcfetch.archive.placements import search_in
from ppcfetch.archive.preview.client import PreviewClient
from ppcfetch.archive.preview.overlay import overlay_parts
from ppcfetch.archive.sources import GOOGLE
from ppcfetch.archive.sources.source import Feature, Source
from ppcfetch.archive.wire.page import PAGE_SIZE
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
NOBODY = DomainName("ppcfetch-verifies-that-nobody-advertises.example")
MOST = 0.75
"""The part of the ads that must have a value: in the archive, some always lack one."""

_TYPES = ("expected", "byte order mark", "row that is not an object", "well-formed id")
_CURSOR = re.compile(rb"\x0a\x0a(.{10})\x12", re.DOTALL)
_NEWEST_CURSOR = 0x3FBCFFFFFFFFFFFFFF
_NEAR = timedelta(days=1)

T = TypeVar("T")
Verdict = tuple[bool | None, str]
"""Whether the archive answers as expected, None if that cannot be said, and what it answered."""


@dataclass(frozen=True, slots=True)
class Check:
    """One thing that was checked."""

    name: str
    asked: str
    expected: str
    found: str
    holds: bool | None
    """None if it could not be checked."""
    breaks: str
    """What does not work if it does not hold."""


@dataclass(slots=True)
class Session:
    """What the checks ask, and the first page, which most of them are about."""

    archive: ArchiveClient
    previews: PreviewClient
    domain: DomainName
    """One with several hundred ads."""
    take_turn: Callable[[], str]
    """Waits until a request is allowed, and returns its egress."""
    first: ArchivePage = field(default_factory=lambda: ArchivePage((), None, None))
    paced: Callable[[Lane, Callable[..., Any]], Any] | None = None
    """Sends a request within the workers' rate limits, in place of `take_turn`."""
    source: Source = GOOGLE
    refusal: NotYet | None = None
    """What ended the verification early, such as a block. It says nothing about the answers."""
    last_lane: Lane = Lane.SEARCHES
    """The kind of the latest request."""
    control_problem: ControlHasNoAds | None = None
    """Why the checks left out the only country. It is no sign that the archive has changed."""

    def ask(self, lane: Lane, request: Callable[..., T], *arguments: object) -> T:
        """Return the answer to a request, which gets its egress as `via`."""
        self.last_lane = lane
        if self.paced is None:
            return request(*arguments, via=self.take_turn())
        answer: T = self.paced(lane, partial(request, *arguments))
        return answer

    @property
    def ads(self) -> Sequence[Ad]:
        """The ads of the first page."""
        return self.first.ads

    def search(self, query: Query, cursor: str | None = None) -> ArchivePage:
        """Return a page of a search."""
        return self.ask(Lane.SEARCHES, self.archive.page, query, cursor)

    def count(self, *kinds: str) -> int:
        """Return how often the first page had anomalies of these kinds."""
        counts = (warning.partition(" × ") for warning in self.first.warnings)
        return sum(int(count) for count, _, what in counts if any(kind in what for kind in kinds))


def verify(session: Session, *, with_one_search: bool = False) -> list[Check]:
    """Check in turn all that the source offers, or only its first page and previews from there.

    Without a first page, or once the archive refuses us, nothing more is requested.
    """
    checks: list[Check] = []
    refusal = ""
    for line in LINES:
        if not line.applies_to(session.source) or (with_one_search and line.searches):
            continue
        holds, found = None, refusal
        if not refusal:
            try:
                holds, found = line.judge(session)
            except NotYet as error:
                session.refusal, refusal, found = error, "not checked", str(error)
            except PpcFetchError as error:
                holds, found = False, str(error)
        checks.append(Check(line.name, line.asked, line.expected, found, holds, line.breaks))
        if not session.ads:
            refusal = "not checked"
    return checks


def answers_as_expected(session: Session) -> bool:
    """Return whether one answer can be read. An archive that is silent has not changed."""
    try:
        return bool(session.search(Query(session.domain)).ads)
    except Permanent as error:
        return isinstance(error, ControlHasNoAds)
    except Retryable as silent:
        return not isinstance(silent, NotYet)


def _answer(session: Session) -> Verdict:
    try:
        session.first = session.search(Query(session.domain))
    except ControlHasNoAds as problem:
        session.control_problem, session.archive.only_country = problem, None
        session.first = session.search(Query(session.domain))
    return bool(session.ads), f"{len(session.ads)} ads"


def _types(session: Session) -> Verdict:
    odd = [text for text in session.first.warnings if any(kind in text for kind in _TYPES)]
    return not odd, "; ".join(odd) or "as expected"


def _share(session: Session, has: Callable[[Ad], object]) -> Verdict:
    count = sum(map(bool, map(has, session.ads)))
    return count >= MOST * len(session.ads), f"{count} of {len(session.ads)} ads"


def _facts(session: Session) -> Verdict:
    return _share(
        session,
        lambda ad: (
            ad.advertiser_name and ad.format is not AdFormat.UNKNOWN and ad.days_shown is not None
        ),
    )


def _dates(session: Session) -> Verdict:
    return _share(session, lambda ad: ad.first_shown and ad.last_shown)


def _days(session: Session) -> Verdict:
    excess = [
        ad.days_shown > (archive_day(ad.last_shown) - archive_day(ad.first_shown)).days + 1
        for ad in session.ads
        if ad.days_shown and ad.first_shown and ad.last_shown and ad.first_shown != RECORDS_BEGIN
    ]
    if not excess:
        return None, "the ads have no dates"
    # A stray row has an outdated last day.
    return sum(excess) <= 1, f"{sum(excess)} of {len(excess)} ads have more days than fit"


def _overlay(session: Session) -> Verdict:
    urls = [ad.preview.url for ad in session.ads if "&overlay=" in (ad.preview.url or "")]
    if not urls:
        return None, "no ad has one"
    readable = sum(bool(overlay_parts(url or "")) for url in urls)
    return readable > 0, f"{readable} of {len(urls)} can be read"


def _previews(session: Session) -> Verdict:
    return _share(session, lambda ad: ad.preview.url)


def _domain(session: Session) -> Verdict:
    foreign = session.count("row of another domain")
    return not foreign, f"{foreign} ads of other domains" if foreign else "no others"


def _order(session: Session) -> Verdict:
    if sum(ad.last_shown is not None for ad in session.ads) < 2:  # noqa: PLR2004 - no order of one
        return None, "the ads have no dates"
    wrong = session.count("row out of order")
    is_kept = without_strays(times_of(session.ads)) is not None
    return is_kept, f"{wrong} ads in another order" if wrong else "as expected"


def _page_size(session: Session) -> Verdict:
    rows = len(session.ads) + session.count("row of another domain", "ad listed twice")
    return rows == PAGE_SIZE, f"{rows} ads"


def _total(session: Session) -> Verdict:
    total = session.first.total
    if total is None:
        return False, "no total"
    found = f"{total.lower:,} to {total.upper:,}"
    return total.upper >= len(session.ads) + bool(session.first.next_cursor), found


def _cursor(session: Session) -> Verdict:
    cursor, times = session.first.next_cursor, times_of(session.ads)
    oldest = sorted(without_strays(times) or times)[:2]
    if cursor is None or not oldest:
        return None, "no cursor" if cursor is None else "the ads have no dates"
    try:
        place = _CURSOR.match(base64.b64decode(cursor, validate=True))
    except ValueError:
        place = None
    if place is None:
        return False, "a cursor of another kind"
    seconds = (_NEWEST_CURSOR - int.from_bytes(place[1], "big")) / 4_000_000
    # The last row may have been left out, because it was damaged or belongs to another domain.
    is_near = any(abs(seconds - one.timestamp()) < _NEAR.total_seconds() for one in oldest)
    return is_near, "as expected" if is_near else "another time"


def _next_page(session: Session) -> Verdict:
    if session.first.next_cursor is None:
        return False, "no cursor"
    page = session.search(Query(session.domain), session.first.next_cursor)
    if page.next_cursor == session.first.next_cursor:
        return False, "the same cursor again"
    known = {ad.creative_id for ad in session.ads}
    repeated = sum(ad.creative_id in known for ad in page.ads)
    new = len(page.ads) - repeated
    return new > repeated, f"{new} other ads, {repeated} of the same"


def _nothing(session: Session) -> Verdict:
    page = session.search(Query(NOBODY))
    more = ", but a cursor" if page.next_cursor else ""
    return not page.ads and not more, f"{len(page.ads)} ads{more}"


def _placement(placement: str, session: Session) -> Verdict:
    if placement == COUNTRY and (session.archive.only_country or session.control_problem):
        return None, "no other country is looked up"
    page = session.search(search_in(session.domain, placement))
    if not page.ads:
        return False, "no ads"
    is_other = {ad.creative_id for ad in page.ads} != {ad.creative_id for ad in session.ads}
    return is_other, f"{len(page.ads)} ads" if is_other else "the same ads as without this filter"


def _details(session: Session) -> Verdict:
    ad, other = session.ads[0], session.ads[-1]
    try:
        details = session.ask(
            Lane.SEARCHES, session.archive.details, ad.advertiser_id, ad.creative_id
        )
    except PreviewGone:  # The archive has none for some of the ads that it lists.
        details = session.ask(
            Lane.SEARCHES, session.archive.details, other.advertiser_id, other.creative_id
        )
    countries = details.countries or {}
    dated = sum(place.last_day is not None for place in countries.values())
    return dated > 0, f"{len(countries)} countries, {dated} with the last day"


def _by_advertiser(session: Session) -> Verdict:
    page = session.search(Query(DomainName(session.ads[0].advertiser_id)))
    others = [text for text in page.warnings if "another advertiser" in text]
    return bool(page.ads) and not others, "; ".join([f"{len(page.ads)} ads", *others])


def _advertiser(session: Session) -> Verdict:
    found = session.ask(Lane.SEARCHES, session.archive.advertiser, session.ads[0].advertiser_id)
    if found is None:
        return False, "an unknown ID"
    if not found.name:
        return False, "no name"
    return bool(found.legal_name), "both" if found.legal_name else "no legal name"


def _suggested_names(session: Session) -> Verdict:
    ad = next((ad for ad in session.ads if ad.advertiser_name), None)
    if ad is None:
        return None, "the ads have no names"
    name = (ad.advertiser_name or "").lower()
    found = session.ask(Lane.SEARCHES, session.archive.suggestions, name)
    complete = sum(bool(one.name and one.country and one.ads_max) for one in found.advertisers)
    return complete > 0, f"{len(found.advertisers)} advertisers, {complete} with both"


def _suggested_domains(session: Session) -> Verdict:
    label = session.domain.name.partition(".")[0]
    found = session.ask(Lane.SEARCHES, session.archive.suggestions, label)
    count = sum(label in domain for domain in found.domains)
    return count > 0, f"{count} domains"


def _script(session: Session) -> Verdict:
    def read(preview: Preview) -> Verdict:
        ad = session.ask(Lane.SCRIPTS, session.previews.read_script, preview)
        return True, "words" if ad.words else "a picture"

    return _first_left(session, PreviewKind.SCRIPT, read)


def _picture(session: Session) -> Verdict:
    def read(preview: Preview) -> Verdict:
        picture = session.ask(Lane.PICTURES, session.previews.read, preview).picture
        return picture is not None, f"{picture.width} × {picture.height}" if picture else "nothing"

    return _first_left(session, PreviewKind.IMAGE, read)


def _web_page(session: Session) -> Verdict:
    def read(preview: Preview) -> Verdict:
        content = session.ask(Lane.PICTURES, session.previews.read, preview)
        return True, "words or a link" if content.words else "a page without words"

    return _first_left(session, PreviewKind.PAGE, read)


def _first_left(session: Session, kind: PreviewKind, read: Callable[[Preview], Verdict]) -> Verdict:
    """Read the first preview of a kind, or another one if the archive no longer has it."""
    previews = [ad.preview for ad in session.ads if ad.preview.kind is kind]
    if not previews:
        return None, "no ad has one"
    try:
        return read(previews[0])
    except PreviewGone:
        return read(previews[-1])


@dataclass(frozen=True, slots=True)
class _Line:
    name: str
    asked: str
    expected: str
    judge: Callable[[Session], Verdict]
    breaks: str

    @property
    def searches(self) -> bool:
        """Whether it needs a search beyond the first page."""
        return self.asked != _FIRST and self.judge not in {_script, _picture, _web_page}

    def applies_to(self, source: Source) -> bool:
        """Return whether we rely on it with this source. A provider's cursors are its own."""
        if self.judge is _cursor:
            return not source.is_billed
        return self.judge not in _NEEDS or source.offers(_NEEDS[self.judge])


_NEEDS: Mapping[Callable[[Session], Verdict], Feature] = {
    _details: Feature.DETAILS,
    _advertiser: Feature.PROFILES,
    _suggested_names: Feature.NAME_SEARCH,
    _suggested_domains: Feature.NAME_SEARCH,
}
_FIRST = "first page"
LINES = (
    _Line("answer", _FIRST, "ads", _answer, "everything: no domain can be checked"),
    _Line("types", _FIRST, "known types of values", _types, "values may be misread"),
    _Line("facts", _FIRST, "advertiser, format, days", _facts, "ads are shown without these"),
    _Line("dates", _FIRST, "first and last day", _dates, "no ad is new, active or gone quiet"),
    _Line("days", _FIRST, "days in Pacific time", _days, "dates may be a day off"),
    _Line("overlay", _FIRST, "parts of ads in addresses", _overlay, "words take more requests"),
    _Line("previews", _FIRST, "addresses of previews", _previews, "ads have no words or pictures"),
    _Line("domain", _FIRST, "only ads of the domain", _domain, "fewer ads are found on each page"),
    _Line("order", _FIRST, "last shown first", _order, "short checks miss new ads"),
    _Line("page size", _FIRST, f"{PAGE_SIZE} ads", _page_size, "checks take longer"),
    _Line("total", _FIRST, "at least the ads listed", _total, "progress and totals are wrong"),
    _Line(
        "cursor", _FIRST, "the last ad's time", _cursor, "interrupted checks may have to start over"
    ),
    _Line("next page", "second page", "other ads", _next_page, "only the newest ads are found"),
    _Line("nothing", "unknown domain", "no ads", _nothing, "such domains cannot be checked"),
    *(
        _Line(name, f"first page, {one}", "other ads", partial(_placement, one), breaks)
        for name, one, breaks in (
            ("country", COUNTRY, "countries are wrong"),
            ("platform", PLATFORM, "platforms are wrong"),
        )
    ),
    _Line("details", "an ad's page", "countries with days", _details, "ads' own pages lack them"),
    _Line("script", "a script", "words or a picture", _script, "many ads have no words"),
    _Line("picture", "a picture", "a picture", _picture, "text ads have no picture"),
    _Line("iframe", "an ad that is a page", "a page", _web_page, "such ads have no landing page"),
    _Line(
        "by advertiser",
        "an advertiser's ads",
        "only its ads",
        _by_advertiser,
        "advertisers cannot be checked",
    ),
    _Line(
        "advertiser",
        "an advertiser's ID",
        "name and legal name",
        _advertiser,
        "known IDs seem unknown or unverified",
    ),
    _Line(
        "names",
        "an advertiser's name",
        "country and size",
        _suggested_names,
        "no advertiser is found by name",
    ),
    _Line(
        "domains",
        "a part of a domain",
        "domains that contain it",
        _suggested_domains,
        "no domain is found by name",
    ),
)
"""Everything that is checked, in this order."""
