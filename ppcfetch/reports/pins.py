"""Find the current version of each offer that an author has pinned in a client report.

A pin stores the offer's ID, its topic. The topic changes with the amount, and with new rules for
phrases, so a pin on "Sofas From £599" has to be followed to "Sofas From £549".
"""

import re
from collections.abc import Collection, Mapping
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.ad_copy.postgres.phrase_store import read_phrases_by_key
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.reports.offer_selection import OfferSelection

PIN_PATTERN = re.compile(r"([\w.-]{1,253})/running([1-9]\d{0,8}|0)", re.ASCII)
"""Matches a pin such as `oak.example/running7`, and captures its domain and topic."""

# One row per pinned topic and topic that it became: the pinned topic itself first, then the newest.
_SELECT_SUCCESSORS = text(f"""
WITH RECURSIVE followed (pinned, topic) AS (
    SELECT pinned, pinned FROM unnest(CAST(:topics AS integer[])) AS pinned
    UNION
    -- The topics of the pin under newer rules.
    SELECT unnest(former_topics), topic FROM phrases
    WHERE domain = :domain AND former_topics && CAST(:topics AS integer[])
    UNION
    -- Each change of amount from there. The concatenation to domain and OFFSET 0 make the planner
    -- use the index on old_topic.
    SELECT pinned, CAST(move ->> 'topic' AS integer) FROM followed CROSS JOIN LATERAL (
        SELECT move FROM events
        WHERE domain || '' = :domain AND CAST(move ->> 'old_topic' AS integer) = followed.topic
            AND day <= :last AND NOT is_withdrawn
            AND move ->> 'kind' <> '{CopyChangeKind.ALSO_ADVERTISED}'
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
    by_topic = {
        topic: pin for (name, topic), pin in _parse_pins(pins).items() if name == domain.name
    }
    if not by_topic:
        return {}
    parameters = {"domain": domain.name, "topics": list(by_topic), "last": selection.period.last}
    successors = selection.connection.execute(_SELECT_SUCCESSORS, parameters).all()
    current = selection.find(domain, topics=[row.topic for row in successors])
    offers = {row.topic: row for row in current}
    # In reverse, so that the first successor of a pin overwrites its other successors.
    return {
        by_topic[pinned]: offers[topic] for pinned, topic in reversed(successors) if topic in offers
    }


def quote_pins(connection: Connection, pins: Collection[str]) -> Mapping[str, str]:
    """Return the original text of each pinned offer, by pin, if it is still stored."""
    pins_by_key = _parse_pins(pins)
    phrases = read_phrases_by_key(connection, pins_by_key)
    return {pins_by_key[key]: phrase.excerpt for key, phrase in phrases.items()}


def _parse_pins(pins: Collection[str]) -> dict[tuple[str, int], str]:
    """Return the valid pins by their domain and topic."""
    return {
        (match[1], int(match[2])): match[0] for match in map(PIN_PATTERN.fullmatch, pins) if match
    }
