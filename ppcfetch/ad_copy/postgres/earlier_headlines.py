"""Reconstruct a headline from before a price or discount change, for the domain page."""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import Any

import msgspec
from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_copy.postgres.phrase_store import read_phrases
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.text.prices.terms import changed_terms

_COPY_CHANGE_DECODER = msgspec.json.Decoder(CopyChange)


def read_earlier_headlines(
    connection: Connection, domain: DomainName, wordings: Sequence[SameAds], day: date
) -> Mapping[int, str]:
    """Return headlines with their old amounts, by index in `wordings` (groups of equal ads)."""
    # Keep the changes with a proven direction (level 1) that name one of the group's ads.
    changes = []
    phrase_ids = set()
    for row in _select_changes(connection, domain.name, wordings, day):
        copy_change = _COPY_CHANGE_DECODER.decode(row.move)
        names_group = not set(row.creative_ids).isdisjoint(wordings[row.place].ids)
        if copy_change.level == 1 and copy_change.old_phrase_id and names_group:
            changes.append((row.place, copy_change.old_phrase_id, copy_change.phrase_id))
            phrase_ids.update([copy_change.old_phrase_id, copy_change.phrase_id])
    phrases = read_phrases(connection, domain.name, phrase_ids)

    earlier_headlines = {}
    for index, old_id, new_id in changes:
        old, new = phrases[old_id], phrases[new_id]
        headline = wordings[index].content.words.headline or ""
        if new.text in headline:
            earlier_headlines[index] = headline.replace(new.text, _with_old_amount(old, new))
    return earlier_headlines


def _select_changes(
    connection: Connection, domain: str, wordings: Sequence[SameAds], day: date
) -> Sequence[Row[Any]]:
    """Return a row for each group and confirmed change to a current offer of it, oldest first."""
    advertisers = [wording.representative.ad.advertiser_id for wording in wordings]
    creatives = [wording.representative.ad.creative_id for wording in wordings]
    query = t"""
        SELECT place - 1 AS place, -- The group's index in `wordings`.
            creative_ids, CAST(move AS text) AS move
        FROM unnest(CAST({advertisers} AS text[]), CAST({creatives} AS text[]))
            WITH ORDINALITY AS requested (advertiser, creative, place)
        CROSS JOIN LATERAL (
            SELECT unnest(offer_topics) AS topic FROM ad_versions
            WHERE domain = {domain} AND advertiser_id = advertiser AND creative_id = creative
                AND replaced_on IS NULL
        ) offer
        CROSS JOIN LATERAL (
            -- The concatenation and OFFSET 0 make PostgreSQL use the index by topic (offer ID).
            SELECT * FROM events
            WHERE domain || '' = {domain} AND CAST(move ->> 'topic' AS integer) = topic
            OFFSET 0
        ) change
        WHERE advertiser_id = advertiser AND day <= {day} AND old_creative_id IS NOT NULL
            AND NOT (is_withdrawn OR is_doubted)
        ORDER BY day, id
    """
    return run_sql(connection, query, plan_once=True).all()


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
