"""Load and save a user's report form for one client, inside a transaction of `ReportChoices`.

The form is spread over three tables: `report_choices` per client (title, sender, rivals),
`report_presets` per domain list (rivals' display names, pinned offers), and `report_drafts` per
period (comment, reworded rows). `drafts` has the merge rules. Advertiser names that an operator has
hidden are redacted from all texts.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from hashlib import sha256

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.days import archive_day, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.followed import editable_lists_sql, listed_domains_sql
from ppcfetch.formatting import _
from ppcfetch.reports.drafts import (
    CLIENT_FIELDS,
    MAX_DRAFTS,
    MAX_REPLACED,
    Fields,
    ReportDraft,
    SavedDraft,
    draft_for,
    draft_to_evict,
    edit_fields,
    is_preset,
    is_rolling,
    is_text,
    merge_fields,
    without_empty,
)
from ppcfetch.reports.edits import Edits, key_domain, lock_hidden_names, without_hidden_names
from ppcfetch.reports.period import ReportPeriod

_MAX_SUBMISSION_IDS = 100
"""This many recent submission IDs are stored, to ignore a request that the browser repeats."""
_MATCH_FORM_SQL = "user_id = :user AND list_id = :list AND client = :client"

_CAN_EDIT = text(
    f"SELECT EXISTS (SELECT FROM ({editable_lists_sql(':user')}) edited WHERE id = :list)"
)

# Creates or locks the client's row; the update changes nothing. No row if the client is not listed.
_LOCK_CHOICES = text(f"""
INSERT INTO report_choices AS chosen (user_id, list_id, client, rivals, title, sender, client_name)
SELECT :user, list_id, domain, string_to_array(:rival, ' '), :title, :sender, :client_name
FROM ({listed_domains_sql(":user")}) listed WHERE list_id = :list AND domain = :client FOR KEY SHARE
ON CONFLICT (user_id, list_id, client) DO UPDATE SET chosen_at = chosen.chosen_at
RETURNING submissions
""")

_SELECT_CHOICES = text(f"""
SELECT title, sender, client_name, unticked, replaced, array_to_string(ARRAY(
    SELECT domain FROM ({listed_domains_sql(":user")}) listed
    WHERE list_id = :list AND domain = ANY(rivals) ORDER BY domain
), ' ') AS rival
FROM report_choices WHERE {_MATCH_FORM_SQL}
""")

_UPDATE_CHOICES = text(f"""
UPDATE report_choices SET rivals = string_to_array(:rival, ' '), title = :title, sender = :sender,
    client_name = :client_name, unticked = CAST(:unticked AS text[]),
    replaced = CAST(:replaced AS jsonb), chosen_at = DEFAULT,
    submissions = (CAST(:submissions AS text[]) || submissions)[1 : {_MAX_SUBMISSION_IDS}]
WHERE {_MATCH_FORM_SQL}
""")

_SELECT_DRAFTS = text(
    f"SELECT draft, edited_at FROM report_drafts WHERE {_MATCH_FORM_SQL} ORDER BY edited_at DESC"
)

_SAVE_DRAFT = text("""
INSERT INTO report_drafts (user_id, list_id, client, first_day, last_day, draft)
VALUES (:user, :list, :client, :first, :last, CAST(:draft AS jsonb))
ON CONFLICT (user_id, list_id, client, first_day, last_day)
DO UPDATE SET draft = excluded.draft, edited_at = excluded.edited_at
""")

_DELETE_DRAFT = text(f"""
DELETE FROM report_drafts WHERE {_MATCH_FORM_SQL} AND first_day = :first AND last_day = :last
""")

_SELECT_PRESETS = text(f"""
SELECT domain, name, pins FROM report_presets
WHERE list_id = :list AND list_id IN (SELECT id FROM ({editable_lists_sql(":user")}) edited)
""")

_UPSERT_PRESET = text(f"""
INSERT INTO report_presets AS preset (list_id, domain, name, pins)
SELECT list_id, domain, coalesce(:name, ''), CAST(:added AS text[])
FROM ({listed_domains_sql(":user")}) listed
WHERE list_id = :list AND domain = :domain
    AND list_id IN (SELECT id FROM ({editable_lists_sql(":user")}) edited)
FOR KEY SHARE
ON CONFLICT (list_id, domain) DO UPDATE SET name = coalesce(:name, preset.name), pins = ARRAY(
    SELECT unnest(preset.pins || excluded.pins) EXCEPT SELECT unnest(CAST(:removed AS text[]))
)
""")


@dataclass(frozen=True, slots=True)
class FormKey:
    """Identifies a saved form by user, list, client and period."""

    user_id: int
    list_id: int
    client: DomainName
    period: ReportPeriod
    linked: ReportDraft | None = None
    """The draft in the period's latest shared link, used if the period has no saved draft."""

    @property
    def values(self) -> dict[str, object]:
        """The user, list and client as SQL parameters."""
        return {"user": self.user_id, "list": self.list_id, "client": self.client.name}


@dataclass(frozen=True, slots=True)
class ReplacedText:
    """A saved text that was overwritten from a stale form, kept so the author can recover it."""

    id: str
    field: str
    period: ReportPeriod
    words: str


@dataclass(frozen=True, slots=True)
class SavedForm:
    """The saved state of a form, with hidden names redacted."""

    fields: Fields
    has_choices: bool
    """False until the user first changes the report to this client."""
    unticked: frozenset[str]
    drafts: Sequence[SavedDraft]
    """The drafts of all periods, the most recently edited first."""
    replaced: Sequence[ReplacedText]


@dataclass(frozen=True, slots=True)
class FormEdit:
    """One form submission: the fields as rendered (`was`) and as submitted (`now`)."""

    was: Fields
    now: Fields
    untick: Collection[str] = ()
    retick: Collection[str] = ()
    discard: str = ""
    """The ID of a replaced text that is no longer wanted."""
    submission: str = ""
    """An idempotency key: equal for repeats of a request, such as after reloading the page."""

    @property
    def is_empty(self) -> bool:
        """Whether there is nothing to save."""
        return self.was == self.now and not (self.untick or self.retick or self.discard)


def read_form(connection: Connection, key: FormKey) -> SavedForm:
    """Combine the list's presets, the period's draft and the client's choices into one form."""
    row = connection.execute(_SELECT_CHOICES, key.values).one_or_none()
    drafts = _read_drafts(connection, key)
    replaced = msgspec.convert(row.replaced, list[ReplacedText]) if row else []
    draft = draft_for(key.period, drafts, archive_today()) or key.linked
    fields = edit_fields(read_presets(connection, key.list_id, key.user_id))
    # List editors share names and pins as presets. Other users keep their own in the draft.
    if draft:
        can_edit = connection.scalar(_CAN_EDIT, key.values)
        fields |= _draft_fields(draft.fields, can_edit=can_edit)
    if row:
        fields |= {field: getattr(row, field) for field in CLIENT_FIELDS}
    texts = {entry.id: entry.words for entry in replaced}
    fields, texts, *draft_fields = _hide_names(
        connection, key.list_id, fields, texts, *(saved.draft.fields for saved in drafts)
    )
    return SavedForm(
        fields=fields,
        has_choices=row is not None,
        unticked=frozenset(row.unticked if row else ()),
        drafts=[
            replace(saved, draft=ReportDraft.of_fields(saved.draft.period, redacted))
            for saved, redacted in zip(drafts, draft_fields, strict=True)
        ],
        replaced=[replace(entry, words=texts[entry.id]) for entry in replaced],
    )


def save_form(connection: Connection, key: FormKey, edit: FormEdit) -> None:
    """Merge a submission into the saved form, once. Raises: NotAllowedNow, saving nothing."""
    lock_hidden_names(connection)
    was, now = _hide_names(connection, key.list_id, edit.was, edit.now)
    submissions = connection.scalar(_LOCK_CHOICES, key.values | _client_fields(was))
    if submissions is None or edit.submission in submissions:
        return
    # Merge, and keep any text from another tab that this overwrites, so that it can be recovered.
    saved = read_form(connection, key)
    merged, overwritten = merge_fields(saved.fields, was, now)
    replaced = [entry for entry in saved.replaced if entry.id != edit.discard]
    for field, words in overwritten.items():
        text_id = sha256(f"{field} {key.period} {words}".encode()).hexdigest()[:16]
        replaced = [entry for entry in replaced if entry.id != text_id]
        replaced.append(ReplacedText(text_id, field, key.period, words))
    if len(replaced) > MAX_REPLACED:
        refusal = _("This would replace a newer text, and at most {} are kept. Discard some first.")
        raise NotAllowedNow(refusal.format(MAX_REPLACED))
    parameters = {
        "unticked": sorted(saved.unticked.difference(edit.retick).union(edit.untick)),
        "replaced": msgspec.json.encode(replaced).decode(),
        "submissions": [edit.submission] if edit.submission else [],
    }
    connection.execute(_UPDATE_CHOICES, key.values | _client_fields(merged) | parameters)

    before, after = (ReportDraft.of_fields(key.period, fields) for fields in (saved.fields, merged))
    write_presets(connection, key, before.edits, after.edits)
    can_edit = connection.scalar(_CAN_EDIT, key.values)
    old, new = (_draft_fields(draft.fields, can_edit=can_edit) for draft in (before, after))
    # Any edit renews the draft of a rolling period ("last 30 days") for four more days.
    if new != old or (new and is_rolling(key.period, archive_today())):
        _write_draft(connection, key, ReportDraft.of_fields(key.period, new))


def _write_draft(connection: Connection, key: FormKey, draft: ReportDraft) -> None:
    """Store a period's draft, evicting another if needed. The choices row must be locked."""
    others = [
        saved for saved in _read_drafts(connection, key) if saved.draft.period != draft.period
    ]
    if len(others) >= MAX_DRAFTS:
        connection.execute(
            _DELETE_DRAFT, key.values | _date_parameters(draft_to_evict(others).period)
        )
    stored = {"draft": msgspec.json.encode(draft, order="sorted").decode()}
    connection.execute(_SAVE_DRAFT, key.values | _date_parameters(draft.period) | stored)


def read_presets(connection: Connection, list_id: int, user_id: int) -> Edits:
    """Return a list's display names and pinned offers, if the user may edit the list."""
    rows = connection.execute(_SELECT_PRESETS, {"list": list_id, "user": user_id}).all()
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
            "added": [pin for pin in added if key_domain(pin) == domain],
            "removed": [pin for pin in removed if key_domain(pin) == domain],
        }
        for domain in sorted(renamed.union(map(key_domain, added | removed)))
    ]
    if changes:
        connection.execute(_UPSERT_PRESET, changes)


def _read_drafts(connection: Connection, key: FormKey) -> Sequence[SavedDraft]:
    return [
        SavedDraft(msgspec.convert(row.draft, ReportDraft), archive_day(row.edited_at))
        for row in connection.execute(_SELECT_DRAFTS, key.values)
    ]


def _date_parameters(period: ReportPeriod) -> dict[str, object]:
    return {"first": period.first, "last": period.last}


def _client_fields(fields: Fields) -> dict[str, str]:
    return {field: fields.get(field, "") for field in CLIENT_FIELDS}


def _draft_fields(fields: Fields, *, can_edit: bool) -> dict[str, str]:
    """Return a draft's fields. They include names and pins only if the user is no list editor."""
    return {field: value for field, value in fields.items() if not (can_edit and is_preset(field))}


def _hide_names(connection: Connection, list_id: int, *forms: Fields) -> list[dict[str, str]]:
    """Redact hidden names from forms. A rival's display name that contains one is dropped."""
    texts = {value: value for form in forms for field, value in form.items() if is_text(field)}
    redacted = without_hidden_names(connection, list_id, Edits(wordings=texts)).wordings
    return [
        without_empty(
            {
                field: redacted[value] if is_text(field) else value
                for field, value in form.items()
                if not field.startswith("name:") or redacted[value] == value
            }
        )
        for form in forms
    ]
