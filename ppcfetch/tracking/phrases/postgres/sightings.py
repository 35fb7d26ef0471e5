"""The table `sightings`, and the days until which the versions of a domain's ads were shown.

A version is *reviewed* when it stops or resumes, and when its phrases may then have been replaced
or have ended. Only the topics of such versions are looked at after a check.
"""

from collections.abc import Mapping
from datetime import date, datetime, timedelta

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.archive.ad_codes import FORMATS
from ppcfetch.days import archive_day, archive_day_sql, start_of
from ppcfetch.tracking.events.checks import UNSHOWN
from ppcfetch.tracking.phrases.history import LAG, History, Version, keys_of, last_seen
from ppcfetch.tracking.phrases.launches import day_of_end
from ppcfetch.tracking.phrases.postgres.older_ads import EVER
from ppcfetch.tracking.phrases.postgres.phrase_store import phrase_columns

_MANY_ADS = 50_000
"""Of a domain with more active ads, few are read, so it is quicker to go through its versions."""
_DAY = timedelta(days=1)

_CHANGED_DAYS = text(f"""
WITH moved AS (
    SELECT stopped.* FROM unnest(CAST(:formats AS smallint[])) AS asked (format)
    CROSS JOIN LATERAL (
        SELECT advertiser_id, creative_id FROM ads
        WHERE format = asked.format AND domain = :domain
            AND last_shown >= :since AND last_shown < :running_from
        OFFSET 0
    ) stopped
    UNION ALL
    SELECT advertiser_id, creative_id FROM ads WHERE domain = :domain AND resumed_after >= :dated_at
), wanted AS (
    SELECT * FROM ad_versions
    WHERE domain = :domain AND review_on IS NOT NULL AND (shown_until IS NULL OR :is_after_check)
    UNION ALL
    SELECT * FROM ad_versions WHERE domain = :domain AND :is_every_version
    UNION ALL
    SELECT version.* FROM moved
    CROSS JOIN LATERAL (
        SELECT * FROM ad_versions
        WHERE domain = :domain AND creative_id = moved.creative_id
            AND advertiser_id = moved.advertiser_id
        OFFSET 0
    ) version
)
SELECT DISTINCT id, began, stopped, until FROM wanted
CROSS JOIN LATERAL (
    SELECT {archive_day_sql("first_shown")} AS began, {archive_day_sql("last_shown")} AS shown
    FROM ads
    WHERE domain = :domain AND advertiser_id = wanted.advertiser_id
        AND creative_id = wanted.creative_id
    OFFSET 0
) ad
CROSS JOIN greatest(coalesce(edited_on, began), least(shown, replaced_on - 1)) AS last_day
CROSS JOIN LATERAL (
    SELECT CASE WHEN shown < :ended_before THEN shown END AS stopped,
        CASE WHEN replaced_on IS NOT NULL OR last_day <= :stopped_by THEN last_day END AS until
) days
WHERE pending IS NULL AND (stopped, until) IS DISTINCT FROM (ad_stopped_on, shown_until)
""")

# With the first two days, lists need not look up the ads that have stopped, which in time are most.
_NOTE_DAYS = text("""
WITH sighted AS (UPDATE sightings SET shown_until = :until WHERE version_id = :id)
UPDATE ad_versions SET ad_began_on = :began, ad_stopped_on = :stopped, shown_until = :until,
    review_on = CASE WHEN shown_until IS DISTINCT FROM :until THEN :today ELSE review_on END,
    longest_pause = greatest(longest_pause, CASE WHEN (shown_until >= :until) IS NOT true
        THEN CAST(:checked_before AS date) - shown_until END)
WHERE id = :id
""")

_MARK_JUDGED = text("""
UPDATE ad_versions SET pending = NULL, review_on = :review_on,
    named_ids = CAST(:named_ids AS integer[]), offer_topics = CAST(:offer_topics AS integer[]),
    offer_phrase_ids = CAST(:offer_phrase_ids AS integer[])
WHERE id = :id
""")

_ADD = text("""
INSERT INTO sightings (domain, version_id, topic, advertiser_id)
SELECT :domain, version_id, topic, advertiser_id
FROM jsonb_populate_recordset(NULL::sightings, CAST(:rows AS jsonb))
""")

_TO_REVIEW = text("""
SELECT id FROM ad_versions WHERE domain = :domain AND review_on <= :today AND pending IS NULL
ORDER BY review_on LIMIT :most
""")

_REVIEWED = text("UPDATE ad_versions SET review_on = :review_on WHERE id = :id")


def note_days(
    connection: Connection,
    domain: str,
    today: date,
    since: date | None = None,
    *,
    active: int = 0,
    dated_at: datetime | None = None,
) -> None:
    """Store until when the versions that were just judged or replaced were shown.

    With `since`, also those of all ads that were shown from that day on. `active` counts those ads.
    With `dated_at`, the check for which this was last done, running ads count only if they resumed.
    """
    running_from = start_of(today - LAG + _DAY) if dated_at else EVER
    is_every_version = since is not None and active > _MANY_ADS
    values = {
        "domain": domain,
        "formats": [] if since is None or is_every_version else sorted(FORMATS),
        "since": start_of(since or today),
        "running_from": running_from,
        "dated_at": dated_at,
        "is_after_check": since is not None,
        "is_every_version": is_every_version,
        "stopped_by": today - LAG,
        "ended_before": today - UNSHOWN,
    }
    if changed := connection.execute(_CHANGED_DAYS, values).mappings().all():
        days = {"today": today, "checked_before": dated_at and archive_day(dated_at)}
        connection.execute(_NOTE_DAYS, [{**days, **row} for row in changed])


def mark_judged(
    connection: Connection, domain: str, history: History, versions: Mapping[int, Version]
) -> None:
    """Store the quoted offers and the sightings of versions, which are then no longer pending."""
    rows, sightings = [], list[Mapping[str, object]]()
    for key, version in versions.items():
        topics = history.topics_in(version)
        has_stopped = not version.is_current or version.last_day <= history.today - LAG
        rows.append(
            {"id": key, "named_ids": list(version.named_ids)}
            | {"review_on": history.today if has_stopped else None}
            | phrase_columns(reversed(list(topics.values())))
        )
        sightings += (
            {"version_id": key, "topic": topic, "advertiser_id": version.advertiser_id}
            for topic in dict(keys_of(version, history.phrases))
        )
    if rows:
        connection.execute(_MARK_JUDGED, rows)
        connection.execute(
            _ADD, {"domain": domain, "rows": msgspec.json.encode(sightings).decode()}
        )
        note_days(connection, domain, history.today)


def read_due_reviews(connection: Connection, domain: str, today: date, most: int) -> list[int]:
    """Return the IDs of at most so many versions whose review is due."""
    return list(connection.scalars(_TO_REVIEW, {"domain": domain, "today": today, "most": most}))


def mark_reviewed(
    connection: Connection,
    versions: Mapping[int, Version],
    today: date,
    history: History | None = None,
) -> None:
    """Plan the next review of some versions, if they need one."""
    rows = [
        {"id": key, "review_on": _next_review(one, today, history)} for key, one in versions.items()
    ]
    connection.execute(_REVIEWED, rows)


def _next_review(version: Version, today: date, history: History | None) -> date | None:
    """Return the next day on which a version counts as gone, or its phrases as ended."""
    if version.is_current and version.last_day > today - LAG:
        return None
    days = [version.last_day + LAG + _DAY, version.last_day + UNSHOWN]
    if history:
        offers = (history.sample(one.topic) for one in history.offers_in(version))
        days += (day_of_end(own) for own in offers if own and last_seen(own) == version.last_day)
    return min((day for day in days if day > today), default=None)
