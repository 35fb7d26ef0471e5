"""What the ads say, as a table, and how they look, as cards. Equal ones are shown once."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from ppcfetch.archive.content import Source
from ppcfetch.catalogue.views import ContentState, DomainPage
from ppcfetch.catalogue.wordings import (
    Change,
    SameAds,
    changes,
    fold_ads,
    landing_page,
    predecessor,
    wordings,
)
from ppcfetch.catalogue.words import count_ads
from ppcfetch.words import _, number, plural
from web.domain_page.facets import count_of
from web.domain_page.places import in_place
from web.domain_page.selection import Order, Section, Selection
from web.rendering.formatting import ad_text

SHORT = 10
SHORT_CARDS = 12
MOST = 60
"""The most rows or cards, even if all are wanted."""
LONG_AGO = datetime(1970, 1, 1, tzinfo=UTC)


@dataclass(frozen=True, slots=True)
class WordingRow:
    """One wording, and how it differs from the one before."""

    same: SameAds
    words: Sequence[Change]
    place: str | None = None
    key: str = ""


@dataclass(frozen=True, slots=True)
class Wordings:
    """The rows that are shown, and how many there are."""

    rows: Sequence[WordingRow]
    count: int
    basis: str = ""
    """Of how many ads the words are known."""
    is_sorted: bool = True
    most: int = MOST


@dataclass(frozen=True, slots=True)
class Cards:
    """The cards that are shown, and how many there are."""

    cards: Sequence[SameAds]
    count: int
    most: int = MOST
    """How many can be shown."""
    keys: Sequence[str] = ()
    """The ID by which each card keeps its place; empty for one that has nothing to show."""
    is_sorted: bool = True

    @property
    def are_read(self) -> bool:
        """Whether the words of some of them were read from pictures."""
        return any(same.content.source is Source.PICTURE for same in self.cards)


def wordings_of(page: DomainPage, selection: Selection, kept: Sequence[str] = ()) -> Wordings:
    """Return the wordings of the chosen ads; those with the `kept` IDs stay in these places."""
    chosen = sorted_by(selection.order, wordings(page.choice.counted))
    others = wordings((*page.choice.counted, *page.choice.at_other_times))
    short = MOST if selection.whole is Section.WORDINGS else SHORT
    shown = in_place(chosen, kept, lambda same: same.ids)[:short]
    rows = [replace(_row(one, others), key=_key(one, kept)) for one in shown]
    return Wordings(rows, len(chosen), _basis(page, selection), shown == chosen[:short])


def cards_of(page: DomainPage, selection: Selection, kept: Sequence[str] = ()) -> Cards:
    """Return the chosen ads, equal ones as one card; those with the `kept` IDs stay in place."""
    cards = sorted_by(selection.order, fold_ads(page.choice.counted))
    short = MOST if selection.whole is Section.ADS else SHORT_CARDS
    shown = in_place(cards, kept, lambda same: same.ids)[:short]
    keys = [_key(same, kept) for same in shown]
    return Cards(shown, len(cards), keys=keys, is_sorted=shown == cards[:short])


def _key(same: SameAds, kept: Sequence[str]) -> str:
    if same.content.picture is None and same.content.wording is None:
        return ""
    ids = set(same.ids) if kept else set()
    return next((key for key in kept if key in ids), same.face.ad.creative_id)


def _basis(page: DomainPage, selection: Selection) -> str:
    """Return which ads the wordings are counted over."""
    choice, ads = page.choice, count_of(page, selection)
    if choice.is_cut:
        counted = _("Counted over the {} most recently shown with known words, of {}.")
        return counted.format(number(choice.with_words), count_ads(ads))
    known = _("Words known for {} of {}.").format(number(choice.with_words), count_ads(ads))
    read = (one for one in choice.counted if one.content.state is not ContentState.WAITING)
    unread = ads - sum(one.count for one in read)
    if page.backlog.words and not page.backlog:
        known += " " + _("Nothing is reading the words in pictures at the moment.")
    if unread <= 0:
        return known
    return f"{known} " + plural(unread, "{} has no preview yet.", "{} have no preview yet.")


def sorted_by(order: Order, ads: Sequence[SameAds]) -> Sequence[SameAds]:
    """Return ads in an order. Those that nobody can see yet come last."""

    def rank(same: SameAds) -> tuple[bool, float]:
        content = same.content
        is_visible = content.picture is not None or content.wording is not None
        if order is Order.LONGEST:
            return is_visible, same.days_shown or 0
        shown = same.first_shown if order is Order.NEWEST else same.last_shown
        return is_visible, (shown or LONG_AGO).timestamp()

    return sorted(ads, key=rank, reverse=True)


def _row(same: SameAds, others: Sequence[SameAds]) -> WordingRow:
    before, now = predecessor(same, others), _headline(same)
    place = next(filter(None, map(landing_page, same.ads)), None)
    if before is None:
        return WordingRow(same, [Change(now, was=True, now=True)], place)
    return WordingRow(same, tuple(changes(_headline(before), now)), place)


def _headline(same: SameAds) -> str:
    words = same.content.words
    return ad_text(words.headline) or ad_text(words.description)
