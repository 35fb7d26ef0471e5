"""Correct typos in a search, using stored ad texts and advertiser names as the dictionary."""

from collections import Counter
from collections.abc import Iterator, Sequence

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.planner import without_table_scans
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.text.comparing.index import index_words
from ppcfetch.text.folding import edit_distance

MIN_LENGTH, MAX_LENGTH = 4, 30
"""Only words whose length is in this range are corrected."""
MAX_CORRECTED = 3
"""Only this many words at the start of a search are corrected."""
MAX_SAMPLED_TEXTS = 200
"""Each index scan samples at most this many texts."""
LETTERS = "abcdefghijklmnopqrstuvwxyz0123456789"


def correct_spelling(connection: Connection, words: Sequence[str]) -> str | None:
    """Correct up to one typo per word and join the words. Return None if nothing changes.

    Words that an ad or an advertiser has stay as they are.
    """
    with without_table_scans(connection):
        corrections = [_correct_word(connection, word) for word in words[:MAX_CORRECTED]]
    corrections += words[MAX_CORRECTED:]
    if corrections == list(words):
        return None
    return " ".join(corrections)


def misspelled(name: str) -> Iterator[str]:
    """Yield the name and every variant with one letter deleted, swapped, inserted or replaced."""
    yield name
    for index in range(len(name) + 1):
        before, after = name[:index], name[index:]
        yield before + after[1:]
        yield before + after[1:2] + after[:1] + after[2:]
        for letter in LETTERS:
            yield before + letter + after
            yield before + letter + after[1:]


def _correct_word(connection: Connection, word: str) -> str:
    """Return the word itself if it is in use, else the most frequent word one typo away, if any."""
    if not MIN_LENGTH <= len(word) <= MAX_LENGTH:
        return word
    tsquery = " | ".join(f"'{variant}'" for variant in {*misspelled(word)})
    # Both queries use an index: full text for ads, and trigrams (`pieces`) for names.
    texts_query = t"""
        SELECT concat_ws(' ', headline, description) FROM ad_content
        WHERE search @@ CAST({tsquery} AS tsquery)
        LIMIT {MAX_SAMPLED_TEXTS}
    """
    ad_texts = run_sql(connection, texts_query).scalars().all()
    outer_trigrams = [word[:3], word[-3:]]
    names_query = t"""
        SELECT sample.name
        FROM unnest(CAST({outer_trigrams} AS text[])) AS trigram
        CROSS JOIN LATERAL (
            SELECT name FROM advertisers
            WHERE pieces(coalesce(name, '')) @> ARRAY[trigram]
            LIMIT {MAX_SAMPLED_TEXTS}
        ) sample
    """
    names = run_sql(connection, names_query).scalars().all()

    frequency = Counter(token for sample in (*ad_texts, *names) for token in index_words(sample))
    close = [token for token in frequency if edit_distance(token, word) <= 1]
    return max(close, key=lambda token: (token == word, frequency[token], token), default=word)
