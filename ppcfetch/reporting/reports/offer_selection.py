"""Select, count, rank and cut the stored runs of offers, for a period and a viewer.

An offer of a domain gets one row. That is its latest run in the period, by one of the owner's
accounts if any has one. Only the rows that are returned look up their ads and their move.

Most of a retailer's runs are steady: nothing about them has changed in the period. Those are only
counted and sorted by their stored columns, so that a page costs little more than what has changed.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Sequence
from typing import Any

from sqlalchemy import Connection, Row, TextClause

from ppcfetch.days import ACTIVE, archive_day_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.reporting.reports.period import DAY, Period
from ppcfetch.tracking.news.reading.shown_payers import read_payers_of_period
from ppcfetch.verdicts.store import read_said

# The accounts that the evidence may prove to be the owner's. A marketplace has thousands of payers,
# and the evidence on those that its summary calls strangers need not be read again.
_PAYERS = planned_once("""
SELECT name, advertiser_id FROM unnest(CAST(:domains AS text[])) AS name
CROSS JOIN LATERAL (
    SELECT DISTINCT advertiser_id FROM offer_runs
    WHERE domain || '' = name AND ends_on > :first AND first_day <= :last
        AND EXISTS (SELECT FROM domain_advertisers WHERE domain = name OFFSET 3)
    EXCEPT
    SELECT unnest(strangers) FROM domain_summaries JOIN domains USING (domain)
    WHERE domain = name AND fetch_id = complete_fetch_id
    UNION
    (SELECT advertiser_id FROM domain_advertisers WHERE domain = name ORDER BY ads DESC LIMIT 3)
) paying
""")

_SHOPS = f"""
SELECT name, string_to_array(accounts, ' ') AS owners, checked_on, removed_on,
    (SELECT all_read_on FROM phrase_rules WHERE domain = name),
    CASE WHEN removed_on IS NULL THEN least(CAST(:steady_by AS date), checked_on)
        ELSE '-infinity' END AS steady_by
FROM unnest(CAST(:domains AS text[]), CAST(:owners AS text[])) AS asked (name, accounts)
CROSS JOIN LATERAL (
    SELECT {archive_day_sql("checked_at")} AS checked_on FROM domains WHERE domain = name OFFSET 0
) checked
CROSS JOIN LATERAL (
    SELECT max(day) AS removed_on FROM removals WHERE domain = name AND day <= :last
) removal
WHERE checked_on >= :first
"""

# `IS true` keeps the planner from searching a whole index for the advertiser.
_STEADY_RUNS = """
SELECT *, advertiser_id = ANY(owners) IS true AS is_owners FROM offer_runs
WHERE domain || '' = name AND ends_on = 'infinity' AND steady_from <= steady_by
"""

# The other runs of one shop. `width_bucket` finds a day's place in a sorted array. For some
# days after a takedown or a change, only the ads tell whether a run was shown since.
_RUNS = f"""
SELECT *, advertiser_id = ANY(owners) IS true AS is_owners,
    started[width_bucket(:last, days)]
        - coalesce(stopped[width_bucket(least(:first, last_day), days)], 0) AS ads,
    CASE WHEN move_days[width_bucket(:last, move_days)] >= :first
        THEN moves -> width_bucket(:last, move_days) - 1 END AS move,
    cut_off IS NOT NULL AND NOT EXISTS (
        SELECT FROM offer_ads shown
        WHERE domain = name AND topic = run.topic AND advertiser_id = run.advertiser_id
            AND last_day > cut_off AND last_day <= run.last_day AND (
                SELECT {archive_day_sql("last_shown")} > cut_off FROM ads
                WHERE domain = name AND advertiser_id = run.advertiser_id
                    AND creative_id = shown.creative_id
            )
    ) AS is_cut_off
FROM offer_runs run CROSS JOIN LATERAL (
    SELECT greatest(removed_on, CASE WHEN changed_on <= :last THEN changed_on - 1 END) AS cut_off
) latest
WHERE domain || '' = name AND ends_on > :first AND first_day <= :last AND steady_from > steady_by
    AND (last_day >= :first OR ends_on > checked_on)
"""

# The offers of one shop, each with its state and with the move that gives it that state.
_OFFERS = f"""
SELECT *, CASE WHEN move IS NULL THEN CASE WHEN has_ended THEN 'ended' ELSE 'running' END
        WHEN CAST(move -> 'is_change' AS boolean) THEN 'changed' ELSE 'new' END AS state,
    coalesce(move, CASE WHEN has_ended AND NOT is_cut_off THEN ending END) AS told
FROM (
    SELECT DISTINCT ON (topic) topic, advertiser_id, first_day, is_owners, is_offer, is_cut_off,
        ending, move, ads,
        is_replaced AND ends_on <= :last OR is_cut_off AND cut_off IS DISTINCT FROM removed_on
            AS is_replaced,
        is_cut_off OR CASE WHEN is_replaced THEN ends_on <= :last
            ELSE (last_day <= :last AND ends_on <= all_read_on) IS true END AS has_ended
    FROM ({_RUNS} OFFSET 0) runs
    ORDER BY topic, is_owners DESC, last_day DESC, ads DESC, advertiser_id
) offers
WHERE move IS NOT NULL OR NOT is_replaced
"""

# A replaced offer is a step in the story of the offer that followed it. A move is minor as in
# `news.rows.ranking`: by its kind, as a reseller's, or by its reach.
_STORIES = planned_once(f"""
WITH shops AS MATERIALIZED ({_SHOPS}), offers AS MATERIALIZED (
    SELECT name AS domain, topic, advertiser_id, first_day, is_owners, has_ended, ads,
        state, told, is_offer AND NOT is_replaced AS is_story
    FROM shops CROSS JOIN LATERAL ({_OFFERS}) own
), steady AS MATERIALIZED (
    SELECT name AS domain, topic, advertiser_id, first_day, is_owners, last_ads, is_offer
    FROM shops CROSS JOIN LATERAL ({_STEADY_RUNS} OFFSET 0) own
), weighed AS NOT MATERIALIZED (
    SELECT *, NOT is_owners OR CAST(told -> 'is_minor' AS boolean) IS true AS is_minor
    FROM offers
)
SELECT domain, topic, advertiser_id, is_owners, has_ended, ads,
    state, CAST(told -> 'id' AS bigint) AS event_id, is_story, counted.*, (
        SELECT jsonb_object_agg(state, count) FROM (
            SELECT state, count(*) FROM weighed
            WHERE told IS NOT NULL AND is_story AND NOT is_minor
                AND domain = ANY(CAST(:rivals AS text[]))
            GROUP BY state
        ) states
    ) AS of_rivals
FROM (
    SELECT * FROM (
        SELECT * FROM weighed
        UNION ALL (
            SELECT domain, topic, advertiser_id, first_day, is_owners, false, last_ads, 'running',
                NULL, is_offer, NOT is_owners
            FROM steady
            ORDER BY is_offer DESC, is_owners DESC, last_ads DESC, first_day DESC, domain, topic
            LIMIT :most
        )
    ) candidates
    ORDER BY is_story DESC, is_minor, CAST(told -> 'points' AS real) DESC NULLS LAST, ads DESC,
        first_day DESC, domain, topic
    LIMIT :most
) first
CROSS JOIN (
    SELECT count(*) AS offers, count(*) FILTER (WHERE is_story) AS stories
    FROM (SELECT is_story FROM offers UNION ALL SELECT is_offer FROM steady) every
) counted
ORDER BY is_story DESC, is_minor, CAST(told -> 'points' AS real) DESC NULLS LAST, ads DESC,
    first_day DESC, domain, topic
""")

_EVERY = planned_once(f"""
WITH shops AS MATERIALIZED ({_SHOPS})
SELECT name AS domain, topic, advertiser_id, is_owners, has_ended,
    state, CAST(told -> 'id' AS bigint) AS event_id
FROM shops CROSS JOIN LATERAL ({_OFFERS}) own
""")

# What the owner of one shop offers on the last day, in all its accounts together.
_RUNNING = f"""
SELECT topic, benefit, unit,
    (array_agg(advertiser_id ORDER BY last_day DESC, advertiser_id))[1] AS advertiser_id,
    min(cost) AS cost, bool_and(is_doubted) AS is_doubted, sum(
        started[width_bucket(least(:last, last_day), days)]
        - stopped[width_bucket(least(:last, last_day), days)]
    ) AS ads
FROM ({_RUNS}) runs
WHERE is_owners AND NOT is_cut_off AND benefit IS NOT NULL
    AND (last_day >= :last OR ends_on > checked_on)
GROUP BY topic, benefit, unit
UNION ALL
SELECT topic, benefit, unit, advertiser_id, cost, is_doubted, last_ads FROM ({_STEADY_RUNS}) runs
WHERE is_owners AND benefit IS NOT NULL
"""

# The shops with a current offer that only accounts make whose ads are not shown.
_WITH_OTHERS = planned_once(f"""
WITH shops AS MATERIALIZED ({_SHOPS})
SELECT name FROM shops
WHERE CASE WHEN EXISTS (
    SELECT FROM domain_advertisers WHERE domain = name AND advertiser_id <> ALL(owners)
) THEN EXISTS (
    SELECT FROM offer_runs run
    WHERE domain || '' = name AND ends_on > :first AND first_day <= :last
        AND (last_day >= :last OR ends_on > checked_on) AND benefit IS NOT NULL
        AND advertiser_id <> ALL(owners) AND NOT EXISTS (
            SELECT FROM offer_runs
            WHERE domain = name AND topic = run.topic AND advertiser_id = ANY(owners) IS true
                AND first_day <= :last AND (last_day >= :last OR ends_on > checked_on)
            OFFSET 0
        )
) END
""")

# `rank` is by value among the same benefit and unit. `alike` counts the same benefit.
_ALL_CURRENT = planned_once(f"""
WITH shops AS MATERIALIZED ({_SHOPS})
SELECT name AS domain, true AS is_owners, false AS has_ended, 'running' AS state, NULL AS event_id,
    ranked.*
FROM shops CROSS JOIN LATERAL (
    SELECT *, count(*) OVER (PARTITION BY is_doubted, benefit) AS alike,
        row_number() OVER (PARTITION BY is_doubted, benefit, unit ORDER BY cost, ads DESC, topic)
            AS rank
    FROM ({_RUNNING}) running
) ranked
WHERE (rank > CAST(:most AS integer)) IS NOT true
ORDER BY ads DESC, cost, topic
""")

_FIRST_CURRENT = planned_once(f"""
WITH shops AS MATERIALIZED ({_SHOPS})
SELECT name AS domain, true AS is_owners, false AS has_ended, 'running' AS state, NULL AS event_id,
    ranked.*
FROM shops CROSS JOIN LATERAL (
    WITH running AS MATERIALIZED ({_RUNNING})
    SELECT first.*, alike, (
        SELECT count(*) FILTER (
            WHERE (is_doubted, benefit, unit) = (first.is_doubted, first.benefit, first.unit)
        )
        FROM running
        WHERE (coalesce(cost, 'infinity'), -ads, topic)
            <= (coalesce(first.cost, 'infinity'), -first.ads, first.topic)
    ) AS rank
    FROM (
        SELECT is_doubted, benefit, count(*) AS alike FROM running GROUP BY is_doubted, benefit
    ) kinds
    CROSS JOIN LATERAL (
        SELECT * FROM running WHERE is_doubted = kinds.is_doubted AND benefit = kinds.benefit
        ORDER BY ads DESC, cost, topic LIMIT :most
    ) first
) ranked
ORDER BY ads DESC, cost, topic
""")

# An offer has a word if one of its phrases has it, or the headline that is quoted with that phrase.
_FOUND = planned_once(f"""
WITH shops AS MATERIALIZED ({_SHOPS})
SELECT name AS domain, true AS is_owners, false AS has_ended, 'running' AS state, NULL AS event_id,
    ranked.*, count(*) OVER () AS found
FROM shops CROSS JOIN LATERAL (
    SELECT *, count(*) OVER (PARTITION BY benefit) AS alike,
        row_number() OVER (PARTITION BY benefit, unit ORDER BY cost, ads DESC, topic) AS rank
    FROM ({_RUNNING}) running WHERE NOT is_doubted
) ranked
WHERE (topic = ANY(CAST(:topics AS integer[]))) IS NOT false
    AND (CAST(:patterns AS text[]) = '{{}}' OR EXISTS (
        SELECT FROM offer_ads shown
        JOIN phrases said ON (said.domain, said.id) = (shown.domain, shown.phrase_id)
        WHERE shown.domain = name AND shown.topic = ranked.topic AND concat_ws(' ', said.text, (
            SELECT text FROM phrases WHERE domain = said.domain AND id = said.name_id
        )) ILIKE ALL (CAST(:patterns AS text[]))
    ))
ORDER BY ads DESC, cost, topic LIMIT :most
""")

# The runs count an ad again if it dropped the offer and took it up later, which is subtracted here.
# `since` goes back over the gaps that the news has told as neither an end nor a launch.
_DETAILS = planned_once(f"""
SELECT nullif(run.first_day, '-infinity') AS first_day, nullif(since, '-infinity') AS since,
    shown.*, event.*,
    coalesce(nullif(run.last_day, 'infinity'), seen_on, (
        SELECT {archive_day_sql("checked_at")} FROM domains WHERE domain = name
    )) AS last_day, (
        SELECT sum(
            started[width_bucket(:last, days)]
            - coalesce(stopped[width_bucket(least(:first, last_day), days)], 0)
        )
        FROM offer_runs
        WHERE domain = name AND topic = number AND first_day <= :last
            AND last_day >= least(:first, run.last_day)
    ) - (
        SELECT count(*) FROM offer_ads
        WHERE topic = number AND domain || '' = name AND previous_day >= :first
            AND first_day <= :last
    ) AS ads
FROM unnest(
    CAST(:domains AS text[]), CAST(:topics AS integer[]), CAST(:payers AS text[]),
    CAST(:events AS bigint[])
) WITH ORDINALITY AS asked (name, number, payer, event_id, place)
CROSS JOIN LATERAL (
    SELECT first_day, last_day, move_days, moves FROM offer_runs
    WHERE domain = name AND topic = number AND advertiser_id = payer AND first_day <= :last
    ORDER BY first_day DESC LIMIT 1
) run
CROSS JOIN LATERAL (
    SELECT max(first_day) AS since FROM (
        SELECT first_day, lag(CASE WHEN ending IS NULL AND NOT is_replaced THEN last_day END)
            OVER (ORDER BY first_day) AS paused_on
        FROM offer_runs
        WHERE domain = name AND topic = number AND advertiser_id = payer AND first_day <= :last
    ) runs
    WHERE (first_day <= paused_on + {ACTIVE.days}) IS NOT true
) began
CROSS JOIN LATERAL (
    SELECT array_agg(phrase_id) AS phrase_ids, array_agg(creative_id) AS creative_ids,
        array_agg(last_day >= least(:last, run.last_day)) AS are_shown,
        array_agg(greatest(first_day, since, '0001-01-01')) AS first_days,
        max((
            SELECT greatest(latest.first_day, {archive_day_sql("last_shown")}) FROM ads
            WHERE domain = name AND advertiser_id = payer AND creative_id = latest.creative_id
                AND latest.last_day = 'infinity'
        )) AS seen_on
    FROM (
        SELECT * FROM offer_ads
        WHERE domain = name AND topic = number AND advertiser_id = payer
            AND last_day <= run.last_day AND first_day <= :last
        ORDER BY last_day DESC, creative_id DESC LIMIT 16
    ) latest
) shown
LEFT JOIN LATERAL (
    SELECT day, is_doubted, creative_ids[1] AS creative_id, CAST(move AS text) AS move
    FROM events
    WHERE id = coalesce(
        event_id, CAST(moves -> nullif(width_bucket(:last, move_days), 0) - 1 -> 'id' AS bigint)
    ) AND NOT is_withdrawn
    OFFSET 0
) event ON true
ORDER BY place
""")


class OfferSelection:
    """The offers that some domains ran in a period, with the owners that a viewer knows."""

    def __init__(
        self,
        connection: Connection,
        domains: Sequence[DomainName],
        period: Period,
        viewer: int | None,
        *,
        clients: Collection[DomainName] | None = None,
    ) -> None:
        self.connection, self.period, self.viewer = connection, period, viewer
        self._domains, self._days = domains, {"first": period.first, "last": period.last}
        names = list(map(str, domains))
        payers = connection.execute(_PAYERS, {"domains": names, **self._days})
        keys = {*map(tuple, payers), *read_said(connection, names, viewer)}
        self._owners = defaultdict[str, list[str]](list)
        days = period.first, period.last
        self.payers = read_payers_of_period(connection, keys, days, viewer, clients=clients)
        for domain, payer in self.payers:
            self._owners[domain].append(payer)

    def every(self) -> Sequence[Row[Any]]:
        """Return all offers, but none that was only replaced in the period."""
        return self._select(_EVERY, self._domains, "-infinity")

    def stories(self, most: int, rivals: Collection[DomainName]) -> Sequence[Row[Any]]:
        """Return major moves, running offers and then minor moves. Each row has the counts too."""
        before, names = self.period.first - DAY, list(map(str, rivals))
        return self._select(_STORIES, self._domains, str(before), most=most, rivals=names)

    def current(self, domains: Sequence[DomainName], most: int | None) -> Sequence[Row[Any]]:
        """Return what owners offer on the last day: of each benefit, so many in the most ads."""
        statement = _ALL_CURRENT if most is None else _FIRST_CURRENT
        return self._select(statement, domains, str(self.period.last), most=most)

    def with_other_offers(self, domains: Sequence[DomainName]) -> Collection[str]:
        """Return the domains of which `current` leaves out an offer because of who pays for it."""
        return {row.name for row in self._select(_WITH_OTHERS, domains, "-infinity")}

    def best(self, domains: Sequence[DomainName], most: int) -> Sequence[Row[Any]]:
        """Return so many of the best `current` offers for the buyer, of each benefit and unit."""
        return self._select(_ALL_CURRENT, domains, str(self.period.last), most=most)

    def find(
        self,
        domain: DomainName,
        *,
        topics: Sequence[int] | None = None,
        words: str = "",
        most: int | None = None,
    ) -> Sequence[Row[Any]]:
        """Return the confirmed `current` offers with some topics or words. `found` counts all."""
        patterns = ["%" + re.sub(r"[%_\\]", r"\\\g<0>", word) + "%" for word in words.split()]
        last = str(self.period.last)
        return self._select(_FOUND, [domain], last, topics=topics, patterns=patterns, most=most)

    def details(self, offers: Sequence[Row[Any]]) -> Sequence[Row[Any]]:
        """Return the days, the latest ads and the last move of each of these offers."""
        values = {
            "domains": [one.domain for one in offers],
            "topics": [one.topic for one in offers],
            "payers": [one.advertiser_id for one in offers],
            "events": [one.event_id for one in offers],
        }
        found = self.connection.execute(_DETAILS, values | self._days).all() if offers else ()
        return list(as_named_tuples(found))

    def _select(
        self, statement: TextClause, domains: Sequence[DomainName], steady_by: str, **more: object
    ) -> Sequence[Row[Any]]:
        names = list(map(str, domains))
        shops = {"domains": names, "owners": [" ".join(self._owners[one]) for one in names]}
        found = self.connection.execute(
            statement, {**shops, **self._days, **more, "steady_by": steady_by}
        )
        return list(as_named_tuples(found.all()))
