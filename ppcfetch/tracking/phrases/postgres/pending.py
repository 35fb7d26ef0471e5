"""Which versions of a domain's ads can be judged, and in which order.

The versions that a check has found are judged once the older active ads have been read, since any
of those may say the same. Nothing waits for a picture that was pruned unread.

Until a version is judged, its column `pending` says how its moves are told:
- `news`: a check has seen the ad begin or change.
- `first`: the ad began in the week before the domain's first check. Only major offers are news.
- `past`: the moves are inferred from the dates of ads, and are no news.
- `inherited`: a release before 0.5 may have told the ad, so its moves take the position of then.
- `corrected`: its picture was read better, which makes no move.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.figures import new_from
from ppcfetch.days import archive_day, archive_day_sql
from ppcfetch.tracking.phrases.postgres.older_ads import NewAds, awaits_rereading, read_ready

REREADING = timedelta(days=7)
"""How long words wait for pictures to be read again. The transcriber may have stopped."""
_PAST_WAITS = timedelta(days=1)
"""How long the past waits for the domain's other ads to be read."""
INFERRED = frozenset({"past", "first"})
"""The values of `pending` whose moves no check has seen."""

_PENDING = text("""
SELECT waiting.*, own.finished_at AS found_at, base.id AS base, base.finished_at AS compared
FROM (
    SELECT pending, fetch_id, min(recorded_at) AS recorded_at FROM ad_versions
    WHERE domain = :domain AND pending <> 'corrected' GROUP BY pending, fetch_id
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

_IDS = text(f"""
SELECT id FROM ad_versions
CROSS JOIN LATERAL (
    SELECT coalesce(edited_on, {archive_day_sql("first_shown")}, '-infinity') AS day FROM ads
    WHERE domain = :domain AND advertiser_id = ad_versions.advertiser_id
        AND creative_id = ad_versions.creative_id
    OFFSET 0
) ad
WHERE domain = :domain AND pending = :pending AND (fetch_id = :only_check) IS NOT false
    AND coalesce(fetch_id > :news_check AND day >= :news_day, false) = :is_later
ORDER BY day, id LIMIT :most
""")


class Group(NamedTuple):
    """Pending versions whose moves are told alike."""

    pending: str
    fetch_id: int
    found_at: datetime | None = None
    """When their check ended."""
    news_check: int | None = None
    news_day: date | None = None
    is_later: bool = False
    """Whether they are that part of the past which a check after `news_check` has found, and which
    began on `news_day` or later. That part is not older than waiting news, and comes after it."""


class Readiness(NamedTuple):
    """What can be judged now."""

    groups: Sequence[Group]
    is_all: bool
    """Whether all active ads are read and no other version waits, so that endings are certain."""
    read_ads: int | None = None
    """How many of the active ads count as read, if not all."""


def read_readiness(connection: Connection, every: NewAds, domain: Row[Any]) -> Readiness:
    """Return the groups of a domain's versions that can be judged, in their order."""
    values = {"domain": every.domain}
    all_read = read_ready(connection, [every])
    pending = connection.execute(_PENDING, values).all()
    ready = list(_ready_among(connection, pending, every, domain, is_all_read=bool(all_read)))
    # Asked last, so that no words that count as read are missing from the versions.
    if not (ready or all_read) or has_unrecorded(connection, every.domain):
        return Readiness((), is_all=False)
    is_all = bool(all_read) and len(ready) == len(pending)
    return Readiness(list(_in_order(ready, pending)), is_all, all_read.get(every.domain))


def has_unrecorded(connection: Connection, domain: str) -> bool:
    """Return whether words of a domain's checked ads still wait to be stored as versions."""
    return bool(connection.scalar(_HAS_UNRECORDED, {"domain": domain}))


def read_pending_ids(connection: Connection, domain: str, group: Group, most: int) -> list[int]:
    """Return the IDs of a group's versions, at most so many, the earliest first."""
    only_check = None if group.pending in {"past", "corrected"} else group.fetch_id
    values = group._asdict() | {"domain": domain, "only_check": only_check, "most": most}
    return list(connection.scalars(_IDS, values))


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
    for check in (one for one in pending if one.pending not in INFERRED):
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
    past = [one for one in pending if one.pending in INFERRED]
    if checks or is_all_read or any(one.recorded_at <= domain.now - _PAST_WAITS for one in past):
        yield from past
    yield from checks


def _in_order(ready: Sequence[Row[Any]], pending: Sequence[Row[Any]]) -> Iterator[Group]:
    """Yield the past as one group, then the others, and then the past that is later than those."""
    news = [one for one in pending if one.pending not in INFERRED and one.base and one.found_at]
    past = [Group("past", one.fetch_id) for one in ready if one.pending == "past"][:1]
    if past and news:
        day = archive_day(_new_from(news[0]))
        past = [past[0]._replace(news_check=news[0].fetch_id, news_day=day)]
    yield from past
    yield from (
        Group(one.pending, one.fetch_id, one.found_at) for one in ready if one.pending != "past"
    )
    if past and news and len(ready) == len(pending):
        yield past[0]._replace(is_later=True)


def _new_from(check: Row[Any]) -> datetime:
    return new_from(min(check.compared, check.found_at))  # The clock may have been set back.
