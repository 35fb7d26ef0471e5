"""Find the offer that a pin stands for today.

A pin names an offer's topic. A new amount makes a new topic, and so do new rules for phrases, so a
pin on "Sofas From £599" is followed to "Sofas From £549".
"""

import re
from collections.abc import Collection, Mapping
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news_kinds import MoveKind
from ppcfetch.reporting.reports.offer_selection import OfferSelection
from ppcfetch.tracking.phrases.postgres.phrase_store import read_phrases_by_key

PIN = re.compile(r"([\w.-]{1,253})/running([1-9]\d{0,8}|0)", re.ASCII)
"""The key of a pinned offer, with its domain and its topic."""

_SUCCESSORS = text(f"""
WITH RECURSIVE followed (pinned, topic) AS (
    SELECT pinned, pinned FROM unnest(CAST(:topics AS integer[])) AS pinned
    UNION
    SELECT unnest(former_topics), topic FROM phrases
    WHERE domain = :domain AND former_topics && CAST(:topics AS integer[])
    UNION
    SELECT pinned, CAST(move ->> 'topic' AS integer) FROM followed CROSS JOIN LATERAL (
        SELECT move FROM events
        WHERE domain || '' = :domain AND CAST(move ->> 'old_topic' AS integer) = followed.topic
            AND day <= :last AND NOT is_withdrawn
            AND move ->> 'kind' <> '{MoveKind.ALSO_ADVERTISED}'
        OFFSET 0
    ) change
)
SELECT pinned, topic FROM followed WHERE pinned = ANY(CAST(:topics AS integer[]))
ORDER BY topic = pinned DESC, topic DESC
""")


def select_pinned(
    selection: OfferSelection, domain: DomainName, pins: Collection[str]
) -> Mapping[str, Row[Any]]:
    """Return the current offer for each pin of a domain, unless that offer has ended."""
    keys = {topic: key for (name, topic), key in _by_topic(pins).items() if name == domain.name}
    if not keys:
        return {}
    values = {"domain": domain.name, "topics": list(keys), "last": selection.period.last}
    successors = selection.connection.execute(_SUCCESSORS, values).all()
    current = selection.find(domain, topics=[one.topic for one in successors])
    rows = {row.topic: row for row in current}
    return {keys[pin]: rows[topic] for pin, topic in reversed(successors) if topic in rows}


def quote_pins(connection: Connection, pins: Collection[str]) -> Mapping[str, str]:
    """Return the words of pinned offers as they first were, if those are still stored."""
    keys = _by_topic(pins)
    phrases = read_phrases_by_key(connection, keys)
    return {keys[one]: phrase.excerpt for one, phrase in phrases.items()}


def _by_topic(pins: Collection[str]) -> dict[tuple[str, int], str]:
    return {(one[1], int(one[2])): one[0] for one in map(PIN.fullmatch, pins) if one}
