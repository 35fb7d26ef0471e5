"""Select the ads for a domain's page, and count the matches beside each of its filters.

A user opens oak.example and chooses active video ads. The page shows those ads, and its filters
say "Germany (12)" or "text (40)": how many ads would match if only that filter were changed.

A small domain's ads are all loaded and filtered in memory. For a large domain, only one *batch* of
a few hundred ads is loaded in full, and the totals come from the daily counters in `ad_days`. If
ads outside the batch may match too, all ads whose text or picture was downloaded are added as
*outlines*, which are lightweight records for counting and grouping. The other ads are *unread*.

A *facet* is one of the filters. A *category* is a value of the time filter, such as "active".
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date

from sqlalchemy import Connection

from ppcfetch.archive.placements import PLATFORM_NAMES
from ppcfetch.catalogue.ads import list_ads, newest_ads, unread_or_young_ads
from ppcfetch.catalogue.coverage import count_by_format, count_undated
from ppcfetch.catalogue.figures import AsOf, Bounds, Shown, new_ad_cutoff, read_figures
from ppcfetch.catalogue.payers import PayingAdvertiser, read_domain_advertisers
from ppcfetch.catalogue.read_ads import (
    MAX_DISTINCT_ADS,
    is_blank,
    placeholder_ad,
    read_full_ads,
    read_outlines,
)
from ppcfetch.catalogue.views import (
    AdQuery,
    AdSort,
    DomainPage,
    DomainQuery,
    Facet,
    MatchingAds,
    Outline,
    StoredAd,
    StoredContent,
)
from ppcfetch.catalogue.wordings import landing_page
from ppcfetch.days import archive_day, end_of
from ppcfetch.domains.domain_name import DomainName

MAX_PAGE_ADVERTISERS = 50
MAX_HISTORY_ADVERTISERS = 15
"""Replaces `MAX_PAGE_ADVERTISERS` when each advertiser needs the counters of many days."""
_CURRENT_CATEGORIES = frozenset({Shown.RUNNING, Shown.ACTIVE})
_ALL_FACETS = tuple(Facet)
_CONTENT_FACETS = (Facet.COUNTRY, Facet.PLATFORM, Facet.PLACE)
"""The daily counters know nothing of these, so they are counted from the ads' content."""

type _FacetCounts = Mapping[Facet, Mapping[str, int]]
"""A number of ads for each facet and value."""


@dataclass(frozen=True, slots=True)
class _Totals:
    """A large domain's numbers of ads, which are known without loading the ads."""

    by_facet: _FacetCounts
    matching: int
    """The ads that pass the filters on time, format and advertiser."""
    is_undercounted: bool = False


def read_matching_ads(
    connection: Connection, page: DomainPage, query: DomainQuery, batch_size: int
) -> MatchingAds:
    """Return the newest matching ads in full, with the counts for each filter value."""
    matches = _select_ads(connection, page, query, batch_size, prefers_outlines=False)
    if matches.loaded_outlines is None:  # Every match is already loaded in full.
        return matches
    merged_ads = tuple(read_full_ads(connection, page.domain, matches.loaded_outlines))
    return replace(matches, merged_ads=merged_ads, loaded_outlines=None)


def read_matching_outlines(
    connection: Connection, page: DomainPage, query: DomainQuery, batch_size: int
) -> MatchingAds:
    """Like `read_matching_ads`, but leave most ads of a large domain as outlines."""
    matches = _select_ads(connection, page, query, batch_size, prefers_outlines=True)
    return replace(matches, loaded_outlines=tuple(matches.outlines))


def _select_ads(
    connection: Connection,
    page: DomainPage,
    query: DomainQuery,
    batch_size: int,
    *,
    prefers_outlines: bool,
) -> MatchingAds:
    """Load and filter the ads. With `prefers_outlines`, load as few in full as possible."""
    as_of = page.as_of or AsOf(archive_day(page.now))
    undated = count_undated(connection, query)
    if page.ads > batch_size:
        reader = _NewestAdsReader(connection, query, as_of, batch_size)
        matches = _select_from_large_domain(
            connection, page, reader, prefers_outlines=prefers_outlines
        )
        return replace(matches, undated=undated)
    all_ads = newest_ads(connection, AdQuery(page.domain), batch_size)
    filtered = filter_ads(all_ads, query, as_of)
    return MatchingAds(
        tuple(filtered.matching),
        at_other_times=tuple(filtered.at_other_times),
        counts=filtered.counts,
        coverage=_count_known_values(all_ads, filtered, query, as_of),
        undated=undated,
    )


def _select_from_large_domain(
    connection: Connection, page: DomainPage, reader: _NewestAdsReader, *, prefers_outlines: bool
) -> MatchingAds:
    """Load one batch of ads in full and the others as outlines."""
    query, as_of = reader.query, reader.as_of
    totals = _read_totals(connection, page, query, as_of)
    batch = reader.load_batch(page, totals, prefers_outlines=prefers_outlines)

    filtered = filter_ads(batch.ads, query, as_of)
    at_other_times = filtered.at_other_times
    if batch.recent_ads is not None:
        at_other_times = filter_ads(batch.recent_ads, query, as_of).at_other_times
    matches = MatchingAds(
        ads=tuple(filtered.matching),
        at_other_times=tuple(at_other_times),
        is_undercounted=totals.is_undercounted,
    )
    if batch.has_every_match:
        return _with_counts(matches, batch.ads, filtered, totals=totals, reader=reader)
    return _with_outlines(connection, page, matches, batch=batch, totals=totals, reader=reader)


def _with_outlines(
    connection: Connection,
    page: DomainPage,
    batch_matches: MatchingAds,
    *,
    batch: _Batch,
    totals: _Totals,
    reader: _NewestAdsReader,
) -> MatchingAds:
    """Add the matches outside the batch as outlines, and count the facets over all matches."""
    query, as_of = reader.query, reader.as_of
    category_size = sum(figures.of(query.shown) for figures in page.figures.values())
    downloaded_count = page.previews.read
    outlines = read_outlines(
        connection, query, as_of, has_few_matches=category_size < downloaded_count
    )
    # Unread ads have no outline in the database, so they come from the batch.
    unread_ads = [stored for stored in batch.ads if is_blank(stored.content)]
    candidates = [*_merge_for_filtering(page.domain, outlines), *unread_ads]
    filtered = filter_ads(candidates, query, as_of)
    all_outlines = [*outlines, *map(Outline.of, unread_ads)]
    matches = replace(
        batch_matches,
        has_every_match=False,
        merged_ads=(),  # `read_matching_ads` loads these from the outlines.
        loaded_outlines=_outlines_among(all_outlines, filtered.matching),
        is_cut=len(outlines) >= MAX_DISTINCT_ADS,
    )
    return _with_counts(matches, candidates, filtered, totals=totals, reader=reader)


def _with_counts(
    matches: MatchingAds,
    ads: Sequence[StoredAd],
    filtered: FilteredAds,
    *,
    totals: _Totals,
    reader: _NewestAdsReader,
) -> MatchingAds:
    """Add a large domain's facet counts, from `totals` and from the result of filtering `ads`."""
    query = reader.query
    counts: dict[Facet, Mapping[str, int]] = {
        facet: filtered.counts[facet] for facet in _CONTENT_FACETS
    }
    # The totals ignore a filter on content, so with such a filter they would be too high.
    if not query.needs_content:
        counts.update(totals.by_facet)
    coverage = _count_known_values(ads, filtered, query, reader.as_of, total=totals.matching)
    return replace(matches, counts=counts, coverage=coverage)


def _outlines_among(outlines: Iterable[Outline], ads: Iterable[StoredAd]) -> tuple[Outline, ...]:
    ad_ids = {ad_id for stored in ads for ad_id in stored.ids}
    return tuple(outline for outline in outlines if outline.ids[0] in ad_ids)


def _merge_for_filtering(domain: DomainName, outlines: Iterable[Outline]) -> Sequence[StoredAd]:
    """Return one placeholder ad per combination of landing page, countries and platforms.

    `read_outlines` has applied the other filters already, so the ads of a group match or fail
    together, and need to be tested only once.
    """
    groups: dict[Hashable, list[Outline]] = defaultdict(list)
    for outline in outlines:
        countries = None if outline.countries is None else tuple(outline.countries)
        platforms = None if outline.platforms is None else tuple(outline.platforms)
        groups[outline.landing_url, countries, platforms, *outline.looked_up].append(outline)
    placeholders = []
    for group in groups.values():
        ad_ids = [ad_id for outline in group for ad_id in outline.ids]
        placeholders.append(placeholder_ad(domain, group[0]._replace(ids=ad_ids)))
    return placeholders


def _count_known_values(
    ads: Iterable[StoredAd],
    filtered: FilteredAds,
    query: DomainQuery,
    as_of: AsOf,
    *,
    total: int | None = None,
) -> Mapping[Facet, tuple[int, int]]:
    """Return (ads with a known value, all ads) for country, platform and landing page.

    The counts ignore these three filters. If a country or platform is selected, "known" means that
    we know whether the ad was shown in that particular one.
    """
    candidates = filtered.matching
    if query.needs_content:
        other_filters = replace(query, country=None, platform=None, place=None)
        candidates = filter_ads(ads, other_filters, as_of).matching
    if total is None:
        total = len(candidates)

    known: Counter[Facet] = Counter()
    for stored in candidates:
        content = stored.content
        if _is_placement_known(content, content.countries, query.country):
            known[Facet.COUNTRY] += stored.count
        if _is_placement_known(content, content.platforms, query.platform):
            known[Facet.PLATFORM] += stored.count
        if landing_page(stored) is not None:
            known[Facet.PLACE] += stored.count
    return {facet: (known[facet], max(total, known[facet])) for facet in _CONTENT_FACETS}


def _is_placement_known(
    content: StoredContent, placements: Sequence[str] | None, selected: str | None
) -> bool:
    """`placements` are the ad's countries or its platforms, and `selected` is the filter's."""
    if selected:
        return content.was_shown_in(selected) is not None
    return placements is not None


@dataclass(slots=True)
class FilteredAds:
    """The result of filtering ads in memory."""

    matching: list[StoredAd] = field(default_factory=list)
    at_other_times: list[StoredAd] = field(default_factory=list)
    """Ads that match all filters except those on time."""
    counts: dict[Facet, Counter[str]] = field(
        default_factory=lambda: {facet: Counter() for facet in Facet}
    )
    """Per facet and value: how many ads would match if only that filter changed."""


def filter_ads(ads: Iterable[StoredAd], query: DomainQuery, as_of: AsOf) -> FilteredAds:
    """Apply the query's filters to the ads, and count the matches for each facet value."""
    selected = {facet: getattr(query, facet.value) for facet in Facet}
    filters = [(facet, value) for facet, value in selected.items() if value]
    result = FilteredAds()
    counts = result.counts
    counts[Facet.SHOWN].update(dict.fromkeys(Shown, 0))
    for stored in ads:
        values = _facet_values(stored, query, as_of)
        failed = [facet for facet, value in filters if value not in values[facet]]
        if len(failed) > 1:
            continue  # Changing a single filter cannot make this ad match.

        counted_facets: Collection[Facet]
        if failed:
            counted_facets = failed
            if Facet.SHOWN in failed:
                result.at_other_times.append(stored)
        else:
            counted_facets = _ALL_FACETS
            result.matching.append(stored)

        for facet in counted_facets:
            for value in values[facet]:
                counts[facet][value] += stored.count
        if Facet.PLATFORM in counted_facets:
            # A platform that was searched is listed even if it has no ads.
            for platform in PLATFORM_NAMES.keys() & stored.content.looked_up:
                counts[Facet.PLATFORM].setdefault(platform, 0)
    return result


def _facet_values(
    stored: StoredAd, query: DomainQuery, as_of: AsOf
) -> dict[Facet, Collection[str]]:
    """Return the filter values that an ad matches. Outside the period, it is in no category."""
    categories: Sequence[Shown] = ()
    if query.period.has(stored.ad):
        categories = _categories(stored, as_of)
    landing = landing_page(stored)
    return {
        Facet.SHOWN: categories,
        Facet.FORMAT: (stored.ad.format,),
        Facet.COUNTRY: stored.content.countries or (),
        Facet.ADVERTISER: (stored.ad.advertiser_id,),
        Facet.PLACE: (landing,) if landing else (),
        Facet.PLATFORM: stored.content.platforms or (),
    }


def _categories(stored: StoredAd, as_of: AsOf) -> Sequence[Shown]:
    categories = as_of.categories(stored.ad)
    if as_of.is_running(stored.ad, stored.last_check_id):
        return (Shown.RUNNING, *categories)
    return categories


@dataclass(frozen=True, slots=True)
class _Batch:
    """The ads of a large domain that are loaded in full."""

    ads: tuple[StoredAd, ...]
    has_every_match: bool
    recent_ads: tuple[StoredAd, ...] | None = None
    """If set, the ads that fail only the time filter are taken from these, not from `ads`."""


class _NewestAdsReader:
    """Loads the newest ads of a large domain, at most `batch_size` at once."""

    def __init__(
        self, connection: Connection, query: DomainQuery, as_of: AsOf, batch_size: int
    ) -> None:
        self._connection = connection
        self.query = query
        self.as_of = as_of
        self.batch_size = batch_size

    def load_batch(self, page: DomainPage, totals: _Totals, *, prefers_outlines: bool) -> _Batch:
        """Load the ads that the page is most likely to need in full."""
        query = self.query
        if query.period:
            return self._in_period(may_have_matches=bool(totals.matching) or totals.is_undercounted)
        is_about_today = query.shown in _CURRENT_CATEGORIES and query.on is None
        if prefers_outlines and is_about_today and totals.matching >= self.batch_size:
            # One batch cannot hold the matches, so outlines will be loaded anyway.
            return self._unread_or_new(page)
        return self._in_category()

    def _unread_or_new(self, page: DomainPage) -> _Batch:
        """Load the recent ads that outlines cannot replace: unread, or new in a listed check."""
        check_ends = [check.finished_at for check in page.checks if check.finished_at]
        new_since = new_ad_cutoff(min(check_ends, default=page.now))
        query = self._list_query(AdSort.LAST_SHOWN)
        ads = tuple(unread_or_young_ads(self._connection, query, self.batch_size, new_since))
        return _Batch(ads, has_every_match=False)

    def _in_category(self) -> _Batch:
        """Load a batch that begins with the ads of the chosen category."""
        recent = self._recent()
        if self.query.on is not None:  # The user looks at a day in the past.
            return _Batch(recent, has_every_match=len(recent) < self.batch_size)

        category = self.query.shown
        if category is Shown.NEW:
            ads = self._newest(AdSort.FIRST_SHOWN)
        elif category in {Shown.QUIET, Shown.EARLIER}:
            ads = self._newest(AdSort.LAST_SHOWN, until=self.as_of.active_cutoff)
        else:
            return _Batch(recent, self._has_whole_category(recent))
        return _Batch(ads, self._has_whole_category(ads), recent_ads=recent)

    def _has_whole_category(self, ads: Sequence[StoredAd]) -> bool:
        if len(ads) < self.batch_size:
            return True
        # The matches come first, so all are loaded if the batch's last ad is outside the category.
        return self.query.shown not in _categories(ads[-1], self.as_of)

    def _in_period(self, *, may_have_matches: bool) -> _Batch:
        """Load the ads of the chosen range of dates, with a bounded scan."""
        recent = self._recent()
        if not may_have_matches:
            return _Batch((), has_every_match=True, recent_ads=recent)
        category, period = self.query.shown, self.query.period
        query = self._list_query(AdSort.natural(category, period))
        query = replace(query, bounds=self.as_of.bounds(category), period=period)
        ad_list = list_ads(self._connection, query, self.batch_size)
        return _Batch(ad_list.ads, has_every_match=ad_list.older is None, recent_ads=recent)

    def _recent(self) -> tuple[StoredAd, ...]:
        """Return the most recently shown ads; for a past day, those that had just started."""
        if self.query.on is None:
            return self._newest(AdSort.LAST_SHOWN)
        return self._newest(AdSort.FIRST_SHOWN, until=self.as_of.until)

    def _newest(self, sort: AdSort, *, until: date = date.max) -> tuple[StoredAd, ...]:
        query = self._list_query(sort)
        return tuple(newest_ads(self._connection, query, self.batch_size, before=end_of(until)))

    def _list_query(self, sort: AdSort) -> AdQuery:
        filters = self.query
        bounds = Bounds()
        if filters.shown is Shown.RUNNING:
            bounds = self.as_of.bounds(Shown.RUNNING)
        return AdQuery(filters.domain, filters.format, filters.advertiser_id, sort, bounds)


def _read_totals(
    connection: Connection, page: DomainPage, query: DomainQuery, as_of: AsOf
) -> _Totals:
    if not query.period:
        by_facet = _read_facet_counts(connection, page, query, as_of)
        return _Totals(by_facet, matching=by_facet[Facet.SHOWN][query.shown])

    # A range of dates is counted only for the chosen category, and not by advertiser.
    by_format, is_undercounted = count_by_format(connection, query, as_of)
    ads = sum(count for ad_format, count in by_format.items() if query.format in {None, ad_format})
    by_facet = {Facet.SHOWN: {query.shown: ads}, Facet.FORMAT: dict(by_format.items())}
    return _Totals(by_facet, matching=ads, is_undercounted=is_undercounted)


def _read_facet_counts(
    connection: Connection, page: DomainPage, query: DomainQuery, as_of: AsOf
) -> _FacetCounts:
    """Return a large domain's counts by time, format and advertiser, from the daily counters."""
    figures = page.figures
    advertisers: Sequence[PayingAdvertiser] = page.payers
    if query.advertiser_id is not None:
        figures = read_figures(connection, page.domain, as_of, query.advertiser_id)
    if query.format is not None:
        is_recent = query.shown in {*_CURRENT_CATEGORIES, Shown.NEW, Shown.QUIET}
        limit = MAX_PAGE_ADVERTISERS if is_recent else MAX_HISTORY_ADVERTISERS
        advertisers = read_domain_advertisers(
            connection,
            page.domain,
            as_of,
            count=limit,
            ad_format=query.format,
            only_recent=is_recent,
        )
    selected = [counts for kind, counts in figures.items() if query.format in {None, kind}]
    return {
        Facet.SHOWN: {shown: sum(counts.of(shown) for counts in selected) for shown in Shown},
        Facet.FORMAT: {ad_format: counts.of(query.shown) for ad_format, counts in figures.items()},
        Facet.ADVERTISER: {
            advertiser.advertiser_id: advertiser.figures.of(query.shown)
            for advertiser in advertisers
        },
    }
