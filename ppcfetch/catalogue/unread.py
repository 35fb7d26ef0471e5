"""Why a picture gave no words: for a reason below, or because its writing system has no model."""

from sqlalchemy import Connection, text

UNCLEAR = "unclear"
"""It has no words, or the reader was not sure of them."""
UNSUPPORTED = "unsupported"
"""Its words are in a writing system that no model reads."""

_WAITING = text(f"""
SELECT unread, count(DISTINCT picture) AS pictures FROM ad_content
WHERE unread NOT IN ('{UNCLEAR}', '{UNSUPPORTED}') AND picture IS NOT NULL
GROUP BY unread ORDER BY pictures DESC, unread
""")  # noqa: S608 -- our own names


def read_awaited_models(connection: Connection) -> dict[str, int]:
    """Return how many kept pictures wait for the model of each writing system, most first."""
    return {row.unread: row.pictures for row in connection.execute(_WAITING)}
