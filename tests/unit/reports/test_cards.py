"""Which example ads a domain gets. Each ad is written as its headline."""

from datetime import timedelta

import pytest

from ppcfetch.archive.content import Words
from ppcfetch.catalogue.views import StoredAd, StoredContent
from ppcfetch.reports.cards import add_longest_running, choose_cards
from tests.support.builders import BLUEBIRD, NOON, an_ad


def ads(*labels):
    """Build ads. "A#2" is a second ad headed "A", "A#ended" has ended, and "#1" has no content."""
    built = []
    for label in labels:
        headline, _, note = label.partition("#")
        last_shown = NOON - timedelta(days=4 if note == "ended" else 3)
        ad = an_ad(creative_id=label, last_shown=last_shown)
        content = StoredContent(words=Words(headline or None), wording=headline or None)
        built.append(StoredAd(BLUEBIRD, ad, 1, 1, None, content))
    return built


def labels_of(cards):
    return [card.ad.creative_id for card in cards]


@pytest.mark.parametrize(
    ("featured", "newest", "expected"),
    [
        pytest.param("", "W,X,Y,Z", "W,X,Y", id="the three newest"),
        pytest.param("A", "X,Y,Z", "A,X,Y", id="featured ads come first"),
        pytest.param("A,B,C", "X,Y", "A,B,X", id="one place is reserved for a new ad"),
        pytest.param("A,B,C", "", "A,B,C", id="unless there is none"),
        pytest.param("A,B,C", "A#2,X", "A,B,C", id="or the newest is featured already"),
        pytest.param("", "X,X#2,Y", "X,Y", id="one ad for each headline"),
        pytest.param("", "X#ended,Y", "Y", id="an ended ad may show an old price"),
        pytest.param("", "X#ended", "X#ended", id="but is better than none"),
        pytest.param("A#ended", "X", "A#ended,X", id="a featured ad may have ended"),
        pytest.param("", "Oak - A,Oak - B,X", "Oak - A,X,Oak - B", id="like openings move back"),
        pytest.param("", "{City},W - A,W - B", "W - A,W - B,{City}", id="placeholders go last"),
    ],
)
def test_the_cards(featured, newest, expected):
    featured, newest = (ads(*filter(None, labels.split(","))) for labels in (featured, newest))

    assert labels_of(choose_cards(featured, newest, NOON.date())) == expected.split(",")


@pytest.mark.parametrize(
    ("cards", "featured", "longest", "expected"),
    [
        pytest.param("X Y Z", "", "L", "X Y Z L", id="it is a fourth card"),
        pytest.param("X Y Z", "", "X", "X Y Z", id="it is shown once"),
        pytest.param("X Y Z", "", "X#2", "Y Z X#2", id="it replaces its duplicate"),
        pytest.param("X Y Z", "X", "X#2", "X Y Z X#2", id="but not a featured ad"),
        pytest.param("#1", "", "#2", "#1 #2", id="ads without content are no duplicates"),
    ],
)
def test_the_longest_running_ad(cards, featured, longest, expected):
    result = add_longest_running(ads(*cards.split()), *ads(longest), ads(*featured.split()))

    assert labels_of(result) == expected.split()
