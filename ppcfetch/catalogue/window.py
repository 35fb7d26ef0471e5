"""The ads that a domain's page looks at: the newest few hundred, and all that were read."""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import date

from sqlalchemy import Connection

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.ads import newest_ads
from ppcfetch.catalogue.figures import AsOf, Shown, end_of, read_figures
from ppcfetch.catalogue.payers import read_payers
from ppcfetch.catalogue.read_ads import MOST_DIFFERENT, is_blank, read_groups
from ppcfetch.catalogue.views import (
    AdQuery,
    AdSort,
    Choice,
    DomainPage,
    DomainQuery,
    Facet,
    StoredAd,
)
from ppcfetch.catalogue.wordings import landing_page
from ppcfetch.days import archive_day

PAYERS = 50
FEW_PAYERS = 15
"""As many as are looked at if rows of many days have to be read for each."""


def read_choice(connection: Connection, page: DomainPage, query: DomainQuery, count: int) -> Choice:
    """Return the newest ads that match, at most `count`, with the numbers beside the filters."""
    as_of = page.as_of or AsOf(archive_day(page.now))
    if page.ads <= count:
        every = newest_ads(connection, AdQuery(page.domain), count)
        chosen = choose(every, query, as_of)
        return Choice(
            tuple(chosen.matching),
            at_other_times=tuple(chosen.at_other_times),
            counts=chosen.counts,
            known=_known(every, chosen, query, as_of),
        )
    window = _Window(connection, query, as_of, count)
    recent = window.recent()
    ads, is_whole = window.matching(recent)
    newest = chosen = choose(ads, query, as_of)
    others = newest if ads is recent else choose(recent, query, as_of)
    groups: Collection[StoredAd] = ()
    if not is_whole:
        in_period = sum(figures.of(query.shown) for figures in page.figures.values())
        groups = read_groups(connection, query, as_of, is_short=in_period < page.previews.read)
        ads = (*groups, *(stored for stored in ads if is_blank(stored.content)))
        chosen = choose(ads, query, as_of)
    counts: dict[Facet, Mapping[str, int]] = {
        facet: chosen.counts[facet] for facet in (Facet.COUNTRY, Facet.PLACE)
    }
    counters = _counted(connection, page, query, as_of)
    if query.country is None and query.place is None:
        counts.update(counters)
    return Choice(
        tuple(newest.matching),
        is_whole,
        at_other_times=tuple(others.at_other_times),
        counts=counts,
        grouped=None if is_whole else tuple(chosen.matching),
        is_cut=len(groups) >= MOST_DIFFERENT,
        known=_known(ads, chosen, query, as_of, total=counters[Facet.SHOWN][query.shown]),
    )


def _known(
    ads: Iterable[StoredAd],
    chosen: "Chosen",
    query: DomainQuery,
    as_of: AsOf,
    *,
    total: int | None = None,
) -> Mapping[Facet, tuple[int, int]]:
    """Return of how many ads country and landing page are known, before either is filtered by."""
    among = chosen.matching
    if query.country or query.place:
        among = choose(ads, replace(query, country=None, place=None), as_of).matching
    total = len(among) if total is None else total
    return {
        Facet.COUNTRY: (
            sum(one.count for one in among if one.content.countries is not None),
            total,
        ),
        Facet.PLACE: (sum(one.count for one in among if landing_page(one)), total),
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
    for stored in ads:
        place = landing_page(stored)
        values: Mapping[Facet, Collection[str]] = {
            Facet.SHOWN: as_of.kinds(stored.ad),
            Facet.FORMAT: (stored.ad.format,),
            Facet.COUNTRY: stored.content.countries or (),
            Facet.ADVERTISER: (stored.ad.advertiser_id,),
            Facet.PLACE: (place,) if place else (),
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
    return chosen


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

    def matching(self, recent: tuple[StoredAd, ...]) -> tuple[tuple[StoredAd, ...], bool]:
        """Return ads in which those that match come first, and whether all of these are there."""
        shown, ads = self._query.shown, recent
        if self._query.on is None and shown is Shown.NEW:
            ads = self._newest(AdSort.FIRST_SHOWN)
        elif self._query.on is None and shown in {Shown.QUIET, Shown.EARLIER}:
            ads = self._newest(AdSort.LAST_SHOWN, until=self._as_of.quiet)
        if len(ads) < self._count:
            return ads, True
        return ads, self._query.on is None and shown not in self._as_of.kinds(ads[-1].ad)

    def _newest(self, sort: AdSort, *, until: date = date.max) -> tuple[StoredAd, ...]:
        query = AdQuery(self._query.domain, self._query.format, self._query.advertiser_id, sort)
        return tuple(newest_ads(self._connection, query, self._count, before=end_of(until)))


def _counted(
    connection: Connection, page: DomainPage, query: DomainQuery, as_of: AsOf
) -> Mapping[Facet, Mapping[str, int]]:
    """Return the numbers of ads in a large domain, from its counters."""
    figures, payers = page.figures, page.payers
    if query.advertiser_id is not None:
        figures = read_figures(connection, page.domain, as_of, query.advertiser_id)
    if query.format is not None:
        is_recent = query.shown in {Shown.ACTIVE, Shown.NEW, Shown.QUIET}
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
