"""Reconstruct a headline from before a price or discount change, for the domain page."""

from collections.abc import Mapping, Sequence
from datetime import date

import msgspec
from sqlalchemy import Connection

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_copy.postgres.phrase_store import read_phrases
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.cached_plans import planned_once
from ppcfetch.text.prices.terms import changed_terms

_COPY_CHANGE_DECODER = msgspec.json.Decoder(CopyChange)

# One row per requested ad and confirmed change to one of its current offers, oldest first. `place`
# is the ad's index in the arrays, and `topic` an offer's ID. `domain || ''` and `OFFSET 0` make
# PostgreSQL look up the events in the index by topic.
_SELECT_CHANGES = planned_once("""
SELECT place - 1 AS place, creative_ids, CAST(move AS text) AS move
FROM unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[]))
    WITH ORDINALITY AS requested (advertiser, creative, place)
CROSS JOIN LATERAL (
    SELECT unnest(offer_topics) AS topic FROM ad_versions
    WHERE domain = :domain AND advertiser_id = advertiser AND creative_id = creative
        AND replaced_on IS NULL
) offer
CROSS JOIN LATERAL (
    SELECT * FROM events WHERE domain || '' = :domain AND CAST(move ->> 'topic' AS integer) = topic
    OFFSET 0
) change
WHERE advertiser_id = advertiser AND day <= :day AND old_creative_id IS NOT NULL
    AND NOT (is_withdrawn OR is_doubted)
ORDER BY day, id
""")


def read_earlier_headlines(
    connection: Connection, domain: DomainName, wordings: Sequence[SameAds], day: date
) -> Mapping[int, str]:
    """Return headlines with their old amounts, by index in `wordings` (groups of equal ads)."""
    # `face` is the ad that represents its group.
    ads = [wording.face.ad for wording in wordings]
    parameters = {
        "domain": domain.name,
        "day": day,
        "advertisers": [ad.advertiser_id for ad in ads],
        "creatives": [ad.creative_id for ad in ads],
    }
    # Keep the changes with a proven direction (level 1) that name one of the group's ads.
    changes = []
    for row in connection.execute(_SELECT_CHANGES, parameters):
        copy_change = _COPY_CHANGE_DECODER.decode(row.move)
        names_group = not set(row.creative_ids).isdisjoint(wordings[row.place].ids)
        if copy_change.level == 1 and copy_change.old_phrase_id and names_group:
            changes.append((row.place, copy_change.old_phrase_id, copy_change.phrase_id))
    phrases = read_phrases(connection, domain.name, {key for _, *ids in changes for key in ids})
    headlines = [wording.content.words.headline or "" for wording in wordings]
    return {
        index: headlines[index].replace(
            phrases[new].text, _with_old_amount(phrases[old], phrases[new])
        )
        for index, old, new in changes
        if phrases[new].text in headlines[index]
    }


def _with_old_amount(old: Phrase, new: Phrase) -> str:
    """Return the new text with the old amount, so that case and OCR noise show no difference."""
    words = new.text
    if not (old.terms and new.terms):
        return words
    for was, now in changed_terms(old.terms, new.terms):
        start, end = now.amount.start, now.amount.end
        if words[start:end] == now.amount.written:  # Redacting a name shifts the offsets.
            return words[:start] + was.amount.written + words[end:]
    return words
