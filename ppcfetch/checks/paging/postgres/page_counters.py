"""Add one page of ads to the stored counters, so that the site need not count a domain's ads.

There are counters for each advertiser, each day, the check and the domain. `page_write` calls these
functions inside its pipeline, while it holds the domain's lock.
"""

from ppcfetch.archive.ad import AdFormat, ArchivePage
from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.checks.lifecycle.check import CheckTask
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.page_changes import PageChanges
from ppcfetch.checks.paging.postgres.statements import as_json, send
from ppcfetch.infrastructure.database.driver import Cursor, RawConnection
from ppcfetch.queue.lease import Lease


def update_advertisers(raw: RawConnection, task: CheckTask, changes: PageChanges) -> None:
    """Add the page to each advertiser's number of ads and range of dates in this domain."""
    domain = task.domain.name
    rows = [
        {
            "advertiser_id": advertiser_id,
            "ads": change.ads,
            "first_shown": change.first_shown,
            "last_shown": change.last_shown,
        }
        for advertiser_id, change in changes.advertisers.items()
    ]
    upsert_advertisers = t"""
        INSERT INTO domain_advertisers AS stored
            (domain, advertiser_id, ads, first_shown, last_shown, seen_in, came_later)
        SELECT {domain}, advertiser_id, ads, first_shown, last_shown, {task.check_id},
            -- Whether the advertiser first appeared after the domain's first complete check.
            (SELECT checked_at IS NOT NULL FROM domains WHERE domain = {domain})
        FROM json_populate_recordset(NULL::domain_advertisers, {as_json(rows)})
        ON CONFLICT (domain, advertiser_id) DO UPDATE SET
            ads = stored.ads + excluded.ads,
            first_shown = least(stored.first_shown, excluded.first_shown),
            last_shown = greatest(stored.last_shown, excluded.last_shown),
            is_removed = false,
            seen_in = excluded.seen_in
    """
    send(raw, upsert_advertisers)


def update_days(raw: RawConnection, domain: str, changes: PageChanges) -> None:
    """Update how many ads were first shown (`started`) and last shown (`ended`) on each day."""
    rows = []
    for (advertiser_id, ad_format, day), change in changes.days.items():
        if change.started or change.ended:
            row = {
                "advertiser_id": advertiser_id,
                "format": FORMAT_CODES[ad_format],
                "day": day or "-infinity",  # For ads whose date is unknown.
                "started": change.started,
                "ended": change.ended,
            }
            rows.append(row)
    upsert_days = t"""
        INSERT INTO ad_days AS stored (domain, advertiser_id, format, day, started, ended)
        SELECT {domain}, advertiser_id, format, day, started, ended
        FROM json_populate_recordset(NULL::ad_days, {as_json(rows)})
        ON CONFLICT (domain, advertiser_id, day, format) DO UPDATE SET
            started = stored.started + excluded.started,
            ended = stored.ended + excluded.ended
    """
    send(raw, upsert_days)


def update_check(
    raw: RawConnection,
    lease: Lease,
    page: ArchivePage,
    checkpoint: Checkpoint,
    *,
    changes: PageChanges,
    check_id: int,
) -> Cursor:
    """Add the page to the check's row, and select the row's new `found` and `barren`."""
    is_in_order = not checkpoint.dirty
    reads_to_end = checkpoint.whole or not is_in_order  # An unsorted listing is read in full too.
    total_lower = total_upper = None
    if page.total:
        total_lower, total_upper = page.total.lower, page.total.upper
    update_counts = t"""
        UPDATE fetches SET
            pages = pages + 1,
            found = found + {changes.found},
            -- The number of consecutive pages without a further ad.
            barren = CASE {changes.found} WHEN 0 THEN barren + 1 ELSE 0 END,
            new = new + {changes.new},
            changed = changed + {changes.changed},
            warnings = warnings + {len(page.warnings)},
            started_at = coalesce(
                started_at, (SELECT taken_at FROM jobs WHERE id = {lease.job.id})
            ),
            -- The first page sets the time back to which the next check must read. If an ad is
            -- dated in the future, that check would miss everything shown before that date.
            start_mark = CASE
                WHEN pages > 0 THEN start_mark
                WHEN {checkpoint.newest} > asked_at THEN asked_at
                ELSE {checkpoint.newest}
            END,
            in_order = in_order AND {is_in_order},
            kind = CASE WHEN {reads_to_end} THEN 'full' ELSE kind END,
            -- An empty or smaller later total must not hide that the listing has broken off.
            total_lower = greatest({total_lower}, total_lower),
            total_upper = greatest({total_upper}, total_upper)
        WHERE id = {check_id}
        RETURNING found, barren
    """
    return send(raw, update_counts)


def update_domain(raw: RawConnection, task: CheckTask, changes: PageChanges) -> None:
    """Add the page to the domain's row, and copy the totals that `update_check` has just stored."""
    check_id = task.check_id
    update_counts = t"""
        UPDATE domains SET
            ads = ads + {changes.new},
            text_ads = text_ads + {changes.formats[AdFormat.TEXT]},
            image_ads = image_ads + {changes.formats[AdFormat.IMAGE]},
            video_ads = video_ads + {changes.formats[AdFormat.VIDEO]},
            advertisers = advertisers + {changes.new_advertisers},
            total_lower = coalesce(
                (SELECT total_lower FROM fetches WHERE id = {check_id}), total_lower
            ),
            total_upper = coalesce(
                (SELECT total_upper FROM fetches WHERE id = {check_id}), total_upper
            )
        WHERE domain = {task.domain.name}
    """
    send(raw, update_counts)
