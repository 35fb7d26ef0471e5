"""What is new on domains since a moment.

Only complete checks make news. An ad is new in the check that first finds it, unless it was first
shown more than 7 days before the previous one: then a more thorough check has found an old ad. In
the first check those ads are new that the domain's page calls new. So people who come back hear of
each ad once, and a check that failed, or is still running, adds none.

An advertiser is news in the check in which it becomes active: new, back after a pause, or listed
late. Saving a page notes that check, since only then is it known what the advertiser was before.

A wording is news from the moment at which `wording_queue` has found it to be new.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Row, TextClause, text

from ppcfetch.archive.ad_codes import FORMATS
from ppcfetch.catalogue.ads import stored_ad
from ppcfetch.catalogue.figures import AsOf, new_from
from ppcfetch.catalogue.payers import Payer, read_payers
from ppcfetch.catalogue.titles import read_names, read_twins
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import SameAds, wordings
from ppcfetch.days import archive_day
from ppcfetch.domain_name import DomainName
from ppcfetch.following import news_sql
from ppcfetch.following.replaced import Wording as Wording  # noqa: PLC0414 - also from here
from ppcfetch.following.replaced import read_replaced
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_accounts
from ppcfetch.words import plain

SAMPLE = 1_000
"""Without effect, for programs that import it."""
BATCH = 500
"""Domains whose news are read together."""
FIRST_ADS = 8
"""New ads of each format that are shown of a first check."""
CAME = 200
"""The most advertisers of a domain that are said to be new."""
GONE = 20
"""The most advertisers of a domain that are said to have gone quiet."""


@dataclass(frozen=True, slots=True)
class Window:
    """How many ads of a domain are looked at, of each format."""

    recent: int = 2_000
    """The newest ones, among which new ones are looked for and counted."""
    new: int = 300
    """New ones that are read with their words."""


@dataclass(frozen=True, slots=True)
class DomainNews:
    """What is new on a domain."""

    domain: DomainName
    checked_at: datetime | None
    """End of the last complete check; None if there was none."""
    compared: datetime | None
    """End of the check that it is compared with; None after the first check."""
    active: int = 0
    new: int = 0
    """Ads that were not there before."""
    quiet: int = 0
    """Ads that have gone quiet since."""
    newcomers: Sequence[Payer] = ()
    """Advertisers that became active, strangers first."""
    wordings: Sequence[Wording] = ()
    """New wordings, those with the most ads first."""
    gone: Sequence[Payer] = ()
    """Advertisers without active ads since."""
    failing_since: datetime | None = None
    """It could not be read completely since then."""
    ads: Sequence[StoredAd] = ()
    """The new ads, the newest first, at most a few hundred."""
    found_in: Mapping[str, int] = field(default_factory=dict, hash=False)
    """The check in which each newcomer became active."""
    has_first_check: bool = False
    """Whether the domain was first read to its end since then."""
    standing: Sequence[Payer] = ()
    """Strangers who pay, new or not. For a person who hears of the domain for the first time."""
    name: str | None = None
    """Of the advertiser that stands in place of the domain."""
    twins: Mapping[str, str] = field(default_factory=dict, hash=False)
    """What to call advertisers with equal names. All news that were read together share it."""
    away_since: Mapping[str, datetime] = field(default_factory=dict, hash=False)
    """When those newcomers were last shown that are back."""
    strangers: Sequence[Payer] = ()
    """Somebody else who was active all along, and has new ads."""
    lost: int = 0
    """Ads that the archive no longer lists, if next to none are left."""
    lost_in: int | None = None
    """The check that confirmed it."""
    read_ads: int | None = None
    """How many active ads are read, if there are more. New wordings rest on those."""

    @property
    def title(self) -> str:
        """What people call the domain or advertiser."""
        return self.twins.get(self.domain.name) or plain(self.name) or self.domain.unicode

    def ads_of(self, payer: Payer) -> Sequence[StoredAd]:
        """Return the new ads of one advertiser."""
        return [one for one in self.ads if one.ad.advertiser_id == payer.advertiser_id]

    @property
    def is_news(self) -> bool:
        """Whether there is anything to say. Ads go quiet all the time."""
        told = (self.new, self.newcomers, self.wordings, self.lost, self.gone, self.failing_since)
        return any(told)


def read_news(
    connection: Connection,
    domains: Sequence[DomainName],
    since: datetime,
    window: Window = Window(),
    *,
    viewer: int | None = None,
    with_first: bool = True,
) -> Sequence[DomainNews]:
    """Return what is new on each domain since a moment, those with the weightiest news first.

    That is a stranger who pays, then other new advertisers, then new wordings. Domains without
    news come last. Verdicts are those that count for the viewer. Unless `with_first`, nothing is
    new in a first check.
    """
    found: list[DomainNews] = []
    for start in range(0, len(domains), BATCH):
        names = [domain.name for domain in domains[start : start + BATCH]]
        checks = connection.execute(
            news_sql.CHECKS, {"domains": names, "since": since, "with_first": with_first}
        ).all()
        checked = [row for row in checks if row.latest is not None]
        found += map(_Reader(connection, checked, window, viewer, since=since).news, checks)
    named = read_names(connection, domains)
    ids = {stored.ad.advertiser_id for news in found for stored in news.ads}
    ids.update(*(one.same.advertisers for news in found for one in news.wordings))
    twins = read_twins(connection, ids.union(named))
    if named or twins:
        found = [replace(news, name=named.get(news.domain.name), twins=twins) for news in found]
    return sorted(found, key=lambda news: (_weight(news), -news.new, news.title))


def read_now(connection: Connection) -> datetime:
    """Return the time by the database's clock, which also dates the checks."""
    now: datetime = connection.execute(text("SELECT clock_timestamp()")).scalar_one()
    return now


_WEIGHTS = {Verdict.OTHER: 0, None: 1, Verdict.PARTNER: 2, Verdict.OWN: 2}


def _weight(news: DomainNews) -> int:
    if news.strangers:
        return _WEIGHTS[Verdict.OTHER]
    if news.newcomers:
        return _WEIGHTS[news.newcomers[0].verdict]
    kinds = (news.lost, news.wordings, news.new, news.gone, news.failing_since, True)
    return next(weight for weight, found in enumerate(kinds, 3) if found)


class _Reader:
    """Reads the news of many domains with a few statements."""

    def __init__(
        self,
        connection: Connection,
        checks: Sequence[Row[Any]],
        window: Window,
        viewer: int | None,
        *,
        since: datetime,
    ) -> None:
        self._viewer = viewer
        self._connection = connection
        self._window = window
        days = {
            "domains": [row.domain for row in checks],
            "bases": [row.base for row in checks],
            "then": [archive_day(row.compared) for row in checks],
            "now": [archive_day(row.checked_at) for row in checks],
        }
        self._figures = {row.domain: row for row in connection.execute(news_sql.FIGURES, days)}
        self._gone = _by_domain(connection.execute(news_sql.GONE, {**days, "count": GONE}))
        again = [row for row in checks if row.latest > row.base]
        self._newcomers = _by_domain(
            self._read(
                news_sql.NEWCOMERS, again, firsts=[row.compared_id for row in again], count=CAME
            )
        )
        self._read_ads([row for row in again if self._figures[row.domain].started])
        self._read_wordings(checks, since)

    def _read_ads(self, checks: Sequence[Row[Any]]) -> None:
        """Read the ads of those domains where the checks since then may have found new ones."""
        first = [row for row in checks if row.is_only]
        later = [row for row in checks if not row.is_only]
        new = self._read(news_sql.NEW_ADS, later, count=self._window.new)
        self._new = _by_domain([*new, *self._read(news_sql.NEW_ADS, first, count=FIRST_ADS)])
        self._ads = {name: list(map(stored_ad, rows)) for name, rows in self._new.items()}
        keys = {(row.domain, row.advertiser_id) for row in new if row.domain != row.advertiser_id}
        accounts = read_accounts(self._connection, list(keys), self._viewer) if keys else {}
        self._others = {key for key, one in accounts.items() if one.verdict is Verdict.OTHER}

    def _read_wordings(self, checks: Sequence[Row[Any]], since: datetime) -> None:
        """Read the wordings that have become news, whenever their checks were."""
        rows = self._read(news_sql.WORDINGS, checks, since=since, count=self._window.recent)
        told = {name: _told(own, self._ads.get(name, ())) for name, own in _by_domain(rows).items()}
        new = {name: [same for same, _ in own] for name, own in told.items()}
        self._wordings = {
            name: [
                Wording(same, before, row.fetch_id, row.known_at)
                for (same, row), before in zip(told[name], replaced, strict=True)
            ]
            for name, replaced in read_replaced(self._connection, new).items()
        }
        self._read_of = {row.domain: row.read_ads for row in rows if row.read_ads is not None}

    def _read(
        self, statement: TextClause, checks: Sequence[Row[Any]], **more: object
    ) -> Sequence[Row[Any]]:
        values = {
            "domains": [row.domain for row in checks],
            "bases": [row.base for row in checks],
            "latest": [row.latest for row in checks],
            "starts": [new_from(row.compared) for row in checks],
            "formats": sorted(FORMATS),
            "recent": self._window.recent,
        }
        return self._connection.execute(statement, values | more).all() if checks else ()

    def news(self, check: Row[Any]) -> DomainNews:
        """Return what is new on one domain."""
        domain = DomainName(check.domain)
        if check.latest is None:
            return DomainNews(domain, None, None, failing_since=check.failing_since)
        figures, new = self._figures[check.domain], self._new[check.domain]
        came = self._newcomers[check.domain]
        newcomers, strangers, gone = self._payers(check)
        return DomainNews(
            domain=domain,
            checked_at=check.checked_at,
            compared=None if check.is_only else check.compared,
            active=figures.active,
            new=self._count(new, check.new, figures.started),
            quiet=figures.quiet,
            newcomers=newcomers,
            wordings=self._wordings.get(check.domain, ()),
            gone=gone,
            failing_since=check.failing_since,
            ads=self._ads.get(check.domain, ()),
            found_in={row.advertiser_id: row.found_in for row in came},
            has_first_check=not check.base,
            away_since={row.advertiser_id: row.away_since for row in came if row.away_since},
            strangers=strangers,
            lost=check.lost,
            lost_in=check.lost_in,
            read_ads=self._read_of.get(check.domain),
        )

    def _count(self, new: Collection[Row[Any]], stored: int, started: int) -> int:
        """Return how many ads are new.

        If more ads have started than are looked at, the checks' own counters say it: nearly all
        that they stored were new then.
        """
        counted: int = sum({row.format: row.counted for row in new}.values())
        return counted if started <= self._window.recent else max(counted, min(stored, started))

    def _payers(self, check: Row[Any]) -> tuple[Sequence[Payer], Sequence[Payer], Sequence[Payer]]:
        """Return who became active, somebody else with new ads, and who has gone quiet."""
        new = {row.advertiser_id: row.is_first for row in self._newcomers[check.domain]}
        gone = {row.advertiser_id for row in self._gone[check.domain]}
        busy = {row.advertiser_id for row in self._new[check.domain]}
        others = {one for one in busy if (check.domain, one) in self._others}
        if not (asked := gone.union(new, others)):
            return (), (), ()
        domain, as_of = DomainName(check.domain), AsOf(archive_day(check.checked_at))
        payers = read_payers(
            self._connection, domain, as_of, count=0, also=asked, viewer=self._viewer
        )
        came = [one for one in payers if one.advertiser_id in new and one.figures.active]
        came = [one for one in came if not (one.may_be_earlier and new[one.advertiser_id])]
        came.sort(key=lambda one: _WEIGHTS[one.verdict])
        return (
            came,
            [one for one in payers if one.advertiser_id in others and one not in came],
            [one for one in payers if one.advertiser_id in gone],
        )


def _told(rows: Sequence[Row[Any]], new: Sequence[StoredAd]) -> Sequence[tuple[SameAds, Row[Any]]]:
    """Return each stored wording with its first row. New ads that say the same are counted too."""
    stored = {(row.advertiser_id, row.creative_id): row for row in rows}
    ads = {(one.ad.advertiser_id, one.ad.creative_id): one for one in new}
    ads |= {key: stored_ad(row) for key, row in stored.items() if key not in ads}
    found = []
    for same in wordings(ads.values()):
        keys = ((one.ad.advertiser_id, one.ad.creative_id) for one in same.ads)
        if own := [stored[key] for key in keys if key in stored]:
            found.append((same, min(own, key=lambda row: row.known_at)))
    return sorted(found, key=lambda one: len(one[0].ads), reverse=True)


def _by_domain(rows: Iterable[Row[Any]]) -> Mapping[str, Sequence[Row[Any]]]:
    found: dict[str, list[Row[Any]]] = defaultdict(list)
    for row in rows:
        found[row.domain].append(row)
    return found
