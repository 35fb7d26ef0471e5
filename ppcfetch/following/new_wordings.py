"""The wordings that only new ads have, each with the one that it has replaced.

A wording is new only once the older active ads have been read: until then, any of them may say the
same. Of a large domain they never all are, so there it is enough that the most have been read that
are read unasked, and the news says so.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES, FORMATS
from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT, stored_ad
from ppcfetch.catalogue.backlog import TRANSCRIBER
from ppcfetch.catalogue.same_wording import Question, read_older
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import MAX_GAP, MAX_OVERLAP, SameAds, predecessors, wordings

ENDED = 100
"""Ads of each format among which the predecessors of a domain's new wordings are looked for."""
TRIES = 3
"""Predecessors of a wording that may turn out to be still running in another ad."""

_TEXT = FORMAT_CODES[AdFormat.TEXT]

# Until a picture is read again, its words may differ from those of a new ad with the same picture.
_IS_OUTDATED = f"""
picture IS NOT NULL AND source IS DISTINCT FROM 'script' AND coalesce(tried_version, 0) < (
    SELECT CAST(CAST(value AS json) ->> 'rereads' AS integer) FROM facts
    WHERE name = '{TRANSCRIBER}'
)
"""

_IS_READ = f"""
SELECT FROM ad_content
WHERE domain = old.domain AND advertiser_id = old.advertiser_id AND creative_id = old.creative_id
    AND (wording IS NOT NULL OR state <> 'waiting' AND NOT (to_transcribe AND old.format = {_TEXT}))
    AND (old.format = {_TEXT} AND {_IS_OUTDATED}) IS NOT true
OFFSET 0
"""

_IS_OLD = "(first_fetch_id <= asked.base OR (first_shown >= asked.start) IS NOT true)"

# Pictures are read again in the order of their hashes, so a sample shows whether that is going on.
_READY = text(f"""
SELECT asked.domain, CASE WHEN asked.active > unasked.most THEN unasked.most END AS read_ads
FROM unnest(
    CAST(:domains AS text[]), CAST(:bases AS bigint[]), CAST(:starts AS timestamptz[]),
    CAST(:quiet AS timestamptz[]), CAST(:active AS bigint[])
) AS asked (domain, base, start, quiet, active), (
    SELECT max(CAST(CAST(value AS json) ->> 'PPCFETCH_PREVIEWS' AS bigint)) AS most FROM facts
    WHERE name = 'settings of workers'
) unasked
WHERE CASE WHEN asked.active > unasked.most THEN EXISTS (
    SELECT FROM ad_content
    WHERE domain = asked.domain
        AND (wording IS NOT NULL OR state <> 'waiting' AND NOT to_transcribe)
    OFFSET greatest(unasked.most * 9 / 10 - 1, 0)
) AND NOT EXISTS (
    SELECT FROM (
        SELECT picture, source, tried_version, to_transcribe FROM ad_content
        WHERE domain = asked.domain LIMIT unasked.most
    ) sampled
    WHERE NOT to_transcribe AND {_IS_OUTDATED}
) ELSE (
    SELECT true FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        SELECT FROM ads old
        WHERE format = wanted.format AND domain = asked.domain AND last_shown >= asked.quiet
            AND {_IS_OLD} AND NOT EXISTS ({_IS_READ})
        ORDER BY last_shown NULLS FIRST LIMIT 1
    ) unread
    LIMIT 1
) IS NULL END
""")

_ENDED = text(f"""
SELECT kept.*, advertisers.name, {CONTENT}
FROM unnest(
    CAST(:domains AS text[]), CAST(:bases AS bigint[]), CAST(:starts AS timestamptz[]),
    CAST(:after AS timestamptz[]), CAST(:until AS timestamptz[])
) AS asked (domain, base, start, after, until)
CROSS JOIN unnest(CAST(:formats AS smallint[])) AS wanted (format)
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE format = wanted.format AND domain = asked.domain
        AND last_shown BETWEEN asked.after AND asked.until AND {_IS_OLD}
    ORDER BY last_shown DESC NULLS LAST, advertiser_id, creative_id LIMIT {ENDED}
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
WHERE said.wording IS NOT NULL
""")


@dataclass(frozen=True, slots=True)
class Wording:
    """A new wording."""

    same: SameAds
    replaced: SameAds | None = None
    """What the same advertiser said until then; one ad stands for all that said it."""


@dataclass(frozen=True, slots=True)
class NewAds:
    """The new ads of a domain, and what tells the older ones from them."""

    domain: str
    ads: Sequence[StoredAd]
    base: int
    """The check that knew the older ones."""
    start: datetime
    """Those first shown earlier are older too."""
    quiet: datetime
    """Those last shown then or later are active."""
    active: int

    def question(self, same: SameAds, after: datetime | None = None) -> Question:
        """Return the question for older ads with a wording."""
        return Question(same.ads[0], self.start, self.base, after)


@dataclass(frozen=True, slots=True)
class NewWordings:
    """What a domain's new ads say that no older one did, those with the most ads first."""

    wordings: Sequence[Wording] = ()
    read_ads: int | None = None
    """How many active ads are read, if the domain has more."""


def read_new_wordings(connection: Connection, asked: Iterable[NewAds]) -> Mapping[str, NewWordings]:
    """Return the new wordings of those domains that have any."""
    worded = [one for one in asked if any(ad.content.wording is not None for ad in one.ads)]
    if not worded:
        return {}
    more = {"quiet": [one.quiet for one in worded], "active": [one.active for one in worded]}
    ready = {row[0]: row[1] for row in connection.execute(_READY, _values(worded) | more)}
    worded = [one for one in worded if one.domain in ready]
    questions = [one.question(same) for one in worded for same in wordings(one.ads)]
    older = _by_domain(read_older(connection, questions))
    new = {one.domain: _only_of(one.ads, older[one.domain]) for one in worded}
    worded = [one for one in worded if new[one.domain]]
    paired = _with_predecessors(connection, worded, new) if worded else {}
    return {domain: NewWordings(found, ready[domain]) for domain, found in paired.items()}


def _only_of(new: Sequence[StoredAd], older: Sequence[StoredAd]) -> Sequence[SameAds]:
    are_old = set(map(id, older))
    found = [same for same in wordings((*new, *older)) if are_old.isdisjoint(map(id, same.ads))]
    return sorted(found, key=lambda same: len(same.ads), reverse=True)


def _with_predecessors(
    connection: Connection, asked: Sequence[NewAds], new: Mapping[str, Sequence[SameAds]]
) -> Mapping[str, Sequence[Wording]]:
    """Pair wordings with those that ended when they began, in all ads that had them."""
    ends = [[_latest_end(same, one) for same in new[one.domain]] for one in asked]
    period = {"after": [one.start - MAX_GAP for one in asked], "until": list(map(max, ends))}
    pool = _by_domain(map(stored_ad, connection.execute(_ENDED, _values(asked) | period)))
    found: dict[str, Sequence[Wording]] = {}
    for _try in range(TRIES):
        questions = []
        for one in asked:
            before = predecessors(new[one.domain], wordings(pool[one.domain]))
            found[one.domain] = list(map(Wording, new[one.domain], before))
            replaced = {id(same): same for same in before if same}.values()
            questions += [one.question(same, same.last_shown) for same in replaced]
        later = _by_domain(read_older(connection, questions))
        asked = [one for one in asked if one.domain in later]
        for domain, ads in later.items():
            pool[domain] += ads
    return found


def _latest_end(same: SameAds, new: NewAds) -> datetime:
    """Return until when its predecessor may have been shown."""
    return min(
        (same.first_shown or new.start) + MAX_OVERLAP, (same.last_shown or new.start) - MAX_OVERLAP
    )


def _values(asked: Sequence[NewAds]) -> dict[str, object]:
    return {
        "domains": [one.domain for one in asked],
        "bases": [one.base for one in asked],
        "starts": [one.start for one in asked],
        "formats": sorted(FORMATS),
    }


def _by_domain(ads: Iterable[StoredAd]) -> defaultdict[str, list[StoredAd]]:
    found = defaultdict[str, list[StoredAd]](list)
    for one in ads:
        found[one.domain.name].append(one)
    return found
