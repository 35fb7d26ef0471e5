"""Record which phrases each ad version shows, and until when, for detecting changed offers.

A *version* is an ad's text over a range of days. The table `sightings` indexes versions by *topic*,
the ID shared by equivalent phrases. A version is due for *review* when it stops or resumes, and
again when its phrases may count as replaced or ended. After a check, `write_copy_changes`
re-examines only the topics of such versions.
"""

from collections.abc import Mapping
from datetime import date, datetime, timedelta

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.ad_copy.history import AdVersion, PhraseHistory, index_keys, last_seen
from ppcfetch.ad_copy.launches import day_of_end
from ppcfetch.ad_copy.postgres.older_ads import FAR_FUTURE
from ppcfetch.ad_copy.postgres.phrase_store import phrase_columns
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.days import ARCHIVE_LAG, archive_day, archive_day_sql, start_of
from ppcfetch.events.checks import PHRASE_END_AGE
from ppcfetch.infrastructure.database.sql import run_sql

_LARGE_DOMAIN_ADS = 50_000
"""With more active ads than this, few have versions, so scanning the versions is quicker."""
_DAY = timedelta(days=1)


def update_shown_dates(
    connection: Connection,
    domain: str,
    today: date,
    since: date | None = None,
    *,
    active: int = 0,
    dated_at: datetime | None = None,
) -> None:
    """Update the last day shown of the versions that were just evaluated or replaced.

    With `since`, also cover all ads shown from that day on; `active` is the number of active ads.
    With `dated_at`, the time of the last check so processed, skip running ads unless they resumed.
    """
    # Google reports late, so an ad last shown within `ARCHIVE_LAG` (3 days) may still be running.
    running_from = start_of(today - ARCHIVE_LAG + _DAY) if dated_at else FAR_FUTURE
    is_every_version = since is not None and active > _LARGE_DOMAIN_ADS
    formats = [] if since is None or is_every_version else sorted(FORMATS_BY_CODE)
    shown_from = start_of(since or today)
    is_after_check = since is not None
    stopped_by = today - ARCHIVE_LAG
    ended_before = today - PHRASE_END_AGE
    # One row per evaluated version whose stored dates are stale. `began` and `stopped` are the ad's
    # first and last day, and `until` is the version's last day. The last two are NULL while it
    # runs. `OFFSET 0` makes PostgreSQL run a subquery as one index lookup per row.
    query = t"""
        WITH changed_ads AS (
            -- The ads that may have stopped or resumed.
            SELECT stopped.* FROM unnest(CAST({formats} AS smallint[])) AS requested (format)
            CROSS JOIN LATERAL (
                SELECT advertiser_id, creative_id FROM ads
                WHERE format = requested.format AND domain = {domain}
                    AND last_shown >= {shown_from} AND last_shown < {running_from}
                OFFSET 0
            ) stopped
            UNION ALL
            SELECT advertiser_id, creative_id FROM ads
            WHERE domain = {domain} AND resumed_after >= {dated_at}
        ), wanted AS (
            -- The versions to examine are those awaiting review, all of a large domain, and those
            -- of the ads above.
            SELECT * FROM ad_versions
            WHERE domain = {domain} AND review_on IS NOT NULL
                AND (shown_until IS NULL OR {is_after_check})
            UNION ALL
            SELECT * FROM ad_versions WHERE domain = {domain} AND {is_every_version}
            UNION ALL
            SELECT version.* FROM changed_ads
            CROSS JOIN LATERAL (
                SELECT * FROM ad_versions
                WHERE domain = {domain} AND creative_id = changed_ads.creative_id
                    AND advertiser_id = changed_ads.advertiser_id
                OFFSET 0
            ) version
        )
        SELECT DISTINCT id, began, stopped, until FROM wanted
        CROSS JOIN LATERAL (
            SELECT {archive_day_sql(t"first_shown")} AS began,
                {archive_day_sql(t"last_shown")} AS shown
            FROM ads
            WHERE domain = {domain} AND advertiser_id = wanted.advertiser_id
                AND creative_id = wanted.creative_id
            OFFSET 0
        ) ad
        CROSS JOIN greatest(coalesce(edited_on, began), least(shown, replaced_on - 1)) AS last_day
        CROSS JOIN LATERAL (
            SELECT CASE WHEN shown < {ended_before} THEN shown END AS stopped,
                CASE WHEN replaced_on IS NOT NULL OR last_day <= {stopped_by}
                    THEN last_day END AS until
        ) days
        WHERE pending IS NULL AND (stopped, until) IS DISTINCT FROM (ad_stopped_on, shown_until)
    """
    if changed := run_sql(connection, query).mappings().all():
        days = {"today": today, "checked_before": dated_at and archive_day(dated_at)}
        # Copying the ad's dates saves lists from looking up stopped ads, which in time are the
        # majority. A changed last day makes a review due today. If a stopped version has resumed,
        # the days from its old last day to the previous check (`checked_before`) count as a pause.
        update_dates = """
            WITH sighted AS (UPDATE sightings SET shown_until = :until WHERE version_id = :id)
            UPDATE ad_versions
            SET ad_began_on = :began, ad_stopped_on = :stopped, shown_until = :until,
                review_on = CASE WHEN shown_until IS DISTINCT FROM :until
                    THEN :today ELSE review_on END,
                longest_pause = greatest(longest_pause, CASE
                    WHEN (shown_until >= :until) IS NOT true
                    THEN CAST(:checked_before AS date) - shown_until
                END)
            WHERE id = :id
        """
        connection.execute(text(update_dates), [{**days, **row} for row in changed])


def mark_evaluated(
    connection: Connection, domain: str, history: PhraseHistory, versions: Mapping[int, AdVersion]
) -> None:
    """Store the quoted offers and the sightings of versions, which are then no longer pending."""
    rows, sightings = [], list[Mapping[str, object]]()
    for version_id, version in versions.items():
        topics = history.topics_in(version)
        has_stopped = not version.is_current or version.last_day <= history.today - ARCHIVE_LAG
        rows.append(
            {"id": version_id, "named_ids": list(version.named_ids)}
            | {"review_on": history.today if has_stopped else None}
            | phrase_columns(reversed(list(topics.values())))
        )
        sightings += (
            {"version_id": version_id, "topic": topic, "advertiser_id": version.advertiser_id}
            for topic in dict(index_keys(version, history.phrases))
        )
    if rows:
        statement = """
            UPDATE ad_versions SET pending = NULL, review_on = :review_on,
                named_ids = CAST(:named_ids AS integer[]),
                offer_topics = CAST(:offer_topics AS integer[]),
                offer_phrase_ids = CAST(:offer_phrase_ids AS integer[])
            WHERE id = :id
        """
        connection.execute(text(statement), rows)
        sightings_json = msgspec.json.encode(sightings).decode()
        insert_sightings = t"""
            INSERT INTO sightings (domain, version_id, topic, advertiser_id)
            SELECT {domain}, version_id, topic, advertiser_id
            FROM jsonb_populate_recordset(NULL::sightings, CAST({sightings_json} AS jsonb))
        """
        run_sql(connection, insert_sightings)
        update_shown_dates(connection, domain, history.today)


def read_due_reviews(connection: Connection, domain: str, today: date, limit: int) -> list[int]:
    """Return the IDs of up to `limit` versions whose review is due."""
    due_reviews_query = t"""
        SELECT id FROM ad_versions
        WHERE domain = {domain} AND review_on <= {today} AND pending IS NULL
        ORDER BY review_on LIMIT {limit}
    """
    return list(run_sql(connection, due_reviews_query).scalars())


def mark_reviewed(
    connection: Connection, versions: Mapping[int, AdVersion], history: PhraseHistory
) -> None:
    """Schedule each version's next review, or clear it if none is needed."""
    rows = [
        {"id": version_id, "review_on": _next_review(version, history)}
        for version_id, version in versions.items()
    ]
    set_next_review = "UPDATE ad_versions SET review_on = :review_on WHERE id = :id"
    connection.execute(text(set_next_review), rows)


def _next_review(version: AdVersion, history: PhraseHistory) -> date | None:
    """Return the next day on which a version counts as gone, or its phrases as ended."""
    if version.is_current and version.last_day > history.today - ARCHIVE_LAG:
        return None
    days = [version.last_day + ARCHIVE_LAG + _DAY, version.last_day + PHRASE_END_AGE]
    samples = (history.sample(offer.topic) for offer in history.offers_in(version))
    days += (
        day_of_end(sample) for sample in samples if sample and last_seen(sample) == version.last_day
    )
    return min((day for day in days if day > history.today), default=None)
