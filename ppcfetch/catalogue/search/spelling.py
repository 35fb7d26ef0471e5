"""What was probably meant by a word that nothing has."""

from collections import Counter
from collections.abc import Iterator, Sequence

from sqlalchemy import Connection, text

from ppcfetch.infrastructure.database.planner import without_table_scans
from ppcfetch.text.comparing.index import words_of
from ppcfetch.text.folding import distance

MIN_LENGTH, MAX_LENGTH = 4, 30
"""Other words are not corrected."""
MAX_CORRECTED = 3
"""Words of a search that are corrected at most."""
LOOKED_AT = 200
"""Texts with a similar word that are looked at."""
LETTERS = "abcdefghijklmnopqrstuvwxyz0123456789"

# An index alone answers both: ads by their words, names by the pieces of three letters in them.
_SAYING = text("""
SELECT concat_ws(' ', headline, description) FROM ad_content
WHERE search @@ CAST(:words AS tsquery) LIMIT :count
""")
_NAMED = text("""
SELECT found.name FROM unnest(CAST(:parts AS text[])) AS part
CROSS JOIN LATERAL (
    SELECT name FROM advertisers WHERE pieces(coalesce(name, '')) @> ARRAY[part] LIMIT :count
) found
""")


def corrected(connection: Connection, words: Sequence[str]) -> str | None:
    """Return the words with one wrong letter corrected in each; None if that is not possible.

    Words that an ad or an advertiser has stay as they are.
    """
    with without_table_scans(connection):
        meant = [_meant(connection, word) for word in words[:MAX_CORRECTED]]
    meant += words[MAX_CORRECTED:]
    return " ".join(meant) if meant != [*words] else None


def misspelled(name: str, letters: str = LETTERS) -> Iterator[str]:
    """Yield the name, and every other name from which one wrong letter leads to it."""
    yield name
    for place in range(len(name) + 1):
        before, after = name[:place], name[place:]
        yield before + after[1:]
        yield before + after[1:2] + after[:1] + after[2:]
        for letter in letters:
            yield before + letter + after
            yield before + letter + after[1:]


def _meant(connection: Connection, word: str) -> str:
    """Return the most frequent word that differs in no more than a letter."""
    if not MIN_LENGTH <= len(word) <= MAX_LENGTH:
        return word
    similar = " | ".join(f"'{one}'" for one in {*misspelled(word)})
    saying = connection.scalars(_SAYING, {"words": similar, "count": LOOKED_AT}).all()
    parts = {"parts": [word[:3], word[-3:]], "count": LOOKED_AT}
    names = connection.scalars(_NAMED, parts).all()
    found = Counter(one for said in (*saying, *names) for one in words_of(said))
    close = [one for one in found if distance(one, word) <= 1]
    return max(close, key=lambda one: (one == word, found[one], one), default=word)
