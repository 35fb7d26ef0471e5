"""Query the offers that domains ("shops") advertised in a period, from `first` to `last`.

A row of `offer_runs` is a *run*: one advertiser showed one offer, say "Tents $80", for some time.

- `topic` is the offer's ID within its domain.
- It was shown from `first_day` to `last_day`, and counts as ended from `ends_on`, up to 30 days
  later. While it is still shown, `last_day` and `ends_on` are 'infinity'.
- `moves` is a JSON array of its copy changes, such as its launch or a price cut. `move_days` has
  their days, so `width_bucket(day, move_days)` is the number of changes up to that day.
- `benefit` is price, discount, trial or perk. A lower `cost` is better for the buyer.

Most of a retailer's runs are *steady*: nothing about them changed in the period. They are only
counted and sorted by stored columns, so a page's cost depends mainly on what changed. Ads and copy
changes are looked up only for the rows returned.

Two idioms only steer the planner: `domain || ''` chooses the index on that expression and rules out
others, and `OFFSET 0` keeps a subquery from being merged into the outer query.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Sequence
from datetime import date
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.ad_volume.known_until import known_until_sql
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, archive_day_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.queries.owner_advertisers import read_period_advertisers
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.verdicts.store import read_user_verdicts

_NONE_STEADY = "-infinity"
"""The value of `steady_by` with which no run counts as steady."""

_MAY_STILL_RUN_SQL = t"""(
    -- An offer that was seen to change has ended, even if that check missed other ads.
    NOT is_replaced AND ends_on > CASE
        -- Only an edit closes a run that was shown this recently.
        WHEN last_day > known_until - {ARCHIVE_LAG.days:literal} THEN checked_on
        ELSE known_until
    END
)"""
"""Whether a shop's run does not count as ended yet. Being unseen proves nothing on unknown days."""

# One row per steady run of one shop. `IS true` keeps the planner from searching a whole index for
# the advertiser.
_STEADY_SQL = t"""
SELECT *, advertiser_id = ANY(owners) IS true AS is_owners FROM offer_runs
WHERE domain || '' = name AND ends_on = 'infinity' AND steady_from <= steady_by
"""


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
        self.connection, self.period, self.viewer = connection, period, viewer
        self._domains = domains
        names = list(map(str, domains))
        candidates = _read_owner_candidates(connection, names, period.first, period.last)
        keys = {*map(tuple, candidates), *read_user_verdicts(connection, names, viewer)}
        self._owners = defaultdict[str, list[str]](list)
        days = period.first, period.last
        self.payers = read_period_advertisers(connection, keys, days, viewer, clients=clients)
        for domain, advertiser_id in self.payers:
            self._owners[domain].append(advertiser_id)

    def every(self) -> Sequence[Row[Any]]:
        """Return all offers, except those whose only news in the period is being replaced."""
        shops = self._shops_sql(self._domains, _NONE_STEADY)
        first, last = self.period.first, self.period.last
        query = t"""
            WITH shops AS MATERIALIZED ({shops})
            SELECT name AS domain, topic, advertiser_id, is_owners, has_ended,
                state, CAST(news -> 'id' AS bigint) AS event_id
            FROM shops CROSS JOIN LATERAL ({_offers_sql(first, last)}) of_shop
        """
        return self._select(query)

    def stories(self, most: int, rivals: Collection[DomainName]) -> Sequence[Row[Any]]:
        """Return up to `most` offers: major changes, then running offers, then minor changes.

        Every row also has the totals `offers`, `stories` and `of_rivals` (major changes by state).
        """
        shops = self._shops_sql(self._domains, str(self.period.day_before))
        return self._select(_top_stories_sql(shops, self.period, list(map(str, rivals)), most))

    def current(self, domains: Sequence[DomainName], most: int | None) -> Sequence[Row[Any]]:
        """Return the owners' offers on the last day: the top `most` per benefit, by ad count."""
        shops = self._shops_sql(domains, str(self.period.last))
        if most is None:
            return self._select(_ranked_offers_sql(shops, self.period, most))
        return self._select(_most_advertised_sql(shops, self.period, most))

    def with_other_offers(self, domains: Sequence[DomainName]) -> Collection[str]:
        """Return the domains for which `current` omits an offer made only by third parties."""
        shops = self._shops_sql(domains, _NONE_STEADY)
        return {row.name for row in self._select(_third_party_shops_sql(shops, self.period))}

    def best(self, domains: Sequence[DomainName], most: int) -> Sequence[Row[Any]]:
        """Return the best current offers for the buyer, up to `most` per benefit and unit."""
        shops = self._shops_sql(domains, str(self.period.last))
        return self._select(_ranked_offers_sql(shops, self.period, most))

    def find(
        self,
        domain: DomainName,
        *,
        topics: Sequence[int] | None = None,
        words: str = "",
        most: int | None = None,
    ) -> Sequence[Row[Any]]:
        """Search confirmed current offers by topic or words. Column `found` counts all matches."""
        patterns = ["%" + re.sub(r"[%_\\]", r"\\\g<0>", word) + "%" for word in words.split()]
        shops = self._shops_sql([domain], str(self.period.last))
        return self._select(
            _matching_offers_sql(shops, self.period, topics=topics, patterns=patterns, most=most)
        )

    def details(self, offers: Sequence[Row[Any]]) -> Sequence[Row[Any]]:
        """Return the days, the latest ads and the last copy change of each of these offers."""
        if not offers:
            return []
        return self._select(_details_sql(offers, self.period))

    def _select(self, query: Template) -> Sequence[Row[Any]]:
        return list(as_named_tuples(run_sql(self.connection, query, plan_once=True).all()))

    def _shops_sql(self, domains: Sequence[DomainName], steady_by: str) -> Template:
        """Return a query of the shops. Runs unchanged since the day `steady_by` count as steady."""
        names = list(map(str, domains))
        owners = [" ".join(self._owners[name]) for name in names]
        first, last = self.period.first, self.period.last
        # One row per domain (`name`) checked since the period began; the other fragments use its
        # columns. `owners` are the owner's advertiser IDs, and `all_read_on` is the last day on
        # which all ad texts were known. After Google has removed the domain's ads (`removed_on`),
        # no run counts as steady.
        return t"""
            SELECT name, string_to_array(accounts, ' ') AS owners, checked_on, known_until,
                removed_on, (SELECT all_read_on FROM phrase_rules WHERE domain = name),
                CASE WHEN removed_on IS NULL THEN least(CAST({steady_by} AS date), known_until)
                    ELSE '-infinity' END AS steady_by
            FROM unnest(CAST({names} AS text[]), CAST({owners} AS text[]))
                AS requested (name, accounts)
            CROSS JOIN LATERAL (
                SELECT checked_on, coalesce({known_until_sql(t"name")}, checked_on) AS known_until
                FROM (
                    SELECT {archive_day_sql(t"checked_at")} AS checked_on
                    FROM domains WHERE domain = name
                ) last_check
                OFFSET 0
            ) checked
            CROSS JOIN LATERAL (
                SELECT max(day) AS removed_on FROM removals WHERE domain = name AND day <= {last}
            ) removal
            WHERE checked_on >= {first}
        """


def _read_owner_candidates(
    connection: Connection, domains: list[str], first: date, last: date
) -> Sequence[Row[Any]]:
    # One row per domain (`name`) and advertiser that may belong to its owner.
    query = t"""
        SELECT name, advertiser_id FROM unnest(CAST({domains} AS text[])) AS name
        CROSS JOIN LATERAL (
            -- If the domain has more than three advertisers, all that had offers in the period.
            SELECT DISTINCT advertiser_id FROM offer_runs
            WHERE domain || '' = name AND ends_on > {first} AND first_day <= {last}
                AND EXISTS (SELECT FROM domain_advertisers WHERE domain = name OFFSET 3)
            EXCEPT
            -- Known third parties, of which a marketplace has thousands.
            SELECT unnest(strangers) FROM domain_summaries JOIN domains USING (domain)
            WHERE domain = name AND fetch_id = complete_fetch_id
            UNION
            -- The three largest advertisers, in any case.
            (
                SELECT advertiser_id FROM domain_advertisers WHERE domain = name ORDER BY ads DESC
                LIMIT 3
            )
        ) candidates
    """
    return run_sql(connection, query, plan_once=True).all()


def _changing_sql(first: date, last: date) -> Template:
    # One row per run of one shop that is not steady, with its ad count and its last copy change in
    # the period (`move`).
    return t"""
        SELECT *, advertiser_id = ANY(owners) IS true AS is_owners,
            -- started and stopped are running totals of ads for each of days, and width_bucket
            -- finds the index of a day in that array.
            started[width_bucket({last}, days)]
                - coalesce(stopped[width_bucket(least({first}, last_day), days)], 0) AS ads,
            CASE WHEN move_days[width_bucket({last}, move_days)] >= {first}
                THEN moves -> width_bucket({last}, move_days) - 1 END AS move,
            -- For some days after a removal or a change of amount (cut_off), a run still looks
            -- open. It is cut off if none of its ads has been shown since.
            cut_off IS NOT NULL AND NOT EXISTS (
                SELECT FROM offer_ads shown
                WHERE domain = name AND topic = run.topic AND advertiser_id = run.advertiser_id
                    AND last_day > cut_off AND last_day <= run.last_day AND (
                        SELECT {archive_day_sql(t"last_shown")} > cut_off FROM ads
                        WHERE domain = name AND advertiser_id = run.advertiser_id
                            AND creative_id = shown.creative_id
                    )
            ) AS is_cut_off
        FROM offer_runs run CROSS JOIN LATERAL (
            SELECT greatest(removed_on, CASE WHEN changed_on <= {last} THEN changed_on - 1 END)
                AS cut_off
        ) latest
        WHERE domain || '' = name AND ends_on > {first} AND first_day <= {last}
            AND steady_from > steady_by AND (last_day >= {first} OR {_MAY_STILL_RUN_SQL})
    """


def _offers_sql(first: date, last: date) -> Template:
    # One row per offer of one shop: its latest run, preferably the owner's, with its state and the
    # copy change or ending (`news`) that caused it. An offer whose only news is being replaced is
    # omitted.
    return t"""
        SELECT *, CASE WHEN move IS NULL THEN CASE WHEN has_ended THEN 'ended' ELSE 'running' END
                WHEN CAST(move -> 'is_change' AS boolean) THEN 'changed' ELSE 'new' END AS state,
            coalesce(move, CASE WHEN has_ended AND NOT is_cut_off THEN ending END) AS news
        FROM (
            SELECT DISTINCT ON (topic) topic, advertiser_id, first_day, is_owners, is_offer,
                is_cut_off, ending, move, ads,
                -- A run that was cut off by a change of amount, and not by a removal, is replaced
                -- too.
                is_replaced AND ends_on <= {last}
                    OR is_cut_off AND cut_off IS DISTINCT FROM removed_on AS is_replaced,
                -- Unless it was cut off or replaced, a run ends only if all ads were read up to its
                -- end.
                is_cut_off OR CASE WHEN is_replaced THEN ends_on <= {last}
                    ELSE (last_day <= {last} AND ends_on <= all_read_on) IS true END AS has_ended
            FROM ({_changing_sql(first, last)} OFFSET 0) runs
            ORDER BY topic, is_owners DESC, last_day DESC, ads DESC, advertiser_id
        ) offers
        WHERE move IS NOT NULL OR NOT is_replaced
    """


def _top_stories_sql(
    shops: Template, period: ReportPeriod, rivals: list[str], most: int
) -> Template:
    first, last = period.first, period.last
    # One row for each of the `most` top-ranked offers, with the totals of all offers.
    return t"""
        WITH shops AS MATERIALIZED ({shops}), offers AS MATERIALIZED (
            -- The offers that are not steady. is_story says that an offer may be listed, which
            -- after a cut from 80 to 60 is true only of the offer at 60.
            SELECT name AS domain, topic, advertiser_id, first_day, is_owners, has_ended, ads,
                state, news, is_offer AND NOT is_replaced AS is_story
            FROM shops CROSS JOIN LATERAL ({_offers_sql(first, last)}) of_shop
        ), steady AS MATERIALIZED (
            SELECT name AS domain, topic, advertiser_id, first_day, is_owners, last_ads, is_offer
            FROM shops CROSS JOIN LATERAL ({_STEADY_SQL} OFFSET 0) of_shop
        ), classified AS NOT MATERIALIZED (
            -- An offer is minor if a reseller made it, or its change has a minor kind or little
            -- effect.
            SELECT *, NOT is_owners OR CAST(news -> 'is_minor' AS boolean) IS true AS is_minor
            FROM offers
        )
        SELECT domain, topic, advertiser_id, is_owners, has_ended, ads,
            state, CAST(news -> 'id' AS bigint) AS event_id, is_story, counted.*, (
                -- The number of major changes by rivals, for each state.
                SELECT jsonb_object_agg(state, count) FROM (
                    SELECT state, count(*) FROM classified
                    WHERE news IS NOT NULL AND is_story AND NOT is_minor
                        AND domain = ANY(CAST({rivals} AS text[]))
                    GROUP BY state
                ) states
            ) AS of_rivals
        FROM (
            SELECT * FROM (
                SELECT * FROM classified
                UNION ALL (
                    -- Only the top steady offers can make the list. The columns are those of
                    -- classified.
                    SELECT domain, topic, advertiser_id, first_day, is_owners, false, last_ads,
                        'running', NULL, is_offer, NOT is_owners
                    FROM steady
                    ORDER BY is_offer DESC, is_owners DESC, last_ads DESC, first_day DESC, domain,
                        topic
                    LIMIT {most}
                )
            ) candidates
            -- The points of a change are its size times the fraction of ads affected.
            ORDER BY is_story DESC, is_minor, CAST(news -> 'points' AS real) DESC NULLS LAST,
                ads DESC, first_day DESC, domain, topic
            LIMIT {most}
        ) top_offers
        CROSS JOIN (
            SELECT count(*) AS offers, count(*) FILTER (WHERE is_story) AS stories
            FROM (SELECT is_story FROM offers UNION ALL SELECT is_offer FROM steady) all_offers
        ) counted
        ORDER BY is_story DESC, is_minor, CAST(news -> 'points' AS real) DESC NULLS LAST, ads DESC,
            first_day DESC, domain, topic
    """


def _current_offers_sql(first: date, last: date) -> Template:
    # One row per offer that a shop's owner makes on the last day, summed over all its accounts.
    return t"""
        SELECT topic, benefit, unit,
            (array_agg(advertiser_id ORDER BY last_day DESC, advertiser_id))[1] AS advertiser_id,
            min(cost) AS cost, bool_and(is_doubted) AS is_doubted, sum(
                started[width_bucket(least({last}, last_day), days)]
                - stopped[width_bucket(least({last}, last_day), days)]
            ) AS ads
        FROM ({_changing_sql(first, last)}) runs
        WHERE is_owners AND NOT is_cut_off AND benefit IS NOT NULL
            AND (last_day >= {last} OR {_MAY_STILL_RUN_SQL})
        GROUP BY topic, benefit, unit
        UNION ALL
        SELECT topic, benefit, unit, advertiser_id, cost, is_doubted, last_ads
        FROM ({_STEADY_SQL}) runs
        WHERE is_owners AND benefit IS NOT NULL
    """


def _third_party_shops_sql(shops: Template, period: ReportPeriod) -> Template:
    first, last = period.first, period.last
    # The shops with a current offer that only third-party advertisers make, whose ads are not
    # shown.
    return t"""
        WITH shops AS MATERIALIZED ({shops})
        SELECT name FROM shops
        WHERE CASE WHEN EXISTS (
            SELECT FROM domain_advertisers WHERE domain = name AND advertiser_id <> ALL(owners)
        ) THEN EXISTS (
            SELECT FROM offer_runs run
            WHERE domain || '' = name AND ends_on > {first} AND first_day <= {last}
                AND (last_day >= {last} OR {_MAY_STILL_RUN_SQL}) AND benefit IS NOT NULL
                AND advertiser_id <> ALL(owners) AND NOT EXISTS (
                    SELECT FROM offer_runs
                    WHERE domain = name AND topic = run.topic
                        AND advertiser_id = ANY(owners) IS true
                        AND first_day <= {last} AND (last_day >= {last} OR {_MAY_STILL_RUN_SQL})
                    OFFSET 0
                )
        ) END
    """


def _ranked_offers_sql(shops: Template, period: ReportPeriod, most: int | None) -> Template:
    first, last = period.first, period.last
    # One row per current offer. `rank` orders by value within a benefit and unit; `alike` counts
    # the shop's offers with the same benefit.
    return t"""
        WITH shops AS MATERIALIZED ({shops})
        SELECT name AS domain, true AS is_owners, false AS has_ended, 'running' AS state,
            NULL AS event_id, ranked.*
        FROM shops CROSS JOIN LATERAL (
            SELECT *, count(*) OVER (PARTITION BY is_doubted, benefit) AS alike,
                row_number() OVER (PARTITION BY is_doubted, benefit, unit
                    ORDER BY cost, ads DESC, topic)
                    AS rank
            FROM ({_current_offers_sql(first, last)}) running
        ) ranked
        WHERE (rank > CAST({most} AS integer)) IS NOT true -- A null limit keeps all rows.
        ORDER BY ads DESC, cost, topic
    """


def _most_advertised_sql(shops: Template, period: ReportPeriod, most: int) -> Template:
    first, last = period.first, period.last
    # The columns of `_ranked_offers_sql`, but only for the `most` offers of each benefit that have
    # the most ads.
    return t"""
        WITH shops AS MATERIALIZED ({shops})
        SELECT name AS domain, true AS is_owners, false AS has_ended, 'running' AS state,
            NULL AS event_id, ranked.*
        FROM shops CROSS JOIN LATERAL (
            WITH running AS MATERIALIZED ({_current_offers_sql(first, last)})
            SELECT top.*, alike, (
                -- The rank is counted for these few offers only, as the number that sort no later.
                SELECT count(*) FILTER (
                    WHERE (is_doubted, benefit, unit) = (top.is_doubted, top.benefit, top.unit)
                )
                FROM running
                WHERE (coalesce(cost, 'infinity'), -ads, topic)
                    <= (coalesce(top.cost, 'infinity'), -top.ads, top.topic)
            ) AS rank
            FROM (
                SELECT is_doubted, benefit, count(*) AS alike FROM running
                GROUP BY is_doubted, benefit
            ) kinds
            CROSS JOIN LATERAL (
                SELECT * FROM running
                WHERE is_doubted = kinds.is_doubted AND benefit = kinds.benefit
                ORDER BY ads DESC, cost, topic LIMIT {most}
            ) top
        ) ranked
        ORDER BY ads DESC, cost, topic
    """


def _matching_offers_sql(
    shops: Template,
    period: ReportPeriod,
    *,
    topics: Sequence[int] | None,
    patterns: list[str],
    most: int | None,
) -> Template:
    first, last = period.first, period.last
    # One row per matching offer. Words are matched in each phrase and the headline quoted with it.
    return t"""
        WITH shops AS MATERIALIZED ({shops})
        SELECT name AS domain, true AS is_owners, false AS has_ended, 'running' AS state,
            NULL AS event_id, ranked.*, count(*) OVER () AS found
        FROM shops CROSS JOIN LATERAL (
            SELECT *, count(*) OVER (PARTITION BY benefit) AS alike,
                row_number() OVER (PARTITION BY benefit, unit ORDER BY cost, ads DESC, topic)
                    AS rank
            FROM ({_current_offers_sql(first, last)}) running WHERE NOT is_doubted
        ) ranked
        WHERE (topic = ANY(CAST({topics} AS integer[]))) IS NOT false -- Null means any topic.
            AND (CAST({patterns} AS text[]) = '{{}}' OR EXISTS (
                SELECT FROM offer_ads shown
                JOIN phrases phrase ON (phrase.domain, phrase.id) = (shown.domain, shown.phrase_id)
                WHERE shown.domain = name AND shown.topic = ranked.topic
                    AND concat_ws(' ', phrase.text, (
                    SELECT text FROM phrases WHERE domain = phrase.domain AND id = phrase.name_id
                )) ILIKE ALL (CAST({patterns} AS text[]))
            ))
        ORDER BY ads DESC, cost, topic LIMIT {most}
    """


def _details_sql(offers: Sequence[Row[Any]], period: ReportPeriod) -> Template:
    domains = [offer.domain for offer in offers]
    topics = [offer.topic for offer in offers]
    payers = [offer.advertiser_id for offer in offers]
    events = [offer.event_id for offer in offers]
    first, last = period.first, period.last
    # One row per requested offer, in the given order: its days, ad count, latest ads and copy
    # change.
    return t"""
        SELECT nullif(run.first_day, '-infinity') AS first_day, nullif(since, '-infinity') AS since,
            shown.*, event.*,
            coalesce(nullif(run.last_day, 'infinity'), seen_on, (
                SELECT coalesce({known_until_sql(t"name")}, {archive_day_sql(t"checked_at")})
                FROM domains WHERE domain = name
            )) AS last_day, (
                -- The ads that made the offer in the period, from any advertiser.
                SELECT sum(
                    started[width_bucket({last}, days)]
                    - coalesce(stopped[width_bucket(least({first}, last_day), days)], 0)
                )
                FROM offer_runs
                WHERE domain = name AND topic = offer_topic AND first_day <= {last}
                    AND last_day >= least({first}, run.last_day)
            ) - (
                -- Runs count an ad twice if it dropped the offer and resumed it (previous_day).
                SELECT count(*) FROM offer_ads
                WHERE topic = offer_topic AND domain || '' = name AND previous_day >= {first}
                    AND first_day <= {last}
            ) AS ads
        FROM unnest(
            CAST({domains} AS text[]), CAST({topics} AS integer[]), CAST({payers} AS text[]),
            CAST({events} AS bigint[])
        ) WITH ORDINALITY AS requested (name, offer_topic, advertiser, event_id, place)
        CROSS JOIN LATERAL (
            -- The latest run of the offer.
            SELECT first_day, last_day, move_days, moves FROM offer_runs
            WHERE domain = name AND topic = offer_topic AND advertiser_id = advertiser
                AND first_day <= {last}
            ORDER BY first_day DESC LIMIT 1
        ) run
        CROSS JOIN LATERAL (
            -- Its start, extended back across short gaps reported as neither an end nor a
            -- replacement.
            SELECT max(first_day) AS since FROM (
                SELECT first_day,
                    lag(CASE WHEN ending IS NULL AND NOT is_replaced THEN last_day END)
                    OVER (ORDER BY first_day) AS paused_on
                FROM offer_runs
                WHERE domain = name AND topic = offer_topic AND advertiser_id = advertiser
                    AND first_day <= {last}
            ) runs
            WHERE (first_day <= paused_on + {ACTIVE_PERIOD.days:literal}) IS NOT true
        ) began
        CROSS JOIN LATERAL (
            -- Parallel arrays about its 16 latest ads.
            SELECT array_agg(phrase_id) AS phrase_ids, array_agg(creative_id) AS creative_ids,
                array_agg(last_day >= least({last}, run.last_day)) AS are_shown,
                array_agg(greatest(first_day, since, '0001-01-01')) AS first_days,
                max((
                    SELECT greatest(latest.first_day, {archive_day_sql(t"last_shown")}) FROM ads
                    WHERE domain = name AND advertiser_id = advertiser
                        AND creative_id = latest.creative_id AND latest.last_day = 'infinity'
                )) AS seen_on
            FROM (
                SELECT * FROM offer_ads
                WHERE domain = name AND topic = offer_topic AND advertiser_id = advertiser
                    AND last_day <= run.last_day AND first_day <= {last}
                ORDER BY last_day DESC, creative_id DESC LIMIT 16
            ) latest
        ) shown
        LEFT JOIN LATERAL (
            -- The requested copy change, or else the last one of the run.
            SELECT day, is_doubted, creative_ids[1] AS creative_id, CAST(move AS text) AS move
            FROM events
            WHERE id = coalesce(
                event_id, CAST(moves -> nullif(width_bucket({last}, move_days), 0) - 1 -> 'id'
                    AS bigint)
            ) AND NOT is_withdrawn
            OFFSET 0
        ) event ON true
        ORDER BY place
    """
