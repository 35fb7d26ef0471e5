"""The ads that a domain's page looks at: the newest few hundred, and all that were read."""

from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date

from sqlalchemy import Connection

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.placements import PLATFORM_NAMES
from ppcfetch.catalogue.ads import list_ads, newest_ads, unread_or_young_ads
from ppcfetch.catalogue.coverage import count_by_format, count_undated
from ppcfetch.catalogue.figures import AsOf, Bounds, Shown, end_of, new_from, read_figures
from ppcfetch.catalogue.payers import read_payers
from ppcfetch.catalogue.read_ads import (
    MOST_DIFFERENT,
    is_blank,
    read_outlines,
    read_whole,
    stand_in,
)
from ppcfetch.catalogue.views import (
    AdQuery,
    AdSort,
    Choice,
    DomainPage,
    DomainQuery,
    Facet,
    Outline,
    StoredAd,
)
from ppcfetch.catalogue.wordings import landing_page
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName

PAYERS = 50
FEW_PAYERS = 15
"""As many as are looked at if rows of many days have to be read for each."""
_CURRENT = frozenset({Shown.RUNNING, Shown.ACTIVE})


def read_choice(connection: Connection, page: DomainPage, query: DomainQuery, count: int) -> Choice:
    """Return the newest ads that match, at most `count`, with the numbers beside the filters."""
    choice = _choice(connection, page, query, count, is_outlined=False)
    if choice.outlined is None:
        return choice
    grouped = tuple(read_whole(connection, page.domain, choice.outlined))
    return replace(choice, grouped=grouped, outlined=None)


def outline_choice(
    connection: Connection, page: DomainPage, query: DomainQuery, count: int
) -> Choice:
    """Return what `read_choice` does, but in a large domain only outlines of most ads."""
    choice = _choice(connection, page, query, count, is_outlined=True)
    return replace(choice, outlined=tuple(choice.outlines))


def _choice(
    connection: Connection, page: DomainPage, query: DomainQuery, count: int, *, is_outlined: bool
) -> Choice:
    as_of = page.as_of or AsOf(archive_day(page.now))
    undated = count_undated(connection, query)
    if page.ads <= count:
        every = newest_ads(connection, AdQuery(page.domain), count)
        chosen = choose(every, query, as_of)
        return Choice(
            tuple(chosen.matching),
            at_other_times=tuple(chosen.at_other_times),
            counts=chosen.counts,
            known=_known(every, chosen, query, as_of),
            undated=undated,
        )
    if query.period:
        counters, is_undercounted = _counted_in_period(connection, query, as_of)
    else:
        counters, is_undercounted = _counted(connection, page, query, as_of), False
    window = _Window(connection, query, as_of, count)
    is_current = query.shown in _CURRENT and query.on is None and not query.period
    if is_outlined and is_current and counters[Facet.SHOWN][query.shown] >= count:
        ads = recent = window.notable(page)
        is_whole = False
    elif query.period:
        recent = window.recent()
        has_ads = is_undercounted or counters[Facet.SHOWN][query.shown]
        ads, is_whole = window.in_period() if has_ads else ((), True)
    else:
        recent = window.recent()
        ads, is_whole = window.matching(recent)
    newest = chosen = choose(ads, query, as_of)
    others = newest if ads is recent else choose(recent, query, as_of)
    groups: Sequence[Outline] = ()
    outlined = None
    if not is_whole:
        in_period = sum(figures.of(query.shown) for figures in page.figures.values())
        groups = read_outlines(connection, query, as_of, is_short=in_period < page.previews.read)
        blank = [stored for stored in ads if is_blank(stored.content)]
        ads = (*_by_placement(page.domain, groups), *blank)
        chosen = choose(ads, query, as_of)
        ids = {key for stored in chosen.matching for key in stored.ids}
        outlined = tuple(one for one in (*groups, *map(Outline.of, blank)) if one.ids[0] in ids)
    counts: dict[Facet, Mapping[str, int]] = {
        facet: chosen.counts[facet] for facet in (Facet.COUNTRY, Facet.PLATFORM, Facet.PLACE)
    }
    if not query.needs_content:
        counts.update(counters)
    return Choice(
        tuple(newest.matching),
        is_whole,
        at_other_times=tuple(others.at_other_times),
        counts=counts,
        grouped=None if is_whole else (),
        outlined=outlined,
        is_cut=len(groups) >= MOST_DIFFERENT,
        known=_known(ads, chosen, query, as_of, total=counters[Facet.SHOWN][query.shown]),
        undated=undated,
        is_undercounted=is_undercounted,
    )


def _by_placement(domain: DomainName, outlines: Iterable[Outline]) -> Sequence[StoredAd]:
    """Return one stand-in for all ads that filters by country, platform and page treat alike."""
    alike: dict[Hashable, list[Outline]] = defaultdict(list)
    for one in outlines:
        countries = None if one.countries is None else tuple(one.countries)
        platforms = None if one.platforms is None else tuple(one.platforms)
        alike[one.landing_url, countries, platforms, *one.looked_up].append(one)
    return [
        stand_in(domain, same[0]._replace(ids=[key for one in same for key in one.ids]))
        for same in alike.values()
    ]


def _known(
    ads: Iterable[StoredAd],
    chosen: "Chosen",
    query: DomainQuery,
    as_of: AsOf,
    *,
    total: int | None = None,
) -> Mapping[Facet, tuple[int, int]]:
    """Return of how many ads country, platform and landing page are known, before any is chosen.

    Of a chosen country or platform, that is whether they were shown in just that one.
    """
    among = chosen.matching
    if query.needs_content:
        among = choose(ads, replace(query, country=None, platform=None, place=None), as_of).matching
    placements = {Facet.COUNTRY: query.country, Facet.PLATFORM: query.platform}
    known: Counter[Facet] = Counter()
    for stored in among:
        content = stored.content
        answers = {
            Facet.COUNTRY: content.countries,
            Facet.PLATFORM: content.platforms,
            Facet.PLACE: landing_page(stored),
            **{facet: content.was_shown_in(one) for facet, one in placements.items() if one},
        }
        known.update({facet: stored.count for facet, one in answers.items() if one is not None})
    total = len(among) if total is None else total
    return {
        facet: (known[facet], max(total, known[facet]))
        for facet in (Facet.COUNTRY, Facet.PLATFORM, Facet.PLACE)
    }


@dataclass(slots=True)
class Chosen:
    """Ads sorted by whether they match."""

    matching: list[StoredAd] = field(default_factory=list)
    at_other_times: list[StoredAd] = field(default_factory=list)
    """They match in everything but when they were shown."""
    counts: dict[Facet, Counter[str]] = field(
        default_factory=lambda: {facet: Counter() for facet in Facet}
    )
    """How many ads each value would give, if only this value was changed."""


def choose(ads: Iterable[StoredAd], query: DomainQuery, as_of: AsOf) -> Chosen:
    """Return the ads that match, and those that nearly do."""
    wanted = [(facet, value) for facet in Facet if (value := getattr(query, facet.value))]
    chosen = Chosen()
    counts = chosen.counts
    counts[Facet.SHOWN].update(dict.fromkeys(Shown, 0))
    for stored in ads:
        place = landing_page(stored)
        values: Mapping[Facet, Collection[str]] = {
            Facet.SHOWN: _kinds(stored, as_of) if query.period.has(stored.ad) else (),
            Facet.FORMAT: (stored.ad.format,),
            Facet.COUNTRY: stored.content.countries or (),
            Facet.ADVERTISER: (stored.ad.advertiser_id,),
            Facet.PLACE: (place,) if place else (),
            Facet.PLATFORM: stored.content.platforms or (),
        }
        missed = [facet for facet, value in wanted if value not in values[facet]]
        if not missed:
            chosen.matching.append(stored)
        elif missed == [Facet.SHOWN]:
            chosen.at_other_times.append(stored)
        if len(missed) <= 1:
            for facet in missed or counts:
                for value in values[facet]:
                    counts[facet][value] += stored.count
        if missed in ([], [Facet.PLATFORM]):
            for value in PLATFORM_NAMES.keys() & stored.content.looked_up:
                counts[Facet.PLATFORM][value] += 0  # a number only for those that were looked up
    return chosen


def _kinds(stored: StoredAd, as_of: AsOf) -> Sequence[Shown]:
    kinds = as_of.kinds(stored.ad)
    return (Shown.RUNNING, *kinds) if as_of.is_running(stored.ad, stored.last_fetch_id) else kinds


class _Window:
    """Reads the newest ads of a large domain, at most `count` at once."""

    def __init__(self, connection: Connection, query: DomainQuery, as_of: AsOf, count: int) -> None:
        self._connection = connection
        self._query = query
        self._as_of = as_of
        self._count = count

    def recent(self) -> tuple[StoredAd, ...]:
        """Return the most recently shown ads; for a past day, those that had just started."""
        if self._query.on is None:
            return self._newest(AdSort.LAST_SHOWN)
        return self._newest(AdSort.FIRST_SHOWN, until=self._as_of.until)

    def notable(self, page: DomainPage) -> tuple[StoredAd, ...]:
        """Return of `recent` what outlines cannot stand for: unread ads, and news of its checks."""
        checked = min(filter(None, (fetch.finished_at for fetch in page.fetches)), default=page.now)
        query = self._list_query(AdSort.LAST_SHOWN)
        return tuple(unread_or_young_ads(self._connection, query, self._count, new_from(checked)))

    def matching(self, recent: tuple[StoredAd, ...]) -> tuple[tuple[StoredAd, ...], bool]:
        """Return ads in which those that match come first, and whether all of these are there."""
        shown, ads = self._query.shown, recent
        if self._query.on is None and shown is Shown.NEW:
            ads = self._newest(AdSort.FIRST_SHOWN)
        elif self._query.on is None and shown in {Shown.QUIET, Shown.EARLIER}:
            ads = self._newest(AdSort.LAST_SHOWN, until=self._as_of.quiet)
        if len(ads) < self._count:
            return ads, True
        return ads, self._query.on is None and shown not in _kinds(ads[-1], self._as_of)

    def in_period(self) -> tuple[tuple[StoredAd, ...], bool]:
        """Return ads of the period from among a limited number, and whether there are no others."""
        asked, bounds = self._query, self._as_of.bounds(self._query.shown)
        sort = AdSort.natural(asked.shown, asked.period)
        query = AdQuery(
            asked.domain, asked.format, asked.advertiser_id, sort, bounds, period=asked.period
        )
        found = list_ads(self._connection, query, self._count)
        return found.ads, found.older is None

    def _newest(self, sort: AdSort, *, until: date = date.max) -> tuple[StoredAd, ...]:
        query = self._list_query(sort)
        return tuple(newest_ads(self._connection, query, self._count, before=end_of(until)))

    def _list_query(self, sort: AdSort) -> AdQuery:
        asked = self._query
        bounds = self._as_of.bounds(asked.shown) if asked.shown is Shown.RUNNING else Bounds()
        return AdQuery(asked.domain, asked.format, asked.advertiser_id, sort, bounds)


def _counted_in_period(
    connection: Connection, query: DomainQuery, as_of: AsOf
) -> tuple[Mapping[Facet, Mapping[str, int]], bool]:
    """Return the numbers of ads in a period of a large domain, and whether they may be too low."""
    by_format, is_cut = count_by_format(connection, query, as_of)
    ads = sum(count for kind, count in by_format.items() if query.format in {None, kind})
    return {Facet.SHOWN: {query.shown: ads}, Facet.FORMAT: dict(by_format.items())}, is_cut


def _counted(
    connection: Connection, page: DomainPage, query: DomainQuery, as_of: AsOf
) -> Mapping[Facet, Mapping[str, int]]:
    """Return the numbers of ads in a large domain, from its counters."""
    figures, payers = page.figures, page.payers
    if query.advertiser_id is not None:
        figures = read_figures(connection, page.domain, as_of, query.advertiser_id)
    if query.format is not None:
        is_recent = query.shown in {*_CURRENT, Shown.NEW, Shown.QUIET}
        payers = tuple(
            read_payers(
                connection,
                page.domain,
                as_of,
                count=PAYERS if is_recent else FEW_PAYERS,
                ad_format=query.format,
                only_recent=is_recent,
            )
        )
    of_format = [figures.get(one) for one in AdFormat if query.format in {None, one}]
    return {
        Facet.SHOWN: {one: sum(f.of(one) for f in of_format if f) for one in Shown},
        Facet.FORMAT: {one: found.of(query.shown) for one, found in figures.items()},
        Facet.ADVERTISER: {one.advertiser_id: one.figures.of(query.shown) for one in payers},
    }
