"""Read a report's chapter about one domain: who advertised it in a period, and example ads.

`report.read_report` calls this for the client and its biggest rivals. No other domain's data is
read. A verdict classifies an advertiser as the domain's own account, a partner or somebody else.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, stored_ad
from ppcfetch.catalogue.titles import read_disambiguated_names
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import group_into_cards
from ppcfetch.days import end_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.queries.selection import EventFilter, read_events
from ppcfetch.news_kinds import Kind
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_accounts

REPORT_ADVERTISERS = 100
"""A chapter covers this many of the largest advertisers, plus as many of the newest."""
SAMPLE_PER_FORMAT = 5_000
"""Up to this many ads per format are sampled, to pick examples and count the ads with text."""
MAX_EXAMPLE_ADS = 24


@dataclass(frozen=True, slots=True)
class PeriodAdvertiser:
    """An advertiser with ads to the domain in the period."""

    name: str
    """The name, plus part of the ID if it is ambiguous; just the ID if it is hidden or unknown."""
    verdict: Verdict | None
    ads: int
    new: int
    first_shown: datetime | None
    may_be_earlier: bool
    """Whether some ads have no start date, so that `first_shown` may be too late."""
    is_new: bool


@dataclass(frozen=True, slots=True)
class Chapter:
    """A domain's advertisers and example ads in a period."""

    payers: Sequence[PeriodAdvertiser]
    """The advertisers: those classed as somebody else first, then newcomers, then by ad count."""
    new: Sequence[StoredAd]
    """Distinct ads that began in the period and whose content is known."""
    continuing: Sequence[StoredAd]
    """Distinct ads that began before the period, the longest-running first."""
    looked_at: int
    """The number of sampled ads, of which `with_words` have known text."""
    with_words: int
    twins: Mapping[str, str] = field(default_factory=dict, hash=False)
    """Unambiguous display names for advertisers that share a name, by advertiser ID."""


def read_chapter(
    connection: Connection, domain: DomainName, period: ReportPeriod, author: int
) -> Chapter:
    """Return a domain's advertisers as the author sees them, and examples of its ads."""
    advertiser_rows = {
        (domain.name, row.advertiser_id): row
        for row in _read_advertisers(connection, domain, period)
    }
    rows = _read_example_rows(connection, domain, period)
    accounts = read_accounts(connection, advertiser_rows, author)
    unique_names = read_disambiguated_names(
        connection, {row.advertiser_id for row in (*advertiser_rows.values(), *rows)} - {None}
    )
    span = EventFilter(first_day=period.first, last_day=period.last)
    arrivals = read_events(connection, [domain], span, author, kinds={Kind.ADVERTISER_ACTIVE})
    # An advertiser with `away_since` has returned after a break, and is no newcomer.
    newcomers = {event.advertiser_id for event in arrivals if event.away_since is None}
    advertisers = [
        _build_advertiser(row, accounts[key].verdict, unique_names, newcomers)
        for key, row in advertiser_rows.items()
    ]
    new = _example_ads(rows, is_new=True)
    continuing = _example_ads(rows, is_new=False)
    advertisers.sort(key=lambda entry: (entry.verdict is not Verdict.OTHER, not entry.is_new))
    return Chapter(
        advertisers, new, continuing, rows[0].looked_at, rows[0].with_words, unique_names
    )


def _in_period_sql(period: ReportPeriod) -> Template:
    end = end_of(period.last)
    return t"last_shown >= {period.start} AND (first_shown > {end}) IS NOT TRUE"


def _read_advertisers(
    connection: Connection, domain: DomainName, period: ReportPeriod
) -> Sequence[Row[Any]]:
    # One row per large or recent advertiser with ads in the period, with its ad counts. `ad_days`
    # counts ads without a start date under '-infinity'.
    query = t"""
        WITH in_period AS MATERIALIZED (
            SELECT * FROM domain_advertisers
            WHERE domain = {domain.name} AND {_in_period_sql(period)}
        )
        SELECT advertiser_id, name, first_shown, counted.active, counted.new,
            EXISTS (
                SELECT FROM ad_days
                WHERE domain = {domain.name} AND advertiser_id = listed.advertiser_id
                    AND day = '-infinity' AND started > 0
            ) AS undated
        FROM (
            (
                SELECT * FROM in_period ORDER BY ads DESC, advertiser_id
                LIMIT {REPORT_ADVERTISERS:literal}
            )
            UNION (SELECT * FROM in_period ORDER BY first_shown DESC NULLS LAST, advertiser_id
                LIMIT {REPORT_ADVERTISERS:literal})
        ) listed
        LEFT JOIN advertisers USING (advertiser_id)
        CROSS JOIN LATERAL (
            SELECT {period.counts_sql} FROM ad_days
            WHERE domain = {domain.name} AND advertiser_id = listed.advertiser_id
                AND day > {period.day_before}
        ) counted
        WHERE counted.active > 0 ORDER BY counted.active DESC, advertiser_id
    """
    return run_sql(connection, query).all()


def _read_example_rows(
    connection: Connection, domain: DomainName, period: ReportPeriod
) -> Sequence[Row[Any]]:
    formats = sorted(FORMATS_BY_CODE)
    end = end_of(period.last)
    # One row per example ad, each with the sample's totals; without examples, one row of totals.
    query = t"""
        WITH latest AS MATERIALIZED (
            -- A sample of each format.
            SELECT found.* FROM unnest(CAST({formats} AS smallint[])) AS wanted (format)
            CROSS JOIN LATERAL (
                SELECT * FROM ads
                WHERE domain = {domain.name} AND format = wanted.format
                    AND last_shown >= {period.start}
                ORDER BY last_shown DESC NULLS LAST LIMIT {SAMPLE_PER_FORMAT:literal}
            ) found
        ), shown AS MATERIALIZED (
            -- The sampled ads of the period. OFFSET 0 makes the planner look up their content by
            -- key.
            SELECT latest.*, said.*, coalesce(first_shown >= {period.start}, false) AS is_new,
                CASE WHEN first_shown < {period.start}
                    THEN least(last_shown, {end}) - first_shown END AS age
            FROM latest LEFT JOIN LATERAL (
                SELECT coalesce(wording, encode(picture, 'hex')) AS face,
                    wording IS NOT NULL OR picture_text <> '' AS has_words
                FROM ad_content
                WHERE domain = {domain.name} AND advertiser_id = latest.advertiser_id
                    AND creative_id = latest.creative_id
                OFFSET 0
            ) said ON true
            WHERE {_in_period_sql(period)}
        ), different AS (
            -- One ad per advertiser and text or picture (face).
            SELECT DISTINCT ON (is_new, advertiser_id, face) * FROM shown WHERE face IS NOT NULL
            ORDER BY is_new, advertiser_id, face,
                age DESC NULLS LAST, first_shown DESC NULLS LAST, creative_id
        ), by_format AS (
            -- This and the next step number the ads round-robin, so a large advertiser hides no
            -- small one.
            SELECT *, row_number() OVER (
                PARTITION BY is_new, advertiser_id, format
                ORDER BY first_shown DESC NULLS LAST, creative_id
            ) AS round FROM different
        ), by_advertiser AS (
            SELECT *, row_number() OVER (
                PARTITION BY is_new, advertiser_id
                ORDER BY round, first_shown DESC NULLS LAST, creative_id
            ) AS turn FROM by_format
        ), kept AS (
            -- New ads rank by their turn, and older ads by how long they had run (age).
            SELECT *, row_number() OVER (
                PARTITION BY is_new
                ORDER BY age DESC NULLS LAST, turn, first_shown DESC NULLS LAST, creative_id
            ) AS place FROM by_advertiser
        )
        SELECT kept.*, advertisers.name, {CONTENT_COLUMNS}, totals.* FROM (
            SELECT count(*) AS looked_at, count(*) FILTER (WHERE has_words) AS with_words FROM shown
        ) totals
        LEFT JOIN kept ON place <= {MAX_EXAMPLE_ADS:literal}
        LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
        {JOIN_CONTENT_SQL}
        ORDER BY place
    """
    return run_sql(connection, query).all()


def _example_ads(rows: Sequence[Row[Any]], *, is_new: bool) -> list[StoredAd]:
    ads = (stored_ad(row) for row in rows if row.is_new is is_new)
    return [group.face for group in group_into_cards(ads)]


def _build_advertiser(
    row: Row[Any],
    verdict: Verdict | None,
    unique_names: Mapping[str, str],
    newcomers: Collection[str | None],
) -> PeriodAdvertiser:
    return PeriodAdvertiser(
        name=unique_names.get(row.advertiser_id) or row.name or row.advertiser_id,
        verdict=verdict,
        ads=row.active,
        new=row.new,
        first_shown=row.first_shown,
        may_be_earlier=row.undated,
        is_new=row.advertiser_id in newcomers,
    )
