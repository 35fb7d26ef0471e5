"""What a pasted text or an uploaded file contains, before anything is stored."""

from collections.abc import Sequence
from dataclasses import dataclass
from io import BytesIO
from itertools import islice

from flask import request

from ppcfetch.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.following.lists import MAX_DOMAINS
from ppcfetch.refresh.domain_list import DomainList, Entry
from ppcfetch.refresh.list_text import NotText
from ppcfetch.words import _, number

MAX_ENTRIES = 3 * MAX_DOMAINS
"""Entries that are looked at, with those that are refused or repeated."""
MAX_CELLS = 10 * MAX_DOMAINS
"""Cells that could be domains, with those that are none."""
MAX_REFUSED = 200
"""Refused entries that are shown."""


@dataclass(frozen=True, slots=True)
class Draft:
    """What was understood of a text, before anything is stored."""

    domains: Sequence[DomainName]
    repeated: int = 0
    refused: Sequence[Entry] = ()
    description: str = ""
    beginning: str = ""
    problem: str | None = None
    """Why it cannot become a list."""


def read_draft(content: bytes) -> Draft:
    """Return what a text contains: domains, each once, and what is none."""
    found: dict[DomainName, None] = {}
    refused: list[Entry] = []
    entries, count = DomainList(BytesIO(content), most=MAX_CELLS), 0
    try:
        for entry in islice(entries, MAX_ENTRIES + 1):
            count += 1
            if entry.domain is None:
                refused.append(entry)
            else:
                found[entry.domain] = None
    except NotText as error:
        return Draft((), problem=str(error))
    problem = None
    if len(found) > MAX_DOMAINS or count > MAX_ENTRIES:
        sentence = _("A list can have at most {} domains. Please split it.")
        problem = sentence.format(number(MAX_DOMAINS))
    elif not count:
        problem = _("Paste domains or choose a file.")
    elif not found:
        sentence = _("No domain was found. This was read as {} and begins with {}.")
        problem = sentence.format(entries.description, entries.beginning)
    return Draft(
        tuple(found),
        repeated=count - len(refused) - len(found),
        refused=refused,
        description=entries.description,
        problem=problem,
    )


def sent_domains() -> Draft:
    """Return the domains in the form. Raises: NotAllowedNow if there are none."""
    draft = read_draft(request.form.get("domains", "").encode())
    if draft.problem:
        raise NotAllowedNow(draft.problem)
    return draft
