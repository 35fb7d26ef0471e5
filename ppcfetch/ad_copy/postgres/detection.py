"""Detect the changes in a domain's ad text, such as price cuts, in batches of one transaction.

A check or OCR has brought new text, say "Tents From $60" where ads used to say $80. This module
takes the steps that turn it into events, and then updates the domain's lists of offers. The unit of
work is a *version*: one ad's text over a range of days. An ad is *read* once we have its text.

Workers call `write_copy_changes` for each domain in `event_queue`, until it returns `FINISHED`.
`UNFINISHED` means that the batch was full, and `WAITING` that ads must first be read or checked.
"""

from dataclasses import replace
from datetime import date, datetime

from sqlalchemy import Connection

from ppcfetch.ad_copy.history import PhraseHistory
from ppcfetch.ad_copy.postgres import offer_store, sightings
from ppcfetch.ad_copy.postgres.batch import Batch, begin_batch
from ppcfetch.ad_copy.postgres.evaluation import evaluate_edited_offers, evaluate_pending
from ppcfetch.ad_copy.postgres.older_ads import read_active_ads
from ppcfetch.ad_copy.postgres.pending import (
    PendingGroup,
    has_queued_text,
    read_pending_ids,
    read_readiness,
)
from ppcfetch.ad_copy.postgres.redetection import continue_upgrade
from ppcfetch.ad_copy.postgres.review import review_stopped
from ppcfetch.ad_copy.postgres.rules_upgrade import read_or_begin_upgrade
from ppcfetch.ad_copy.postgres.stored_history import StoredHistory
from ppcfetch.events.day_queue import Progress, QueuedDays
from ppcfetch.infrastructure.database.sql import run_sql


def write_copy_changes(connection: Connection, queued: QueuedDays, limit: int = 2_000) -> Progress:
    """Store the events of up to `limit` versions, then update the domain's tables of offers."""
    batch = begin_batch(connection, queued.domain, limit)
    if batch is None:
        return Progress.FINISHED
    progress = _write_events(batch, queued.news_from)
    # Leave the offers alone if they are about to change again: in the next batch, or through ad
    # text that is queued but not yet recorded as versions.
    if progress is Progress.UNFINISHED:
        return progress
    if progress is Progress.WAITING and has_queued_text(connection, batch.domain):
        return progress
    max_ads = 2 * limit  # A version affects its own ad, and perhaps an ad that it has replaced.
    are_offers_stored = offer_store.store_offers(connection, batch.domain, batch.today, max_ads)
    if not are_offers_stored:
        return Progress.UNFINISHED
    if progress is Progress.FINISHED:
        offer_store.mark_all_read(connection, batch.domain, batch.today)
    return progress


def _write_events(batch: Batch, news_from: date | None) -> Progress:
    # If the detection rules have changed, the stored text must be processed again first.
    rules = read_or_begin_upgrade(batch.connection, batch.domain)
    if rules.is_upgrading and continue_upgrade(batch, rules) is Progress.UNFINISHED:
        return Progress.UNFINISHED
    if _index_ocr_corrections(batch) is Progress.UNFINISHED:
        return Progress.UNFINISHED

    # New text is only ready once the older ads are read, which may say the same.
    active_ads = read_active_ads(batch.connection, batch.domain)
    ready = read_readiness(batch.connection, active_ads, batch.now, batch.first_check_id)
    _update_shown_dates(batch, rules.dated_at, active_count=active_ads.active_count)
    batch = replace(batch, read_ad_count=ready.read_ads)
    if not batch.has_read_all_running:
        # If an $80 ad was missed, a new $60 ad would look like a cut. Only an edit proves one.
        return evaluate_edited_offers(batch, ready.groups)

    # Store the events of new text, and then those of ads that have stopped or resumed.
    if evaluate_pending(batch, ready.groups) is Progress.UNFINISHED:
        return Progress.UNFINISHED
    if not ready.can_detect_endings:
        return Progress.WAITING  # An unread ad may still show an offer that seems to have ended.
    return review_stopped(batch, news_from)


def _index_ocr_corrections(batch: Batch) -> Progress:
    """Index the text that better OCR has corrected. The ad did not change, so there is no event."""
    connection, domain = batch.connection, batch.domain
    ids = read_pending_ids(connection, domain, PendingGroup("corrected"), batch.limit)
    if ids:
        store = StoredHistory(connection, domain, batch.today)
        versions = store.store_quotations(store.read_versions(ids))
        history = PhraseHistory(store.phrases, batch.today)
        sightings.mark_evaluated(connection, domain, history, versions)
    return Progress.after_batch(len(ids), batch.limit)


def _update_shown_dates(batch: Batch, dated_at: datetime | None, active_count: int) -> None:
    """Update each version's last day. The stored days are as of the check at `dated_at`."""
    connection, domain, today = batch.connection, batch.domain, batch.today
    if dated_at == batch.checked_at:
        # Without a new check, no ad has stopped or resumed. Only edits end versions.
        sightings.update_awaiting_review(connection, domain, today)
        return

    if dated_at and dated_at > batch.checked_at:
        dated_at = None  # The clock was set back. Look at all active ads, as after a first check.
    sightings.update_after_check(
        connection, domain, today, previous_check_at=dated_at, active_count=active_count
    )
    offer_store.queue_pending_ads(connection, domain)
    run_sql(
        connection, t"UPDATE phrase_rules SET dated_at = {batch.checked_at} WHERE domain = {domain}"
    )
