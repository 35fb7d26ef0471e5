"""Load and save a user's report form for one client, inside a transaction of `ReportChoices`.

The form is spread over three tables: `report_choices` per client (title, sender),
`report_presets` per domain list (rivals' display names, pinned offers), and `report_drafts` per
period (comment, reworded rows). `named_rivals` stores the ticked rivals, and `drafts` has the merge
rules. Advertiser names that an operator has hidden are redacted from all texts.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from hashlib import sha256
from string.templatelib import Template

import msgspec
from sqlalchemy import Connection

from ppcfetch.days import archive_day, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.followed import editable_lists_sql, listed_domains_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql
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
    join_keys,
    merge_fields,
    without_empty,
)
from ppcfetch.reports.edits import Edits, key_domain, lock_hidden_names, without_hidden_names
from ppcfetch.reports.named_rivals import read_named_rivals, share_named_rivals
from ppcfetch.reports.period import ReportPeriod

_MAX_SUBMISSION_IDS = 100
"""This many recent submission IDs are stored, to ignore a request that the browser repeats."""


@dataclass(frozen=True, slots=True)
class FormKey:
    """Identifies a saved form by user, list, client and period."""

    user_id: int
    list_id: int
    client: DomainName
    period: ReportPeriod
    linked: ReportDraft | None = None
    """The draft in the period's latest shared link, used if the period has no saved draft."""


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
    has_chosen_rivals: bool
    """Whether the user, or another editor of the list, has saved a choice of rivals."""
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
    query = t"""
        SELECT title, sender, client_name, unticked, replaced
        FROM report_choices WHERE {_match_form_sql(key)}
    """
    row = run_sql(connection, query).one_or_none()
    drafts = _read_drafts(connection, key)
    replaced = msgspec.convert(row.replaced, list[ReplacedText]) if row else []
    draft = draft_for(key.period, drafts, archive_today()) or key.linked
    fields = edit_fields(read_presets(connection, key.list_id, key.user_id))
    # List editors share names and pins as presets. Other users keep their own in the draft.
    if draft:
        can_edit = _can_edit(connection, key)
        fields |= _draft_fields(draft.fields, can_edit=can_edit)
    if row:
        fields |= {"title": row.title, "sender": row.sender, "client_name": row.client_name}
    rivals = read_named_rivals(connection, key.list_id, key.client, key.user_id)
    fields["rival"] = join_keys(rivals or ())
    texts = {entry.id: entry.words for entry in replaced}
    fields, texts, *draft_fields = _hide_names(
        connection, key.list_id, fields, texts, *(saved.draft.fields for saved in drafts)
    )
    return SavedForm(
        fields=fields,
        has_choices=row is not None,
        has_chosen_rivals=rivals is not None,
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
    # Editors share their choice of rivals, so they save one after another.
    lock_list = t"""
        SELECT FROM ({editable_lists_sql(key.user_id)}) edited WHERE id = {key.list_id}
        FOR NO KEY UPDATE
    """
    run_sql(connection, lock_list)
    first_choices = dict(was)
    rivals = read_named_rivals(connection, key.list_id, key.client, key.user_id)
    if rivals is not None:  # The form may have been opened before another editor chose them.
        first_choices["rival"] = join_keys(rivals)
    submissions = _lock_choices(connection, key, first_choices)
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
    unticked = sorted(saved.unticked.difference(edit.retick).union(edit.untick))
    replaced_json = msgspec.json.encode(replaced).decode()
    new_submissions = [edit.submission] if edit.submission else []
    title, sender, client_name, rival = _client_fields(merged)
    query = t"""
        UPDATE report_choices SET rivals = string_to_array({rival}, ' '), title = {title},
            sender = {sender}, client_name = {client_name}, unticked = CAST({unticked} AS text[]),
            replaced = CAST({replaced_json} AS jsonb), chosen_at = DEFAULT,
            submissions = (CAST({new_submissions} AS text[]) || submissions)
                [1 : {_MAX_SUBMISSION_IDS:literal}]
        WHERE {_match_form_sql(key)}
    """
    run_sql(connection, query)

    before, after = (ReportDraft.of_fields(key.period, fields) for fields in (saved.fields, merged))
    write_presets(connection, key, before.edits, after.edits)
    can_edit = _can_edit(connection, key)
    if can_edit:
        share_named_rivals(connection, key.list_id, key.client, rival.split())
    old, new = (_draft_fields(draft.fields, can_edit=can_edit) for draft in (before, after))
    # Any edit renews the draft of a rolling period ("last 30 days") for four more days.
    if new != old or (new and is_rolling(key.period, archive_today())):
        _write_draft(connection, key, ReportDraft.of_fields(key.period, new))


def _lock_choices(connection: Connection, key: FormKey, fields: Fields) -> list[str] | None:
    """Lock the user's choices for the client, and return the IDs of recent submissions."""
    title, sender, client_name, rival = _client_fields(fields)
    # Creates or locks the client's row; the update changes nothing. No row if the client is not
    # listed.
    query = t"""
        INSERT INTO report_choices AS chosen
            (user_id, list_id, client, rivals, title, sender, client_name)
        SELECT {key.user_id}, list_id, domain, string_to_array({rival}, ' '), {title}, {sender},
            {client_name}
        FROM ({listed_domains_sql(key.user_id)}) listed
        WHERE list_id = {key.list_id} AND domain = {key.client.name} FOR KEY SHARE
        ON CONFLICT (user_id, list_id, client) DO UPDATE SET chosen_at = chosen.chosen_at
        RETURNING submissions
    """
    return run_sql(connection, query).scalar()


def _can_edit(connection: Connection, key: FormKey) -> bool:
    query = t"""
        SELECT EXISTS (
            SELECT FROM ({editable_lists_sql(key.user_id)}) edited WHERE id = {key.list_id}
        )
    """
    return bool(run_sql(connection, query).scalar())


def _write_draft(connection: Connection, key: FormKey, draft: ReportDraft) -> None:
    """Store a period's draft, evicting another if needed. The choices row must be locked."""
    others = [
        saved for saved in _read_drafts(connection, key) if saved.draft.period != draft.period
    ]
    if len(others) >= MAX_DRAFTS:
        evicted = draft_to_evict(others).period
        query = t"""
            DELETE FROM report_drafts
            WHERE {_match_form_sql(key)} AND first_day = {evicted.first}
                AND last_day = {evicted.last}
        """
        run_sql(connection, query)
    draft_json = msgspec.json.encode(draft, order="sorted").decode()
    query = t"""
        INSERT INTO report_drafts (user_id, list_id, client, first_day, last_day, draft)
        VALUES ({key.user_id}, {key.list_id}, {key.client.name}, {draft.period.first},
            {draft.period.last}, CAST({draft_json} AS jsonb))
        ON CONFLICT (user_id, list_id, client, first_day, last_day)
        DO UPDATE SET draft = excluded.draft, edited_at = excluded.edited_at
    """
    run_sql(connection, query)


def read_presets(connection: Connection, list_id: int, user_id: int) -> Edits:
    """Return a list's display names and pinned offers, if the user may edit the list."""
    query = t"""
        SELECT domain, name, pins FROM report_presets
        WHERE list_id = {list_id}
            AND list_id IN (SELECT id FROM ({editable_lists_sql(user_id)}) edited)
    """
    rows = run_sql(connection, query).all()
    names = {row.domain: row.name for row in rows if row.name}
    return Edits(names, frozenset(key for row in rows for key in row.pins))


def write_presets(connection: Connection, key: FormKey, before: Edits, now: Edits) -> None:
    """Store the names and pins that differ from `before`, if the author may edit the list."""
    renamed = {domain for domain, _name in now.names.items() ^ before.names.items()}
    added, removed = now.pins - before.pins, before.pins - now.pins
    for domain in sorted(renamed.union(map(key_domain, added | removed))):
        name = now.names.get(domain, "") if domain in renamed else None
        added_pins = [pin for pin in added if key_domain(pin) == domain]
        removed_pins = [pin for pin in removed if key_domain(pin) == domain]
        query = t"""
            INSERT INTO report_presets AS preset (list_id, domain, name, pins)
            SELECT list_id, domain, coalesce({name}, ''), CAST({added_pins} AS text[])
            FROM ({listed_domains_sql(key.user_id)}) listed
            WHERE list_id = {key.list_id} AND domain = {domain}
                AND list_id IN (SELECT id FROM ({editable_lists_sql(key.user_id)}) edited)
            FOR KEY SHARE
            ON CONFLICT (list_id, domain) DO UPDATE
            SET name = coalesce({name}, preset.name), pins = ARRAY(
                SELECT unnest(preset.pins || excluded.pins)
                EXCEPT SELECT unnest(CAST({removed_pins} AS text[]))
            )
        """
        run_sql(connection, query)


def _read_drafts(connection: Connection, key: FormKey) -> Sequence[SavedDraft]:
    query = t"""
        SELECT draft, edited_at FROM report_drafts WHERE {_match_form_sql(key)}
        ORDER BY edited_at DESC
    """
    return [
        SavedDraft(msgspec.convert(row.draft, ReportDraft), archive_day(row.edited_at))
        for row in run_sql(connection, query)
    ]


def _match_form_sql(key: FormKey) -> Template:
    return t"user_id = {key.user_id} AND list_id = {key.list_id} AND client = {key.client.name}"


def _client_fields(fields: Fields) -> list[str]:
    """Return the values of `CLIENT_FIELDS`, in that order."""
    return [fields.get(field, "") for field in CLIENT_FIELDS]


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
