"""Which stored events survive a change of the rules, as tables of examples. Day 0 is today."""

from dataclasses import replace
from datetime import date, timedelta

import pytest

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_copy.detector import CopyChangeDetector
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog
from ppcfetch.ad_copy.history import AdVersion, PhraseHistory
from ppcfetch.ad_copy.outdated_events import OutdatedEvent, match_outdated
from ppcfetch.ad_copy.phrasebook import Phrasebook
from ppcfetch.ad_copy.revalidation import Revalidator
from ppcfetch.ad_copy.splitting import split_ad
from ppcfetch.news_kinds import CopyChangeKind

TODAY, DAY = date(2026, 6, 30), timedelta(days=1)
DEAR, CHEAP, BOOTS, SALE = "Tents From $80", "Tents From $60", "Boots From $60", "40% Off Sitewide"


def detect(**ads):
    """Return the history, versions and events of ads. An ad is its text, first day and last day."""
    book, versions = Phrasebook(()), []
    for name, (words, first, last) in ads.items():
        pieces = [("AR1", piece) for piece in split_ad(words, "", (), is_exact=True)]
        ids = [phrase.id for phrases in book.read(pieces).values() for phrase in phrases]
        versions.append(AdVersion("AR1", name, ids, TODAY + first * DAY, TODAY + last * DAY))
    history = PhraseHistory({phrase.id: phrase for phrase in book.added}, TODAY)
    detector = CopyChangeDetector(history, CopyEventLog(()), TODAY - 60 * DAY)
    return history, versions, detector.judge(versions, is_inferred=True)


def stored(kind, day, ad, text, *, old=(None, None), last_shown=None):
    event = CopyEvent(CopyChange(kind, 1, 1), TODAY + day * DAY, "AR1", 1, [ad], old[0], event_id=7)
    return OutdatedEvent(
        replace(event, away_since=last_shown and TODAY + last_shown * DAY), text, old[1]
    )


@pytest.mark.parametrize(
    ("outdated", "is_replaced"),
    [
        (stored(CopyChangeKind.ALSO_ADVERTISED, -20, "b", CHEAP), True),  # The kind may differ.
        (stored(CopyChangeKind.PRICE_CUT, -13, "b", CHEAP), True),  # A week apart.
        (stored(CopyChangeKind.PRICE_CUT, -12, "b", CHEAP), False),
        (stored(CopyChangeKind.PRICE_CUT, -20, "c", CHEAP), True),  # Another ad says the same.
        (stored(CopyChangeKind.PRICE_CUT, -20, "d", BOOTS), False),  # Only the price is the same.
        (stored(CopyChangeKind.OFFER_ENDED, -20, "b", CHEAP, last_shown=-27), False),
    ],
)
def test_which_event_a_cut_replaces(outdated, is_replaced):
    history, _versions, events = detect(
        a=(DEAR, -200, -21), b=(CHEAP, -20, 0), c=(CHEAP, -5, 0), d=(BOOTS, -200, 0)
    )
    [cut] = [event for event in events if event.change.old_topic]

    assert match_outdated(history, [cut], [outdated]) == ({7: cut} if is_replaced else {})
    assert cut.change.is_inferred is not is_replaced  # A check has seen the stored event happen.


ENDED = stored(CopyChangeKind.OFFER_ENDED, -30, "a", SALE, last_shown=-37)
RELAUNCHED = stored(CopyChangeKind.NEW_OFFER, -10, "a", SALE)
RETURNED = stored(CopyChangeKind.PRICE_RISE, -10, "a", DEAR, old=("b", CHEAP))


@pytest.mark.parametrize(
    ("ads", "events", "kept"),
    [
        # An ad has paused and resumed, which its dates no longer show.
        ({"a": (SALE, -90, 0)}, [ENDED, RELAUNCHED], [True, True]),
        ({"a": (DEAR, -90, 0), "b": (CHEAP, -30, -11)}, [RETURNED], [True]),
        # The ad does not have the text, another ad showed it all along, or the ending is a repeat.
        ({"a": (DEAR, -90, 0)}, [ENDED], [False]),
        ({"a": (SALE, -90, 0), "b": (SALE, -90, 0)}, [ENDED], [False]),
        ({"a": (SALE, -90, 0)}, [ENDED, ENDED], [True, False]),
        # Nothing had ended, or the ad is new, so the rules would have found the event again.
        ({"a": (SALE, -90, 0)}, [RELAUNCHED], [False]),
        ({"a": (DEAR, -10, 0), "b": (CHEAP, -30, -11)}, [RETURNED], [False]),
    ],
)
def test_which_unmatched_events_are_kept(ads, events, kept):
    history, versions, _events = detect(**ads)
    revalidator = Revalidator(history, CopyEventLog(()))

    assert [bool(revalidator.revalidate(event, versions)) for event in events] == kept
