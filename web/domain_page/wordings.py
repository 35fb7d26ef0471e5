"""What the ads say, as a table, and how they look, as cards. Equal ones are shown once."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime

from ppcfetch.archive.content import Source
from ppcfetch.catalogue.figures import AsOf, Shown
from ppcfetch.catalogue.views import ContentState, DomainPage
from ppcfetch.catalogue.wordings import (
    Alike,
    Change,
    SameAds,
    by_card,
    by_wording,
    changes,
    earliest,
    landing_page,
    latest,
    longest,
)
from ppcfetch.catalogue.words import count_ads
from ppcfetch.days import archive_day
from ppcfetch.tracking.phrases.postgres.earlier_headlines import read_earlier_headlines
from ppcfetch.words import _, number, plural
from web.domain_page.facets import count_of
from web.domain_page.outlines import with_faces
from web.domain_page.places import in_place
from web.domain_page.selection import Order, Section, Selection
from web.http.visitor import services
from web.rendering.formatting import ad_text

SHORT = 5
SHORT_CARDS = 9
MOST = 60
"""The most rows or cards, even if all are wanted."""
LONG_AGO = datetime(1970, 1, 1, tzinfo=UTC)
_Rank = Callable[[Alike], tuple[bool, bool, int | datetime]]
_MEASURES: Mapping[Order, tuple[Callable[[Alike], int | datetime | None], int | datetime]] = {
    Order.LONGEST: (longest, 0),
    Order.NEWEST: (earliest, LONG_AGO),
}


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
    newest: Sequence[datetime | None] = ()
    """For each card, the later start of its newest ad, if the cards are in that order."""

    @property
    def are_read(self) -> bool:
        """Whether the words of some of them were read from pictures."""
        return any(same.content.source is Source.PICTURE for same in self.cards)


def wordings_of(page: DomainPage, selection: Selection, kept: Sequence[str] = ()) -> Wordings:
    """Return the wordings of the chosen ads; those with the `kept` IDs stay in these places."""
    chosen = by_wording(page.choice.outlines)
    short = MOST if selection.whole is Section.WORDINGS else SHORT
    shown, is_sorted = _first(chosen, _ranking_for(page, selection), short, kept)
    whole, day = with_faces(page, shown), selection.query.on or date.max
    before: Mapping[int, str] = {}
    # Only an amount can have changed, so most pages need not ask.
    if any(letter.isdigit() for one in whole for letter in _headline(one)):
        before = services().catalogue.read(read_earlier_headlines, page.domain, whole, day)
    rows = [
        replace(_row(one, before.get(place)), key=_key(one, kept))
        for place, one in enumerate(whole)
    ]
    return Wordings(rows, len(chosen), _basis(page, selection), is_sorted)


def cards_of(page: DomainPage, selection: Selection, kept: Sequence[str] = ()) -> Cards:
    """Return the chosen ads, equal ones as one card; those with the `kept` IDs stay in place."""
    chosen = by_card(page.choice.outlines)
    short = MOST if selection.whole is Section.ADS else SHORT_CARDS
    is_newest_first = selection.order is Order.NEWEST
    rank = _by_newest_copy if is_newest_first else _ranking_for(page, selection)
    shown, is_sorted = _first(chosen, rank, short, kept)
    cards = with_faces(page, shown)
    keys = [_key(same, kept) for same in cards]
    newest = list(map(_later_start, shown)) if is_newest_first else ()
    return Cards(cards, len(chosen), keys=keys, is_sorted=is_sorted, newest=newest)


def _newest_start(ads: Alike) -> datetime | None:
    return max(filter(None, (one.newest_start or one.first_shown for one in ads)), default=None)


def _later_start(ads: Alike) -> datetime | None:
    """Return when the newest of some ads began, unless all of them began on that day."""
    first, newest = earliest(ads), _newest_start(ads)
    return None if first and newest and archive_day(first) == archive_day(newest) else newest


def _by_newest_copy(ads: Alike) -> tuple[bool, bool, datetime]:
    return _is_visible(ads), True, _newest_start(ads) or LONG_AGO


def _is_visible(ads: Alike) -> bool:
    return ads[0].wording is not None or any(one.has_picture for one in ads)


def _first(
    groups: Sequence[Alike], rank: _Rank, count: int, kept: Sequence[str]
) -> tuple[Sequence[Alike], bool]:
    """Return the groups that are shown, and whether they are in order despite the kept places."""
    ranked = sorted(groups, key=rank, reverse=True)
    shown = in_place(ranked, kept, lambda ads: (key for one in ads for key in one.ids))[:count]
    return shown, shown == ranked[:count]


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
    waiting = ContentState.WAITING
    unread = ads - sum(len(one.ids) for one in choice.outlines if one.state != waiting)
    if page.backlog.words and not page.backlog:
        known += " " + _("Nothing is reading the words in pictures at the moment.")
    if unread <= 0 or page.backlog:  # The page counts what is still to be read in its bar.
        return known
    return f"{known} " + plural(unread, "{} has no preview yet.", "{} have no preview yet.")


def _ranking_for(page: DomainPage, selection: Selection) -> _Rank:
    """Return the order of a page. Of active ads, ended ones are not the longest running."""
    wants_running = selection.order is Order.LONGEST and selection.query.shown is Shown.ACTIVE
    return _ranking(selection.order, page.as_of if wants_running else None)


def _ranking(order: Order, running_on: AsOf | None = None) -> _Rank:
    measure, unknown = _MEASURES.get(order, (latest, LONG_AGO))

    def rank(ads: Alike) -> tuple[bool, bool, int | datetime]:
        has_ended = running_on and running_on.has_ended(latest(ads))
        return _is_visible(ads), not has_ended, measure(ads) or unknown

    return rank


def _row(same: SameAds, before: str | None) -> WordingRow:
    now = _headline(same)
    place = next(filter(None, map(landing_page, same.ads)), None)
    if before is None:
        return WordingRow(same, [Change(now, was=True, now=True)], place)
    return WordingRow(same, tuple(changes(ad_text(before), now)), place)


def _headline(same: SameAds) -> str:
    words = same.content.words
    return ad_text(words.headline) or ad_text(words.description)
