"""Store one page from the ad archive atomically: its ads, the counters and the job's checkpoint.

`run_job` calls this for each page of a check. The write is rejected if the worker has lost the
job's lease.

The lock order is: jobs by ID, the domain, advertisers by ID, the check. The domain's lock protects
its ads and counters between our read and our write. Advertisers are shared between domains, so they
are written only if new or renamed.

No statement may read more than the page's rows, but a domain that is new to the statistics looks
tiny to the planner. So LATERAL with OFFSET 0 forces one lookup per row. Query plans are not cached:
an index chosen while the table was tiny could later scan the whole domain.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from string.templatelib import Template
from typing import Any

import msgspec
from sqlalchemy import Connection, Engine

from ppcfetch.archive.ad import Ad, AdFormat, ArchivePage
from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.checks.lifecycle.check import CheckTask
from ppcfetch.checks.lifecycle.gaps import DATES_AS_OF_SQL
from ppcfetch.checks.lifecycle.postgres.ends import close_checks
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.page_changes import PageChanges, StoredPageData, compute_changes
from ppcfetch.checks.paging.postgres.ad_rows import AD_COLUMNS, AD_UPDATES, make_row, read_row
from ppcfetch.checks.paging.postgres.profile_write import store_profile
from ppcfetch.checks.paging.run_job import Progress
from ppcfetch.days import (
    ACTIVE_PERIOD,
    ARCHIVE_LAG,
    MAX_LISTING_DELAY,
    RECENT_PERIOD,
    archive_day_sql,
    start_of_sql,
)
from ppcfetch.errors import LeaseLost
from ppcfetch.infrastructure.database.driver import Cursor, RawConnection, driver, run_prepared
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import fragment_text
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.postgres.kinds import SAVE_STEP, SELECT_SAVED_STEP, step_parameters
from ppcfetch.verdicts.store import MARKED_OTHER

_PLAN_AT_EACH_RUN = b"SET LOCAL plan_cache_mode = force_custom_plan"

_MARKED_OTHER = fragment_text(MARKED_OTHER)
_DATES_AS_OF = fragment_text(DATES_AS_OF_SQL)


def _day_start_before(instant: Template, days: int) -> str:
    """Return SQL text for the start of the archive's day that is `days` before an instant."""
    return fragment_text(start_of_sql(t"{archive_day_sql(instant)} - {days:literal}"))


# Locks the domain, and returns the thresholds for `_pending_ads`.
_LOCK_DOMAIN = f"""
SELECT
    -- No ad first shown before this time can be new. It is counted back from the earlier of the
    -- last complete check (checked_at) and the last full one (walked_at), plus a day for rounding.
    least(checked_at, walked_at, now(), (SELECT asked_at FROM fetches WHERE id = %(fetch)s))
        - CASE WHEN checked_at IS NULL THEN {RECENT_PERIOD.days + 1}
            ELSE {MAX_LISTING_DELAY.days + 1} END
            * interval '1 day' AS new_from,
    -- Ads shown since this time are running.
    {_day_start_before(t"least(checked_at, now())", ARCHIVE_LAG.days)} AS running_from,
    -- The advertisers that are marked as neither owner nor partner.
    ARRAY(SELECT advertiser_id FROM ({_MARKED_OTHER}) marked WHERE domain = %(domain)s) AS others
FROM domains WHERE domain = %(domain)s FOR NO KEY UPDATE
""".encode()  # noqa: S608 -- our own text

_SELECT_ADS = f"""
SELECT stored.* FROM json_populate_recordset(NULL::ads, %(rows)s) page
CROSS JOIN LATERAL (
    SELECT {AD_COLUMNS} FROM ads
    WHERE domain = %(domain)s
        AND advertiser_id = page.advertiser_id AND creative_id = page.creative_id
    OFFSET 0
) stored
""".encode()  # noqa: S608 -- our own names

_SELECT_ADVERTISERS = b"""
SELECT stored.*, here.ads IS NOT NULL AS is_in_domain
FROM json_populate_recordset(NULL::advertisers, %(rows)s) page
CROSS JOIN LATERAL (
    SELECT advertiser_id, name FROM advertisers WHERE advertiser_id = page.advertiser_id OFFSET 0
) stored
LEFT JOIN LATERAL (
    SELECT ads FROM domain_advertisers
    WHERE domain = %(domain)s AND advertiser_id = page.advertiser_id
    OFFSET 0
) here ON true
"""

_SELECT_LOGGED_PAGE = b"""
SELECT log.new, log.changed, fetches.found, fetches.barren
FROM page_log log JOIN fetches ON fetches.job_id = log.job_id
WHERE log.job_id = %(job)s AND log.page = %(pages)s + 1 AND log.fence = %(fence)s
"""

_INSERT_ADS = f"""
INSERT INTO ads (domain, {AD_COLUMNS})
SELECT %(domain)s, {AD_COLUMNS} FROM json_populate_recordset(NULL::ads, %(rows)s)
""".encode()  # noqa: S608 -- our own names

_RUNNING_FROM = _day_start_before(DATES_AS_OF_SQL, ARCHIVE_LAG.days - 1)

# If an ad that had stopped by the last check is shown again, `resumed_after` gets the time of that
# check. Later analysis can then find such ads without scanning all running ads.
_UPSERT_ADS = (
    _INSERT_ADS
    + f"""
ON CONFLICT (domain, advertiser_id, creative_id) DO UPDATE SET
    {AD_UPDATES},
    resumed_after = CASE
        WHEN excluded.last_shown IS NOT DISTINCT FROM ads.last_shown
            OR ads.last_shown >= (SELECT {_RUNNING_FROM} FROM domains WHERE domain = %(domain)s)
        THEN ads.resumed_after
        ELSE (SELECT {_DATES_AS_OF} FROM domains WHERE domain = %(domain)s)
    END
""".encode()  # noqa: S608 -- our own text
)

_INSERT_PENDING_ADS = b"""
INSERT INTO pending_ads (domain, advertiser_id, creative_id, first_shown, may_warn)
SELECT %(domain)s, advertiser_id, creative_id, first_shown, may_warn
FROM json_populate_recordset(NULL::pending_ads, %(rows)s)
"""

_UPSERT_NAMES = b"""
INSERT INTO advertisers (advertiser_id, name)
SELECT advertiser_id, name FROM json_populate_recordset(NULL::advertisers, %(rows)s)
ORDER BY advertiser_id
ON CONFLICT (advertiser_id) DO UPDATE SET name = coalesce(excluded.name, advertisers.name)
"""

_ACTIVE_FROM = _day_start_before(DATES_AS_OF_SQL, ACTIVE_PERIOD.days - 1)

# `came_later` marks an advertiser that first appeared after the domain's first complete check.
_UPDATE_ADVERTISER_COUNTS = b"""
INSERT INTO domain_advertisers AS stored
    (domain, advertiser_id, ads, first_shown, last_shown, seen_in, came_later)
SELECT %(domain)s, advertiser_id, ads, first_shown, last_shown, %(fetch)s,
    (SELECT checked_at IS NOT NULL FROM domains WHERE domain = %(domain)s)
FROM json_populate_recordset(NULL::domain_advertisers, %(rows)s)
ON CONFLICT (domain, advertiser_id) DO UPDATE SET
    ads = stored.ads + excluded.ads,
    first_shown = least(stored.first_shown, excluded.first_shown),
    last_shown = greatest(stored.last_shown, excluded.last_shown),
    is_removed = false,
    seen_in = excluded.seen_in
"""

# An ad has resumed if it was not active at the last check, but would be with its new date. The
# check of another domain or advertiser that lists the ad may already have recorded this.
_INSERT_RESUMED_ADS = f"""
INSERT INTO resumed_ads (domain, advertiser_id, creative_id, shown_at, found_at)
SELECT domain, advertiser_id, creative_id, shown_at, clock_timestamp()
FROM domains, json_to_recordset(%(rows)s)
    AS page (advertiser_id text, creative_id text, paused_at timestamptz, shown_at timestamptz)
WHERE domain = %(domain)s AND paused_at < {_ACTIVE_FROM} AND shown_at >= {_ACTIVE_FROM}
    AND NOT EXISTS (
        SELECT FROM resumed_ads
        WHERE advertiser_id = page.advertiser_id AND creative_id = page.creative_id
            AND shown_at > page.paused_at
        OFFSET 0
    )
""".encode()  # noqa: S608 -- our own text

# `started` and `ended` count the ads that were first shown and last shown on a day.
_UPDATE_DAY_COUNTS = b"""
INSERT INTO ad_days AS stored (domain, advertiser_id, format, day, started, ended)
SELECT %(domain)s, advertiser_id, format, day, started, ended
FROM json_populate_recordset(NULL::ad_days, %(rows)s)
ON CONFLICT (domain, advertiser_id, day, format) DO UPDATE SET
    started = stored.started + excluded.started,
    ended = stored.ended + excluded.ended
"""

_UPDATE_DOMAIN_COUNTS = b"""
UPDATE domains SET
    ads = ads + %(new)s,
    text_ads = text_ads + %(text_ads)s,
    image_ads = image_ads + %(image_ads)s,
    video_ads = video_ads + %(video_ads)s,
    advertisers = advertisers + %(new_advertisers)s,
    -- The check's total, which `_UPDATE_CHECK_COUNTS` has just stored.
    total_lower = coalesce((SELECT total_lower FROM fetches WHERE id = %(fetch)s), total_lower),
    total_upper = coalesce((SELECT total_upper FROM fetches WHERE id = %(fetch)s), total_upper)
WHERE domain = %(domain)s
"""

_LOG_PAGE = b"""
INSERT INTO page_log (job_id, page, fence, holder, cursor_in, cursor_out, ads, new, changed)
VALUES (%(job)s, %(pages)s + 1, %(fence)s, %(holder)s, %(cursor_in)s, %(cursor)s,
    %(ads)s, %(new)s, %(changed)s)
"""

# Adds the page to the check's counters. `barren` counts consecutive pages without a further ad.
# `start_mark`, set by the first page, is the time back to which the next check must read.
_UPDATE_CHECK_COUNTS = b"""
UPDATE fetches SET
    pages = pages + 1,
    found = found + %(found)s,
    barren = CASE %(found)s WHEN 0 THEN barren + 1 ELSE 0 END,
    new = new + %(new)s,
    changed = changed + %(changed)s,
    warnings = warnings + %(warnings)s,
    started_at = coalesce(started_at, (SELECT taken_at FROM jobs WHERE id = %(job)s)),
    -- An ad of tomorrow must not hide what will be shown until then.
    start_mark = CASE
        WHEN pages > 0 THEN start_mark
        WHEN %(newest)s > asked_at THEN asked_at
        ELSE %(newest)s
    END,
    in_order = in_order AND %(in_order)s,
    kind = CASE WHEN %(to_end)s THEN 'full' ELSE kind END,
    -- An empty or smaller later total must not hide that the listing has broken off.
    total_lower = greatest(%(lower)s, total_lower),
    total_upper = greatest(%(upper)s, total_upper)
WHERE id = %(fetch)s
RETURNING found, barren
"""

type _Counts = tuple[int, int, int, int]
"""`new`, `changed`, `found` and `barren` of `Progress`."""


class PostgresPages:
    """The port `ppcfetch.checks.paging.run_job.Pages` on PostgreSQL."""

    def __init__(
        self,
        engine: Engine,
        after_last_page: Callable[[Connection, str], object] = lambda _connection, _domain: None,
    ) -> None:
        """`after_last_page` is called with the domain, in the transaction of that page."""
        self._engine = engine
        self._after_last_page = after_last_page

    def write_page(self, lease: Lease, page: ArchivePage, checkpoint: Checkpoint) -> Progress:
        """Store a page and its checkpoint, in one transaction of three round trips."""
        task = CheckTask.from_json(lease.job.task)
        parameters = _query_parameters(lease, page, checkpoint, task)
        with translate_db_errors(), self._engine.connect() as connection:
            with connection.begin(), driver(connection) as raw:
                locked = _lock_and_read(raw, page.ads, parameters)
                if locked is None:  # The page is already stored, or the lease is lost.
                    return _progress(lease, checkpoint, _read_logged_counts(raw, parameters))
                known, thresholds = locked
                changes = compute_changes(page.ads, known, task.check_id)
                if page.advertiser:
                    store_profile(connection, page.advertiser)
                resumed_ads = list(_possibly_resumed(changes, known))
                if resumed_ads:
                    _send_rows(raw, _INSERT_RESUMED_ADS, parameters, resumed_ads)
                pending_ads = list(_pending_ads(changes, known, thresholds))
                counts = _write_changes(raw, changes, parameters, pending_ads)
                if checkpoint.ended:
                    close_checks(connection, [lease.job.id], saw_all=checkpoint.saw_all)
                    self._after_last_page(connection, task.domain.name)
            return _progress(lease, checkpoint, counts)


def _query_parameters(
    lease: Lease, page: ArchivePage, checkpoint: Checkpoint, task: CheckTask
) -> dict[str, Any]:
    """Return the parameters that do not depend on what is stored."""
    job, total = lease.job, page.total
    return {
        **step_parameters(lease, checkpoint.to_json(), ended=checkpoint.ended),
        "fence": lease.fence,
        "domain": task.domain.name,
        "fetch": task.check_id,
        "holder": lease.holder.consumer,
        "cursor_in": Checkpoint.from_json(job.checkpoint).cursor,
        "cursor": checkpoint.cursor,
        "newest": checkpoint.newest,
        "in_order": not checkpoint.dirty,
        "to_end": checkpoint.whole or checkpoint.dirty,  # An unsorted listing is read in full too.
        "lower": total.lower if total else None,
        "upper": total.upper if total else None,
        "ads": len(page.ads),
        "warnings": len(page.warnings),
    }


def _lock_and_read(
    raw: RawConnection, page: Sequence[Ad], parameters: Mapping[str, Any]
) -> tuple[StoredPageData, Any] | None:
    """Advance the job and lock the domain; return the stored data and the `_LOCK_DOMAIN` row.

    Return None if the job's row no longer matches the lease.
    """
    ad_keys = [{"advertiser_id": ad.advertiser_id, "creative_id": ad.creative_id} for ad in page]
    advertiser_ids = {ad.advertiser_id for ad in page}
    advertiser_keys = [{"advertiser_id": advertiser_id} for advertiser_id in advertiser_ids]
    with raw.pipeline():
        raw.execute(_PLAN_AT_EACH_RUN)
        job_update = run_prepared(raw, SAVE_STEP, parameters)
        domain = run_prepared(raw, _LOCK_DOMAIN, parameters)
        ads = _send_rows(raw, _SELECT_ADS, parameters, ad_keys)
        advertisers = _send_rows(raw, _SELECT_ADVERTISERS, parameters, advertiser_keys)
    if job_update.rowcount != 1:
        return None
    advertiser_rows = advertisers.fetchall()
    known = StoredPageData(
        ads={(row.advertiser_id, row.creative_id): read_row(row) for row in ads.fetchall()},
        names={row.advertiser_id: row.name for row in advertiser_rows},
        in_domain={row.advertiser_id for row in advertiser_rows if row.is_in_domain},
    )
    return known, domain.fetchall()[0]


def _read_logged_counts(raw: RawConnection, parameters: Mapping[str, Any]) -> _Counts:
    """Return the counts of a committed write whose result was lost; otherwise raise LeaseLost."""
    row = None
    if run_prepared(raw, SELECT_SAVED_STEP, parameters).fetchone():
        row = run_prepared(raw, _SELECT_LOGGED_PAGE, parameters).fetchone()
    if row is None:
        raise LeaseLost(f"job {parameters['job']} has been leased again or cancelled")
    return row.new, row.changed, row.found, row.barren


def _possibly_resumed(changes: PageChanges, known: StoredPageData) -> Iterator[Mapping[str, Any]]:
    """Yield ads whose last-shown time jumped by 30 days or more: a gap in showings or in checks."""
    for ad in (stored.ad for stored in changes.ads):
        before = known.ads.get((ad.advertiser_id, ad.creative_id))
        paused_at = before.ad.last_shown if before else None
        if paused_at and ad.last_shown and ad.last_shown - paused_at >= ACTIVE_PERIOD:
            key = {"advertiser_id": ad.advertiser_id, "creative_id": ad.creative_id}
            yield {**key, "paused_at": paused_at, "shown_at": ad.last_shown}


def _pending_ads(
    changes: PageChanges, known: StoredPageData, thresholds: Any
) -> Iterator[Mapping[str, Any]]:
    """Yield the newly found ads that may be news, to be reported when the check ends.

    They are recent ads, and running ads of an advertiser marked as neither owner nor partner.
    """
    for ad in (stored.ad for stored in changes.ads):
        is_recent = ad.first_shown is not None and ad.first_shown >= thresholds.new_from
        is_running = ad.last_shown is not None and ad.last_shown >= thresholds.running_from
        may_warn = is_running and ad.advertiser_id in thresholds.others
        if (is_recent or may_warn) and (ad.advertiser_id, ad.creative_id) not in known.ads:
            key = {"advertiser_id": ad.advertiser_id, "creative_id": ad.creative_id}
            yield {**key, "first_shown": ad.first_shown or ad.last_shown, "may_warn": may_warn}


def _write_changes(
    raw: RawConnection,
    changes: PageChanges,
    parameters: Mapping[str, Any],
    pending_ads: Sequence[Mapping[str, Any]],
) -> _Counts:
    """Write the ads and all counters; return the counts for `Progress`."""
    counts = {
        **parameters,
        "found": changes.found,
        "new": changes.new,
        "changed": changes.changed,
        "text_ads": changes.formats[AdFormat.TEXT],
        "image_ads": changes.formats[AdFormat.IMAGE],
        "video_ads": changes.formats[AdFormat.VIDEO],
        "new_advertisers": changes.new_advertisers,
    }
    names = [{"advertiser_id": key, "name": name} for key, name in changes.names.items()]
    advertisers = [
        {
            "advertiser_id": advertiser_id,
            "ads": change.ads,
            "first_shown": change.first_shown,
            "last_shown": change.last_shown,
        }
        for advertiser_id, change in changes.advertisers.items()
    ]
    days = (
        {
            "advertiser_id": advertiser,
            "format": FORMAT_CODES[ad_format],
            "day": day or "-infinity",
            "started": change.started,
            "ended": change.ended,
        }
        for (advertiser, ad_format, day), change in changes.days.items()
        if change.started or change.ended
    )
    with raw.pipeline():
        # Looking for conflicts costs a search for each row, and new ads have none.
        statement = _INSERT_ADS if changes.new == len(changes.ads) else _UPSERT_ADS
        _send_rows(raw, statement, parameters, map(make_row, changes.ads))
        if pending_ads:
            _send_rows(raw, _INSERT_PENDING_ADS, parameters, pending_ads)
        if names:
            _send_rows(raw, _UPSERT_NAMES, parameters, names)
        _send_rows(raw, _UPDATE_ADVERTISER_COUNTS, parameters, advertisers)
        _send_rows(raw, _UPDATE_DAY_COUNTS, parameters, days)
        run_prepared(raw, _LOG_PAGE, counts)
        check_update = run_prepared(raw, _UPDATE_CHECK_COUNTS, counts)
        run_prepared(raw, _UPDATE_DOMAIN_COUNTS, counts)
    check = check_update.fetchall()[0]
    return changes.new, changes.changed, check.found, check.barren


def _send_rows(
    raw: RawConnection,
    statement: bytes,
    parameters: Mapping[str, Any],
    rows: Iterable[Mapping[str, Any]],
) -> Cursor:
    """Send a statement with rows as JSON: PostgreSQL knows the types of its columns."""
    rows_json = msgspec.json.encode(list(rows)).decode()
    return run_prepared(raw, statement, {**parameters, "rows": rows_json})


def _progress(lease: Lease, checkpoint: Checkpoint, counts: _Counts) -> Progress:
    new, changed, found, barren = counts
    job = lease.job.advanced(checkpoint.to_json(), ended=checkpoint.ended)
    return Progress(job, new=new, changed=changed, found=found, barren=barren)
