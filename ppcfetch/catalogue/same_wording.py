"""Whether older ads had the same wording, at a cost that does not grow with a domain's history."""

import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection

from ppcfetch.catalogue.ads import AD, CONTENT, WITH_CONTENT, stored_ad
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import wordings
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.text.folding import wording_key

ALIKE = 10
"""Older ads that are compared with a wording, if none has exactly its headline."""

# The stored key of an ad begins with that of its headline, and leaves out numbers. These are the
# expressions of the index `ad_content_by_wording`. Without a description, the two keys are equal.
_CANDIDATES = """
SELECT old.* FROM ad_content worded
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = asked.domain AND advertiser_id = worded.advertiser_id
        AND creative_id = worded.creative_id
    OFFSET 0
) old
WHERE worded.domain = asked.domain AND worded.wording IS NOT NULL
    AND left(regexp_replace(coalesce(worded.headline, ''), '[^0-9]+', '', 'g'), 40) = asked.digits
    AND left(worded.wording, 100) BETWEEN left(asked.key, 100)
        AND left(asked.key, 100) || chr(1114111)
    AND (worded.description IS NOT NULL OR worded.wording = asked.key
        OR worded.headline = asked.headline)
    AND (old.first_fetch_id <= asked.known OR (old.first_shown >= asked.before) IS NOT true)
    AND (asked.after IS NULL OR old.last_shown > asked.after)
"""

_OLDER = planned_once(f"""
SELECT {AD}, advertisers.name, {CONTENT}
FROM unnest(
    CAST(:domains AS text[]), CAST(:headlines AS text[]), CAST(:keys AS text[]),
    CAST(:digits AS text[]), CAST(:known AS bigint[]), CAST(:before AS timestamptz[]),
    CAST(:after AS timestamptz[])
) AS asked (domain, headline, key, digits, known, before, after)
CROSS JOIN LATERAL (
    WITH same AS MATERIALIZED ({_CANDIDATES} AND worded.headline = asked.headline LIMIT 1)
    SELECT * FROM same UNION ALL (
        {_CANDIDATES} AND NOT EXISTS (SELECT FROM same)
        ORDER BY abs(coalesce(length(worded.headline), 0) - coalesce(length(asked.headline), 0))
        LIMIT {ALIKE}
    )
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
""")  # noqa: S608 -- our own text

_NOT_DIGITS = re.compile("[^0-9]+")


@dataclass(frozen=True, slots=True)
class Question:
    """A question for the older ads of a domain that say what this ad says."""

    ad: StoredAd
    before: datetime
    """Ads are older if they were first shown before this, or nobody knows when."""
    known: int = 0
    """They also are if this check or an earlier one found them."""
    after: datetime | None = None
    """Only those count that were still shown after this."""


def read_older(connection: Connection, questions: Collection[Question]) -> Sequence[StoredAd]:
    """Return a few older ads for each question. Some only begin alike: `wordings` tells."""
    if not questions:
        return ()
    said = [one.ad.content for one in questions]
    values = {
        "domains": [one.ad.domain.name for one in questions],
        "headlines": [one.words.headline for one in said],
        "keys": [wording_key(one.words.headline, None) or one.wording for one in said],
        "digits": [_NOT_DIGITS.sub("", one.words.headline or "")[:40] for one in said],
        "known": [one.known for one in questions],
        "before": [one.before for one in questions],
        "after": [one.after for one in questions],
    }
    return [stored_ad(row) for row in connection.execute(_OLDER, values)]


def read_repeats(
    connection: Connection, ads: Iterable[StoredAd], before: datetime
) -> frozenset[str]:
    """Return the IDs of those of a domain's ads whose wording was shown before a moment."""
    groups = wordings(ads)
    older = read_older(connection, [Question(same.ads[0], before) for same in groups])
    return frozenset(
        creative
        for same in wordings((*(one for group in groups for one in group.ads), *older))
        if same.first_shown is None or same.first_shown < before
        for creative in same.ids
    )
