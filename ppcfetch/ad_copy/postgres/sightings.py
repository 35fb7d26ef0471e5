"""Record which phrases each ad shows and until when, so that we notice when an offer ends.

Suppose that the last ad with "20% off" stops on 10 May. A later check notices that, and the day is
stored with the ad's text. The text is then due for a *review*, which asks whether the offer has
ended or was replaced. It is reviewed again when enough days have passed to be sure, and if the ad
resumes. Only the phrases of such texts are examined after a check.

- A *version* is an ad's text over a range of days. It is *pending* until it has been *evaluated*,
  that is searched for new offers and changed prices.
- A *topic* is the ID that equivalent phrases share.
- A *sighting* is a row that says that a version shows a topic.

In the SQL, `OFFSET 0` makes PostgreSQL run a subquery as one index lookup per outer row.
"""

from collections.abc import Mapping
from datetime import date, datetime, timedelta
from string.templatelib import Template
from typing import Any

import msgspec
from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.history import AdVersion, PhraseHistory, index_keys, last_seen
from ppcfetch.ad_copy.launches import day_of_end
from ppcfetch.ad_copy.postgres.older_ads import FAR_FUTURE
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, archive_day, archive_day_sql, start_of
from ppcfetch.events.checks import PHRASE_END_AGE
from ppcfetch.infrastructure.database.sql import run_for_each_row, run_sql

_LARGE_DOMAIN_ADS = 50_000
"""With more active ads than this, few have versions, so scanning the versions is quicker."""
_DAY = timedelta(days=1)


def update_awaiting_review(connection: Connection, domain: str, today: date) -> None:
    """Update the dates of the versions that were just evaluated or replaced."""
    # Those versions have a review scheduled, but no last day yet.
    versions = t"""
        SELECT * FROM ad_versions
        WHERE domain = {domain} AND review_on IS NOT NULL AND shown_until IS NULL
    """
    _update_dates(connection, domain, today, versions, previous_check_day=None)


def update_after_check(
    connection: Connection,
    domain: str,
    today: date,
    *,
    previous_check_at: datetime | None,
    active_count: int,
) -> None:
    """Update the dates of the versions whose ads may have stopped or resumed.

    The stored dates are as of `previous_check_at`. If that is None, all active ads are examined.
    """
    if previous_check_at:
        previous_check_day = archive_day(previous_check_at)
        shown_from = start_of(previous_check_day - PHRASE_END_AGE)
        # Skip running ads. Google reports late, so those shown within `ARCHIVE_LAG` may still run.
        shown_before = start_of(today - ARCHIVE_LAG + _DAY)
    else:
        previous_check_day = None
        shown_from = start_of(today - ACTIVE_PERIOD)
        shown_before = FAR_FUTURE

    stopped_ads = t"""
        SELECT stopped.*
        FROM unnest(CAST({sorted(FORMATS_BY_CODE)} AS smallint[])) AS requested (format)
        CROSS JOIN LATERAL (
            SELECT advertiser_id, creative_id FROM ads
            WHERE format = requested.format AND domain = {domain}
                AND last_shown >= {shown_from} AND last_shown < {shown_before}
            OFFSET 0
        ) stopped
    """
    resumed_ads = t"""
        SELECT advertiser_id, creative_id FROM ads
        WHERE domain = {domain} AND resumed_after >= {previous_check_at}
    """
    versions = t"""
        SELECT * FROM ad_versions WHERE domain = {domain} AND review_on IS NOT NULL
        UNION ALL
        SELECT version.* FROM ({stopped_ads} UNION ALL {resumed_ads}) changed_ads
        CROSS JOIN LATERAL (
            SELECT * FROM ad_versions
            WHERE domain = {domain} AND creative_id = changed_ads.creative_id
                AND advertiser_id = changed_ads.advertiser_id
            OFFSET 0
        ) version
    """
    if active_count > _LARGE_DOMAIN_ADS:
        versions = t"SELECT * FROM ad_versions WHERE domain = {domain}"
    _update_dates(connection, domain, today, versions, previous_check_day=previous_check_day)


def _update_dates(
    connection: Connection,
    domain: str,
    today: date,
    versions: Template,
    *,
    previous_check_day: date | None,
) -> None:
    """Bring the dates of the evaluated `versions` into line with those of their ads."""
    # One row for each version whose stored dates are stale.
    stale_versions_query = t"""
        SELECT DISTINCT id, ad_first_day, new_stopped_on, new_shown_until
        FROM ({versions}) wanted
        CROSS JOIN LATERAL (
            SELECT {archive_day_sql(t"first_shown")} AS ad_first_day,
                {archive_day_sql(t"last_shown")} AS ad_last_day
            FROM ads
            WHERE domain = {domain} AND advertiser_id = wanted.advertiser_id
                AND creative_id = wanted.creative_id
            OFFSET 0
        ) ad
        -- This join only names a value. The version lasts until the day before it is replaced, or
        -- until its ad stops, and at least for its first day.
        CROSS JOIN greatest(coalesce(edited_on, ad_first_day), least(ad_last_day, replaced_on - 1))
            AS version_last_day
        CROSS JOIN LATERAL (
            -- These are NULL while the ad, or the version, may still be running.
            SELECT
                CASE WHEN ad_last_day < {today - PHRASE_END_AGE}
                    THEN ad_last_day END AS new_stopped_on,
                CASE WHEN replaced_on IS NOT NULL OR version_last_day <= {today - ARCHIVE_LAG}
                    THEN version_last_day END AS new_shown_until
        ) new_dates
        WHERE pending IS NULL -- The version is evaluated.
            AND (new_stopped_on, new_shown_until) IS DISTINCT FROM (ad_stopped_on, shown_until)
    """
    rows = run_sql(connection, stale_versions_query)
    updates = [_store_dates_sql(row, today, previous_check_day) for row in rows]
    run_for_each_row(connection, updates)


def _store_dates_sql(row: Row[Any], today: date, previous_check_day: date | None) -> Template:
    """Return SQL that stores a version's new dates. A NULL `shown_until` means that it runs."""
    return t"""
        WITH updated_sightings AS (
            UPDATE sightings SET shown_until = {row.new_shown_until} WHERE version_id = {row.id}
        )
        UPDATE ad_versions SET
            -- The ad's dates are copied here, so that queries for lists can skip stopped ads
            -- without reading `ads`. In time, most ads are stopped.
            ad_began_on = {row.ad_first_day},
            ad_stopped_on = {row.new_stopped_on},
            shown_until = {row.new_shown_until},
            -- A changed last day makes a review due today.
            review_on = CASE WHEN shown_until IS DISTINCT FROM {row.new_shown_until}
                THEN {today} ELSE review_on END,
            -- If a stopped version runs again or has a later last day, it has paused at least until
            -- the previous check. Otherwise the CASE is NULL, which `greatest` ignores.
            longest_pause = greatest(longest_pause, CASE
                WHEN (shown_until >= {row.new_shown_until}) IS NOT true
                THEN CAST({previous_check_day} AS date) - shown_until
            END)
        WHERE id = {row.id}
    """


def mark_evaluated(
    connection: Connection, domain: str, history: PhraseHistory, versions: Mapping[int, AdVersion]
) -> None:
    """Store the quoted offers and the sightings of versions, which are then no longer pending."""
    if not versions:
        return
    updates = []
    sightings = []
    for version_id, version in versions.items():
        review_on = None
        if not _is_running(version, history.today):
            review_on = history.today
        phrases = list(history.topics_in(version).values())
        offers = [phrase for phrase in phrases if phrase.terms]
        offer_topics = [offer.topic for offer in offers]
        offer_ids = [offer.id for offer in offers]
        updates.append(t"""
            UPDATE ad_versions SET pending = NULL, review_on = {review_on},
                named_ids = CAST({list(version.quoted_offer_ids)} AS integer[]),
                offer_topics = CAST({offer_topics} AS integer[]),
                offer_phrase_ids = CAST({offer_ids} AS integer[])
            WHERE id = {version_id}
        """)
        # The column `topic` also holds the hashes by which offers are found.
        for key in dict(index_keys(version, history.phrases)):
            sightings.append(
                {"version_id": version_id, "topic": key, "advertiser_id": version.advertiser_id}
            )
    run_for_each_row(connection, updates)

    sightings_json = msgspec.json.encode(sightings).decode()
    insert_sightings = t"""
        INSERT INTO sightings (domain, version_id, topic, advertiser_id)
        SELECT {domain}, version_id, topic, advertiser_id
        FROM jsonb_populate_recordset(NULL::sightings, CAST({sightings_json} AS jsonb))
    """
    run_sql(connection, insert_sightings)
    update_awaiting_review(connection, domain, history.today)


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
    updates = []
    for version_id, version in versions.items():
        review_on = _next_review(version, history)
        updates.append(t"UPDATE ad_versions SET review_on = {review_on} WHERE id = {version_id}")
    run_for_each_row(connection, updates)


def _next_review(version: AdVersion, history: PhraseHistory) -> date | None:
    """Return the next day on which a version counts as gone, or its phrases as ended."""
    if _is_running(version, history.today):
        return None
    gone_on = version.last_day + ARCHIVE_LAG + _DAY  # Until then, Google may just be late.
    phrases_end_on = version.last_day + PHRASE_END_AGE
    days = [gone_on, phrases_end_on]
    for offer in history.offers_in(version):
        sightings = history.latest_sightings(offer.topic)
        if sightings and last_seen(sightings) == version.last_day:  # No ad showed the offer later.
            days.append(day_of_end(sightings))
    future_days = [day for day in days if day > history.today]
    return min(future_days, default=None)


def _is_running(version: AdVersion, today: date) -> bool:
    return version.is_current and version.last_day > today - ARCHIVE_LAG
