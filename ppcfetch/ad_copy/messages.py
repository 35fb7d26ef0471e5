"""Decide whether a new phrase in an ad is an ad message worth reporting.

An *ad message* addresses the reader ("Sleep Better Outdoors"). Product names, places and rewordings
of known messages do not count. The fewer ads show a phrase, the stricter the rules are.

Each of a phrase's `sightings` is one ad text that contains the phrase.
"""

from collections.abc import Collection, Sequence

from ppcfetch.ad_copy.history import PhraseHistory, Sighting, ads_of, best_phrase, is_reliably_read
from ppcfetch.ad_copy.keys import has_stop_word, is_message
from ppcfetch.ad_copy.phrase import QUOTE_JOINER, Phrase
from ppcfetch.ad_copy.splitting import Place, ends_in_ellipsis
from ppcfetch.text.languages.loader import ENGLISH, lower_unaccented, vocab_pattern

_MAX_NAME_CHARS = 20
_MAX_NAME_WORDS = 2
_MIN_SENTENCE_WORDS = 3
_MIN_ADS_WITH_HEADLINE = 2
_MIN_ADS_WITH_SENTENCE = 3
_OPENING_CHARS = 40
"""Once this many characters of a description are quoted, no further sentence is added."""


def quote_message(message: Phrase, ad: Sequence[Phrase]) -> str:
    """Return a message with its ad's whole headline.

    A message that is the whole headline may be a mere hook, such as "Tired of Waiting?", and so
    gets the description's opening, up to the first offer, which is reported separately.
    """
    headline = [phrase.text for phrase in ad if phrase.place is Place.HEADLINE]
    if message.text not in headline:
        return QUOTE_JOINER.join([*headline, message.text])
    if len(headline) > 1:
        return QUOTE_JOINER.join(headline)

    description = [phrase for phrase in ad if phrase.place is Place.DESCRIPTION]
    opening: list[str] = []
    for sentence in description:
        if sentence.terms or sum(map(len, opening)) >= _OPENING_CHARS:
            break
        if sentence.text != message.text and sentence.text not in opening:
            opening.append(sentence.text)
    return QUOTE_JOINER.join([message.text, *opening])


def is_rewording(phrase: Phrase, known_words: Collection[str]) -> bool:
    """Return whether more than half of a phrase's content words were shown before."""
    return 2 * sum(word in known_words for word in phrase.words) > len(phrase.words)


def is_new_message(
    history: PhraseHistory, sightings: Sequence[Sighting], known_words: Collection[str]
) -> bool:
    """Return whether a new phrase is an ad message. `known_words` are those of older ads."""
    if _is_widespread(sightings):
        return is_widespread_message(history, sightings)

    # A phrase that is not widespread must be in the headline of a new ad.
    phrase = best_phrase(sightings)
    version = sightings[0].version
    if phrase.place is not Place.HEADLINE or version.is_edit or _is_ruled_out(history, sightings):
        return False
    is_single_word = phrase.text.isascii() and " " not in phrase.text
    if is_single_word or not _addresses_reader(phrase):
        return False
    # The headline of an ad with an offer is mostly a product, so length alone is not enough there.
    if history.offers_in(version) and not _is_worded_as_message(phrase):
        return False

    # OCR may misread one word of a single picture, so require a second new word.
    new_word_count = sum(word not in known_words for word in phrase.words)
    return phrase.is_exact or new_word_count >= min(len(phrase.words), 2)


def is_widespread_message(history: PhraseHistory, sightings: Sequence[Sighting]) -> bool:
    """Return whether several ads show a phrase, and the phrase is more than a name."""
    if not _is_widespread(sightings) or _is_ruled_out(history, sightings):
        return False
    phrase = best_phrase(sightings)
    # Names rarely contain stop words, such as "the" or "for".
    return _addresses_reader(phrase) or has_stop_word(phrase.text, phrase.language)


def are_job_ads(history: PhraseHistory, sightings: Sequence[Sighting]) -> bool:
    """Return whether all these ads look for staff, and so sell nothing."""
    job_words = vocab_pattern(ENGLISH, "jobs")
    for sighting in sightings:
        phrases = history.phrases_in(sighting.version)
        texts = [phrase.text for phrase in phrases if phrase.place is not Place.TITLE]
        if not any(job_words.search(lower_unaccented(text)) for text in texts):
            return False
    return True


def _is_ruled_out(history: PhraseHistory, sightings: Sequence[Sighting]) -> bool:
    phrase = best_phrase(sightings)
    if ends_in_ellipsis(phrase.text) or not phrase.words:
        return True
    # In "Tents - From $60", the phrase "Tents" only names the offer's product.
    offers = history.offers_in(sightings[0].version)
    is_part_of_offer = any(phrase.text in offer.own_words for offer in offers)
    if is_part_of_offer and not _addresses_reader(phrase):
        return True
    return are_job_ads(history, sightings)


def _addresses_reader(phrase: Phrase) -> bool:
    if _is_worded_as_message(phrase):
        return True
    if phrase.language:
        return False
    # In an unknown language, accept whatever is too long for the name of a town or a shop.
    text = _without_empty_emphasis(phrase.text)
    return len(text.split()) > _MAX_NAME_WORDS or len(text) > _MAX_NAME_CHARS


def _is_worded_as_message(phrase: Phrase) -> bool:
    return is_message(_without_empty_emphasis(phrase.text), phrase.language)


def _without_empty_emphasis(text: str) -> str:
    """Strip the mark from "Great Choice!", since it does not turn two words into a message."""
    if text.count(" ") == 1:
        return text.rstrip("!?")
    return text


def _is_widespread(sightings: Sequence[Sighting]) -> bool:
    """Return whether so many ads show a phrase that it is neither an OCR error nor an accident.

    An ad's previews rotate, so a single preview may show a phrase that the ad rarely uses.
    """
    if not is_reliably_read(sightings):
        return False
    ad_count = len(ads_of(sightings))
    if any(sighting.phrase.place is Place.HEADLINE for sighting in sightings):
        return ad_count >= _MIN_ADS_WITH_HEADLINE
    word_count = sum(word.isalpha() for word in sightings[0].phrase.text.split())
    return word_count >= _MIN_SENTENCE_WORDS and ad_count >= _MIN_ADS_WITH_SENTENCE
