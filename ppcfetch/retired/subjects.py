"""The subjects, names and slogans of offers. The product now compares and quotes whole ads."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import date
from typing import NamedTuple

from ppcfetch.days import ACTIVE_PERIOD
from ppcfetch.text.languages import language_of
from ppcfetch.text.languages.loader import lower_unaccented, vocab_pattern
from ppcfetch.text.prices.terms import Terms
from ppcfetch.tracking.phrases.changes import classify_change
from ppcfetch.tracking.phrases.equality import are_comparable, are_equal_ads
from ppcfetch.tracking.phrases.findings import DatedMove, MoveLog
from ppcfetch.tracking.phrases.history import (
    AdVersion,
    PhraseHistory,
    Sighting,
    is_certain,
    last_seen,
)
from ppcfetch.tracking.phrases.judging import quote_offers
from ppcfetch.tracking.phrases.keys import content_words, ocr_key, without_amounts
from ppcfetch.tracking.phrases.misreadings import credibility, is_misread
from ppcfetch.tracking.phrases.offer_moves import OfferMoveDetector
from ppcfetch.tracking.phrases.phrase import Phrase, search_keys, terms_of
from ppcfetch.tracking.phrases.phrasebook import Phrasebook
from ppcfetch.tracking.phrases.splitting import Place

EVERYTHING = frozenset({ocr_key("everything")})


def subject_of(text: str, terms: Terms) -> frozenset[str]:
    """Return the keys of an offer's telling words."""
    return content_words(without_amounts(text, terms), terms.language)


def subject_key(subject: frozenset[str]) -> str:
    """Return some telling words as one text."""
    return f"subject {' '.join(sorted(subject - EVERYTHING))}"


def own_shape_key(phrase: Phrase) -> str:
    """Return what is equal for an advertiser's offers with the same words."""
    return f"{phrase.advertiser_id} shape {phrase.own_shape}"


def name_thing(phrase: Phrase) -> str:
    """Return the headline of an offer's ad."""
    return phrase.headline


def says_sale(phrase: Phrase) -> bool:
    """Return whether an offer, or its headline, calls itself a sale."""
    language = phrase.language or language_of(phrase.text)
    return bool(vocab_pattern(language, "sale").search(lower_unaccented(phrase.quote)))


class Names:
    """The headlines of offers. No phrase is taken for a slogan."""

    def __init__(
        self, history: PhraseHistory, coming: Iterable[AdVersion], domain: str = ""
    ) -> None:
        self._history = history

    def is_slogan(self, phrase: Phrase) -> bool:
        """Return False."""
        return False

    def is_bare(self, phrase: Phrase) -> bool:
        """Return whether an offer has no telling words."""
        return phrase.is_bare

    def in_headline(self, version: AdVersion) -> list[Phrase]:
        """Return the phrases of a headline that are no offers."""
        every = self._history.phrases_in(version)
        return [one for one in every if one.place is Place.HEADLINE and not one.terms]

    def pairs_in(self, version: AdVersion) -> list[tuple[Phrase, Phrase]]:
        """Return each bare offer with the first other phrase of the headline."""
        bare = filter(self.is_bare, self._history.phrases_in(version))
        return [(one, name) for one in bare for name in self.in_headline(version)[:1]]

    def stands_apart(self, new: Sighting, old: Sequence[Sighting]) -> bool:
        """Return whether an ad differs from each older ad in more than an amount."""
        return not any(are_equal_ads(self._history, new, one) for one in old)


def name_offers(
    history: PhraseHistory, names: Names, book: Phrasebook, versions: Sequence[AdVersion]
) -> list[AdVersion]:
    """Return the versions with their offers quoted. The history gains the new phrases."""
    copies = [replace(one, named_ids=[]) for one in versions]
    quote_offers(history.phrases, copies, book)
    return copies


def has_same_subject(history: PhraseHistory, names: Names, new: Sighting, old: Sighting) -> bool:
    """Return whether two ads are equal but for one amount."""
    return are_equal_ads(history, new, old)


def is_only_offer(
    names: Names, new: Sequence[Sighting], old: Sequence[Sighting], others: Sequence[Sighting]
) -> bool:
    """Return whether a new ad equals an old ad but for one amount."""
    return not all(names.stands_apart(one, old) for one in new)


def has_other_conditions(new: Phrase, old: Phrase) -> bool:
    """Return whether two bare offers differ in more than their amounts."""
    return new.is_bare and old.is_bare and new.own_shape != old.own_shape


class FiledOffers:
    """Offers by their search keys."""

    def __init__(self, history: PhraseHistory) -> None:
        self._history, self._filed = history, list[Phrase]()

    def file(self, phrases: Iterable[Phrase]) -> None:
        """Make offers known."""
        self._filed += phrases

    def latest(self, key: str) -> Iterator[Phrase]:
        """Return the offers with a search key, the latest first."""
        latest_first = reversed(self._filed)
        return (one for one in latest_first if key in {own_shape_key(one), *search_keys(one)})

    def siblings(self, phrase: Phrase) -> list[Sighting]:
        """Return the advertiser's sightings of the same terms in other words."""
        shown = self._history.sample(phrase.topic, phrase.advertiser_id)
        return [one for one in shown if one.phrase.own_words != phrase.own_words]


class Pair(NamedTuple):
    """The sightings of a new offer and of an old offer with the same words."""

    new: list[Sighting]
    old: list[Sighting]


class Pairing:
    """Pairs a new offer with those of the last 30 days."""

    def __init__(
        self, history: PhraseHistory, found: MoveLog, filed: FiledOffers, names: Names
    ) -> None:
        self._history = history

    def replaced_by(self, day: date, shown: list[Sighting], replaced: set[AdVersion]) -> list[Pair]:
        """Return the offers with the same words and another amount, the latest first."""
        pairs: dict[int, Pair] = {}
        for old in self._history.related(shown):
            is_recent = old.version.first_day < day <= old.version.last_day + ACTIVE_PERIOD
            if is_recent and are_comparable(self._history, shown[0], old):
                pairs.setdefault(old.phrase.topic, Pair(shown, [])).old.append(old)
        return sorted(pairs.values(), key=lambda one: last_seen(one.old), reverse=True)


class Misreadings:
    """Weighs the readings of a domain's amounts."""

    def __init__(self, history: PhraseHistory, found: MoveLog, filed: FiledOffers) -> None:
        self._history, self._found = history, found

    def doubt(self, found: list[DatedMove]) -> None:
        """Doubt those changes of one day that a wrong digit would explain."""
        OfferMoveDetector(self._history, self._found).doubt(found)

    def correct(self, topics: Collection[int] | None) -> None:
        """Do nothing: a reading is corrected when the second picture is judged."""

    def outweighs_other(self, topic: int) -> bool:
        """Return whether a suspect offer is certain now, and the other reading is not."""
        other = self._found.began[topic].move.old_topic or 0
        ours, theirs = map(self._history.sample, (topic, other))
        return is_certain(ours) and not is_certain(theirs)

    def other_reading(self, day: date, new: Phrase, old: Phrase) -> list[Sighting]:
        """Return the offer that has replaced `old` already, if it may be `new` itself."""
        told = self._found.replaced_by.get(old.topic)
        shown = self._history.sample(told.move.topic) if told else []
        return shown if shown and self.is_misread(new, shown[0].phrase, tolerance=0) else []

    def support(self, offer: Phrase, other: Phrase | None) -> tuple[bool, int, bool, bool]:
        """Rank a reading."""
        is_sure, ads, is_usual, _age = credibility(self._history, self._history.sample(offer.topic))
        return is_sure, ads, False, is_usual

    def is_misread(self, new: Phrase, old: Phrase, *, tolerance: float) -> bool:
        """Return whether one picture may have been misread, before or after a change."""
        ours, theirs = (self._history.sample(one.topic) for one in (new, old))
        pairs = ((ours, theirs), (theirs, ours)) if ours and theirs else ()
        return any(is_misread(self._history, *pair, tolerance) for pair in pairs)

    def is_disputed(self, new: Phrase, old: Phrase, others: Iterable[Phrase]) -> bool:
        """Return whether another reading of the old amount gives another direction."""
        readings = (old, *(one for one in others if self.is_misread(one, old, tolerance=0)))
        return len({classify_change(terms_of(one), terms_of(new))[0] for one in readings}) > 1
