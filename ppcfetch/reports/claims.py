"""A statement in a shared report, such as "Elm cut a price", which we may have to withdraw."""

from dataclasses import dataclass
from datetime import date

MENTION, BRAND_USE = "mention", "use"
"""The kinds of claim that are not events: a rival naming the client, and a use of its brand."""


@dataclass(frozen=True, slots=True)
class ReportedClaim:
    """A statement in a stored report, such as an event, a mention or a use of the brand."""

    domain: str
    kind: str
    """The kind of claim. For a copy change, this is its kind when the report was shared."""
    phrase: str = ""
    withdrawn_on: date | None = None
    is_backdated: bool = False
    """Whether the phrase is correct, but turned out to predate the period."""
    is_cutback: bool = False
    """Whether a withdrawn stop has proved to be a cutback."""
