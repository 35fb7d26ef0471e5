"""Full-text search over the stored ads, at a bounded cost however many there are.

A user searches for `"20% off" tent -used`. The search takes three steps:

1. The index on `ad_content.search` finds *candidates*: ads that may have all the words.
2. SQL drops the candidates that certainly have "used", and accepts those that certainly match.
3. Python tests the text of the others. Here that is all of them, since the index omits the "%".

Only ads whose content has been downloaded can be found, so this module also tells `search.results`
what a search may have missed. In its queries, `OFFSET 0` forces one index look-up per row.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from string.templatelib import Template
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row

from ppcfetch.archive.placements import ALL_COUNTRIES
from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, stored_ad
from ppcfetch.catalogue.search import filters
from ppcfetch.catalogue.search.query import IN_TEXT, SearchWords
from ppcfetch.catalogue.search.signs import signs_in
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.targets import ads_once_sql, is_domain_sql
from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.database.planner import without_table_scans
from ppcfetch.infrastructure.database.sql import join_sql, run_sql

MAX_MATCHES = 2_000
"""At most this many matches are collected and sorted. The index cannot return the newest first."""
MAX_CANDIDATE_ADS = 10_000
"""At most this many candidates (all words, in any order) are tested for phrases and exclusions."""


# An ad that is stored both under its advertiser and under its domain is found under the domain.
_IS_NOT_DUPLICATE_SQL = t"""({is_domain_sql(t"domain")} OR NOT EXISTS (
    SELECT FROM ad_content twin
    WHERE twin.creative_id = ad_content.creative_id AND {is_domain_sql(t"twin.domain")}
    OFFSET 0
))"""

_COUNTRY_FILTERS = frozenset({"country", "not_country"})

type _Criteria = Mapping[str, str | Sequence[str]]
"""What an ad must match, such as `{"words": "'tent'", "not_country": ["DE"]}`.

`_criterion_sql` lists the keys. "words" has a `tsquery`, and the others are `ResolvedFilters`."""


class AdKey(NamedTuple):
    """The primary key of a stored ad."""

    domain: str
    advertiser_id: str
    creative_id: str


@dataclass(frozen=True, slots=True)
class AdHits:
    """The ads that match a search."""

    ads: Sequence[StoredAd] = ()
    """The most recently shown matches."""
    keys: Sequence[AdKey] = ()
    """All matches, up to `MAX_MATCHES`."""
    is_cut: bool = False
    """Whether there may be more than were counted."""

    @property
    def count(self) -> int:
        """The number of matches, capped at `MAX_MATCHES`."""
        return len(self.keys)


def find_ads(
    connection: Connection, search: SearchWords, count: int, max_matches: int = MAX_MATCHES
) -> AdHits:
    """Return up to `count` ads that have all the words of a search and pass its filters.

    `max_matches` limits the matches from which the most recently shown are picked.
    """
    if not search.is_specific:
        return AdHits()
    with without_table_scans(connection):
        matches = _find_matches(connection, search, max_matches)
    is_cut = len(matches) >= max_matches
    if IN_TEXT not in search.filters:
        return AdHits(read_newest(connection, matches, count), matches, is_cut)

    # The `in:text` filter is applied in Python, so all matches have to be loaded for it.
    all_ads = read_newest(connection, matches, max_matches)
    ads = [stored for stored in all_ads if ad_text_matches(stored, search)]
    keys = [AdKey(hit.domain.name, hit.ad.advertiser_id, hit.ad.creative_id) for hit in ads]
    return AdHits(ads[:count], keys, is_cut)


def _find_matches(connection: Connection, search: SearchWords, max_matches: int) -> Sequence[AdKey]:
    """Return the keys of up to `max_matches` ads that match, in no order."""
    resolved = filters.resolve_filters(connection, search)
    conditions = _matches_content_sql(_criteria(search, resolved))

    # Usually nearly every candidate matches, so first read only as many as we need.
    candidates = _read_candidates(connection, search, conditions, max_matches)
    matches = _confirm_matches(candidates, search, max_matches)
    if len(matches) == max_matches or len(candidates) < max_matches:
        return matches

    # Too many failed the test of their text, and there may be more candidates.
    candidates = _read_candidates(connection, search, conditions, MAX_CANDIDATE_ADS)
    return _confirm_matches(candidates, search, max_matches)


def _confirm_matches(
    candidates: Sequence[Row[Any]], search: SearchWords, max_matches: int
) -> Sequence[AdKey]:
    matches: list[AdKey] = []
    for candidate in candidates:
        if len(matches) == max_matches:
            break
        if candidate.texts_to_test is None or search.matches_texts(candidate.texts_to_test):
            matches.append(AdKey(candidate.domain, candidate.advertiser_id, candidate.creative_id))
    return matches


def _read_candidates(
    connection: Connection, search: SearchWords, conditions: Template, limit: int
) -> Sequence[Row[Any]]:
    """Return a row per candidate, with its key and the texts that Python still has to test."""
    # The index can prove that some ads match, and that some have an excluded word. Either `tsquery`
    # is an empty string if the search has no such words.
    certain_match = search.certain_tsquery
    certain_exclusion = search.excluded_tsquery
    query = t"""
        SELECT domain, advertiser_id, creative_id,
            -- NULL if the ad certainly matches, so that there is nothing to test.
            CASE WHEN CAST({certain_match} AS text) <> ''
                AND (search @@ CAST({certain_match} AS tsquery)) IS NOT TRUE
            THEN array_remove(
                ARRAY[headline, description, business, display_url, call_to_action, picture_text]
                    || sitelinks,
                NULL
            ) END AS texts_to_test
        FROM (
            SELECT * FROM ad_content
            WHERE {conditions}
            LIMIT {MAX_CANDIDATE_ADS}  -- Bounds the cost even if nearly all of them are excluded.
        ) candidates
        WHERE CAST({certain_exclusion} AS text) = ''
            OR NOT search @@ CAST({certain_exclusion} AS tsquery)
        LIMIT {limit}
    """
    return run_sql(connection, query).all()


def read_newest(connection: Connection, matches: Sequence[AdKey], count: int) -> list[StoredAd]:
    """Load the `count` most recently shown ads among the matches."""
    if not matches:
        return []
    domains = [key.domain for key in matches]
    advertisers = [key.advertiser_id for key in matches]
    creatives = [key.creative_id for key in matches]
    # One row per ad. The content is joined only to the newest ads, which must be named `selected`.
    query = t"""
        SELECT selected.*, advertisers.name, {CONTENT_COLUMNS}
        FROM (
            SELECT ads.* FROM unnest(
                CAST({domains} AS text[]), CAST({advertisers} AS text[]),
                CAST({creatives} AS text[])
            ) AS matches (domain, advertiser_id, creative_id)
            CROSS JOIN LATERAL (
                SELECT * FROM ads
                WHERE domain = matches.domain AND advertiser_id = matches.advertiser_id
                    AND creative_id = matches.creative_id
                OFFSET 0
            ) ads
            ORDER BY last_shown DESC NULLS LAST, domain, advertiser_id, creative_id LIMIT {count}
        ) selected
        LEFT JOIN LATERAL (
            SELECT name FROM advertisers WHERE advertiser_id = selected.advertiser_id OFFSET 0
        ) advertisers ON true
        {JOIN_CONTENT_SQL}
        ORDER BY last_shown DESC NULLS LAST,
            selected.domain, selected.advertiser_id, selected.creative_id
    """
    return [stored_ad(row) for row in run_sql(connection, query)]


def ad_text_matches(stored: StoredAd, search: SearchWords) -> bool:
    """Return whether an ad's text matches, ignoring its display URL and business name."""
    words = stored.content.words
    texts = [words.headline, words.description, words.call_to_action, *words.sitelinks]
    texts.append(stored.content.picture_text)
    return search.matches_texts([text for text in texts if text])


def read_coverage(
    connection: Connection, resolved: filters.ResolvedFilters
) -> tuple[int, int] | None:
    """Count the ads within the domain and advertiser filters: (ads with known text, all ads).

    Return None if there are too many to count on every search.
    """
    criteria = _without_countries(resolved.values)
    is_narrowed = "domain" in criteria or "advertiser" in criteria
    if not is_narrowed and _estimate_rows_to_count(connection) >= MAX_CANDIDATE_ADS:
        return None
    searchable = _count_searchable(connection, criteria, resolved)
    if searchable.ads >= MAX_CANDIDATE_ADS:
        return None

    # Not every stored ad has a row in `ad_content`, so the total comes from the counters.
    query = t"""
        SELECT CAST(coalesce(sum(ads), 0) AS bigint)
        FROM (
            SELECT {ads_once_sql(t"domain_advertisers")} AS ads
            FROM domain_advertisers
            WHERE {_all_criteria_sql(criteria)}
            GROUP BY advertiser_id
        ) ads_per_advertiser
    """
    stored_count = run_sql(connection, query).scalar_one()
    return searchable.with_words, max(stored_count, searchable.with_words)


def read_gaps(
    connection: Connection,
    search: SearchWords,
    resolved: filters.ResolvedFilters,
    *,
    is_cut: bool = False,
) -> Iterator[str]:
    """Yield a sentence for each reason why a search may have missed ads whose text is known.

    With `is_cut`, the results already say that there are more than were counted.
    """
    if not is_cut and has_untested_candidates(connection, search, resolved):
        note = _("Only {} ads with these words were looked at. Add a word or a filter.")
        yield note.format(number(MAX_CANDIDATE_ADS))
    criteria = _criteria(search, resolved)
    if _COUNTRY_FILTERS & criteria.keys():
        counts = _count_searchable(connection, _without_countries(criteria), resolved)
        if counts.with_countries < counts.ads:
            yield _(
                "Countries are known for {} of the {} ads looked at. They are collected only when"
                " somebody asks on the page of a domain or an ad, or the operator has chosen some."
            ).format(number(counts.with_countries), number(counts.ads))


def has_untested_candidates(
    connection: Connection, search: SearchWords, resolved: filters.ResolvedFilters
) -> bool:
    """Return whether a search may stop at `MAX_CANDIDATE_ADS`, however few of them match."""
    # Only exclusions, signs (%, €) and phrases need a test of the candidates' text.
    has_phrase = any(len(phrase) > 1 for phrase in search.phrases)
    if not (search.excluded or signs_in(search.typed) or has_phrase):
        return False
    candidate_count: int = _count_searchable(connection, _criteria(search, resolved), resolved).ads
    return candidate_count >= MAX_CANDIDATE_ADS


def _estimate_rows_to_count(connection: Connection) -> float:
    """Return the planner's row estimate for the larger of the tables that `read_coverage` reads."""
    query = t"""
        SELECT max(reltuples) FROM pg_class
        -- `domain_advertisers` is the larger on a site that has downloaded the content of few ads.
        WHERE oid IN (CAST('ad_content' AS regclass), CAST('domain_advertisers' AS regclass))
    """
    rows: float = run_sql(connection, query).scalar_one()
    return rows


def _count_searchable(
    connection: Connection, criteria: _Criteria, resolved: filters.ResolvedFilters
) -> Row[Any]:
    """Count the `ad_content` rows that meet the criteria, up to the scan limit.

    Also count those with text, and those known to have run, or not, in the filters' countries.
    """
    codes = [*resolved.values.get("country", ()), *resolved.values.get("not_country", ())]
    # `looked_up` lists the countries in which we have searched for an ad.
    query = t"""
        SELECT count(*) AS ads, count(*) FILTER (WHERE length(search) > 0) AS with_words,
            count(*) FILTER (
                WHERE {ALL_COUNTRIES:literal} = ANY(looked_up)
                    OR looked_up @> CAST({codes} AS text[])
                    OR countries && CAST({codes} AS text[])
            ) AS with_countries
        FROM (
            SELECT countries, looked_up, search FROM ad_content
            WHERE {_matches_content_sql(criteria)}
            LIMIT {MAX_CANDIDATE_ADS}
        ) candidates
    """
    with without_table_scans(connection):
        return run_sql(connection, query).one()


def _criteria(search: SearchWords, resolved: filters.ResolvedFilters) -> _Criteria:
    if search.phrases:
        return {"words": search.possible_tsquery, **resolved.values}
    return resolved.values


def _without_countries(criteria: _Criteria) -> _Criteria:
    return {name: value for name, value in criteria.items() if name not in _COUNTRY_FILTERS}


def _matches_content_sql(criteria: _Criteria) -> Template:
    """Return the condition that a row of `ad_content` meets the criteria and is no duplicate."""
    url_condition = t"true"
    if "not_domain" in criteria:
        # For an ad stored under its advertiser, `-domain:` applies to the domain in its own URL.
        url_condition = t"""(
            {is_domain_sql(t"domain")}
            OR coalesce(named_domain, '') <> ALL(CAST({criteria["not_domain"]} AS text[]))
        )"""
    return t"{_all_criteria_sql(criteria)} AND {url_condition} AND {_IS_NOT_DUPLICATE_SQL}"


def _all_criteria_sql(criteria: _Criteria) -> Template:
    if not criteria:
        return t"true"
    return join_sql(t" AND ", [_criterion_sql(name, value) for name, value in criteria.items()])


def _criterion_sql(name: str, value: str | Sequence[str]) -> Template:
    conditions = {
        "words": t"search @@ CAST({value} AS tsquery)",
        "country": t"countries && CAST({value} AS text[])",
        "domain": t"domain = ANY(CAST({value} AS text[]))",
        "advertiser": t"""
            advertiser_id = ANY(CAST({value} AS text[]))
            -- Naming their domains too lets the planner use an index that begins with `domain`.
            AND domain = ANY(ARRAY(
                SELECT domain FROM domain_advertisers
                WHERE advertiser_id = ANY(CAST({value} AS text[]))
            ))
        """,
        "not_country": t"(countries && CAST({value} AS text[])) IS NOT TRUE",
        "not_domain": t"domain <> ALL(CAST({value} AS text[]))",
        "not_advertiser": t"advertiser_id <> ALL(CAST({value} AS text[]))",
    }
    return conditions[name]
