"""Group the offer events of one day into *families*, each of which takes one row in the news.

An airline lowers "Flights to <town> From £60" to £49 for 42 towns. That makes 42 events, but users
should read about it once. These events form a family:

- changes between the same two amounts, including those of the previous week;
- the new offers of one ad;
- all new sales, except in ads that launch another offer too;
- all new amounts that are not known to be prices or discounts.
"""

from collections import defaultdict
from dataclasses import replace

from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog
from ppcfetch.ad_copy.history import PhraseHistory
from ppcfetch.days import RECENT_PERIOD
from ppcfetch.news_kinds import CopyChangeKind


def assign_families(history: PhraseHistory, log: CopyEventLog, events: list[CopyEvent]) -> None:
    """Give a shared `family` ID to the events that belong in one news row."""
    for members in _group_related_events(history, events):
        first = members[0]
        is_lone_launch = len(members) == 1 and not first.change.old_topic
        if is_lone_launch:
            continue
        # The ID is that of the family's first phrase, which may be from the previous week.
        founder = log.same_change(first, RECENT_PERIOD) or first
        family = founder.change.family or founder.change.phrase_id
        for event in members:
            event.change = replace(event.change, family=family)


def _group_related_events(history: PhraseHistory, events: list[CopyEvent]) -> list[list[CopyEvent]]:
    ads_with_other_offer = set()
    for event in events:
        is_sale = history.phrases[event.change.phrase_id].is_sale
        if event.change.kind is CopyChangeKind.NEW_OFFER and not is_sale:
            ads_with_other_offer.add(event.creative_ids[0])

    groups: defaultdict[tuple[object, ...], list[CopyEvent]] = defaultdict(list)
    for event in events:
        change = event.change
        if not change.announces_offer:
            continue
        quoted_ad = event.creative_ids[0]
        is_sale = history.phrases[change.phrase_id].is_sale
        is_sale_alone = is_sale and quoted_ad not in ads_with_other_offer
        if change.old_topic:
            groups[event.advertiser_id, change.topic, change.old_topic].append(event)
        elif change.kind is CopyChangeKind.NEW_AMOUNT or is_sale_alone:
            groups[event.advertiser_id, change.kind].append(event)
        else:
            groups[event.advertiser_id, change.kind, quoted_ad].append(event)
    return list(groups.values())
