"""Write the events of phrases and offers, from the versions of a domain's ads.

The versions that a check has found are judged once the older active ads have been read, since any
of those may say the same. Nothing waits for a picture that was pruned unread.

Until a version is judged, its column `pending` says how its moves are told:
- `news`: a check has seen the ad begin or change.
- `first`: the ad began in the week before the domain's first check. Only major offers are news.
- `past`: the moves are inferred from the dates of ads, and are no news.
- `inherited`: a release before 0.5 may have told the ad, so its moves take the position of then.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from typing import Any

import msgspec
from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.figures import new_from
from ppcfetch.days import archive_day, archive_day_sql
from ppcfetch.events.checks import PAST, UNSHOWN
from ppcfetch.events.day_queue import QueuedDays
from ppcfetch.events.kinds import SHOWN, Kind
from ppcfetch.events.older_ads import NewAds, awaits_rereading, read_all_older, read_ready
from ppcfetch.events.phrase_store import read_phrases
from ppcfetch.phrases.findings import Finding, Findings
from ppcfetch.phrases.history import History, Version
from ppcfetch.phrases.judging import Judge
from ppcfetch.phrases.moves import ENDINGS, Move

REREADING = timedelta(days=7)
"""How long words wait for pictures to be read again. The transcriber may have stopped."""
_PAST_WAITS = timedelta(days=1)
"""How long the past waits for the domain's other ads to be read."""
_DAY = timedelta(days=1)
_INFERRED = frozenset({"past", "first"})

_DOMAIN = text(f"""
SELECT complete_fetch_id, checked_at, clock_timestamp() AS now, began.day AS tracked_from,
    began.fetch_id AS first_fetch_id,
    EXISTS (SELECT FROM takedowns WHERE domain = :domain) AS is_taken_down
FROM domains JOIN events began USING (domain)
WHERE domain = :domain AND kind = '{Kind.TRACKING_BEGAN}' AND advertiser_id IS NULL
LIMIT 1
""")

_PENDING = text("""
SELECT waiting.*, own.finished_at AS found_at, base.id AS base, base.finished_at AS compared
FROM (
    SELECT pending, fetch_id, min(recorded_at) AS recorded_at FROM ad_versions
    WHERE domain = :domain AND pending IS NOT NULL GROUP BY pending, fetch_id
) waiting
LEFT JOIN complete_checks own ON own.id = waiting.fetch_id
LEFT JOIN LATERAL (
    SELECT id, finished_at FROM complete_checks WHERE domain = :domain AND id < waiting.fetch_id
    ORDER BY id DESC LIMIT 1
) base ON true
ORDER BY pending = 'past' DESC, fetch_id, pending
""")

_MODELS = text("""
SELECT DISTINCT split_part(read_by, '/', 1) FROM ad_versions
CROSS JOIN LATERAL (
    SELECT read_by FROM ad_content
    WHERE domain = :domain AND advertiser_id = ad_versions.advertiser_id
        AND creative_id = ad_versions.creative_id AND read_by IS NOT NULL
    OFFSET 0
) said
WHERE domain = :domain AND pending = 'news' AND fetch_id = :fetch
""")

# Ads of a check that has not ended are not older than any version.
_HAS_UNRECORDED = text("""
SELECT EXISTS (
    SELECT FROM wording_queue queued
    CROSS JOIN LATERAL (
        SELECT FROM ads
        WHERE domain = :domain AND advertiser_id = queued.advertiser_id
            AND creative_id = queued.creative_id
            AND first_fetch_id <= (SELECT max(id) FROM complete_checks WHERE domain = :domain)
        OFFSET 0
    ) checked
    WHERE domain = :domain
)
""")

_VERSIONS = text(f"""
SELECT id, advertiser_id, creative_id, phrase_ids, picture, edited_on, replaced_on, pending,
    fetch_id, ad_stopped_on, offer_topics <> '{{}}' AS has_offers,
    {archive_day_sql("first_shown")} AS first_day,
    {archive_day_sql("last_shown")} AS last_day
FROM ad_versions
CROSS JOIN LATERAL (
    SELECT first_shown, last_shown FROM ads
    WHERE domain = :domain AND advertiser_id = ad_versions.advertiser_id
        AND creative_id = ad_versions.creative_id
    OFFSET 0
) ad
WHERE domain = :domain ORDER BY id
""")

_FINDINGS = text("""
SELECT CAST(move AS text), day, advertiser_id, ads, creative_ids, old_creative_id, is_doubted,
    away_since, id
FROM events WHERE domain = :domain AND move IS NOT NULL ORDER BY day, id
""")

_POSITION_THEN = text("""
SELECT coalesce(max(position), 0) FROM events
WHERE domain = :domain AND is_news AND known_at <= :known_at
""")

_STORE = text("""
INSERT INTO events (
    domain, kind, fetch_id, known_at, position, is_news, day, away_since, advertiser_id, ads,
    creative_ids, old_creative_id, read_ads, is_offer, is_doubted, move
) VALUES (
    :domain, :kind, :fetch, :known_at, :position, :is_news, :day, :away_since, :advertiser, :ads,
    CAST(:creatives AS text[]), :old, :read_ads, :is_offer, :is_doubted, CAST(:move AS jsonb)
)
""")

_REVISE = text("""
UPDATE events SET ads = :ads, creative_ids = CAST(:creatives AS text[]), is_doubted = :is_doubted,
    move = CAST(:move AS jsonb)
WHERE id = :id
""")

# Judging takes about a millisecond for each version, during which the transaction is idle.
_ALLOW_TIME = text("""
SELECT set_config(name, CAST(CAST(setting AS bigint) + 20 * :versions AS text), true)
FROM pg_settings WHERE name = 'idle_in_transaction_session_timeout' AND setting <> '0'
""")

_MARK_JUDGED = text("UPDATE ad_versions SET pending = NULL WHERE id = ANY(CAST(:ids AS bigint[]))")

# Lists then need not look up the ads that have stopped, which in time are most.
_NOTE_STOPPED = text("""
UPDATE ad_versions SET ad_began_on = began, ad_stopped_on = stopped
FROM unnest(CAST(:ids AS bigint[]), CAST(:began AS date[]), CAST(:stopped AS date[]))
    AS noted (id, began, stopped)
WHERE ad_versions.id = noted.id
""")

_Waiting = Mapping[tuple[str, int], Mapping[int, Version]]
"""Versions by their `pending`, their check and their ID."""


def write_moves(connection: Connection, queued: QueuedDays) -> date | None:
    """Write the moves of a domain that can be judged; return None if some have to wait."""
    values = {"domain": queued.domain}
    domain = connection.execute(_DOMAIN, values).one_or_none()
    if domain is None:
        return queued.first_day
    every = read_all_older(connection, queued.domain, domain.checked_at)
    all_read = read_ready(connection, [every])
    pending = connection.execute(_PENDING, values).all()
    ready = list(_ready_among(connection, pending, every, domain, is_all_read=bool(all_read)))
    # Asked last, so that no words that count as read are missing from the versions.
    if not (ready or all_read) or connection.scalar(_HAS_UNRECORDED, values):
        return None
    is_done = bool(all_read) and len(ready) == len(pending)
    history, waiting = _read_history(connection, queued.domain, archive_day(domain.checked_at))
    connection.execute(_ALLOW_TIME, {"versions": sum(map(len, waiting.values()))})
    stored = connection.execute(_FINDINGS, values)
    findings = [Finding(msgspec.json.decode(move, type=Move), *rest) for move, *rest in stored]
    judge = Judge(history, Findings(findings), domain.tracked_from - PAST)
    usual = values | {"known_at": domain.now, "position": None, "fetch": domain.complete_fetch_id}
    usual["read_ads"] = all_read.get(queued.domain)
    found: list[tuple[Finding, Mapping[str, Any]]] = []
    for check, versions in _in_order(ready, pending, waiting):
        own = usual | {"fetch": check.fetch_id, "is_news": check.pending not in _INFERRED}
        if check.pending == "inherited":
            own["known_at"] = check.found_at or domain.now
            own["position"] = connection.scalar(_POSITION_THEN, own)
        for one in judge.judge(versions.values(), is_inferred=not own["is_news"]):
            is_major_offer = history.phrases[one.move.phrase_id].terms and not one.move.is_minor
            is_told = check.pending == "first" and is_major_offer
            found.append((one, own | {"is_news": True} if is_told else own))
        connection.execute(_MARK_JUDGED, {"ids": list(versions)})
    if is_done:
        found += [
            (one, usual | {"is_news": not one.move.is_inferred})
            for one in judge.offers.find_returns()
        ]
        news_from = date.max if domain.is_taken_down else queued.news_from or date.max
        found += [
            (one, usual | {"is_news": one.day >= news_from}) for one in judge.find_endings(UNSHOWN)
        ]
    if revised := [_columns(one, history) for one in judge.revise()]:
        connection.execute(_REVISE, revised)
    if found:
        connection.execute(_STORE, [_columns(one, history) | {**own} for one, own in found])
    return queued.first_day if is_done else None


def _ready_among(
    connection: Connection,
    pending: Sequence[Row[Any]],
    every: NewAds,
    domain: Row[Any],
    *,
    is_all_read: bool,
) -> Iterator[Row[Any]]:
    """Yield the groups of versions that can be judged: the past first, then check by check."""
    checks = []
    for check in (one for one in pending if one.pending not in _INFERRED):
        older = every
        if check.base and check.found_at:
            older = replace(every, base=check.base, start=_new_from(check))
        if not (is_all_read or read_ready(connection, [older])):
            break
        if check.pending == "news" and (check.found_at or domain.now) > domain.now - REREADING:
            models = connection.scalars(_MODELS, {"domain": every.domain, "fetch": check.fetch_id})
            if awaits_rereading(connection, every.domain, models.all()):
                break
        checks.append(check)
    past = [one for one in pending if one.pending in _INFERRED]
    if checks or is_all_read or any(one.recorded_at <= domain.now - _PAST_WAITS for one in past):
        yield from past
    yield from checks


def _in_order(
    ready: Sequence[Row[Any]], pending: Sequence[Row[Any]], waiting: _Waiting
) -> Iterator[tuple[Row[Any], Mapping[int, Version]]]:
    """Yield the versions of the ready groups.

    An ad that a later check has found, and that is not older than waiting news, comes after it.
    """
    news = [one for one in pending if one.pending not in _INFERRED and one.base and one.found_at]
    past, later = dict[int, Version](), dict[int, Version]()
    for group in (one for one in ready if one.pending == "past"):
        is_later = news and group.fetch_id > news[0].fetch_id
        start = archive_day(_new_from(news[0])) if is_later else date.max
        for key, version in waiting[group.pending, group.fetch_id].items():
            (later if version.first_day >= start else past)[key] = version
    if past:
        yield ready[0], past
    yield from ((one, waiting[one.pending, one.fetch_id]) for one in ready if one.pending != "past")
    if later and len(ready) == len(pending):
        yield ready[0], later


def _new_from(check: Row[Any]) -> datetime:
    return new_from(min(check.compared, check.found_at))  # The clock may have been set back.


def _read_history(connection: Connection, domain: str, today: date) -> tuple[History, _Waiting]:
    """Return the judged history, and the versions that wait."""
    history = History(read_phrases(connection, domain), today)
    waiting = defaultdict[tuple[str, int], dict[int, Version]](dict)
    rows = connection.execute(_VERSIONS, {"domain": domain}).all()
    _note_stopped(connection, [row for row in rows if row.has_offers], today)
    for row in rows:
        first = row.edited_on or row.first_day or date.min + PAST
        last = min(row.last_day or first, row.replaced_on - _DAY if row.replaced_on else date.max)
        version = Version(
            *(row.advertiser_id, row.creative_id, row.phrase_ids, first, max(first, last)),
            is_current=row.replaced_on is None,
            is_edit=row.edited_on is not None,
            picture=row.picture,
        )
        if row.pending:
            waiting[row.pending, row.fetch_id][row.id] = version
        else:
            history.add(version)
    return history, waiting


def _note_stopped(connection: Connection, rows: Sequence[Row[Any]], today: date) -> None:
    days = (
        (row, row.last_day if (row.last_day or today) < today - UNSHOWN else None) for row in rows
    )
    if changed := [(row.id, row.first_day, day) for row, day in days if day != row.ad_stopped_on]:
        ids, began, stopped = map(list, zip(*changed, strict=True))
        connection.execute(_NOTE_STOPPED, {"ids": ids, "began": began, "stopped": stopped})


def _columns(finding: Finding, history: History) -> dict[str, Any]:
    move = finding.move
    kind = Kind.WORDING_CHANGED if move.old_phrase_id else Kind.WORDING_NEW
    return {
        "id": finding.event_id,
        "kind": (Kind.WORDING_ENDED if move.kind in ENDINGS else kind).value,
        "day": finding.day,
        "away_since": finding.away_since,
        "advertiser": finding.advertiser_id,
        "ads": finding.ads,
        "creatives": list(finding.creative_ids[:SHOWN]),
        "old": finding.old_creative_id,
        "is_offer": history.phrases[move.phrase_id].terms is not None,
        "is_doubted": finding.is_doubted,
        "move": msgspec.json.encode(move).decode(),
    }
