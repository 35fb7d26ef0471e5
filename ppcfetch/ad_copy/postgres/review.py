"""Store the events of ads that have stopped or resumed: an offer ends, or an old price returns."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date

from ppcfetch.ad_copy.event_log import CopyEvent
from ppcfetch.ad_copy.postgres import sightings
from ppcfetch.ad_copy.postgres.batch import Batch
from ppcfetch.ad_copy.postgres.event_store import NewEvent
from ppcfetch.ad_copy.postgres.older_ads import read_newest_unread
from ppcfetch.days import ARCHIVE_LAG
from ppcfetch.events.checks import PHRASE_END_AGE
from ppcfetch.events.day_queue import Progress
from ppcfetch.news_kinds import CopyChangeKind


def review_stopped(batch: Batch, news_from: date | None) -> Progress:
    """Store endings and returns. Users are notified of endings from `news_from` on, if given."""
    ids = sightings.read_due_reviews(batch.connection, batch.domain, batch.today, batch.limit)
    if not ids:
        return Progress.FINISHED
    loaded = batch.load_evaluated(ids)
    returns = loaded.detector.offers.find_returns(loaded.topics)
    endings = loaded.detector.find_endings(PHRASE_END_AGE, loaded.topics)
    _downgrade_uncertain(batch, endings)

    # If Google has removed the domain's ads, every offer seems to end.
    endings_from = date.max if news_from is None or batch.is_taken_down else news_from
    # A return that the first check finds is history: no check saw it happen.
    are_returns_news = batch.today > batch.tracked_from
    found = [NewEvent(event, are_returns_news, batch.origin) for event in returns]
    found += [NewEvent(event, event.day >= endings_from, batch.origin) for event in endings]
    # History is only stored for days on which no ads can be missing.
    reliable = [new for new in found if new.is_news or not batch.is_in_gap(new.event.day)]
    batch.save(loaded, changed=loaded.detector.revise(loaded.topics), new=reliable)
    sightings.mark_reviewed(batch.connection, loaded.versions, loaded.history)
    return Progress.after_batch(len(ids), batch.limit)


def _downgrade_uncertain(batch: Batch, endings: Sequence[CopyEvent]) -> None:
    """Say "no longer seen" instead of "ended" if a newer ad is unread and may show the offer.

    For an offer last shown on 10 May (`away_since`), that is any ad that began from 7 May on.
    """
    cutoffs = [
        (ending, ending.away_since - ARCHIVE_LAG)
        for ending in endings
        if ending.change.kind is CopyChangeKind.OFFER_ENDED and ending.away_since
    ]
    if not cutoffs:
        return
    earliest = min(cutoff for _ending, cutoff in cutoffs)
    unread_ad_began = read_newest_unread(batch.connection, batch.domain, since=earliest)
    for ending, cutoff in cutoffs:
        if unread_ad_began and unread_ad_began >= cutoff:
            ending.change = replace(ending.change, kind=CopyChangeKind.OFFER_UNSEEN)
