"""Store one page from the ad archive atomically: its ads, the counters and the job's checkpoint.

`run_job` calls this for each page of a check. If a worker dies half-way, nothing is stored, and the
next worker requests the page again. The write is rejected if the worker has lost the job's lease.

The lock order is: jobs by ID, the domain, advertisers by ID, the check. The domain's lock protects
its ads and counters between our read and our write. Advertisers are shared between domains, so they
are written only if new or renamed.

No statement may read more than the page's rows, but a domain that is new to the statistics looks
tiny to the planner. So LATERAL with OFFSET 0 forces one lookup per row. Query plans are not cached:
an index chosen while the table was tiny could later scan the whole domain.
"""

from collections.abc import Callable, Sequence
from datetime import datetime
from string.templatelib import Template
from typing import Any, NamedTuple

from sqlalchemy import Connection, Engine

from ppcfetch.archive.ad import Ad, ArchivePage
from ppcfetch.checks.lifecycle.check import CheckTask
from ppcfetch.checks.lifecycle.gaps import DATES_AS_OF_SQL
from ppcfetch.checks.lifecycle.postgres.ends import close_checks
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.page_changes import PageChanges, StoredPageData, compute_changes
from ppcfetch.checks.paging.postgres import page_counters
from ppcfetch.checks.paging.postgres.ad_rows import AD_COLUMNS, AD_UPDATES, make_row, read_row
from ppcfetch.checks.paging.postgres.profile_write import store_profile
from ppcfetch.checks.paging.postgres.statements import as_json, send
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
from ppcfetch.queue.lease import Lease
from ppcfetch.queue.postgres.kinds import SAVE_STEP, SELECT_SAVED_STEP, step_parameters
from ppcfetch.verdicts.store import MARKED_OTHER

type _Counts = tuple[int, int, int, int]
"""`new`, `changed`, `found` and `barren` of `Progress`."""


class _NewsThresholds(NamedTuple):
    """What makes a newly found ad worth reporting; `_lock_domain` explains the fields."""

    new_from: datetime
    running_from: datetime
    others: list[str]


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
        domain = task.domain.name
        step = step_parameters(lease, checkpoint.to_json(), ended=checkpoint.ended)
        with translate_db_errors(), self._engine.connect() as connection:
            with connection.begin(), driver(connection) as raw:
                locked = _lock_and_read(raw, task, page.ads, step)
                if locked is None:  # The page is already stored, or the lease is lost.
                    return _progress(lease, checkpoint, _read_logged_counts(raw, lease, step))
                known, thresholds = locked
                changes = compute_changes(page.ads, known, task.check_id)
                if page.advertiser:
                    store_profile(connection, page.advertiser)
                _insert_resumed_ads(raw, domain, changes, known)

                pending_ads = _pending_ads(changes, known, thresholds)
                with raw.pipeline():
                    _upsert_ads(raw, domain, changes)
                    _insert_pending_ads(raw, domain, pending_ads)
                    _upsert_advertiser_names(raw, changes)
                    page_counters.update_advertisers(raw, task, changes)
                    page_counters.update_days(raw, domain, changes)
                    _log_page(raw, lease, page, checkpoint, changes=changes)
                    check_update = page_counters.update_check(
                        raw, lease, page, checkpoint, changes=changes, check_id=task.check_id
                    )
                    page_counters.update_domain(raw, task, changes)
                check = check_update.fetchall()[0]

                if checkpoint.ended:
                    close_checks(connection, [lease.job.id], saw_all=checkpoint.saw_all)
                    self._after_last_page(connection, domain)
            counts = changes.new, changes.changed, check.found, check.barren
            return _progress(lease, checkpoint, counts)


def _lock_and_read(
    raw: RawConnection, task: CheckTask, ads: Sequence[Ad], step: dict[str, Any]
) -> tuple[StoredPageData, _NewsThresholds] | None:
    """Advance the job and lock the domain; return the stored data and the thresholds.

    Return None if the job's row no longer matches the lease.
    """
    with raw.pipeline():
        raw.execute(b"SET LOCAL plan_cache_mode = force_custom_plan")
        job_update = run_prepared(raw, SAVE_STEP, step)
        thresholds = _lock_domain(raw, task)
        stored_ads = _select_ads(raw, task.domain.name, ads)
        advertisers = _select_advertisers(raw, task.domain.name, ads)
    if job_update.rowcount != 1:
        return None
    advertiser_rows = advertisers.fetchall()
    known = StoredPageData(
        ads={(row.advertiser_id, row.creative_id): read_row(row) for row in stored_ads.fetchall()},
        names={row.advertiser_id: row.name for row in advertiser_rows},
        in_domain={row.advertiser_id for row in advertiser_rows if row.is_in_domain},
    )
    row = thresholds.fetchall()[0]
    return known, _NewsThresholds(row.new_from, row.running_from, row.others)


def _lock_domain(raw: RawConnection, task: CheckTask) -> Cursor:
    domain = task.domain.name
    # How long before the last check a new ad can have been first shown, plus a day for rounding.
    first_check_days = RECENT_PERIOD.days + 1
    later_check_days = MAX_LISTING_DELAY.days + 1
    running_from = _day_start_before(t"least(checked_at, now())", ARCHIVE_LAG.days)
    lock_domain = t"""
        SELECT
            -- No ad first shown before this time can be new.
            least(
                checked_at,  -- the last complete check
                walked_at,  -- the last full check
                now(),
                (SELECT asked_at FROM fetches WHERE id = {task.check_id})
            ) - CASE
                WHEN checked_at IS NULL THEN {first_check_days:literal}
                ELSE {later_check_days:literal}
            END * interval '1 day' AS new_from,
            -- Ads shown since this time are running.
            {running_from} AS running_from,
            -- The advertisers that are marked as neither owner nor partner.
            ARRAY(
                SELECT advertiser_id FROM ({MARKED_OTHER}) marked WHERE domain = {domain}
            ) AS others
        FROM domains
        WHERE domain = {domain}
        FOR NO KEY UPDATE
    """
    return send(raw, lock_domain)


def _select_ads(raw: RawConnection, domain: str, ads: Sequence[Ad]) -> Cursor:
    keys = [{"advertiser_id": ad.advertiser_id, "creative_id": ad.creative_id} for ad in ads]
    select_ads = t"""
        SELECT stored.*
        FROM json_populate_recordset(NULL::ads, {as_json(keys)}) page
        CROSS JOIN LATERAL (
            SELECT {AD_COLUMNS} FROM ads
            WHERE domain = {domain}
                AND advertiser_id = page.advertiser_id AND creative_id = page.creative_id
            OFFSET 0
        ) stored
    """
    return send(raw, select_ads)


def _select_advertisers(raw: RawConnection, domain: str, ads: Sequence[Ad]) -> Cursor:
    advertiser_ids = {ad.advertiser_id for ad in ads}
    keys = [{"advertiser_id": advertiser_id} for advertiser_id in advertiser_ids]
    select_advertisers = t"""
        SELECT stored.*, in_domain.ads IS NOT NULL AS is_in_domain
        FROM json_populate_recordset(NULL::advertisers, {as_json(keys)}) page
        CROSS JOIN LATERAL (
            SELECT advertiser_id, name FROM advertisers
            WHERE advertiser_id = page.advertiser_id
            OFFSET 0
        ) stored
        LEFT JOIN LATERAL (
            SELECT ads FROM domain_advertisers
            WHERE domain = {domain} AND advertiser_id = page.advertiser_id
            OFFSET 0
        ) in_domain ON true
    """
    return send(raw, select_advertisers)


def _read_logged_counts(raw: RawConnection, lease: Lease, step: dict[str, Any]) -> _Counts:
    """Return the counts of a committed write whose result was lost; otherwise raise LeaseLost."""
    job = lease.job
    select_logged_page = t"""
        SELECT page_log.new, page_log.changed, fetches.found, fetches.barren
        FROM page_log
        JOIN fetches ON fetches.job_id = page_log.job_id
        WHERE page_log.job_id = {job.id}
            AND page_log.page = {job.pages} + 1
            AND page_log.fence = {lease.fence}  -- written under this lease
    """
    row = None
    if run_prepared(raw, SELECT_SAVED_STEP, step).fetchone():
        row = send(raw, select_logged_page).fetchone()
    if row is None:
        raise LeaseLost(f"job {job.id} has been leased again or cancelled")
    return row.new, row.changed, row.found, row.barren


def _insert_resumed_ads(
    raw: RawConnection, domain: str, changes: PageChanges, known: StoredPageData
) -> None:
    """Record the ads that were not active at the last check, but would be with their new dates."""
    # If the last-shown time has jumped by 30 days or more, the ad or our checks have had a gap.
    candidates = []
    for stored in changes.ads:
        ad = stored.ad
        before = known.ads.get((ad.advertiser_id, ad.creative_id))
        if before is None:
            continue
        paused_at = before.ad.last_shown
        if paused_at and ad.last_shown and ad.last_shown - paused_at >= ACTIVE_PERIOD:
            key = {"advertiser_id": ad.advertiser_id, "creative_id": ad.creative_id}
            candidates.append({**key, "paused_at": paused_at, "shown_at": ad.last_shown})
    if not candidates:
        return

    active_from = _day_start_before(DATES_AS_OF_SQL, ACTIVE_PERIOD.days - 1)
    insert_resumed = t"""
        INSERT INTO resumed_ads (domain, advertiser_id, creative_id, shown_at, found_at)
        SELECT domain, advertiser_id, creative_id, shown_at, clock_timestamp()
        FROM domains, json_to_recordset({as_json(candidates)}) AS page (
            advertiser_id text, creative_id text, paused_at timestamptz, shown_at timestamptz
        )
        WHERE domain = {domain}
            AND paused_at < {active_from}
            AND shown_at >= {active_from}
            -- The check of another domain or advertiser that lists the ad may have recorded it.
            AND NOT EXISTS (
                SELECT FROM resumed_ads
                WHERE advertiser_id = page.advertiser_id AND creative_id = page.creative_id
                    AND shown_at > page.paused_at
                OFFSET 0
            )
    """
    send(raw, insert_resumed)


def _upsert_ads(raw: RawConnection, domain: str, changes: PageChanges) -> None:
    rows = [make_row(stored) for stored in changes.ads]
    insert_ads = t"""
        INSERT INTO ads (domain, {AD_COLUMNS})
        SELECT {domain}, {AD_COLUMNS} FROM json_populate_recordset(NULL::ads, {as_json(rows)})
    """
    if changes.new == len(changes.ads):
        # Looking for conflicts costs a search for each row, and new ads have none.
        send(raw, insert_ads)
        return

    # If an ad that had stopped by the last check is shown again, `resumed_after` gets the time of
    # that check. Later analysis can then find such ads without scanning all running ads.
    stopped_before = _day_start_before(DATES_AS_OF_SQL, ARCHIVE_LAG.days - 1)
    upsert_ads = t"""
        {insert_ads}
        ON CONFLICT (domain, advertiser_id, creative_id) DO UPDATE SET
            {AD_UPDATES},
            resumed_after = CASE
                -- The ad has not been shown again, or it had not stopped.
                WHEN excluded.last_shown IS NOT DISTINCT FROM ads.last_shown
                    OR ads.last_shown >= (
                        SELECT {stopped_before} FROM domains WHERE domain = {domain}
                    )
                THEN ads.resumed_after
                ELSE (SELECT {DATES_AS_OF_SQL} FROM domains WHERE domain = {domain})
            END
    """
    send(raw, upsert_ads)


def _pending_ads(
    changes: PageChanges, known: StoredPageData, thresholds: _NewsThresholds
) -> list[dict[str, Any]]:
    """Return the newly found ads that may be news, to be reported when the check ends.

    They are recent ads, and running ads of an advertiser marked as neither owner nor partner.
    """
    pending_ads = []
    for stored in changes.ads:
        ad = stored.ad
        if (ad.advertiser_id, ad.creative_id) in known.ads:
            continue
        is_recent = ad.first_shown is not None and ad.first_shown >= thresholds.new_from
        is_running = ad.last_shown is not None and ad.last_shown >= thresholds.running_from
        may_warn = is_running and ad.advertiser_id in thresholds.others
        if is_recent or may_warn:
            key = {"advertiser_id": ad.advertiser_id, "creative_id": ad.creative_id}
            first_shown = ad.first_shown or ad.last_shown
            pending_ads.append({**key, "first_shown": first_shown, "may_warn": may_warn})
    return pending_ads


def _insert_pending_ads(raw: RawConnection, domain: str, rows: list[dict[str, Any]]) -> None:
    if not rows:
        return
    insert_pending = t"""
        INSERT INTO pending_ads (domain, advertiser_id, creative_id, first_shown, may_warn)
        SELECT {domain}, advertiser_id, creative_id, first_shown, may_warn
        FROM json_populate_recordset(NULL::pending_ads, {as_json(rows)})
    """
    send(raw, insert_pending)


def _upsert_advertiser_names(raw: RawConnection, changes: PageChanges) -> None:
    if not changes.names:
        return
    rows = [{"advertiser_id": key, "name": name} for key, name in changes.names.items()]
    upsert_names = t"""
        INSERT INTO advertisers (advertiser_id, name)
        SELECT advertiser_id, name FROM json_populate_recordset(NULL::advertisers, {as_json(rows)})
        ORDER BY advertiser_id  -- the lock order
        ON CONFLICT (advertiser_id) DO UPDATE SET name = coalesce(excluded.name, advertisers.name)
    """
    send(raw, upsert_names)


def _log_page(
    raw: RawConnection,
    lease: Lease,
    page: ArchivePage,
    checkpoint: Checkpoint,
    *,
    changes: PageChanges,
) -> None:
    job = lease.job
    cursor_in = Checkpoint.from_json(job.checkpoint).cursor
    insert_log = t"""
        INSERT INTO page_log (job_id, page, fence, holder, cursor_in, cursor_out, ads, new, changed)
        VALUES (
            {job.id}, {job.pages} + 1, {lease.fence}, {lease.holder.consumer},
            {cursor_in}, {checkpoint.cursor}, {len(page.ads)}, {changes.new}, {changes.changed}
        )
    """
    send(raw, insert_log)


def _day_start_before(instant: Template, days: int) -> Template:
    """Return SQL for the start of the archive's day that is `days` before an instant."""
    return start_of_sql(t"{archive_day_sql(instant)} - {days:literal}")


def _progress(lease: Lease, checkpoint: Checkpoint, counts: _Counts) -> Progress:
    new, changed, found, barren = counts
    job = lease.job.advanced(checkpoint.to_json(), ended=checkpoint.ended)
    return Progress(job, new=new, changed=changed, found=found, barren=barren)
