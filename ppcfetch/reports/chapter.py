"""Read a report's chapter about one domain: who advertised it in a period, and example ads.

July's chapter about elm.example may say that Elm Ltd ran 40 ads and a coupon site 3, and then show
some ads that began in July and some that were already running. `report.read_report` reads a chapter
for the client and its biggest rivals. No other domain's data is read.

A *verdict* classifies an advertiser as the domain's own account, a partner or somebody else.
"""

from collections.abc import Mapping, Sequence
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
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.selection import read_events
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
    new_ads: int
    first_shown: datetime | None
    may_be_earlier: bool
    """Whether some ads have no start date, so that `first_shown` may be too late."""
    is_newcomer: bool


@dataclass(frozen=True, slots=True)
class Chapter:
    """A domain's advertisers and example ads in a period."""

    advertisers: Sequence[PeriodAdvertiser]
    """The advertisers: those classed as somebody else first, then newcomers, then by ad count."""
    new_ads: Sequence[StoredAd]
    """Distinct ads that began in the period and whose content is known."""
    continuing_ads: Sequence[StoredAd]
    """Distinct ads that began before the period, the longest-running first."""
    sampled_ads: int
    """How many of the period's ads were sampled."""
    with_words: int
    """How many of the sampled ads have known text."""
    unique_names: Mapping[str, str] = field(default_factory=dict, hash=False)
    """Unambiguous display names for advertisers that share a name, by advertiser ID."""


def read_chapter(
    connection: Connection, domain: DomainName, period: ReportPeriod, author: int
) -> Chapter:
    """Return a domain's advertisers as the author sees them, and examples of its ads."""
    advertiser_rows = _read_advertisers(connection, domain, period)
    example_rows = _read_example_rows(connection, domain, period)
    account_keys = [(domain.name, row.advertiser_id) for row in advertiser_rows]
    accounts = read_accounts(connection, account_keys, author)
    advertiser_ids = {row.advertiser_id for row in (*advertiser_rows, *example_rows)}
    unique_names = read_disambiguated_names(connection, advertiser_ids - {None})

    span = EventFilter(first_day=period.first, last_day=period.last)
    arrivals = read_events(connection, [domain], span, author, kinds={Kind.ADVERTISER_ACTIVE})
    # An advertiser with `away_since` has returned after a break, and is no newcomer.
    newcomers = {event.advertiser_id for event in arrivals if event.away_since is None}

    advertisers = [
        PeriodAdvertiser(
            name=unique_names.get(row.advertiser_id) or row.name or row.advertiser_id,
            verdict=accounts[domain.name, row.advertiser_id].verdict,
            ads=row.active,
            new_ads=row.new,
            first_shown=row.first_shown,
            may_be_earlier=row.has_undated_ads,
            is_newcomer=row.advertiser_id in newcomers,
        )
        for row in advertiser_rows
    ]
    advertisers.sort(key=lambda entry: (entry.verdict is not Verdict.OTHER, not entry.is_newcomer))

    totals = example_rows[0]
    ad_rows = [row for row in example_rows if row.creative_id is not None]
    return Chapter(
        advertisers=advertisers,
        new_ads=_distinct_ads([row for row in ad_rows if row.is_new]),
        continuing_ads=_distinct_ads([row for row in ad_rows if not row.is_new]),
        sampled_ads=totals.sampled_ads,
        with_words=totals.ads_with_words,
        unique_names=unique_names,
    )


def _read_advertisers(
    connection: Connection, domain: DomainName, period: ReportPeriod
) -> Sequence[Row[Any]]:
    """Return one row per large or recent advertiser that had ads in the period.

    The columns `active` and `new` count the advertiser's ads that ran and that began in the period.
    """
    query = t"""
        WITH in_period AS MATERIALIZED (
            SELECT * FROM domain_advertisers
            WHERE domain = {domain.name} AND {_in_period_sql(period)}
        )
        SELECT advertiser_id, name, first_shown, counts.active, counts.new,
            EXISTS (
                -- Ads without a start date are counted under the day minus infinity.
                SELECT FROM ad_days
                WHERE domain = {domain.name} AND advertiser_id = chosen.advertiser_id
                    AND day = '-infinity' AND started > 0
            ) AS has_undated_ads
        FROM (
            (
                SELECT * FROM in_period
                ORDER BY ads DESC, advertiser_id
                LIMIT {REPORT_ADVERTISERS:literal}
            ) UNION (
                SELECT * FROM in_period
                ORDER BY first_shown DESC NULLS LAST, advertiser_id
                LIMIT {REPORT_ADVERTISERS:literal}
            )
        ) chosen
        LEFT JOIN advertisers USING (advertiser_id)
        CROSS JOIN LATERAL (
            SELECT {period.counts_sql} FROM ad_days
            WHERE domain = {domain.name} AND advertiser_id = chosen.advertiser_id
                AND day > {period.day_before}
        ) counts
        WHERE counts.active > 0
        ORDER BY counts.active DESC, advertiser_id
    """
    return run_sql(connection, query).all()


def _read_example_rows(
    connection: Connection, domain: DomainName, period: ReportPeriod
) -> Sequence[Row[Any]]:
    """Return one row per example ad, each with the totals of the sample.

    If there are no examples, return one row with the totals, and nulls in place of an ad.

    New and older ads are ranked separately. Among new ads, advertisers take turns, so that a large
    advertiser hides no small one, and each advertiser's formats take turns too. Older ads rank
    first by how long they had run.
    """
    newest_first = t"first_shown DESC NULLS LAST, creative_id"
    query = t"""
        WITH {_sampled_ads_sql(domain, period)},
        distinct_ads AS (
            -- One ad per advertiser and text or picture.
            SELECT DISTINCT ON (is_new, advertiser_id, content_key) *
            FROM sampled_ads
            WHERE content_key IS NOT NULL
            ORDER BY is_new, advertiser_id, content_key, run_time DESC NULLS LAST, {newest_first}
        ),
        ranked_in_format AS (
            SELECT *, row_number() OVER (
                PARTITION BY is_new, advertiser_id, format
                ORDER BY {newest_first}
            ) AS rank_in_format
            FROM distinct_ads
        ),
        ranked_in_advertiser AS (
            SELECT *, row_number() OVER (
                PARTITION BY is_new, advertiser_id
                ORDER BY rank_in_format, {newest_first}
            ) AS rank_in_advertiser
            FROM ranked_in_format
        ),
        -- JOIN_CONTENT_SQL expects this name.
        selected AS (
            SELECT *, row_number() OVER (
                PARTITION BY is_new
                ORDER BY run_time DESC NULLS LAST, rank_in_advertiser, {newest_first}
            ) AS final_rank
            FROM ranked_in_advertiser
        )
        SELECT selected.*, advertisers.name, {CONTENT_COLUMNS}, totals.*
        FROM (
            SELECT count(*) AS sampled_ads, count(*) FILTER (WHERE has_words) AS ads_with_words
            FROM sampled_ads
        ) totals
        LEFT JOIN selected ON final_rank <= {MAX_EXAMPLE_ADS:literal}
        LEFT JOIN advertisers ON advertisers.advertiser_id = selected.advertiser_id
        {JOIN_CONTENT_SQL}
        ORDER BY final_rank
    """
    return run_sql(connection, query).all()


def _sampled_ads_sql(domain: DomainName, period: ReportPeriod) -> Template:
    """Define `sampled_ads` for a WITH clause: one row per ad in a sample of the period's ads."""
    formats = sorted(FORMATS_BY_CODE)
    return t"""
        latest_ads AS MATERIALIZED (
            SELECT of_format.*
            FROM unnest(CAST({formats} AS smallint[])) AS wanted (format)
            CROSS JOIN LATERAL (
                SELECT * FROM ads
                WHERE domain = {domain.name} AND format = wanted.format
                    AND last_shown >= {period.start}
                ORDER BY last_shown DESC NULLS LAST
                LIMIT {SAMPLE_PER_FORMAT:literal}
            ) of_format
        ),
        sampled_ads AS MATERIALIZED (
            SELECT latest_ads.*, content.*,
                coalesce(first_shown >= {period.start}, false) AS is_new,
                -- How long an older ad had run by the end of the period. Null for a new ad.
                CASE WHEN first_shown < {period.start}
                    THEN least(last_shown, {end_of(period.last)}) - first_shown
                END AS run_time
            FROM latest_ads
            LEFT JOIN LATERAL (
                SELECT coalesce(wording, encode(picture, 'hex')) AS content_key,
                    wording IS NOT NULL OR picture_text <> '' AS has_words
                FROM ad_content
                WHERE domain = {domain.name} AND advertiser_id = latest_ads.advertiser_id
                    AND creative_id = latest_ads.creative_id
                OFFSET 0  -- Makes the planner look up the content by key.
            ) content ON true
            WHERE {_in_period_sql(period)}
        )
    """


def _in_period_sql(period: ReportPeriod) -> Template:
    """Match the rows that were shown in the period, even if their start is unknown."""
    return t"last_shown >= {period.start} AND (first_shown > {end_of(period.last)}) IS NOT TRUE"


def _distinct_ads(rows: Sequence[Row[Any]]) -> list[StoredAd]:
    """Return one ad from each group of ads that would share a card."""
    return [group.representative for group in group_into_cards(stored_ad(row) for row in rows)]
