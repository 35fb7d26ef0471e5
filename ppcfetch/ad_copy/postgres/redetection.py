"""Detect a domain's events again after the rules have changed, without making news.

The events that earlier rules stored are *outdated*. A new event that matches one takes over its
row, so that no notification is lost or repeated. `rules` is the domain's row of `phrase_rules`.
"""

from collections.abc import Sequence

from ppcfetch.ad_copy.outdated_events import match_outdated
from ppcfetch.ad_copy.postgres import rules_upgrade
from ppcfetch.ad_copy.postgres.batch import Batch
from ppcfetch.ad_copy.postgres.event_store import NewEvent
from ppcfetch.ad_copy.postgres.pending import PendingGroup, read_pending_ids
from ppcfetch.events.day_queue import Progress


def continue_upgrade(batch: Batch, rules: rules_upgrade.RulesState) -> Progress:
    """Parse all ad texts again, then detect their events, then settle the unmatched old events."""
    connection, limit = batch.connection, batch.limit
    needs_parsing = rules.next_version_id is not None
    if needs_parsing and not rules_upgrade.reparse_versions(connection, rules, limit):
        return Progress.UNFINISHED
    reparsed = PendingGroup("past", batch.first_check_id)  # Parsing marks every version as "past".
    version_ids = read_pending_ids(connection, batch.domain, reparsed, limit)
    if version_ids:
        _redetect(batch, rules, version_ids)
    if len(version_ids) == limit:
        return Progress.UNFINISHED
    return rules_upgrade.settle_outdated(connection, rules, batch.today, limit)


def _redetect(batch: Batch, rules: rules_upgrade.RulesState, version_ids: Sequence[int]) -> None:
    loaded = batch.load_pending(version_ids)
    history, detector, versions = loaded.history, loaded.detector, [*loaded.versions.values()]
    # Loading has created phrases. Link them to their former IDs, which stored reports still use.
    rules_upgrade.store_former_ids(batch.connection, rules, loaded.loader.new_quotations)
    outdated = rules_upgrade.read_outdated_near(batch.connection, rules, versions)

    changes = detector.judge(versions, is_inferred=True)
    matches = match_outdated(history, changes, outdated)
    revised = detector.revise(loaded.topics)  # Corrects earlier events in the light of later ads.

    # A return from $60 to $80 can only be found once `revise` has confirmed the cut to $60.
    returns = detector.offers.find_returns(loaded.topics)
    unmatched = [event for event in outdated if event.stored.event_id not in matches]
    matches |= match_outdated(history, returns, unmatched)
    revised += detector.revise(loaded.topics)

    # Assign the IDs last, because `revise` treats an event with an ID as already stored.
    for event_id, event in matches.items():
        event.event_id = event_id
    without_match = [event for event in changes + returns if event.event_id is None]
    new = [NewEvent(event, is_news=False, origin=batch.origin) for event in without_match]
    batch.save(loaded, changed=[*revised, *matches.values()], new=new)
    batch.mark_evaluated(loaded)
