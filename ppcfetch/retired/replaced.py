"""Which wording a new one has replaced. That shows only days later, so it is not stored."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime

from sqlalchemy import Connection, text

from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, stored_ad
from ppcfetch.catalogue.same_wording import WordingQuery, read_older
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import SameAds, wordings
from ppcfetch.retired.predecessors import MAX_GAP, MAX_OVERLAP, predecessors

ENDED = 100
"""Ads of each format among which the predecessors of a domain's new wordings are looked for."""
TRIES = 3
"""Predecessors of a wording that may turn out to be still running in another ad."""

_EVER = datetime(9999, 1, 1, tzinfo=UTC)

_ENDED = text(f"""
SELECT kept.*, advertisers.name, {CONTENT_COLUMNS}
FROM unnest(CAST(:domains AS text[]), CAST(:after AS timestamptz[]), CAST(:until AS timestamptz[]))
    AS asked (domain, after, until)
CROSS JOIN unnest(CAST(:formats AS smallint[])) AS wanted (format)
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE format = wanted.format AND domain = asked.domain
        AND last_shown BETWEEN asked.after AND asked.until
    ORDER BY last_shown DESC NULLS LAST, advertiser_id, creative_id LIMIT {ENDED}
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{JOIN_CONTENT_SQL}
WHERE said.wording IS NOT NULL
""")


def read_replaced(
    connection: Connection, new: Mapping[str, Sequence[SameAds]]
) -> Mapping[str, Sequence[SameAds | None]]:
    """Return for each wording of each domain the one that ended when it began, in all its ads."""
    found: dict[str, Sequence[SameAds | None]] = {name: [None] * len(new[name]) for name in new}
    pool = _read_ended(connection, new)
    asked = list(pool)
    for _try in range(TRIES):
        questions = []
        for domain in asked:
            found[domain] = predecessors(new[domain], wordings(pool[domain]))
            replaced = {id(same): same for same in found[domain] if same}.values()
            questions += [
                WordingQuery(same.ads[0], _EVER, after=same.last_shown) for same in replaced
            ]
        later = _by_domain(read_older(connection, questions))
        asked = list(later)
        for domain, ads in later.items():
            pool[domain] += ads
    return found


def _read_ended(
    connection: Connection, new: Mapping[str, Sequence[SameAds]]
) -> dict[str, list[StoredAd]]:
    """Return the ads that were last shown when a predecessor of these wordings may have been."""
    periods = {
        domain: [
            (first - MAX_GAP, min(first + MAX_OVERLAP, last - MAX_OVERLAP))
            for same in said
            if (first := same.first_shown) and (last := same.last_shown)
        ]
        for domain, said in new.items()
    }
    periods = {domain: own for domain, own in periods.items() if own}
    values = {
        "domains": list(periods),
        "after": [min(after for after, _ in own) for own in periods.values()],
        "until": [max(until for _, until in own) for own in periods.values()],
        "formats": sorted(FORMATS_BY_CODE),
    }
    return _by_domain(map(stored_ad, connection.execute(_ENDED, values) if periods else ()))


def _by_domain(ads: Iterable[StoredAd]) -> dict[str, list[StoredAd]]:
    found = defaultdict[str, list[StoredAd]](list)
    for one in ads:
        found[one.domain.name].append(one)
    return found
