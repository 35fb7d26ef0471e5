"""Parse pasted text or an uploaded file into a draft of a domain list, without storing anything.

A user pastes `oak.example` into the field `domains`, and two competitors into the field `rivals`.
They may also upload a spreadsheet as `file`. Each of these inputs is parsed into a draft, and the
drafts are merged. A domain's role is either client (whom the user works for) or rival.
"""

import zlib
from base64 import b64decode, b64encode
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from io import BytesIO
from itertools import islice

from flask import has_app_context, request

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _, number
from ppcfetch.list_import import DomainColumn, DomainList, ListEntry, UnknownColumn
from ppcfetch.list_import.list_text import NotText
from ppcfetch.lists.lists import MAX_DOMAINS
from web.http.forms import LARGE_FORMS
from web.http.visitor import services

MAX_ENTRIES = 3 * MAX_DOMAINS
"""At most this many entries are parsed, including invalid ones and duplicates."""
MAX_CELLS = 20 * MAX_DOMAINS
"""At most this many cells that could be domains are examined, whether or not they are."""
MAX_LINES = 200_000
MAX_REFUSED = 200
"""The preview shows at most this many invalid entries."""
MAX_BYTES = LARGE_FORMS["lists.preview"]
MAX_HIDDEN_BYTES = MAX_BYTES - 64 * 1024
"""The bytes available for hidden copies of the input, leaving room for the form's other fields."""


@dataclass(frozen=True, slots=True)
class ListDraft:
    """The distinct domains parsed from an input, with the details that the preview page shows."""

    domains: Sequence[DomainName]
    repeated: int = 0
    """How many entries repeat an earlier domain."""
    refused: Sequence[ListEntry] = ()
    """The entries that are not valid domains."""
    description: str = ""
    """The format that the input was read as. It is empty if the input could not be read."""
    problem: str | None = None
    """An error message, if the draft cannot become a list."""
    columns: Sequence[DomainColumn] = ()
    notes: Sequence[str] = ()
    rivals: Sequence[DomainName] = ()
    """The domains that were given as rivals, and not also as clients."""
    clients: Sequence[DomainName] = ()
    """The domains that the input explicitly labels as clients."""


def read_draft(content: bytes, columns: Sequence[str] = ()) -> ListDraft:
    """Parse one input into a draft. For a table, `columns` selects the columns with domains."""
    if max(content.count(b"\n"), content.count(b"\r")) > MAX_LINES:
        message = _("A list can have at most {} lines. Please split it.")
        return ListDraft((), problem=message.format(number(MAX_LINES)))
    entries = DomainList(BytesIO(content), columns, max_words=MAX_CELLS, stored=_stored_domains)
    try:
        parsed_entries = list(islice(entries, MAX_ENTRIES + 1))  # One extra reveals an excess.
    except (NotText, UnknownColumn) as error:
        return ListDraft((), problem=str(error))

    refused: list[ListEntry] = []
    mentions: list[DomainName] = []
    labelled_clients: set[DomainName] = set()
    labelled_rivals: set[DomainName] = set()
    for entry in parsed_entries:
        if entry.domain is None:
            refused.append(entry)
            continue
        mentions.append(entry.domain)
        if entry.is_rival:
            labelled_rivals.add(entry.domain)
        elif entry.is_rival is not None:  # None means that the input states no role.
            labelled_clients.add(entry.domain)
    domains = tuple(dict.fromkeys(mentions))
    only_rivals = labelled_rivals - labelled_clients

    problem = None
    if len(domains) > MAX_DOMAINS:
        problem = _too_many_domains()
    elif len(parsed_entries) > MAX_ENTRIES:
        message = _("At most {} entries are read, with repeated ones. Please split the list.")
        return ListDraft((), problem=message.format(number(MAX_ENTRIES)))
    elif not domains:
        problem = _explain_no_domains(entries, refused)
    return ListDraft(
        domains,
        repeated=len(mentions) - len(domains),
        refused=refused,
        description=entries.description,
        problem=problem,
        columns=entries.columns,
        notes=entries.notes,
        rivals=[domain for domain in domains if domain in only_rivals],
        clients=[domain for domain in domains if domain in labelled_clients],
    )


def merge_drafts(parts: Sequence[ListDraft]) -> ListDraft:
    """Merge the drafts of several inputs, ignoring their roles."""
    if not parts:
        return ListDraft((), problem=_("Paste domains or choose a file."))
    domains = tuple(dict.fromkeys(domain for part in parts for domain in part.domains))
    mention_count = sum(len(part.domains) + part.repeated for part in parts)
    has_domains = bool(domains) or any(column.domains for part in parts for column in part.columns)
    problem = None
    if len(domains) > MAX_DOMAINS:
        problem = _too_many_domains()
    for part in parts:
        was_readable = bool(part.description)
        if was_readable and not part.domains and has_domains:
            continue  # An input without domains is no error if another input or column has some.
        if part.problem:
            problem = part.problem
            break
    return ListDraft(
        domains,
        repeated=mention_count - len(domains),
        refused=[entry for part in parts for entry in part.refused],
        problem=problem,
    )


def merge_with_roles(parts: Mapping[str, ListDraft]) -> ListDraft:
    """Merge drafts, keyed by form field, and determine which domains are rivals.

    A role stated in the input overrides that of its field. A domain given in both roles is a
    client.
    """
    clients: set[DomainName] = set()
    for field, part in parts.items():
        if field == "rivals":  # Here, a domain is a client only if it is labelled as one.
            clients.update(part.clients)
        else:  # Elsewhere, a domain is a client unless it is labelled as a rival.
            clients.update(set(part.domains) - set(part.rivals))
    draft = merge_drafts([*parts.values()])
    return replace(draft, rivals=[domain for domain in draft.domains if domain not in clients])


def submitted_inputs() -> Mapping[str, bytes]:
    """Return the request's non-empty inputs by field, falling back on their hidden copies."""
    file = request.files.get("file")
    file_content = file.stream.read() if file else b""
    contents = {
        "domains": request.form.get("domains", "").encode() or _unpack_field("domains"),
        "file": file_content or _unpack_field("file"),
        "rivals": request.form.get("rivals", "").encode() or _unpack_field("rivals"),
    }
    return {field: content for field, content in contents.items() if content.strip()}


def pack_hidden_fields(contents: Mapping[str, bytes]) -> Mapping[str, str]:
    """Compress inputs for hidden fields, so that choosing other columns needs no second upload.

    An input that would make the form too large is omitted.
    """
    hidden_fields, bytes_left = {}, MAX_HIDDEN_BYTES
    for field, content in contents.items():
        packed = b64encode(zlib.compress(content)).decode()
        if len(packed) <= bytes_left:
            hidden_fields[field] = packed
            bytes_left -= len(packed)
    return hidden_fields


def submitted_draft() -> ListDraft:
    """Parse the request's two text fields. Raises: NotAllowedNow if the draft has a problem."""
    texts = {field: request.form.get(field, "").encode() for field in ("domains", "rivals")}
    parts = {field: read_draft(text) for field, text in texts.items() if text.strip()}
    draft = merge_with_roles(parts)
    if draft.problem:
        raise NotAllowedNow(draft.problem)
    return draft


def _unpack_field(field: str) -> bytes:
    try:
        packed = b64decode(request.form.get(f"carried-{field}", ""))
        return zlib.decompressobj().decompress(packed, MAX_BYTES)
    except ValueError, zlib.error:
        raise NotAllowedNow(_("The form was damaged. Please send the list again.")) from None


def _stored_domains(domains: Sequence[DomainName]) -> set[DomainName]:
    if not has_app_context():
        return set()
    return services().imports.known_domains(domains)


def _too_many_domains() -> str:
    return _("A list can have at most {} domains. Please split it.").format(number(MAX_DOMAINS))


def _explain_no_domains(entries: DomainList, refused: Sequence[ListEntry]) -> str:
    if not entries.beginning:
        return _("Paste domains or choose a file.")
    message = _("No domain was found. This was read as {} and begins with {}.")
    sentences = [message.format(entries.description, entries.beginning)]
    if refused and refused[0].reason:
        sentences.append(refused[0].reason)
    return " ".join([*sentences, *entries.notes])
