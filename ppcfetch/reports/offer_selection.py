"""Select which of the offers that domains advertised in a period a page should show.

A retailer may advertise thousands of offers such as "Tents $80", while a list's overview has room
for a few: the biggest changes, and each domain's most advertised price or discount. So the offers
are ranked in the database, and ad text is loaded afterwards for the selected rows only.

Every query begins with `shops`, which has one row per domain, and joins each row to its offers. An
offer has an ID (`topic`), a `benefit` (price, discount, trial or perk) and a `cost`, which is lower
if the offer is better for the buyer. An offer that did not change in the period is called steady.

`offer_runs` builds the shared subqueries, and `offer_rows` describes the resulting columns.
`domain || ''` makes the planner use the index on that expression, and `OFFSET 0` keeps it from
merging a subquery into the outer query.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Sequence
from datetime import date
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.queries.owner_advertisers import read_period_advertisers
from ppcfetch.reports.offer_rows import CurrentOfferRow, OfferRow, TopOfferRow
from ppcfetch.reports.offer_runs import (
    IS_OWNERS_SQL,
    STEADY_RUNS_SQL,
    changing_offers_sql,
    current_offers_sql,
    lasts_until_sql,
    shops_sql,
)
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.verdicts.store import read_user_verdicts

_LARGEST_ADVERTISERS = 3
"""This many of a domain's advertisers are always examined for whether they are the owner's."""

_CURRENT_OFFER_COLUMNS_SQL = t"""
    shops.domain, true AS is_owners, false AS has_ended, 'running' AS state, NULL AS event_id
"""
"""The columns of an `OfferRow` that are the same for all current offers of a shop."""


class OfferSelection:
    """Offer queries for a period. The viewer's verdicts decide which advertisers are owners."""

    def __init__(
        self,
        connection: Connection,
        domains: Sequence[DomainName],
        period: ReportPeriod,
        viewer: int | None,
        *,
        clients: Collection[DomainName] | None = None,
    ) -> None:
        self.connection = connection
        self.period = period
        self.viewer = viewer
        self._domains = domains

        names = [domain.name for domain in domains]
        candidates = _read_owner_candidates(connection, names, period)
        candidates.update(read_user_verdicts(connection, names, viewer))
        self.owner_names = read_period_advertisers(
            connection, candidates, (period.first, period.last), viewer, clients=clients
        )
        """The owners' advertisers: the name to print beside their ads, by domain and ID."""
        self._owner_ids: defaultdict[str, list[str]] = defaultdict(list)
        for domain, advertiser_id in self.owner_names:
            self._owner_ids[domain].append(advertiser_id)

    def all_offers(self) -> Sequence[OfferRow]:
        """Return all offers, except those whose only news in the period is being replaced."""
        select_offers = t"""
            {self._with_shops(self._domains, steady_since=None)}
            SELECT shops.domain, topic, advertiser_id, is_owners, has_ended, state,
                CAST(news -> 'id' AS bigint) AS event_id
            FROM shops
            CROSS JOIN LATERAL ({changing_offers_sql(self.period)}) offers
        """
        return self._run(select_offers)

    def most_newsworthy(self, limit: int, rivals: Collection[DomainName]) -> Sequence[TopOfferRow]:
        """Return up to `limit` offers: major changes, then running offers, then minor changes."""
        rival_names = [rival.name for rival in rivals]
        # The points of a change are its size times the fraction of the shop's ads that it affects.
        most_newsworthy_first = t"""
            is_listable DESC, is_minor, CAST(news -> 'points' AS real) DESC NULLS LAST,
            ads DESC, first_day DESC, domain, topic
        """
        # Only the first few steady offers can be among the top ones.
        top_steady_offers = t"""
            SELECT domain, topic, advertiser_id, first_day, is_owners, false AS has_ended,
                last_ads AS ads, 'running' AS state, CAST(NULL AS jsonb) AS news,
                is_offer AS is_listable, NOT is_owners AS is_minor
            FROM steady
            ORDER BY is_offer DESC, is_owners DESC, last_ads DESC, first_day DESC, domain, topic
            LIMIT {limit}
        """
        candidate_columns = t"""
            domain, topic, advertiser_id, first_day, is_owners, has_ended, ads, state, news,
            is_listable, is_minor
        """
        count_major_changes_of_rivals = t"""
            SELECT jsonb_object_agg(state, count)
            FROM (
                SELECT state, count(*)
                FROM classified
                WHERE news IS NOT NULL AND is_listable AND NOT is_minor
                    AND domain = ANY(CAST({rival_names} AS text[]))
                GROUP BY state
            ) states
        """
        select_top_offers = t"""
            {self._with_shops(self._domains, steady_since=self.period.day_before)},
            changing AS MATERIALIZED (
                SELECT shops.domain, topic, advertiser_id, first_day, is_owners, has_ended, ads,
                    state, news, is_offer AND NOT has_given_way AS is_listable
                FROM shops
                CROSS JOIN LATERAL ({changing_offers_sql(self.period)}) offers
            ),
            steady AS MATERIALIZED (
                SELECT shops.domain, topic, advertiser_id, first_day, is_owners, last_ads, is_offer
                FROM shops
                CROSS JOIN LATERAL ({STEADY_RUNS_SQL} OFFSET 0) runs
            ),
            classified AS NOT MATERIALIZED (
                -- An offer is minor if a reseller made it, or if its change is of a minor kind or
                -- has little effect.
                SELECT *, NOT is_owners OR (CAST(news -> 'is_minor' AS boolean) IS true) AS is_minor
                FROM changing
            )
            SELECT domain, topic, advertiser_id, is_owners, has_ended, ads, state, is_listable,
                CAST(news -> 'id' AS bigint) AS event_id,
                total_offers, total_listable,
                ({count_major_changes_of_rivals}) AS rival_change_counts
            FROM (
                SELECT *
                FROM (
                    SELECT {candidate_columns} FROM classified
                    UNION ALL
                    SELECT {candidate_columns} FROM ({top_steady_offers}) top_steady
                ) candidates
                ORDER BY {most_newsworthy_first}
                LIMIT {limit}
            ) top_offers
            CROSS JOIN (
                SELECT count(*) AS total_offers,
                    count(*) FILTER (WHERE is_listable) AS total_listable
                FROM (SELECT is_listable FROM changing UNION ALL SELECT is_offer FROM steady) offers
            ) totals
            ORDER BY {most_newsworthy_first}
        """
        return self._run(select_top_offers)

    def most_advertised(
        self, domains: Sequence[DomainName], limit: int | None
    ) -> Sequence[CurrentOfferRow]:
        """Return the owners' offers on the period's last day, those with the most ads first.

        Each shop gets up to `limit` offers of each benefit, or all of them if that is None.
        """
        if limit is None:
            return self.best_for_buyer(domains, limit=None)

        # Only the selected offers need a rank, so count the comparable offers that are at least as
        # good as each. The tuples compare like `ORDER BY cost, ads DESC, topic`, in which an offer
        # without a cost comes last.
        rank_of_top_offer = t"""
            SELECT count(*) FILTER (
                WHERE (is_doubted, benefit, unit) = (top.is_doubted, top.benefit, top.unit)
            )
            FROM current_offers
            WHERE (coalesce(cost, 'infinity'), -ads, topic)
                <= (coalesce(top.cost, 'infinity'), -top.ads, top.topic)
        """
        select_most_advertised = t"""
            {self._with_shops(domains, steady_since=self.period.last)}
            SELECT {_CURRENT_OFFER_COLUMNS_SQL}, ranked.*
            FROM shops
            CROSS JOIN LATERAL (
                WITH current_offers AS MATERIALIZED ({current_offers_sql(self.period)})
                SELECT top.*, offers_with_benefit, ({rank_of_top_offer}) AS rank
                FROM (
                    SELECT is_doubted, benefit, count(*) AS offers_with_benefit
                    FROM current_offers
                    GROUP BY is_doubted, benefit
                ) benefits
                CROSS JOIN LATERAL (
                    SELECT *
                    FROM current_offers
                    WHERE is_doubted = benefits.is_doubted AND benefit = benefits.benefit
                    ORDER BY ads DESC, cost, topic
                    LIMIT {limit}
                ) top
            ) ranked
            ORDER BY ads DESC, cost, topic
        """
        return self._run(select_most_advertised)

    def best_for_buyer(
        self, domains: Sequence[DomainName], limit: int | None
    ) -> Sequence[CurrentOfferRow]:
        """Return the current offers that are best for the buyer, those with the most ads first.

        Each shop gets up to `limit` offers of each benefit and unit, or all if that is None.
        """
        select_best_offers = t"""
            {self._with_shops(domains, steady_since=self.period.last)}
            SELECT {_CURRENT_OFFER_COLUMNS_SQL}, ranked.*
            FROM shops
            CROSS JOIN LATERAL (
                SELECT *,
                    count(*) OVER (PARTITION BY is_doubted, benefit) AS offers_with_benefit,
                    row_number() OVER (
                        PARTITION BY is_doubted, benefit, unit ORDER BY cost, ads DESC, topic
                    ) AS rank
                FROM ({current_offers_sql(self.period)}) current_offers
            ) ranked
            WHERE CAST({limit} AS integer) IS NULL OR rank <= CAST({limit} AS integer)
            ORDER BY ads DESC, cost, topic
        """
        return self._run(select_best_offers)

    def search(
        self,
        domain: DomainName,
        *,
        topics: Sequence[int] | None = None,
        words: str = "",
        limit: int | None = None,
    ) -> Sequence[Row[Any]]:
        """Search a shop's current offers by topic or words, leaving out those that may be misread.

        Each row is a `CurrentOfferRow` with one more column, `total_matches`.
        """
        patterns = [f"%{_escape_wildcards(word)}%" for word in words.split()]
        has_all_words = t"""EXISTS (
            SELECT FROM offer_ads
            JOIN phrases ON phrases.domain = offer_ads.domain AND phrases.id = offer_ads.phrase_id
            WHERE offer_ads.domain = shops.domain
                AND offer_ads.topic = ranked.topic
                -- The words may be in the offer's phrase or in the headline that is quoted with it.
                AND concat_ws(' ', phrases.text, (
                    SELECT headlines.text
                    FROM phrases headlines
                    WHERE headlines.domain = phrases.domain AND headlines.id = phrases.name_id
                )) ILIKE ALL (CAST({patterns} AS text[]))
        )"""
        select_matches = t"""
            {self._with_shops([domain], steady_since=self.period.last)}
            SELECT {_CURRENT_OFFER_COLUMNS_SQL}, ranked.*, count(*) OVER () AS total_matches
            FROM shops
            CROSS JOIN LATERAL (
                SELECT *,
                    count(*) OVER (PARTITION BY benefit) AS offers_with_benefit,
                    row_number() OVER (
                        PARTITION BY benefit, unit ORDER BY cost, ads DESC, topic
                    ) AS rank
                FROM ({current_offers_sql(self.period)}) current_offers
                WHERE NOT is_doubted
            ) ranked
            WHERE (CAST({topics} AS integer[]) IS NULL OR topic = ANY(CAST({topics} AS integer[])))
                AND (CAST({patterns} AS text[]) = '{{}}' OR {has_all_words})
            ORDER BY ads DESC, cost, topic
            LIMIT {limit}
        """
        return self._run(select_matches)

    def domains_with_other_offers(self, domains: Sequence[DomainName]) -> Collection[str]:
        """Return the domains with a current offer that only third parties make."""
        period = self.period
        has_third_parties = t"""EXISTS (
            SELECT FROM domain_advertisers
            WHERE domain = shops.domain AND advertiser_id <> ALL(shops.owner_ids)
        )"""
        has_offer_of_third_parties_only = t"""EXISTS (
            SELECT FROM offer_runs third_party_run
            WHERE domain || '' = shops.domain
                AND ends_on > {period.first}
                AND first_day <= {period.last}
                AND {lasts_until_sql(period.last)}
                AND benefit IS NOT NULL
                AND advertiser_id <> ALL(shops.owner_ids)
                AND NOT EXISTS (
                    SELECT FROM offer_runs
                    WHERE domain = shops.domain
                        AND topic = third_party_run.topic
                        AND {IS_OWNERS_SQL}
                        AND first_day <= {period.last}
                        AND {lasts_until_sql(period.last)}
                    OFFSET 0
                )
        )"""
        select_domains = t"""
            {self._with_shops(domains, steady_since=None)}
            SELECT domain
            FROM shops
            -- Unlike AND, CASE makes sure that the cheap condition is tested first.
            WHERE CASE WHEN {has_third_parties} THEN {has_offer_of_third_parties_only} END
        """
        return {row.domain for row in self._run(select_domains)}

    def _with_shops(self, domains: Sequence[DomainName], *, steady_since: date | None) -> Template:
        """Return the WITH clause that begins every query.

        Offers that have not changed after `steady_since` are read cheaply, from stored figures.
        With None, every offer is worked out from its history.
        """
        names = [domain.name for domain in domains]
        shops = shops_sql(names, self._owner_ids, self.period, steady_since)
        return t"WITH shops AS MATERIALIZED ({shops})"

    def _run(self, query: Template) -> list[Any]:
        return as_named_tuples(run_sql(self.connection, query, plan_once=True).all())


def _escape_wildcards(word: str) -> str:
    """Put a backslash before each character that is special in a LIKE pattern."""
    return re.sub(r"[%_\\]", r"\\\g<0>", word)


def _read_owner_candidates(
    connection: Connection, domains: list[str], period: ReportPeriod
) -> set[tuple[str, str]]:
    """Return the domain and ID of each advertiser that may belong to that domain's owner."""
    has_many_advertisers = t"""EXISTS (
        SELECT FROM domain_advertisers
        WHERE domain = requested.domain
        OFFSET {_LARGEST_ADVERTISERS:literal}
    )"""
    advertisers_with_offers = t"""
        SELECT DISTINCT advertiser_id
        FROM offer_runs
        WHERE domain || '' = requested.domain
            AND ends_on > {period.first}
            AND first_day <= {period.last}
            AND {has_many_advertisers}  -- Otherwise the largest advertisers are all there are.
    """
    # A marketplace has thousands of these, which need not be examined again.
    known_third_parties = t"""
        SELECT unnest(strangers)
        FROM domain_summaries JOIN domains USING (domain)
        WHERE domain = requested.domain AND fetch_id = complete_fetch_id
    """
    largest_advertisers = t"""
        SELECT advertiser_id
        FROM domain_advertisers
        WHERE domain = requested.domain
        ORDER BY ads DESC
        LIMIT {_LARGEST_ADVERTISERS:literal}
    """
    select_candidates = t"""
        SELECT requested.domain, advertiser_id
        FROM unnest(CAST({domains} AS text[])) AS requested (domain)
        CROSS JOIN LATERAL (
            ({advertisers_with_offers} EXCEPT {known_third_parties}) UNION ({largest_advertisers})
        ) candidates
    """
    rows = run_sql(connection, select_candidates, plan_once=True).all()
    return {(domain, advertiser_id) for domain, advertiser_id in rows}
