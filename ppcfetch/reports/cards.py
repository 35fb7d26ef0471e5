"""Choose the sample ads ("cards") shown for a domain in a period: newest and longest-running.

`facts.with_newest_ads` calls `read_candidates`, drops the ads that a report's author has excluded,
and passes the remainder to `choose_cards`.
"""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from itertools import chain
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.read_ads import format_codes
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import group_into_cards, headline_key
from ppcfetch.days import ARCHIVE_LAG, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.rows import as_named_tuples
from ppcfetch.news.queries.owner_advertisers import read_period_advertisers
from ppcfetch.news.queries.selection import read_ads_by_key
from ppcfetch.reports.period import ReportPeriod

_MAX_CARDS = 3
"""A domain gets up to this many cards. A report adds its longest-running ad."""
_MAX_CANDIDATES = 10
"""This many distinct new ads per domain are fully loaded, to choose the cards from."""
_NEWEST_LIMIT = 100
"""The candidates come from this many of the newest ads of each format."""
_OLDEST_LIMIT = 1_000
"""A large domain's longest-running ad is sought among this many oldest ads per format."""
_MAX_SCANNED = 5_000
"""A domain with up to this many stored ads is searched completely."""

# The newest ad for each advertiser and distinct text or picture (`content`), among the `:looked_at`
# newest of each format. `is_read` says whether the ad's content has been downloaded. Here and
# below, `OFFSET 0` makes the planner look up each ad by key.
_SELECT_NEWEST_ADS = text("""
SELECT requested.domain, distinct_ads.*
FROM unnest(CAST(:domains AS text[])) AS requested (domain)
CROSS JOIN LATERAL (
    SELECT DISTINCT ON (advertiser_id, content) advertiser_id, creative_id, first_shown,
        content IS NOT NULL AS is_read
    FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        SELECT advertiser_id, creative_id, first_shown, last_shown FROM ads
        WHERE domain = requested.domain AND format = wanted.format AND first_shown < :end
        ORDER BY first_shown DESC NULLS LAST LIMIT :looked_at
    ) newest
    LEFT JOIN LATERAL (
        SELECT coalesce(headline, wording, encode(picture, 'hex')) AS content FROM ad_content
        WHERE domain = requested.domain AND advertiser_id = newest.advertiser_id
            AND creative_id = newest.creative_id
        OFFSET 0
    ) downloaded ON true
    WHERE last_shown >= :start
    ORDER BY advertiser_id, content, first_shown DESC, creative_id
) distinct_ads
ORDER BY first_shown DESC, creative_id
""")

# One row per sampled ad, the longest-running first. No index covers both of an ad's dates, so this
# samples the oldest ads (`is_early`) and, in case those have all ended, the most recently shown.
# The constant limit keeps the planner from sorting all ads of a large domain.
_SELECT_LONGEST_RUNNING_ADS = text(f"""
SELECT requested.domain, advertiser_id, creative_id, is_early, EXISTS (
    SELECT FROM ad_content
    WHERE domain = requested.domain AND advertiser_id = found.advertiser_id
        AND creative_id = found.creative_id AND num_nonnulls(headline, wording, picture) > 0
    OFFSET 0
) AS is_read
FROM unnest(CAST(:domains AS text[])) AS requested (domain)
CROSS JOIN unnest(CAST(:formats AS smallint[])) AS wanted (format)
CROSS JOIN LATERAL (
    SELECT * FROM (
        (
            SELECT *, true AS is_early FROM (
                SELECT advertiser_id, creative_id, first_shown, last_shown FROM ads
                WHERE domain = requested.domain AND format = wanted.format AND first_shown < :end
                ORDER BY first_shown NULLS FIRST LIMIT {_MAX_SCANNED}
            ) earliest
            LIMIT (
                SELECT CASE WHEN domains.ads > {_MAX_SCANNED} THEN {_OLDEST_LIMIT} END FROM domains
                WHERE domain = requested.domain
            )
        ) UNION ALL (
            SELECT advertiser_id, creative_id, first_shown, last_shown, false FROM ads
            WHERE domain = requested.domain AND format = wanted.format AND last_shown >= :start
            ORDER BY last_shown DESC NULLS LAST LIMIT :looked_at
        )
    ) sample
    WHERE last_shown >= :start AND first_shown < :end LIMIT :looked_at
) found
ORDER BY date_part('day', least(last_shown, :end) - first_shown) DESC, is_read DESC, is_early DESC,
    creative_id
""")


@dataclass(frozen=True, slots=True)
class Candidates:
    """Ads that a domain ran in a period, from the accounts that advertise for its owner."""

    newest: Sequence[StoredAd]
    lasting: Sequence[StoredAd]
    """The ads that had run longest by the period's end."""
    longest_id: str
    """The creative ID of the longest-running ad; empty if the sample cannot prove which it is."""
    payers: Mapping[str, str]
    """The names to print beside the ads, by advertiser ID."""


def read_candidates(
    connection: Connection,
    domains: Sequence[DomainName],
    period: ReportPeriod,
    viewer: int | None,
    *,
    clients: Collection[DomainName] | None,
    with_longest: bool,
) -> Mapping[DomainName, Candidates]:
    """Return the ads from which each domain's cards are chosen.

    `viewer` is the user whose classification of advertisers applies. For the domains in `clients`,
    a new advertiser's ads count only once it has been classified.
    """
    parameters = {
        "domains": list(map(str, domains)),
        "formats": format_codes(None),
        "start": period.start,
        "end": start_of(period.after),
        "looked_at": _NEWEST_LIMIT,
    }
    newest_rows = as_named_tuples(connection.execute(_SELECT_NEWEST_ADS, parameters).all())
    by_start = [row for row in newest_rows if row.is_read or with_longest]
    by_duration: Sequence[Row[Any]] = ()
    if with_longest:
        by_duration = connection.execute(_SELECT_LONGEST_RUNNING_ADS, parameters).all()
    # Keep only the ads of accounts that advertise for the domain's owner.
    accounts = {(row.domain, row.advertiser_id) for row in (*by_start, *by_duration)}
    days = period.first, period.last
    advertisers = read_period_advertisers(connection, accounts, days, viewer, clients=clients)
    by_start = [row for row in by_start if (row.domain, row.advertiser_id) in advertisers]
    by_duration = [row for row in by_duration if (row.domain, row.advertiser_id) in advertisers]
    # A domain's top row is certain to be its longest-running ad only if it is among the oldest.
    longest_ids: dict[str, str] = {}
    for row in by_duration:
        longest_ids.setdefault(row.domain, row.creative_id if row.is_early else "")
    newest = _first_keys(by_start, 1)  # Fallback for domains without any ad content.
    newest |= _first_keys((row for row in by_start if row.is_read), _MAX_CANDIDATES)
    lasting = _first_keys(by_duration, _MAX_CARDS)
    ads_by_key = read_ads_by_key(connection, set(chain(*newest.values(), *lasting.values())))
    return {
        domain: Candidates(
            newest=[ads_by_key[key] for key in newest.get(domain.name, ())],
            lasting=[ads_by_key[key] for key in lasting.get(domain.name, ())],
            longest_id=longest_ids.get(domain.name, ""),
            payers={
                advertiser_id: name
                for (advertised, advertiser_id), name in advertisers.items()
                if advertised == domain.name
            },
        )
        for domain in domains
    }


def _first_keys(rows: Iterable[Row[Any]], limit: int) -> dict[str, list[tuple[str, str, str]]]:
    """Return (domain, advertiser ID, creative ID) for the first `limit` ads of each domain."""
    keys_by_domain: dict[str, list[tuple[str, str, str]]] = {}
    for row in rows:
        key = row.domain, row.advertiser_id, row.creative_id
        keys = keys_by_domain.setdefault(row.domain, [])
        if len(keys) < limit and key not in keys:
            keys.append(key)
    return keys_by_domain


def choose_cards(
    featured: Sequence[StoredAd], newest: Sequence[StoredAd], lasting: Sequence[StoredAd], day: date
) -> Sequence[StoredAd]:
    """Pick a domain's cards: `featured` ads, then the newest, then the longest-running ad.

    Newest ads that ended before `day` may show an old price, so are used only if none still runs.
    """
    since = start_of(day - ARCHIVE_LAG)
    running = [stored for stored in newest if (stored.ad.last_shown or since) >= since]
    latest = _distinct(running or newest)
    # Featured ads come first, but leave one slot for the newest ad.
    leading = _distinct([*featured[: _MAX_CARDS - 1], *latest[:1], *featured])[:_MAX_CARDS]
    fillers = [stored for stored in _distinct([*leading, *latest]) if stored not in leading]
    cards = [*leading, *fillers][:_MAX_CARDS]
    if not lasting or lasting[0] in cards:
        return cards
    # The longest-running ad replaces any card that duplicates it, except a featured ad.
    longest = lasting[0]
    others = [card for card in cards if card in featured or not _is_duplicate(card, longest)]
    return [*others, longest]


def _is_duplicate(card: StoredAd, other: StoredAd) -> bool:
    return has_visible_content(card) and len(_distinct([card, other])) == 1


def has_visible_content(stored: StoredAd) -> bool:
    """Return whether an ad has a picture or words to show."""
    words = stored.content.words
    return bool(stored.content.picture or words.headline or words.description)


def _distinct(ads: Sequence[StoredAd]) -> Sequence[StoredAd]:
    """Deduplicate ads by headline or similar picture, keeping the first of each group.

    For variety, "Oak - Boots" moves back if "Oak - Tents" came before. Headlines with a raw
    placeholder, such as {City}, go last.
    """
    by_headline: dict[object, StoredAd] = {}
    ranks = {}
    seen_openings = set()
    for group in group_into_cards(ads):
        stored = group.ads[0]
        headline = stored.content.words.headline or stored.ad.creative_id
        key, opening = headline_key(headline), re.split(" [-–|] ", headline)[0]
        if key not in by_headline:
            by_headline[key] = stored
            ranks[key] = "{" in headline, opening in seen_openings
        seen_openings.add(opening)
    return [by_headline[key] for key in sorted(ranks, key=lambda key: ranks[key])]
