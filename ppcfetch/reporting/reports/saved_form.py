"""One person's saved form for the report to one client, read and changed in one transaction.

`report_choices` has what lasts for the client, `report_presets` what lasts for the list, and
`report_drafts` what holds for one period. The rules are in `drafts`.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from hashlib import sha256

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.days import archive_day, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.reporting.reports.drafts import (
    CLIENT_FIELDS,
    MAX_DRAFTS,
    MAX_REPLACED,
    Draft,
    Fields,
    SavedDraft,
    draft_for,
    edit_fields,
    first_to_go,
    is_moving,
    is_preset,
    is_text,
    merge,
    without_empty,
)
from ppcfetch.reporting.reports.edits import Edits, await_hiding, domain_in, without_hidden_names
from ppcfetch.reporting.reports.period import Period
from ppcfetch.tracking.scope import editable_by, listed_for
from ppcfetch.words import _

_SUBMISSIONS = 100
"""The latest submissions of a form that are recognised when a browser repeats them."""
_OWN = "user_id = :user AND list_id = :list AND client = :client"

_CAN_EDIT = text(f"SELECT EXISTS (SELECT FROM ({editable_by(':user')}) edited WHERE id = :list)")

# The update changes nothing, but locks and returns a row that exists already.
_LOCK = text(f"""
INSERT INTO report_choices AS chosen (user_id, list_id, client, rivals, title, sender, client_name)
SELECT :user, list_id, domain, string_to_array(:rival, ' '), :title, :sender, :client_name
FROM ({listed_for(":user")}) listed WHERE list_id = :list AND domain = :client FOR KEY SHARE
ON CONFLICT (user_id, list_id, client) DO UPDATE SET chosen_at = chosen.chosen_at
RETURNING submissions
""")

_CHOICES = text(f"""
SELECT title, sender, client_name, unticked, replaced, array_to_string(ARRAY(
    SELECT domain FROM ({listed_for(":user")}) listed
    WHERE list_id = :list AND domain = ANY(rivals) ORDER BY domain
), ' ') AS rival
FROM report_choices WHERE {_OWN}
""")

_CHANGE_CHOICES = text(f"""
UPDATE report_choices SET rivals = string_to_array(:rival, ' '), title = :title, sender = :sender,
    client_name = :client_name, unticked = CAST(:unticked AS text[]),
    replaced = CAST(:replaced AS jsonb), chosen_at = DEFAULT, draft = NULL,
    submissions = (CAST(:submissions AS text[]) || submissions)[1 : {_SUBMISSIONS}]
WHERE {_OWN}
""")

_DRAFTS = text(f"SELECT draft, edited_at FROM report_drafts WHERE {_OWN} ORDER BY edited_at DESC")

_SAVE_DRAFT = text("""
INSERT INTO report_drafts (user_id, list_id, client, first_day, last_day, draft)
VALUES (:user, :list, :client, :first, :last, CAST(:draft AS jsonb))
ON CONFLICT (user_id, list_id, client, first_day, last_day)
DO UPDATE SET draft = excluded.draft, edited_at = excluded.edited_at
""")

_DELETE_DRAFT = text(f"""
DELETE FROM report_drafts WHERE {_OWN} AND first_day = :first AND last_day = :last
""")

_PRESETS = text(f"""
SELECT domain, name, pins FROM report_presets JOIN ({listed_for(":user")}) listed
USING (list_id, domain) WHERE list_id = :list
""")

_CHANGE_PRESET = text(f"""
INSERT INTO report_presets AS preset (list_id, domain, name, pins)
SELECT list_id, domain, coalesce(:name, ''), CAST(:added AS text[])
FROM ({listed_for(":user")}) listed
WHERE list_id = :list AND domain = :domain
    AND list_id IN (SELECT id FROM ({editable_by(":user")}) edited)
FOR KEY SHARE
ON CONFLICT (list_id, domain) DO UPDATE SET name = coalesce(:name, preset.name), pins = ARRAY(
    SELECT unnest(preset.pins || excluded.pins) EXCEPT SELECT unnest(CAST(:removed AS text[]))
)
""")


@dataclass(frozen=True, slots=True)
class FormKey:
    """Whose form it is, and for which report."""

    user_id: int
    list_id: int
    client: DomainName
    period: Period
    linked: Draft | None = None
    """What the latest link for the period says. A period without a draft starts from that."""

    @property
    def values(self) -> dict[str, object]:
        """The person, the list and the client, for statements."""
        return {"user": self.user_id, "list": self.list_id, "client": self.client.name}


@dataclass(frozen=True, slots=True)
class ReplacedText:
    """A saved text that was overwritten from a form which had not shown it."""

    id: str
    field: str
    period: Period
    words: str


@dataclass(frozen=True, slots=True)
class SavedForm:
    """What is saved for a form. Its texts are without hidden names."""

    fields: Fields
    has_choices: bool
    """False until the person first changes the report to this client."""
    unticked: frozenset[str]
    drafts: Sequence[SavedDraft]
    """Of all periods, the last edited first."""
    replaced: Sequence[ReplacedText]


@dataclass(frozen=True, slots=True)
class FormEdit:
    """What one submission of a form changes."""

    was: Fields
    now: Fields
    untick: Collection[str] = ()
    retick: Collection[str] = ()
    discard: str = ""
    """The ID of a replaced text that is no longer wanted."""
    submission: str = ""
    """The same for each copy of a request, such as the one that reloading a page sends."""

    @property
    def is_empty(self) -> bool:
        """Whether there is nothing to save."""
        return self.was == self.now and not (self.untick or self.retick or self.discard)


def read_form(connection: Connection, key: FormKey) -> SavedForm:
    """Return what a form starts from."""
    row = connection.execute(_CHOICES, key.values).one_or_none()
    drafts = _read_drafts(connection, key)
    replaced = msgspec.convert(row.replaced, list[ReplacedText]) if row else []
    draft = draft_for(key.period, drafts, archive_today()) or key.linked
    fields = edit_fields(read_presets(connection, key.list_id, key.user_id))
    if draft:
        can_edit = connection.scalar(_CAN_EDIT, key.values)
        fields = (fields if can_edit else {}) | _for_period(draft.fields, can_edit=can_edit)
    if row:
        fields |= {field: getattr(row, field) for field in CLIENT_FIELDS}
    texts = {one.id: one.words for one in replaced}
    fields, texts, *others = _hide_names(
        connection, key.list_id, fields, texts, *(one.draft.fields for one in drafts)
    )
    return SavedForm(
        fields=fields,
        has_choices=row is not None,
        unticked=frozenset(row.unticked if row else ()),
        drafts=[
            replace(one, draft=Draft.of_fields(one.draft.period, shown))
            for one, shown in zip(drafts, others, strict=True)
        ],
        replaced=[replace(one, words=texts[one.id]) for one in replaced],
    )


def save_form(connection: Connection, key: FormKey, edit: FormEdit) -> None:
    """Save an edit, unless it was saved before. Raises: NotAllowedNow, and then saves nothing."""
    await_hiding(connection)
    was, now = _hide_names(connection, key.list_id, edit.was, edit.now)
    submissions = connection.scalar(_LOCK, key.values | _for_client(was))
    if submissions is None or edit.submission in submissions:
        return
    saved = read_form(connection, key)
    merged, lost = merge(saved.fields, was, now)
    replaced = [one for one in saved.replaced if one.id != edit.discard]
    for field, words in lost.items():
        name = sha256(f"{field} {key.period} {words}".encode()).hexdigest()[:16]
        replaced = [one for one in replaced if one.id != name]
        replaced.append(ReplacedText(name, field, key.period, words))
    if len(replaced) > MAX_REPLACED:
        refusal = _("This would replace a newer text, and at most {} are kept. Discard some first.")
        raise NotAllowedNow(refusal.format(MAX_REPLACED))
    values = {
        "unticked": sorted(saved.unticked.difference(edit.retick).union(edit.untick)),
        "replaced": msgspec.json.encode(replaced).decode(),
        "submissions": [edit.submission] if edit.submission else [],
    }
    connection.execute(_CHANGE_CHOICES, key.values | _for_client(merged) | values)

    before, after = (Draft.of_fields(key.period, one) for one in (saved.fields, merged))
    write_presets(connection, key, before.edits, after.edits)
    can_edit = connection.scalar(_CAN_EDIT, key.values)
    old, new = (_for_period(one.fields, can_edit=can_edit) for one in (before, after))
    # Any edit of the report gives a draft of the last 30 days four more days.
    if new != old or (new and is_moving(key.period, archive_today())):
        _write_draft(connection, key, Draft.of_fields(key.period, new))


def _write_draft(connection: Connection, key: FormKey, draft: Draft) -> None:
    """Store the draft of a period, and make room for it. The client's choices must be locked."""
    others = [one for one in _read_drafts(connection, key) if one.draft.period != draft.period]
    if len(others) >= MAX_DRAFTS:
        connection.execute(_DELETE_DRAFT, key.values | _days(first_to_go(others).period))
    stored = {"draft": msgspec.json.encode(draft, order="sorted").decode()}
    connection.execute(_SAVE_DRAFT, key.values | _days(draft.period) | stored)


def read_presets(connection: Connection, list_id: int, user_id: int) -> Edits:
    """Return the names and pins of a list that a person sees."""
    rows = connection.execute(_PRESETS, {"list": list_id, "user": user_id}).all()
    names = {row.domain: row.name for row in rows if row.name}
    return Edits(names, frozenset(key for row in rows for key in row.pins))


def write_presets(connection: Connection, key: FormKey, before: Edits, now: Edits) -> None:
    """Store the names and pins that differ from `before`, if the author may edit the list."""
    renamed = {domain for domain, _name in now.names.items() ^ before.names.items()}
    added, removed = now.pins - before.pins, before.pins - now.pins
    changes = [
        {
            "user": key.user_id,
            "list": key.list_id,
            "domain": domain,
            "name": now.names.get(domain, "") if domain in renamed else None,
            "added": [pin for pin in added if domain_in(pin) == domain],
            "removed": [pin for pin in removed if domain_in(pin) == domain],
        }
        for domain in sorted(renamed.union(map(domain_in, added | removed)))
    ]
    if changes:
        connection.execute(_CHANGE_PRESET, changes)


def _read_drafts(connection: Connection, key: FormKey) -> Sequence[SavedDraft]:
    return [
        SavedDraft(msgspec.convert(row.draft, Draft), archive_day(row.edited_at))
        for row in connection.execute(_DRAFTS, key.values)
    ]


def _days(period: Period) -> dict[str, object]:
    return {"first": period.first, "last": period.last}


def _for_client(fields: Fields) -> dict[str, str]:
    return {field: fields.get(field, "") for field in CLIENT_FIELDS}


def _for_period(fields: Fields, *, can_edit: bool) -> dict[str, str]:
    """Somebody who only reads a list keeps names and pins in the draft."""
    return {field: one for field, one in fields.items() if not (can_edit and is_preset(field))}


def _hide_names(connection: Connection, list_id: int, *forms: Fields) -> list[dict[str, str]]:
    """Return forms without hidden names. A rival that is called by one gets its usual name back."""
    texts = {one: one for form in forms for field, one in form.items() if is_text(field)}
    shown = without_hidden_names(connection, list_id, Edits(wordings=texts)).wordings
    return [
        without_empty(
            {
                field: shown[one] if is_text(field) else one
                for field, one in form.items()
                if not field.startswith("name:") or shown[one] == one
            }
        )
        for form in forms
    ]
