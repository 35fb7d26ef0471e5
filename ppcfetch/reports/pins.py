"""Find the current version of each offer that an author has pinned in a client report.

A pin stores the offer's ID, its topic. The topic changes with the amount, and with new rules for
phrases, so a pin on "Sofas From £599" has to be followed to "Sofas From £549".
"""

import re
from collections.abc import Collection, Mapping, Sequence
from datetime import date
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.postgres.phrase_store import read_phrases_by_key
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.reports.offer_selection import OfferSelection

PIN_PATTERN = re.compile(r"([\w.-]{1,253})/running([1-9]\d{0,8}|0)", re.ASCII)
"""Matches a pin such as `oak.example/running7`, and captures its domain and topic."""


def select_pinned(
    selection: OfferSelection, domain: DomainName, pins: Collection[str]
) -> Mapping[str, Row[Any]]:
    """Return the current offer for each pin of a domain, unless that offer has ended."""
    pins_by_topic = {}
    for (pin_domain, topic), pin in _parse_pins(pins).items():
        if pin_domain == domain.name:
            pins_by_topic[topic] = pin
    if not pins_by_topic:
        return {}

    successors = _read_successors(
        selection.connection, domain, list(pins_by_topic), selection.period.last
    )
    current_offers = selection.search(domain, topics=[row.topic for row in successors])
    offers_by_topic = {offer.topic: offer for offer in current_offers}

    offers_by_pin = {}
    # In reverse, so that the first successor of a pin overwrites its other successors.
    for pinned_topic, topic in reversed(successors):
        if topic in offers_by_topic:
            offers_by_pin[pins_by_topic[pinned_topic]] = offers_by_topic[topic]
    return offers_by_pin


def _read_successors(
    connection: Connection, domain: DomainName, topics: list[int], last_day: date
) -> Sequence[Row[Any]]:
    """Return one row per pinned topic and topic that it became: itself first, then the newest."""
    query = t"""
        WITH RECURSIVE followed (pinned, topic) AS (
            SELECT pinned, pinned FROM unnest(CAST({topics} AS integer[])) AS pinned
            UNION
            -- The topics of the pin under newer rules.
            SELECT unnest(former_topics), topic FROM phrases
            WHERE domain = {domain.name} AND former_topics && CAST({topics} AS integer[])
            UNION
            -- Each change of amount from there. The concatenation to domain and OFFSET 0 make the
            -- planner use the index on old_topic.
            SELECT pinned, CAST(move ->> 'topic' AS integer)
            FROM followed
            CROSS JOIN LATERAL (
                SELECT move FROM events
                WHERE domain || '' = {domain.name}
                    AND CAST(move ->> 'old_topic' AS integer) = followed.topic
                    AND day <= {last_day} AND NOT is_withdrawn
                    AND move ->> 'kind' <> {CopyChangeKind.ALSO_ADVERTISED}
                OFFSET 0
            ) change
        )
        SELECT pinned, topic
        FROM followed
        WHERE pinned = ANY(CAST({topics} AS integer[]))
        ORDER BY topic = pinned DESC, topic DESC
    """
    return run_sql(connection, query).all()


def quote_pins(connection: Connection, pins: Collection[str]) -> Mapping[str, str]:
    """Return the original text of each pinned offer, by pin, if it is still stored."""
    pins_by_key = _parse_pins(pins)
    phrases = read_phrases_by_key(connection, pins_by_key)
    return {pins_by_key[key]: phrase.excerpt for key, phrase in phrases.items()}


def _parse_pins(pins: Collection[str]) -> dict[tuple[str, int], str]:
    """Return the valid pins by their domain and topic."""
    parsed = {}
    for pin in pins:
        if match := PIN_PATTERN.fullmatch(pin):
            domain, topic = match.groups()
            parsed[domain, int(topic)] = pin
    return parsed
