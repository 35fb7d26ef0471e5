"""Tell a new message from a product, a place, or a known message in other words."""

from collections.abc import Collection, Sequence

from ppcfetch.text.languages.loader import ENGLISH, pattern, plain
from ppcfetch.tracking.phrases.history import History, Sighting, best_phrase, is_certain
from ppcfetch.tracking.phrases.keys import has_stop_word, is_message
from ppcfetch.tracking.phrases.moves import MANY
from ppcfetch.tracking.phrases.phrase import JOINT, Phrase
from ppcfetch.tracking.phrases.splitting import Place, is_cut

_NAME = 20
"""Characters."""
_OPENING = 40
"""Characters of a description after which no further sentence is quoted."""


def quote_message(message: Phrase, ad: Sequence[Phrase]) -> str:
    """Return a message with its ad's whole headline.

    A message that is the whole headline may be a mere hook, such as "Tired of Waiting?", and so
    gets the description's opening. That ends before the first offer, which has its own row.
    """
    parts = [one.text for one in ad if one.place is Place.HEADLINE]
    if parts != [message.text]:
        return JOINT.join(parts if message.text in parts else [*parts, message.text])
    for sentence in (one for one in ad if one.place is Place.DESCRIPTION):
        if sentence.terms or sum(map(len, parts[1:])) >= _OPENING:
            break
        if sentence.text not in parts:
            parts.append(sentence.text)
    return JOINT.join(parts)


def is_rewording(phrase: Phrase, known_words: Collection[str]) -> bool:
    """Return whether most of the words that say what a phrase is about were shown before."""
    return 2 * sum(word in known_words for word in phrase.words) > len(phrase.words)


def is_worth_reading(
    history: History, shown: Sequence[Sighting], known_words: Collection[str] | None = None
) -> bool:
    """Return whether a new phrase is a message that the advertiser has really launched.

    In a known language, a mere name is none, and one ad is enough only for a phrase that speaks
    to the reader. Without `known_words`, one ad is never enough.
    """
    phrase, version = best_phrase(shown), shown[0].version
    language, words = phrase.language, phrase.words
    # The mark alone makes no message of two words, such as "Great Choice!".
    text = phrase.text.rstrip("!?") if phrase.text.count(" ") == 1 else phrase.text
    speaks = is_message(text, language) or not (language or _may_be_a_name(text))
    is_in_offer = any(phrase.text in one.own_words for one in history.offers_in(version))
    if is_cut(phrase.text) or not words or (is_in_offer and not speaks):
        return False
    if are_job_ads(history, shown):
        return False
    if _is_widespread(shown):
        return speaks or has_stop_word(phrase.text, language)
    if known_words is None or phrase.place is not Place.HEADLINE or version.is_edit:
        return False
    if history.offers_in(version):  # Such a headline is mostly a product.
        speaks = is_message(text, language)
    if not speaks or (phrase.text.isascii() and " " not in phrase.text):
        return False
    # One picture may be misread in one word.
    unknown = sum(word not in known_words for word in words)
    return phrase.is_exact or unknown >= min(len(words), 2)


def are_job_ads(history: History, shown: Sequence[Sighting]) -> bool:
    """Return whether all these ads look for staff, and so sell nothing."""
    words = pattern(ENGLISH, "jobs")
    return all(
        any(words.search(plain(one.text)) for one in ad if one.place is not Place.TITLE)
        for ad in (history.phrases_in(version) for version, _ in shown)
    )


def _may_be_a_name(text: str) -> bool:
    """Return whether a phrase in no known language is as short as the name of a town or a shop."""
    return len(text.split()) < MANY and len(text) <= _NAME


def _is_widespread(shown: Sequence[Sighting]) -> bool:
    """Return whether enough ads show a phrase to rule out a misreading and a chance preview."""
    is_headline = any(one.phrase.place is Place.HEADLINE for one in shown)
    ads = len({one.version.ad for one in shown})
    is_sentence = sum(map(str.isalpha, shown[0].phrase.text.split())) >= MANY
    return is_certain(shown) and (ads > 1 if is_headline else ads >= MANY and is_sentence)
