"""What is new on domains since a moment.

Only complete checks make news: what the last one knows is compared with what the last one before
that moment knew. So people who come back hear of each new ad once, and a check that failed, or is
still running, is no news. An ad that only a more thorough check has found is old: it was first
shown long before. A wording is new only once the older active ads have been read: until then, any
of them may say the same.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS
from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT, stored_ad
from ppcfetch.catalogue.figures import ACTIVE, RECENT, AsOf, Shown
from ppcfetch.catalogue.payers import Payer, read_payers
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import SameAds, predecessor, wordings
from ppcfetch.days import archive_day, archive_day_sql
from ppcfetch.domain_name import DomainName
from ppcfetch.verdicts import Verdict

SAMPLE = 1_000
"""The ads of an advertiser that are looked at to find out whether it was there before."""
GONE = 20
"""The most advertisers of a domain that are said to have gone quiet."""

_TEXT = FORMAT_CODES[AdFormat.TEXT]
_COMPLETE = "domain = asked.domain AND state = 'done' AND NOT shrunk"

# Without an earlier check, the first one is what later ones are compared with.
_CHECKS = text(f"""
SELECT asked.domain, latest.id AS latest, latest.finished_at AS checked_at, base.id AS base,
    base.finished_at AS compared, failing.since AS failing_since, found.new
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
LEFT JOIN LATERAL (
    SELECT id, finished_at FROM fetches WHERE {_COMPLETE} ORDER BY id DESC LIMIT 1
) latest ON true
LEFT JOIN LATERAL (
    SELECT id, finished_at FROM (
        (
            SELECT id, finished_at, 1 AS choice FROM fetches
            WHERE {_COMPLETE} AND finished_at <= :since ORDER BY id DESC LIMIT 1
        ) UNION ALL (
            SELECT id, finished_at, 2 FROM fetches WHERE {_COMPLETE} ORDER BY id LIMIT 1
        )
    ) either ORDER BY choice LIMIT 1
) base ON true
CROSS JOIN LATERAL (
    SELECT min(finished_at) AS since FROM fetches
    WHERE domain = asked.domain AND id > coalesce(latest.id, 0)
        AND (state IN ('partial', 'failed') OR shrunk)
) failing
CROSS JOIN LATERAL (
    SELECT CAST(coalesce(sum(new), 0) AS bigint) AS new FROM fetches
    WHERE domain = asked.domain AND id > base.id AND id <= latest.id
) found
""")  # noqa: S608 -- our own text

_FIGURES = text(f"""
SELECT asked.domain, counted.*
FROM unnest(CAST(:domains AS text[]), CAST(:then AS date[]), CAST(:now AS date[]))
    AS asked (domain, "then", now)
CROSS JOIN LATERAL (
    SELECT
        CAST(coalesce(sum(ended) FILTER (WHERE day > now - {ACTIVE.days}), 0) AS bigint) AS active,
        CAST(coalesce(sum(ended) FILTER (WHERE day <= now - {ACTIVE.days}), 0) AS bigint) AS quiet,
        CAST(coalesce(sum(started) FILTER (WHERE day >= "then" - {RECENT.days}), 0) AS bigint)
            AS started
    FROM ad_days
    WHERE domain = asked.domain AND advertiser_id = '' AND day > "then" - {ACTIVE.days}
) counted
""")  # noqa: S608 -- our own numbers

_ASKED = """
FROM unnest(
    CAST(:domains AS text[]), CAST(:bases AS bigint[]), CAST(:latest AS bigint[]),
    CAST(:starts AS timestamptz[])
) AS asked (domain, base, latest, start)
"""

_NEW = text(f"""
SELECT kept.*, advertisers.name, {CONTENT}
{_ASKED}
CROSS JOIN unnest(CAST(:formats AS smallint[])) AS wanted (format)
CROSS JOIN LATERAL (
    SELECT recent.*, count(*) OVER () AS counted FROM (
        SELECT * FROM ads
        WHERE format = wanted.format AND domain = asked.domain AND first_shown >= asked.start
        ORDER BY first_shown DESC NULLS LAST, advertiser_id, creative_id LIMIT :recent
    ) recent
    WHERE first_fetch_id > asked.base AND first_fetch_id <= asked.latest
    ORDER BY first_shown DESC, advertiser_id, creative_id LIMIT :count
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
ORDER BY kept.first_shown DESC, kept.advertiser_id, kept.creative_id
""")  # noqa: S608 -- our own text

# Of the ads that say the same, the one that was shown last.
_OLD_WORDINGS = text(f"""
SELECT kept.*, advertisers.name, {CONTENT}
{_ASKED}
CROSS JOIN LATERAL (
    SELECT DISTINCT ON (worded.advertiser_id, worded.headline COLLATE "C", worded.wording) old.*
    FROM ad_content worded
    CROSS JOIN LATERAL (
        SELECT * FROM ads
        WHERE domain = asked.domain AND advertiser_id = worded.advertiser_id
            AND creative_id = worded.creative_id
        OFFSET 0
    ) old
    WHERE worded.domain = asked.domain AND worded.wording IS NOT NULL
        AND (old.first_fetch_id <= asked.base OR old.first_shown IS NULL
            OR old.first_shown < asked.start)
    ORDER BY worded.advertiser_id, worded.headline COLLATE "C", worded.wording,
        old.last_shown DESC NULLS LAST
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
""")  # noqa: S608 -- our own text

_NOT_ALL_READ = text(f"""
SELECT asked.domain
{_ASKED}
JOIN unnest(CAST(:domains AS text[]), CAST(:quiet AS timestamptz[])) AS active (domain, after)
    USING (domain)
CROSS JOIN LATERAL (
    SELECT FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        SELECT FROM ads old
        WHERE format = wanted.format AND domain = asked.domain AND last_shown > active.after
            AND (first_fetch_id <= asked.base OR first_shown IS NULL OR first_shown < asked.start)
            AND NOT EXISTS (
                SELECT FROM ad_content
                WHERE domain = old.domain AND advertiser_id = old.advertiser_id
                    AND creative_id = old.creative_id
                    AND (wording IS NOT NULL OR (
                        state <> 'waiting' AND NOT (to_transcribe AND old.format = {_TEXT})
                    ))
                OFFSET 0
            )
        ORDER BY last_shown NULLS FIRST LIMIT 1
    ) oldest
    LIMIT 1
) unread
""")  # noqa: S608 -- our own text

_NEWCOMERS = text(f"""
SELECT held.domain, held.advertiser_id
{_ASKED}
JOIN domain_advertisers held ON held.domain = asked.domain AND held.first_shown >= asked.start
    AND held.advertiser_id = ANY(CAST(:advertisers AS text[]))
WHERE asked.base < (
    SELECT min(first_fetch_id) FROM (
        SELECT first_fetch_id FROM ads
        WHERE domain = held.domain AND advertiser_id = held.advertiser_id
        ORDER BY creative_id LIMIT :sample
    ) seen_first
)
""")  # noqa: S608 -- our own text

_GONE = text(f"""
SELECT asked.domain, gone.advertiser_id
FROM unnest(CAST(:domains AS text[]), CAST(:then AS date[]), CAST(:now AS date[]))
    AS asked (domain, "then", now)
CROSS JOIN LATERAL (
    SELECT advertiser_id FROM domain_advertisers
    WHERE domain = asked.domain
        AND {archive_day_sql("last_shown")} > "then" - {ACTIVE.days}
        AND {archive_day_sql("last_shown")} <= now - {ACTIVE.days}
    ORDER BY ads DESC, advertiser_id LIMIT :count
) gone
""")  # noqa: S608 -- our own numbers


@dataclass(frozen=True, slots=True)
class Window:
    """How many ads of a domain are looked at, of each format."""

    recent: int = 2_000
    """The newest ones, among which new ones are looked for and counted."""
    new: int = 300
    """New ones that are read with their words."""


@dataclass(frozen=True, slots=True)
class Wording:
    """A new wording."""

    same: SameAds
    replaced: SameAds | None = None
    """What the same advertiser said until then; one ad stands for all that said it."""


@dataclass(frozen=True, slots=True)
class DomainNews:
    """What is new on a domain."""

    domain: DomainName
    checked_at: datetime | None
    """End of the last complete check; None if there was none."""
    compared: datetime | None
    """End of the check that it is compared with; None: nothing can be new."""
    active: int = 0
    new: int = 0
    """Ads that were not there before."""
    quiet: int = 0
    """Ads that have gone quiet since."""
    newcomers: Sequence[Payer] = ()
    """New advertisers, strangers first."""
    wordings: Sequence[Wording] = ()
    """New wordings, those with the most ads first."""
    gone: Sequence[Payer] = ()
    """Advertisers without active ads since."""
    failing_since: datetime | None = None
    """It could not be read completely since then."""
    ads: Sequence[StoredAd] = ()
    """The new ads, the newest first, at most a few hundred."""

    @property
    def is_news(self) -> bool:
        """Whether there is anything to say. Ads go quiet all the time."""
        return bool(self.new or self.gone or self.failing_since)


def read_news(
    connection: Connection,
    domains: Sequence[DomainName],
    since: datetime,
    window: Window = Window(),
) -> Sequence[DomainNews]:
    """Return what is new on each domain since a moment, those with the weightiest news first.

    That is a stranger who pays, then other new advertisers, then new wordings. Domains without
    news come last.
    """
    names = [domain.name for domain in domains]
    checks = connection.execute(_CHECKS, {"domains": names, "since": since}).all()
    reader = _Reader(connection, [row for row in checks if row.latest is not None], window)
    found = [reader.news(row, is_first=_is_first(row, since)) for row in checks]
    return sorted(found, key=lambda news: (_weight(news), -news.new, news.domain.unicode))


def _is_first(check: Row[Any], since: datetime) -> bool:
    return check.latest is None or (check.latest == check.base and check.compared > since)


_WEIGHTS = {Verdict.OTHER: 0, None: 1, Verdict.PARTNER: 2, Verdict.OWN: 2}


def _weight(news: DomainNews) -> int:
    if news.newcomers:
        return _WEIGHTS[news.newcomers[0].verdict]
    return 3 if news.wordings else 5 - news.is_news


class _Reader:
    """Reads the news of many domains with a few statements."""

    def __init__(self, connection: Connection, checks: Sequence[Row[Any]], window: Window) -> None:
        self._connection = connection
        self._window = window
        days = {
            "domains": [row.domain for row in checks],
            "then": [archive_day(row.compared) for row in checks],
            "now": [archive_day(row.checked_at) for row in checks],
        }
        self._figures = {row.domain: row for row in connection.execute(_FIGURES, days)}
        self._gone = _by_domain(connection.execute(_GONE, {**days, "count": GONE}))
        self._read_ads([row for row in checks if row.new])

    def _read_ads(self, checks: Sequence[Row[Any]]) -> None:
        """Read the ads of those domains where the checks since then have found any."""
        asked = {
            "domains": [row.domain for row in checks],
            "bases": [row.base for row in checks],
            "latest": [row.latest for row in checks],
            "starts": [row.compared - RECENT for row in checks],
        }
        limits = {
            "formats": sorted(FORMATS),
            "recent": self._window.recent,
            "count": self._window.new,
        }
        execute = self._connection.execute
        self._new = _by_domain(execute(_NEW, {**asked, **limits}) if checks else ())
        self._old = _by_domain(execute(_OLD_WORDINGS, asked) if self._new else ())
        quiet = [
            AsOf(archive_day(row.checked_at)).bounds(Shown.ACTIVE).last_after for row in checks
        ]
        unread = execute(_NOT_ALL_READ, {**asked, **limits, "quiet": quiet}) if self._new else ()
        self._not_all_read = {row.domain for row in unread}
        advertisers = {row.advertiser_id for rows in self._new.values() for row in rows}
        values = {**asked, "advertisers": sorted(advertisers), "sample": SAMPLE}
        self._newcomers = _by_domain(execute(_NEWCOMERS, values) if advertisers else ())

    def news(self, check: Row[Any], *, is_first: bool) -> DomainNews:
        """Return what is new on one domain."""
        domain = DomainName(check.domain)
        if check.latest is None:
            return DomainNews(domain, None, None, failing_since=check.failing_since)
        figures, new = self._figures[check.domain], self._new[check.domain]
        ads = [stored_ad(row) for row in new]
        newcomers, gone = self._payers(check)
        old = map(stored_ad, self._old[check.domain])
        return DomainNews(
            domain=domain,
            checked_at=check.checked_at,
            compared=None if is_first else check.compared,
            active=figures.active,
            new=self._count(new, check.new, figures.started),
            quiet=figures.quiet,
            newcomers=newcomers,
            wordings=() if check.domain in self._not_all_read else _new_wordings(ads, old),
            gone=gone,
            failing_since=check.failing_since,
            ads=ads,
        )

    def _count(self, new: Collection[Row[Any]], stored: int, started: int) -> int:
        """Return how many ads are new.

        If more ads have started than are looked at, the checks' own counters say it: nearly all
        that they stored were new then.
        """
        counted: int = sum({row.format: row.counted for row in new}.values())
        return counted if started <= self._window.recent else max(counted, min(stored, started))

    def _payers(self, check: Row[Any]) -> tuple[Sequence[Payer], Sequence[Payer]]:
        """Return the new advertisers with active ads, and those that have gone quiet."""
        new = {row.advertiser_id for row in self._newcomers[check.domain]}
        gone = {row.advertiser_id for row in self._gone[check.domain]}
        if not new and not gone:
            return (), ()
        domain, as_of = DomainName(check.domain), AsOf(archive_day(check.checked_at))
        payers = read_payers(self._connection, domain, as_of, count=0, also=new | gone)
        came = [one for one in payers if one.advertiser_id in new and one.figures.active]
        came = [one for one in came if not one.may_be_earlier]
        came.sort(key=lambda one: _WEIGHTS[one.verdict])
        return came, [one for one in payers if one.advertiser_id in gone]


def _by_domain(rows: Iterable[Row[Any]]) -> Mapping[str, Sequence[Row[Any]]]:
    found: dict[str, list[Row[Any]]] = defaultdict(list)
    for row in rows:
        found[row.domain].append(row)
    return found


def _new_wordings(new: Sequence[StoredAd], old: Iterable[StoredAd]) -> Sequence[Wording]:
    """Return the wordings that only new ads have, each with the one that it has replaced."""
    are_new = {(one.ad.advertiser_id, one.ad.creative_id) for one in new}
    every = wordings((*new, *old))
    found = [
        same
        for same in every
        if are_new.issuperset((one.ad.advertiser_id, one.ad.creative_id) for one in same.ads)
    ]
    found.sort(key=lambda same: len(same.ads), reverse=True)
    return [Wording(same, predecessor(same, every)) for same in found]
