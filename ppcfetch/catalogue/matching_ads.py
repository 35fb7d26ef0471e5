"""Select the ads for a domain's page, and count the matches for each filter (facet) value.

A small domain's ads are all loaded and filtered in memory. For a large domain, only the newest few
hundred are loaded in full. All ads that are *read* (whose content was downloaded) are added as
outlines, lightweight records for counting and grouping, and totals come from daily counters.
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
)
from ppcfetch.catalogue.wordings import landing_page
from ppcfetch.days import archive_day, end_of
from ppcfetch.domains.domain_name import DomainName

MAX_PAGE_ADVERTISERS = 50
MAX_HISTORY_ADVERTISERS = 15
"""Replaces `MAX_PAGE_ADVERTISERS` when each advertiser needs the counters of many days."""
_CURRENT_CATEGORIES = frozenset({Shown.RUNNING, Shown.ACTIVE})
_CONTENT_FACETS = (Facet.COUNTRY, Facet.PLATFORM, Facet.PLACE)
"""The daily counters know nothing of these, so they are counted from the ads' content."""


def read_matching_ads(
    connection: Connection, page: DomainPage, query: DomainQuery, count: int
) -> MatchingAds:
    """Return up to `count` of the newest matching ads, with the counts for each filter value."""
    matches = _select_ads(connection, page, query, count, is_outlined=False)
    if matches.outlined is None:
        return matches
    grouped = tuple(read_full_ads(connection, page.domain, matches.outlined))
    return replace(matches, grouped=grouped, outlined=None)


def read_matching_outlines(
    connection: Connection, page: DomainPage, query: DomainQuery, count: int
) -> MatchingAds:
    """Like `read_matching_ads`, but leave most ads of a large domain as outlines."""
    matches = _select_ads(connection, page, query, count, is_outlined=True)
    return replace(matches, outlined=tuple(matches.outlines))


def _select_ads(
    connection: Connection, page: DomainPage, query: DomainQuery, count: int, *, is_outlined: bool
) -> MatchingAds:
    """Load and filter the ads. `is_outlined` means that the caller needs few ads in full."""
    as_of = page.as_of or AsOf(archive_day(page.now))
    undated = count_undated(connection, query)
    if page.ads > count:
        reader = _NewestAdsReader(connection, query, as_of, count)
        matches = _select_from_large_domain(connection, page, reader, is_outlined=is_outlined)
        return replace(matches, undated=undated)
    all_ads = newest_ads(connection, AdQuery(page.domain), count)
    filtered = filter_ads(all_ads, query, as_of)
    return MatchingAds(
        tuple(filtered.matching),
        at_other_times=tuple(filtered.at_other_times),
        counts=filtered.counts,
        known=_count_known_values(all_ads, filtered, query, as_of),
        undated=undated,
    )


def _select_from_large_domain(
    connection: Connection, page: DomainPage, reader: _NewestAdsReader, *, is_outlined: bool
) -> MatchingAds:
    """Load one batch of ads in full and the others as outlines, and take totals from counters."""
    query, as_of = reader.query, reader.as_of
    if query.period:
        counters, is_undercounted = _read_period_counts(connection, query, as_of)
    else:
        counters, is_undercounted = _read_facet_counts(connection, page, query, as_of), False
    total = counters[Facet.SHOWN][query.shown]

    # Choose the `batch` of ads to load in full; `is_complete` says that it contains every match.
    # The `recent` ads supply those that fail only the time filter.
    is_current = query.shown in _CURRENT_CATEGORIES and query.on is None and not query.period
    if is_outlined and is_current and total >= reader.batch_size:
        batch = recent = reader.unread_or_new(page)
        is_complete = False
    elif query.period:
        recent = reader.recent()
        may_have_matches = total or is_undercounted
        batch, is_complete = reader.in_period() if may_have_matches else ((), True)
    else:
        recent = reader.recent()
        batch, is_complete = reader.matching(recent)
    filtered_batch = filter_ads(batch, query, as_of)
    filtered_recent = filtered_batch if batch is recent else filter_ads(recent, query, as_of)

    counted_ads, filtered = batch, filtered_batch
    outlines: Sequence[Outline] = ()
    matching_outlines = None
    if not is_complete:  # Older ads may match too, so filter the outlines of all read ads.
        category_size = sum(figures.of(query.shown) for figures in page.figures.values())
        has_few_matches = category_size < page.previews.read
        outlines = read_outlines(connection, query, as_of, has_few_matches=has_few_matches)
        unread = [stored for stored in batch if is_blank(stored.content)]
        counted_ads = (*_merge_for_filtering(page.domain, outlines), *unread)
        filtered = filter_ads(counted_ads, query, as_of)
        all_outlines = [*outlines, *map(Outline.of, unread)]
        matching_outlines = _outlines_among(all_outlines, filtered.matching)

    content_counts = {facet: filtered.counts[facet] for facet in _CONTENT_FACETS}
    return MatchingAds(
        tuple(filtered_batch.matching),
        is_whole=is_complete,
        at_other_times=tuple(filtered_recent.at_other_times),
        counts=content_counts if query.needs_content else {**content_counts, **counters},
        grouped=None if is_complete else (),
        outlined=matching_outlines,
        is_cut=len(outlines) >= MAX_DISTINCT_ADS,
        known=_count_known_values(counted_ads, filtered, query, as_of, total=total),
        is_undercounted=is_undercounted,
    )


def _outlines_among(outlines: Iterable[Outline], ads: Iterable[StoredAd]) -> tuple[Outline, ...]:
    ad_ids = {ad_id for stored in ads for ad_id in stored.ids}
    return tuple(outline for outline in outlines if outline.ids[0] in ad_ids)


def _merge_for_filtering(domain: DomainName, outlines: Iterable[Outline]) -> Sequence[StoredAd]:
    """Return one placeholder ad per combination of landing page, countries and platforms."""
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
    placements = {Facet.COUNTRY: query.country, Facet.PLATFORM: query.platform}
    known_counts: Counter[Facet] = Counter()
    for stored in candidates:
        content = stored.content
        values = {
            Facet.COUNTRY: content.countries,
            Facet.PLATFORM: content.platforms,
            Facet.PLACE: landing_page(stored),
            **{facet: content.was_shown_in(code) for facet, code in placements.items() if code},
        }
        for facet, value in values.items():
            if value is not None:
                known_counts[facet] += stored.count
    total = len(candidates) if total is None else total
    return {
        facet: (known_counts[facet], max(total, known_counts[facet])) for facet in _CONTENT_FACETS
    }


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
        if not failed:
            result.matching.append(stored)
        elif failed == [Facet.SHOWN]:
            result.at_other_times.append(stored)
        # A match counts for every facet. An ad that fails one filter counts only for that facet.
        if len(failed) <= 1:
            for facet in failed or Facet:
                for value in values[facet]:
                    counts[facet][value] += stored.count
        if failed in ([], [Facet.PLATFORM]):
            for value in PLATFORM_NAMES.keys() & stored.content.looked_up:
                counts[Facet.PLATFORM][value] += 0  # show 0 for a platform that was searched
    return result


def _facet_values(
    stored: StoredAd, query: DomainQuery, as_of: AsOf
) -> dict[Facet, Collection[str]]:
    """Return the filter values that an ad matches. Outside the period, it is in no category."""
    landing = landing_page(stored)
    return {
        Facet.SHOWN: _categories(stored, as_of) if query.period.has(stored.ad) else (),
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


class _NewestAdsReader:
    """Reads the newest ads of a large domain, at most `batch_size` at once."""

    def __init__(
        self, connection: Connection, query: DomainQuery, as_of: AsOf, batch_size: int
    ) -> None:
        self._connection = connection
        self.query = query
        self.as_of = as_of
        self.batch_size = batch_size

    def recent(self) -> tuple[StoredAd, ...]:
        """Return the most recently shown ads; for a past day, those that had just started."""
        if self.query.on is None:
            return self._newest(AdSort.LAST_SHOWN)
        return self._newest(AdSort.FIRST_SHOWN, until=self.as_of.until)

    def unread_or_new(self, page: DomainPage) -> tuple[StoredAd, ...]:
        """Return the recent ads that outlines cannot replace: unread, or new in a listed check."""
        check_ends = [check.finished_at for check in page.checks if check.finished_at]
        new_since = new_ad_cutoff(min(check_ends, default=page.now))
        query = self._list_query(AdSort.LAST_SHOWN)
        return tuple(unread_or_young_ads(self._connection, query, self.batch_size, new_since))

    def matching(self, recent: tuple[StoredAd, ...]) -> tuple[tuple[StoredAd, ...], bool]:
        """Return ads beginning with the matches, and whether all matches are among them."""
        shown, ads = self.query.shown, recent
        if self.query.on is None and shown is Shown.NEW:
            ads = self._newest(AdSort.FIRST_SHOWN)
        elif self.query.on is None and shown in {Shown.QUIET, Shown.EARLIER}:
            ads = self._newest(AdSort.LAST_SHOWN, until=self.as_of.quiet)
        if len(ads) < self.batch_size:
            return ads, True
        # The matches come first, so all are loaded if the batch's last ad is outside the category.
        return ads, self.query.on is None and shown not in _categories(ads[-1], self.as_of)

    def in_period(self) -> tuple[tuple[StoredAd, ...], bool]:
        """Return the period's ads from a bounded scan, and whether these are all of them."""
        shown, period = self.query.shown, self.query.period
        query = self._list_query(AdSort.natural(shown, period))
        query = replace(query, bounds=self.as_of.bounds(shown), period=period)
        ad_list = list_ads(self._connection, query, self.batch_size)
        return ad_list.ads, ad_list.older is None

    def _newest(self, sort: AdSort, *, until: date = date.max) -> tuple[StoredAd, ...]:
        query = self._list_query(sort)
        return tuple(newest_ads(self._connection, query, self.batch_size, before=end_of(until)))

    def _list_query(self, sort: AdSort) -> AdQuery:
        filters = self.query
        bounds = self.as_of.bounds(filters.shown) if filters.shown is Shown.RUNNING else Bounds()
        return AdQuery(filters.domain, filters.format, filters.advertiser_id, sort, bounds)


def _read_period_counts(
    connection: Connection, query: DomainQuery, as_of: AsOf
) -> tuple[Mapping[Facet, Mapping[str, int]], bool]:
    """Return a large domain's facet counts for a period, and whether they may be too low."""
    by_format, is_cut = count_by_format(connection, query, as_of)
    ads = sum(count for ad_format, count in by_format.items() if query.format in {None, ad_format})
    return {Facet.SHOWN: {query.shown: ads}, Facet.FORMAT: dict(by_format.items())}, is_cut


def _read_facet_counts(
    connection: Connection, page: DomainPage, query: DomainQuery, as_of: AsOf
) -> Mapping[Facet, Mapping[str, int]]:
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
