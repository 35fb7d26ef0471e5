"""Write the events of wordings: new, changed and ended.

Ads have the same wording if they have the same headline, whoever pays for them. Events name ads and
hold no words, so wordings are always compared as they are read today.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import date, datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.ad_codes import FORMATS
from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT, stored_ad
from ppcfetch.catalogue.same_wording import Question, read_older
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import MAX_GAP, SameAds, wordings
from ppcfetch.days import archive_day, archive_day_sql, start_of, start_of_sql
from ppcfetch.events.checks import UNSHOWN
from ppcfetch.events.day_queue import QueuedDays
from ppcfetch.events.kinds import SHOWN, Kind
from ppcfetch.events.older_ads import EVER, NewAds, read_all_older, read_ready, without
from ppcfetch.folding import wording_key
from ppcfetch.prices.offers import is_offer

_BEGINNINGS = (Kind.WORDING_NEW, Kind.WORDING_CHANGED)
_VARIANTS = 50
"""Ads whose headlines begin alike, among which the one from before a change is looked for."""
_FEW_ADS = 5_000
"""If more have ended within some days, those that were read are fewer to look through."""

_STORE = text("""
INSERT INTO events (
    domain, kind, fetch_id, known_at, position, is_news, day, away_since, advertiser_id, ads,
    creative_ids, old_creative_id, read_ads, is_offer
) VALUES (
    :domain, :kind, :fetch, :known_at, :position, :is_news, :day, :away_since, :advertiser, :ads,
    :creatives, :old, :read_ads, :is_offer
)
""")

_REPORTED = text(f"""
SELECT events.id, events.fetch_id, kept.*, NULL AS name, {CONTENT}
FROM events
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = events.domain AND advertiser_id = events.advertiser_id
        AND creative_id = events.creative_ids[1]
    OFFSET 0
) kept
{WITH_CONTENT}
WHERE events.domain = :domain AND kind = ANY(CAST(:kinds AS text[])) AND day >= :first_day
""")

_ADD_ADS = text(f"""
UPDATE events SET ads = ads + :ads,
    creative_ids = (creative_ids || CAST(:creatives AS text[]))[1 : {SHOWN}]
WHERE id = :id
""")

# The stored key of an ad begins with that of its headline, and leaves out numbers. What was shown
# until the change comes first, and of that what began last.
_VARIANTS_BEFORE = text(f"""
SELECT place, kept.*, NULL AS name, {CONTENT}
FROM unnest(
    CAST(:advertisers AS text[]), CAST(:keys AS text[]), CAST(:headlines AS text[]),
    CAST(:days AS date[])
) WITH ORDINALITY AS asked (advertiser_id, key, headline, day, place)
CROSS JOIN LATERAL (
    SELECT old.*, least({archive_day_sql("last_shown")}, asked.day - 1) AS shown_until
    FROM ad_content worded
    CROSS JOIN LATERAL (
        SELECT * FROM ads
        WHERE domain = worded.domain AND advertiser_id = worded.advertiser_id
            AND creative_id = worded.creative_id
        OFFSET 0
    ) old
    WHERE worded.domain = :domain AND worded.advertiser_id = asked.advertiser_id
        AND worded.headline ~ '[0-9]'
        AND left(worded.wording, 100) BETWEEN left(asked.key, 100)
            AND left(asked.key, 100) || chr(1114111)
        AND regexp_replace(worded.headline, '[^0-9]+', '', 'g')
            <> regexp_replace(asked.headline, '[^0-9]+', '', 'g')
        AND (first_shown >= {start_of_sql("asked.day")}) IS NOT true
        AND last_shown >= {start_of_sql(f"asked.day - {MAX_GAP.days}")}
    ORDER BY shown_until DESC, first_shown DESC NULLS LAST, old.creative_id LIMIT {_VARIANTS}
) kept
{WITH_CONTENT}
ORDER BY place, shown_until DESC, first_shown DESC NULLS LAST, kept.creative_id
""")

# A headline is certain if a script gave it, or if it was read in two pictures. The digits are an
# expression of the index `ad_content_by_wording`.
_JUDGE_DOUBTS = text(f"""
UPDATE events SET is_doubted = NOT is_doubted
WHERE domain = :domain AND kind = '{Kind.WORDING_CHANGED}' AND day >= :first_day
    AND (is_doubted OR known_at = :known_at) AND is_doubted <> EXISTS (
        SELECT FROM ad_content one
        WHERE one.domain = events.domain AND one.advertiser_id = events.advertiser_id
            AND one.creative_id IN (creative_ids[1], old_creative_id) AND one.source = 'picture'
            AND NOT EXISTS (
                SELECT FROM ad_content other
                WHERE other.domain = one.domain AND other.wording IS NOT NULL
                    AND left(regexp_replace(coalesce(other.headline, ''), '[^0-9]+', '', 'g'), 40)
                        = left(regexp_replace(one.headline, '[^0-9]+', '', 'g'), 40)
                    AND other.headline = one.headline
                    AND (other.source = 'script' OR other.picture <> one.picture)
                OFFSET 0
            )
        OFFSET 0
    )
""")

_BEFORE_ENDINGS = text("""
SELECT complete_fetch_id, checked_at, clock_timestamp() AS now,
    EXISTS (SELECT FROM takedowns WHERE domain = :domain) AS is_taken_down, (
        SELECT coalesce(sum(ended), 0) FROM ad_days
        WHERE domain = :domain AND advertiser_id = '' AND day BETWEEN :first_day AND :last_day
    ) AS ads
FROM domains WHERE domain = :domain
""")

_LAST_SHOWN_AMONG_ALL = text(f"""
SELECT kept.*, NULL AS name, {CONTENT}
FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE format = wanted.format AND domain = :domain AND last_shown >= :from AND last_shown < :to
    OFFSET 0
) kept
{WITH_CONTENT}
WHERE said.wording IS NOT NULL
""")

_LAST_SHOWN_AMONG_READ = text(f"""
SELECT kept.*, NULL AS name, {CONTENT}
FROM ad_content worded
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = worded.domain AND advertiser_id = worded.advertiser_id
        AND creative_id = worded.creative_id AND last_shown >= :from AND last_shown < :to
    OFFSET 0
) kept
{WITH_CONTENT}
WHERE worded.domain = :domain AND worded.wording IS NOT NULL
""")


def write_news(connection: Connection, new: NewAds, columns: Mapping[str, Any]) -> None:
    """Write the wordings that began with the new ads of a check.

    `columns` are those that all these events share. An ad that is read after its wording was
    reported is added to that event. An earlier price that returns is a change too.
    """
    first_day = archive_day(new.start)
    reported = _read_reported(connection, new.domain, _BEGINNINGS, first_day)
    every = wordings(new.ads)
    unreported = without(every, map(stored_ad, reported))
    fresh = without(unreported, read_older(connection, list(map(new.question, unreported))))
    known = [same for same in without(unreported, _ads_of(fresh)) if _has_numbers(same)]
    recently = [new.question(same, _began(same) - UNSHOWN) for same in known]
    returned = without(known, read_older(connection, recently))
    _add_to_reported(connection, every, [r for r in reported if r.fetch_id == columns["fetch"]])
    _write_beginnings(connection, fresh, returned, {**columns, "first_day": first_day})


def write_past(connection: Connection, ads: Sequence[StoredAd], columns: Mapping[str, Any]) -> None:
    """Write the wordings that began with ads that were not new in their checks."""
    every = wordings(ads)
    first_day = archive_day(min(map(_began, every)))
    reported = _read_reported(connection, columns["domain"], _BEGINNINGS, first_day)
    unreported = without(every, map(stored_ad, reported))
    earlier = [Question(same.ads[0], _began(same)) for same in unreported]
    fresh = without(unreported, read_older(connection, earlier))
    _write_beginnings(connection, fresh, (), {**columns, "first_day": first_day})


def write_endings(connection: Connection, queued: QueuedDays) -> date | None:
    """Write the wordings that ended on some days; return None while active ads are unread."""
    first_day, last_day = queued.first_day - UNSHOWN, queued.last_day - UNSHOWN
    values = {"domain": queued.domain, "first_day": first_day, "last_day": last_day}
    before = connection.execute(_BEFORE_ENDINGS, values).one()
    ready = read_ready(connection, [read_all_older(connection, queued.domain, before.checked_at)])
    if not ready:
        return None
    shown = {"from": start_of(first_day), "to": start_of(last_day + timedelta(days=1))}
    rows = connection.execute(
        _LAST_SHOWN_AMONG_ALL if before.ads <= _FEW_ADS else _LAST_SHOWN_AMONG_READ,
        {**values, **shown, "formats": sorted(FORMATS)},
    )
    every = wordings(map(stored_ad, rows))
    reported = _read_reported(connection, queued.domain, [Kind.WORDING_ENDED], queued.first_day)
    unreported = without(every, map(stored_ad, reported))
    later = [Question(same.ads[0], EVER, after=_ended(same)) for same in unreported]
    columns = {
        "domain": queued.domain,
        "fetch": before.complete_fetch_id,
        "known_at": before.now,
        "read_ads": ready[queued.domain],
    }
    events = []
    for same in without(unreported, read_older(connection, later)):
        away_since = archive_day(_ended(same))
        day = away_since + UNSHOWN
        is_news = day >= (queued.news_from or date.max) and not before.is_taken_down
        last = max(same.ads, key=lambda one: one.ad.last_shown or EVER)
        own = {"day": day, "away_since": away_since, "is_news": is_news}
        events.append(_event(Kind.WORDING_ENDED, same, last.ad.advertiser_id) | columns | own)
    if events:
        connection.execute(_STORE, events)
    return queued.first_day


def _write_beginnings(
    connection: Connection,
    fresh: Sequence[SameAds],
    returned: Sequence[SameAds],
    columns: Mapping[str, Any],
) -> None:
    """Write wordings that no earlier ad had, and those of the returned ones that are changes."""
    began = [*fresh, *returned]
    before = _read_variants_before(connection, columns["domain"], began)
    events = []
    for place, same in enumerate(began):
        if old := before.get(place):
            event = _event(Kind.WORDING_CHANGED, same, old.ad.advertiser_id)
            events.append({**event, **columns, "old": old.ad.creative_id})
        elif place < len(fresh):
            events.append({**_event(Kind.WORDING_NEW, same, _first_payer(same)), **columns})
    if events:
        connection.execute(_STORE, sorted(events, key=lambda event: event["day"]))
    connection.execute(_JUDGE_DOUBTS, columns)


def _read_variants_before(
    connection: Connection, domain: str, began: Sequence[SameAds]
) -> Mapping[int, StoredAd]:
    """Return, by the wording's place, the ad whose headline differed from it only in numbers."""
    asked = [
        (place, advertiser, same.ads[0].content.words.headline, archive_day(_began(same)))
        for place, same in enumerate(began)
        if _has_numbers(same)
        for advertiser in sorted(same.advertisers)
    ]
    if not asked:
        return {}
    places, advertisers, headlines, days = map(list, zip(*asked, strict=True))
    keys = [wording_key(headline, None) for headline in headlines]
    values = {"advertisers": advertisers, "keys": keys, "headlines": headlines, "days": days}
    found: dict[int, StoredAd] = {}
    for row in connection.execute(_VARIANTS_BEFORE, {"domain": domain, **values}):
        if wording_key(row.headline, None) == keys[row.place - 1]:
            found.setdefault(places[row.place - 1], stored_ad(row))
    return found


def _read_reported(
    connection: Connection, domain: str, kinds: Iterable[Kind], first_day: date
) -> Sequence[Row[Any]]:
    """Return one ad of each event of some kinds, from a day on."""
    values = {"domain": domain, "kinds": list(map(str, kinds)), "first_day": first_day}
    return connection.execute(_REPORTED, values).all()


def _add_to_reported(
    connection: Connection, every: Sequence[SameAds], reported: Sequence[Row[Any]]
) -> None:
    named = list(map(stored_ad, reported))
    events = dict(zip(map(id, named), reported, strict=True))
    for same in wordings([*named, *_ads_of(every)]):
        late = [one.ad for one in same.ads if id(one) not in events]
        if late and (event := events.get(id(same.ads[0]))):
            own = [ad.creative_id for ad in late if ad.advertiser_id == event.advertiser_id]
            connection.execute(_ADD_ADS, {"id": event.id, "ads": len(late), "creatives": own})


def _event(kind: Kind, same: SameAds, advertiser_id: str) -> dict[str, Any]:
    """Return the columns that follow from the ads of a wording."""
    own = [one.ad for one in same.ads if one.ad.advertiser_id == advertiser_id]
    own.sort(key=lambda ad: ad.first_shown.timestamp() if ad.first_shown else 0, reverse=True)
    return {
        **dict.fromkeys(("position", "away_since", "old")),
        "kind": kind.value,
        "day": archive_day(_began(same)),
        "advertiser": advertiser_id,
        "ads": len(same.ads),
        "creatives": [ad.creative_id for ad in own[:SHOWN]],
        "is_offer": is_offer(same.ads[0].content.words.headline),
    }


def _began(same: SameAds) -> datetime:
    return same.first_shown or _ended(same)


def _ended(same: SameAds) -> datetime:
    return same.last_shown or EVER


def _first_payer(same: SameAds) -> str:
    return min((one.ad.first_shown or EVER, one.ad.advertiser_id) for one in same.ads)[1]


def _has_numbers(same: SameAds) -> bool:
    return any("0" <= letter <= "9" for letter in same.ads[0].content.words.headline or "")


def _ads_of(every: Iterable[SameAds]) -> list[StoredAd]:
    return [one for same in every for one in same.ads]
