"""Decide whether a new phrase in an ad is an ad message worth reporting.

An *ad message* addresses the reader ("Sleep Better Outdoors"). Product names, places and rewordings
of known messages do not count.
"""

from collections.abc import Collection, Sequence

from ppcfetch.ad_copy.copy_changes import MIN_GROUP_SIZE
from ppcfetch.ad_copy.history import PhraseHistory, Sighting, best_phrase, is_reliably_read
from ppcfetch.ad_copy.keys import has_stop_word, is_message
from ppcfetch.ad_copy.phrase import QUOTE_JOINER, Phrase
from ppcfetch.ad_copy.splitting import Place, ends_in_ellipsis
from ppcfetch.text.languages.loader import ENGLISH, lower_unaccented, vocab_pattern

_MAX_NAME_CHARS = 20
_OPENING_CHARS = 40
"""Once this many characters of a description are quoted, no further sentence is added."""


def quote_message(message: Phrase, ad: Sequence[Phrase]) -> str:
    """Return a message with its ad's whole headline.

    A message that is the whole headline may be a mere hook, such as "Tired of Waiting?", and so
    gets the description's opening, up to the first offer, which is reported separately.
    """
    parts = [phrase.text for phrase in ad if phrase.place is Place.HEADLINE]
    if parts != [message.text]:
        if message.text not in parts:
            parts.append(message.text)
        return QUOTE_JOINER.join(parts)
    for sentence in (phrase for phrase in ad if phrase.place is Place.DESCRIPTION):
        if sentence.terms or sum(map(len, parts[1:])) >= _OPENING_CHARS:
            break
        if sentence.text not in parts:
            parts.append(sentence.text)
    return QUOTE_JOINER.join(parts)


def is_rewording(phrase: Phrase, known_words: Collection[str]) -> bool:
    """Return whether more than half of a phrase's content words were shown before."""
    return 2 * sum(word in known_words for word in phrase.words) > len(phrase.words)


def is_worth_reading(
    history: PhraseHistory, shown: Sequence[Sighting], known_words: Collection[str] | None = None
) -> bool:
    """Return whether a new phrase is an ad message that the advertiser has really launched.

    In a supported language, a mere name does not qualify, and a single ad suffices only if the
    phrase addresses the reader. Without `known_words`, a single ad never suffices.
    """
    phrase, version = best_phrase(shown), shown[0].version
    language, words = phrase.language, phrase.words
    # Punctuation alone does not turn two words into a message: "Great Choice!".
    text = phrase.text
    if text.count(" ") == 1:
        text = text.rstrip("!?")
    addresses_reader = is_message(text, language) or not (language or _may_be_a_name(text))
    is_in_offer = any(phrase.text in offer.own_words for offer in history.offers_in(version))
    if ends_in_ellipsis(phrase.text) or not words or (is_in_offer and not addresses_reader):
        return False
    if are_job_ads(history, shown):
        return False
    if _is_widespread(shown):
        return addresses_reader or has_stop_word(phrase.text, language)
    # In so few ads, only the headline of a new ad can qualify.
    if known_words is None or phrase.place is not Place.HEADLINE or version.is_edit:
        return False
    if history.offers_in(version):  # Such a headline is mostly a product.
        addresses_reader = is_message(text, language)
    if not addresses_reader or (phrase.text.isascii() and " " not in phrase.text):
        return False
    # OCR may misread one word of a single picture, so require a second new word.
    new_word_count = sum(word not in known_words for word in words)
    return phrase.is_exact or new_word_count >= min(len(words), 2)


def are_job_ads(history: PhraseHistory, shown: Sequence[Sighting]) -> bool:
    """Return whether all these ads look for staff, and so sell nothing."""
    words = vocab_pattern(ENGLISH, "jobs")
    return all(
        any(
            words.search(lower_unaccented(phrase.text))
            for phrase in ad
            if phrase.place is not Place.TITLE
        )
        for ad in (history.phrases_in(version) for version, _ in shown)
    )


def _may_be_a_name(text: str) -> bool:
    """Return whether a phrase in no known language is as short as the name of a town or a shop."""
    return len(text.split()) < MIN_GROUP_SIZE and len(text) <= _MAX_NAME_CHARS


def _is_widespread(shown: Sequence[Sighting]) -> bool:
    """Return whether enough ads show a phrase to rule out a misreading and a chance preview."""
    is_headline = any(sighting.phrase.place is Place.HEADLINE for sighting in shown)
    ad_count = len({sighting.version.ad for sighting in shown})
    if not is_reliably_read(shown):
        return False
    if is_headline:
        return ad_count > 1
    is_sentence = sum(map(str.isalpha, shown[0].phrase.text.split())) >= MIN_GROUP_SIZE
    return is_sentence and ad_count >= MIN_GROUP_SIZE
