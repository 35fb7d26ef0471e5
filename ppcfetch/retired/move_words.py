"""The notes on a move, one by one. The product now writes them into a sentence."""

from collections.abc import Iterable, Iterator

from ppcfetch.catalogue.wordings import diff_words
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.rows.ranking import is_summary
from ppcfetch.tracking.news.words.move_words import format_price_change
from ppcfetch.words import _, number


def notes_on_move(event: Event) -> Iterator[str]:
    """Yield the size of a move, its variants, and its advertiser unless that is the owner."""
    if size := format_price_change(event):
        yield size
    if is_summary(event):
        yield _("such as {}").format(event.phrase)
    elif event.variants:
        yield name_variants(event.phrase, event.variants, event.count - 1)
    if not event.is_owners:
        yield _("paid for by {}").format(event.advertiser)


def name_variants(phrase: str, variants: Iterable[str], count: int) -> str:
    """Return the words in which some of `count` other phrases differ from a phrase."""
    slots = [
        " ".join(one.text.strip() for one in diff_words(phrase, other) if not one.was) or other
        for other in variants
    ]
    rest = _(" and {} more").format(number(count - len(slots))) if count > len(slots) else ""
    return _("also: {}").format(" · ".join(dict.fromkeys(slots))) + rest


def name_move(event: Event) -> str:
    """Return the label of an event's move, such as "Price cut"."""
    return event.row.label if event.move else ""
