"""Store the new offers, prices and messages that the detector finds in new ad text.

A *version* is an ad's text over a range of days. Users are notified of *news*, while other events
only appear in a domain's history. That depends on why the versions are pending:

- "news": a check saw the ads begin or change. All their events are news.
- "first": they began in the week before the domain's first check. Only major offers are news.
- "past": they began earlier, or were read too late. No event is news.
- "inherited": like "news", but a release before 0.5 may have reported the ads already.

Until a check has read all running ads, the unseen ads may say anything. Then only an amount that
changed within one ad is an event, such as $80 edited to $60.
"""

from collections.abc import Sequence
from itertools import chain

from ppcfetch.ad_copy.event_log import CopyEvent
from ppcfetch.ad_copy.history import PhraseHistory, ads_of
from ppcfetch.ad_copy.postgres.batch import Batch
from ppcfetch.ad_copy.postgres.event_store import NewEvent, Origin
from ppcfetch.ad_copy.postgres.pending import (
    INFERRED,
    PendingGroup,
    read_pending_ids,
    read_swapped_offers,
)
from ppcfetch.events.day_queue import Progress
from ppcfetch.infrastructure.database.sql import run_sql


def evaluate_pending(batch: Batch, groups: Sequence[PendingGroup]) -> Progress:
    """Store the events of the groups' versions, in order, until the batch is full."""
    ids_by_group, count = {}, 0
    for group in groups:
        ids = read_pending_ids(batch.connection, batch.domain, group, batch.limit - count)
        ids_by_group[group] = ids
        count += len(ids)
    if not count:
        return Progress.FINISHED
    loaded = batch.load_pending([*chain(*ids_by_group.values())])
    new = []
    for group, ids in ids_by_group.items():
        origin = _origin(batch, group)
        is_inferred = group.pending in INFERRED  # Only the ads' dates tell when they began.
        versions = [loaded.versions[version_id] for version_id in ids]
        for event in loaded.detector.judge(versions, is_inferred=is_inferred):
            if is_inferred and batch.is_in_gap(event.day):
                continue  # An ad that we have missed may have said the same before.
            if not batch.has_read_all_running and not _is_edited_amount(event, loaded.history):
                continue
            new.append(NewEvent(event, _is_news(group, event, loaded.history), origin))
    # The new ads may also correct stored events, say by confirming a price that OCR has read.
    batch.save(loaded, changed=loaded.detector.revise(loaded.topics), new=new)
    batch.mark_evaluated(loaded)
    return Progress.after_batch(count, batch.limit)


def evaluate_edited_offers(batch: Batch, groups: Sequence[PendingGroup]) -> Progress:
    """Evaluate only the ads with an offer that an edit has swapped. All others must wait.

    For an edit from $80 to $60, those are all ads with either amount, because another ad may still
    say $80. Their other events are dropped, since a version is evaluated only once.
    """
    topics = read_swapped_offers(batch.connection, batch.domain)
    if not topics:
        return Progress.WAITING
    narrowed_groups = [group._replace(offer_topics=topics) for group in groups]
    if evaluate_pending(batch, narrowed_groups) is Progress.UNFINISHED:
        return Progress.UNFINISHED
    return Progress.WAITING


def _is_edited_amount(event: CopyEvent, history: PhraseHistory) -> bool:
    """Return whether an ad with an event's old amount was edited to show the new one."""
    change = event.change
    if not (change.replaces_offer and change.old_topic):
        return False
    ads_with_old_amount = ads_of(history.sightings[change.old_topic])
    for version, _phrase in history.sightings[change.topic]:
        is_new_edit = version.is_edit and version.first_day >= event.day
        if is_new_edit and version.ad in ads_with_old_amount:
            return True
    return False


def _is_news(group: PendingGroup, event: CopyEvent, history: PhraseHistory) -> bool:
    if group.pending == "first":
        is_offer = bool(history.phrases[event.change.phrase_id].terms)
        return is_offer and not event.change.is_minor
    return group.pending != "past"


def _origin(batch: Batch, group: PendingGroup) -> Origin:
    if group.pending != "inherited":
        return Origin(group.check_id, batch.now)
    # Backdate the events to their check, so that whoever was notified then is not notified again.
    found_at = group.checked_at or batch.now
    # A position is an event's serial number in the news. Take the highest one at that time.
    position_query = t"""
        SELECT coalesce(max(position), 0) FROM events
        WHERE domain = {batch.domain} AND is_news AND known_at <= {found_at}
    """
    position = run_sql(batch.connection, position_query).scalar()
    return Origin(group.check_id, found_at, position)
