"""What a pasted text or an uploaded file contains, before anything is stored."""

import zlib
from base64 import b64decode, b64encode
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from io import BytesIO
from itertools import islice

from flask import has_app_context, request

from ppcfetch.domains.domain_list import Column, DomainList, Entry, UnknownColumn
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.list_text import NotText
from ppcfetch.errors import NotAllowedNow
from ppcfetch.tracking.lists.lists import MAX_DOMAINS
from ppcfetch.words import _, number
from web.http.forms import LARGE_FORMS
from web.http.visitor import services

MAX_ENTRIES = 3 * MAX_DOMAINS
"""Entries that are looked at, with those that are refused or repeated."""
MAX_CELLS = 20 * MAX_DOMAINS
"""Cells that could be domains, with those that are none."""
MAX_LINES = 200_000
MAX_REFUSED = 200
"""Refused entries that are shown."""
MAX_BYTES = LARGE_FORMS["lists.preview"]
MAX_CARRIED = MAX_BYTES - 64 * 1024
"""What a form can send back, beside its other fields."""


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
    columns: Sequence[Column] = ()
    notes: Sequence[str] = ()
    rivals: Sequence[DomainName] = ()
    """Those of the domains that were given as rivals, and not also as clients."""
    clients: Sequence[DomainName] = ()
    """Those of the domains that a table calls clients."""


def read_draft(content: bytes, columns: Sequence[str] = ()) -> Draft:
    """Return what a text contains: domains, each once, and what is none."""
    if max(content.count(b"\n"), content.count(b"\r")) > MAX_LINES:
        sentence = _("A list can have at most {} lines. Please split it.")
        return Draft((), problem=sentence.format(number(MAX_LINES)))
    found: dict[DomainName, set[bool | None]] = {}
    refused: list[Entry] = []
    entries, count = DomainList(BytesIO(content), columns, most=MAX_CELLS, stored=_stored), 0
    try:
        for entry in islice(entries, MAX_ENTRIES + 1):
            count += 1
            if entry.domain is None:
                refused.append(entry)
            else:
                found.setdefault(entry.domain, set()).add(entry.is_rival)
    except (NotText, UnknownColumn) as error:
        return Draft((), problem=str(error))
    problem = _too_many(len(found))
    if not problem and count > MAX_ENTRIES:
        sentence = _("At most {} entries are read, with repeated ones. Please split the list.")
        return Draft((), problem=sentence.format(number(MAX_ENTRIES)))
    return Draft(
        tuple(found),
        repeated=count - len(refused) - len(found),
        refused=refused,
        description=entries.description,
        beginning=entries.beginning,
        problem=problem if found or problem else _nothing(entries, refused),
        columns=entries.columns,
        notes=entries.notes,
        rivals=[one for one, said in found.items() if True in said and False not in said],
        clients=[one for one, said in found.items() if False in said],
    )


def joined(parts: Sequence[Draft]) -> Draft:
    """Return the domains of a text and a file together. One of them may have none."""
    if not parts:
        return Draft((), problem=_("Paste domains or choose a file."))
    domains = tuple(dict.fromkeys(domain for part in parts for domain in part.domains))
    can_go_on = bool(domains) or any(one.domains for part in parts for one in part.columns)
    problems = (
        part.problem for part in parts if part.domains or not (can_go_on and part.description)
    )
    return Draft(
        domains,
        repeated=sum(part.repeated + len(part.domains) for part in parts) - len(domains),
        refused=[entry for part in parts for entry in part.refused],
        problem=next(filter(None, problems), _too_many(len(domains))),
    )


def with_rivals(parts: Mapping[str, Draft]) -> Draft:
    """Return the domains of a form's fields together, and which of them are rivals.

    A table's word on a role counts before the field that it came in. A client anywhere is a client.
    """
    clients: set[DomainName] = set()
    for field, part in parts.items():
        clients.update(part.clients if field == "rivals" else {*part.domains} - {*part.rivals})
    draft = joined([*parts.values()])
    return replace(draft, rivals=[one for one in draft.domains if one not in clients])


def sent_contents() -> Mapping[str, bytes]:
    """Return the pasted texts and the file by their fields, whether new or carried along."""
    file = request.files.get("file")
    sent = {
        "domains": request.form.get("domains", "").encode() or _unpacked("domains"),
        "file": (file.stream.read() if file else b"") or _unpacked("file"),
        "rivals": request.form.get("rivals", "").encode() or _unpacked("rivals"),
    }
    return {field: content for field, content in sent.items() if content.strip()}


def carried(contents: Mapping[str, bytes]) -> Mapping[str, str]:
    """Return the values of hidden fields, so that other columns need no second upload.

    What would make the form too large is missing.
    """
    values, room = {}, MAX_CARRIED
    for field, content in contents.items():
        packed = b64encode(zlib.compress(content)).decode()
        if len(packed) <= room:
            values[field] = packed
            room -= len(packed)
    return values


def sent_domains() -> Draft:
    """Return the domains in the form. Raises: NotAllowedNow if there are none."""
    texts = {field: request.form.get(field, "").encode() for field in ("domains", "rivals")}
    draft = with_rivals({field: read_draft(text) for field, text in texts.items() if text.strip()})
    if draft.problem:
        raise NotAllowedNow(draft.problem)
    return draft


def _unpacked(field: str) -> bytes:
    try:
        packed = b64decode(request.form.get(f"carried-{field}", ""))
        return zlib.decompressobj().decompress(packed, MAX_BYTES)
    except (ValueError, zlib.error):
        raise NotAllowedNow(_("The form was damaged. Please send the list again.")) from None


def _stored(domains: Sequence[DomainName]) -> set[DomainName]:
    return services().imports.stored(domains) if has_app_context() else set()


def _too_many(domains: int) -> str | None:
    sentence = _("A list can have at most {} domains. Please split it.")
    return sentence.format(number(MAX_DOMAINS)) if domains > MAX_DOMAINS else None


def _nothing(entries: DomainList, refused: Sequence[Entry]) -> str:
    if not entries.beginning:
        return _("Paste domains or choose a file.")
    sentence = _("No domain was found. This was read as {} and begins with {}.")
    reasons = [entry.reason for entry in refused[:1] if entry.reason]
    return " ".join(
        [sentence.format(entries.description, entries.beginning), *reasons, *entries.notes]
    )
