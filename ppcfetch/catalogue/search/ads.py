"""Full-text search over the stored ads, at a bounded cost however many there are.

The index on `ad_content.search` finds candidates. Where it cannot decide a match, as with the "%"
in "20% off", the ad's text is tested in Python. Only ads whose content has been downloaded can be
found, so this module also tells `search.results` what a search may have missed.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.placements import ALL_COUNTRIES
from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, stored_ad
from ppcfetch.catalogue.search import filters
from ppcfetch.catalogue.search.query import IN_TEXT, SearchWords
from ppcfetch.catalogue.search.signs import signs_in
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.domains.targets import ads_once_sql, is_domain_sql
from ppcfetch.formatting import _, number
from ppcfetch.infrastructure.database.planner import without_table_scans

MAX_MATCHES = 2_000
"""At most this many matches are collected and sorted. The index cannot return the newest first."""
MAX_CANDIDATE_ADS = 10_000
"""At most this many candidates (all words, in any order) are tested for phrases and exclusions."""

# One row per candidate: an ad that may have all the words and has no :unwanted word. If it also
# matches the stricter query :certain, it is a definite match and `texts` is NULL. Otherwise `texts`
# has its text for the test in Python.
_SELECT_CANDIDATES = """
SELECT domain, advertiser_id, creative_id,
    CASE WHEN CAST(:certain AS text) <> '' AND (search @@ CAST(:certain AS tsquery)) IS NOT TRUE
        THEN array_remove(
            ARRAY[headline, description, business, display_url, call_to_action, picture_text]
                || sitelinks,
            NULL
        )
    END AS texts
FROM (SELECT * FROM ad_content WHERE {conditions} LIMIT :looked_at) candidates
WHERE CAST(:unwanted AS text) = '' OR NOT search @@ CAST(:unwanted AS tsquery)
LIMIT :most
"""

# The full rows of the :count most recently shown ads among the given keys.
_SELECT_NEWEST_MATCHES = text(f"""
SELECT kept.*, advertisers.name, {CONTENT_COLUMNS}
FROM (
    SELECT ads.* FROM unnest(
        CAST(:domains AS text[]), CAST(:advertisers AS text[]), CAST(:creatives AS text[])
    ) AS found (domain, advertiser_id, creative_id)
    CROSS JOIN LATERAL (
        SELECT * FROM ads
        WHERE domain = found.domain AND advertiser_id = found.advertiser_id
            AND creative_id = found.creative_id
        OFFSET 0
    ) ads
    ORDER BY last_shown DESC NULLS LAST, domain, advertiser_id, creative_id LIMIT :count
) kept
LEFT JOIN LATERAL (
    SELECT name FROM advertisers WHERE advertiser_id = kept.advertiser_id OFFSET 0
) advertisers ON true
{JOIN_CONTENT_SQL}
ORDER BY last_shown DESC NULLS LAST, kept.domain, kept.advertiser_id, kept.creative_id
""")  # noqa: S608 -- our own names

# Counts the candidates, those with text, and those known to have run, or not, in the :asked
# countries. `looked_up` lists the countries in which we have searched for an ad.
_COUNT_SEARCHABLE = f"""
SELECT count(*) AS ads, count(*) FILTER (WHERE length(search) > 0) AS with_words,
    count(*) FILTER (
        WHERE '{ALL_COUNTRIES}' = ANY(looked_up) OR looked_up @> CAST(:asked AS text[])
            OR countries && CAST(:asked AS text[])
    ) AS with_countries
FROM (
    SELECT countries, looked_up, search FROM ad_content WHERE {{conditions}} LIMIT :looked_at
) candidates
"""  # noqa: S608 -- our own names
_ESTIMATE_ROWS_TO_COUNT = text("""
SELECT max(reltuples) FROM pg_class
-- The second table is the larger one on a site whose ads are mostly unread.
WHERE oid IN (CAST('ad_content' AS regclass), CAST('domain_advertisers' AS regclass))
""")
_COUNT_STORED = f"""
SELECT CAST(coalesce(sum(ads), 0) AS bigint) FROM (
    SELECT {ads_once_sql("paid")} AS ads FROM domain_advertisers paid WHERE {{conditions}}
    GROUP BY advertiser_id
) counted
"""  # noqa: S608 -- our own names

# An ad that is stored both under its advertiser and under its domain is found under the domain.
_DEDUPE = f"""({is_domain_sql("domain")} OR NOT EXISTS (
    SELECT FROM ad_content twin
    WHERE twin.creative_id = ad_content.creative_id AND {is_domain_sql("twin.domain")}
    OFFSET 0
))"""
# For an ad stored under its advertiser, `-domain:` applies to the domain in the ad's own URL.
_URL_ALLOWED = f"""(
    {is_domain_sql("domain")} OR coalesce(named_domain, '') <> ALL(CAST(:not_domain AS text[]))
)"""

_CONDITIONS = {
    "words": "search @@ CAST(:words AS tsquery)",
    "country": "countries && CAST(:country AS text[])",
    "domain": "domain = ANY(CAST(:domain AS text[]))",
    "advertiser": """
        advertiser_id = ANY(CAST(:advertiser AS text[])) AND domain = ANY(ARRAY(
            SELECT domain FROM domain_advertisers
            WHERE advertiser_id = ANY(CAST(:advertiser AS text[]))
        ))
    """,
    "not_country": "(countries && CAST(:not_country AS text[])) IS NOT TRUE",
    "not_domain": "domain <> ALL(CAST(:not_domain AS text[]))",
    "not_advertiser": "advertiser_id <> ALL(CAST(:not_advertiser AS text[]))",
}
_COUNTRY_FILTERS = frozenset({"country", "not_country"})


@dataclass(frozen=True, slots=True)
class AdHits:
    """The ads that match a search."""

    ads: Sequence[StoredAd] = ()
    """The most recently shown matches."""
    count: int = 0
    """The number of matches, capped at `MAX_MATCHES`."""
    is_cut: bool = False
    """Whether there may be more than were counted."""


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
    # The `in:text` filter is applied in Python, so all matches have to be loaded for it.
    only_text = IN_TEXT in search.filters
    parameters = {
        "domains": [row.domain for row in matches],
        "advertisers": [row.advertiser_id for row in matches],
        "creatives": [row.creative_id for row in matches],
        "count": max_matches if only_text else count,
    }
    rows = connection.execute(_SELECT_NEWEST_MATCHES, parameters) if matches else ()
    ads = [stored_ad(row) for row in rows]
    match_count = len(matches)
    if only_text:
        ads = [stored for stored in ads if ad_text_matches(stored, search)]
        match_count = len(ads)
    return AdHits(ads[:count], match_count, is_cut=len(matches) >= max_matches)


def _find_matches(
    connection: Connection, search: SearchWords, max_matches: int
) -> Sequence[Row[Any]]:
    """Return the keys of up to `max_matches` ads that match, in no order."""
    parameters = _query_parameters(search, filters.resolve_filters(connection, search))
    statement = text(_SELECT_CANDIDATES.format(conditions=_content_where(parameters)))
    parameters |= {"certain": search.expression, "unwanted": search.excluded_tsquery}
    matches: list[Row[Any]] = []
    for limit in (max_matches, MAX_CANDIDATE_ADS):  # the smaller limit is usually enough
        rows = connection.execute(statement, {**parameters, "most": limit}).all()
        confirmed = (row for row in rows if row.texts is None or search.matches_texts(row.texts))
        matches = list(islice(confirmed, max_matches))
        if len(matches) == max_matches or len(rows) < limit:
            break
    return matches


def ad_text_matches(stored: StoredAd, search: SearchWords) -> bool:
    """Return whether an ad's text matches, ignoring its display URL and business name."""
    words = stored.content.words
    texts = (words.headline, words.description, words.call_to_action, *words.sitelinks)
    return search.matches_texts([*filter(None, (*texts, stored.content.picture_text))])


def read_coverage(
    connection: Connection, resolved: filters.ResolvedFilters
) -> tuple[int, int] | None:
    """Count the ads within the domain and advertiser filters: (ads with known text, all ads).

    Return None if there are too many to count on every search.
    """
    parameters = _query_parameters(SearchWords(), resolved)
    filter_names = [name for name in parameters if name not in _COUNTRY_FILTERS]
    is_narrowed = "domain" in filter_names or "advertiser" in filter_names
    if not is_narrowed and connection.scalar(_ESTIMATE_ROWS_TO_COUNT) >= MAX_CANDIDATE_ADS:
        return None
    counts = _count_searchable(connection, filter_names, parameters)
    if counts.ads >= MAX_CANDIDATE_ADS:
        return None
    statement = text(_COUNT_STORED.format(conditions=_where(filter_names)))
    stored_count = connection.scalar(statement, parameters)
    return counts.with_words, max(stored_count, counts.with_words)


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
    parameters = _query_parameters(search, resolved)
    # Exclusions, signs (%, €) and phrases are tested on a limited number of candidates.
    has_phrase = any(len(phrase) > 1 for phrase in search.phrases)
    needs_text_test = search.excluded or signs_in(search.typed) or has_phrase
    if needs_text_test and not is_cut:
        candidates = _count_searchable(connection, parameters, parameters)
        if candidates.ads >= MAX_CANDIDATE_ADS:
            note = _("Only {} ads with these words were looked at. Add a word or a filter.")
            yield note.format(number(MAX_CANDIDATE_ADS))
    if _COUNTRY_FILTERS & parameters.keys():
        other_filters = [name for name in parameters if name not in _COUNTRY_FILTERS]
        counts = _count_searchable(connection, other_filters, parameters)
        if counts.with_countries < counts.ads:
            yield _(
                "Countries are known for {} of the {} ads looked at. They are collected only when"
                " somebody asks on the page of a domain or an ad, or the operator has chosen some."
            ).format(number(counts.with_countries), number(counts.ads))


def _count_searchable(
    connection: Connection, names: Collection[str], parameters: dict[str, object]
) -> Row[Any]:
    """Count the `ad_content` rows that pass the named `_CONDITIONS`, up to the scan limit."""
    statement = text(_COUNT_SEARCHABLE.format(conditions=_content_where(names)))
    with without_table_scans(connection):
        return connection.execute(statement, parameters).one()


def _query_parameters(search: SearchWords, resolved: filters.ResolvedFilters) -> dict[str, object]:
    words = {"words": search.possible_tsquery} if search.phrases else {}
    countries = [code for name in _COUNTRY_FILTERS for code in resolved.values.get(name, ())]
    return {**words, **resolved.values, "asked": countries, "looked_at": MAX_CANDIDATE_ADS}


def _content_where(names: Collection[str]) -> str:
    url_condition = _URL_ALLOWED if "not_domain" in names else "true"
    return f"{_where(names)} AND {url_condition} AND {_DEDUPE}"


def _where(names: Iterable[str]) -> str:
    """Join the `_CONDITIONS` with these names. Others are ignored, so parameters can be passed."""
    return " AND ".join(_CONDITIONS[name] for name in names if name in _CONDITIONS) or "true"
