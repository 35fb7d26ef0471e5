"""Load and save what a user has entered in the form of a report to one client.

Ada prepares July's report to Oak. She types a title and a comment, calls elm.example "Elm", and
unticks a piece of news to leave it out. Her input is stored by how widely it applies:

- *Choices* (`report_choices`) apply to all her reports to Oak: the title, and what she unticked.
- A *draft* (`report_drafts`) applies only to July: the comment, and rows that she has reworded.
- *Presets* (`report_presets`) are shared by the list's editors: the name "Elm", and *pins*, the
  offers that come first in the table of offers.

In memory, a form is one mapping of field names to text, such as `{"title": "Ad news", "rival":
"ash.example elm.example", "name:elm.example": "Elm"}`. Advertiser names that an operator has hidden
are redacted from all texts. `ReportChoices` opens the transactions, `drafts` has the merge rules,
and `named_rivals` shares the ticked rivals among editors.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from hashlib import sha256
from string.templatelib import Template

import msgspec
from sqlalchemy import Connection

from ppcfetch.days import today_in
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.followed import editable_lists_sql, visible_list_entries_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.database.user_zone import read_time_zone
from ppcfetch.reports.drafts import (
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
from ppcfetch.reports.edits import Edits, key_domain, lock_hidden_names, redact_texts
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
    draft_of_link: ReportDraft | None = None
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
    """One form submission: the fields as the page showed them, and as the author sent them."""

    rendered: Fields
    submitted: Fields
    untick: Collection[str] = ()
    retick: Collection[str] = ()
    discard: str = ""
    """The ID of a replaced text that is no longer wanted."""
    submission: str = ""
    """An idempotency key: equal for repeats of a request, such as after reloading the page."""

    @property
    def is_empty(self) -> bool:
        """Whether there is nothing to save."""
        return self.rendered == self.submitted and not (self.untick or self.retick or self.discard)


def read_form(connection: Connection, key: FormKey) -> SavedForm:
    """Combine the list's presets, the period's draft and the client's choices into one form."""
    select_choices = t"""
        SELECT title, sender, client_name, unticked, replaced
        FROM report_choices
        WHERE {_match_form_sql(key)}
    """
    choices = run_sql(connection, select_choices).one_or_none()
    drafts = _read_drafts(connection, key)
    fields = edit_fields(read_presets(connection, key.list_id, key.user_id))

    draft = draft_for(key.period, drafts, _read_today(connection, key)) or key.draft_of_link
    if draft:
        fields |= _draft_fields(draft, can_edit=_can_edit(connection, key))

    unticked: frozenset[str] = frozenset()
    replaced = []
    if choices:
        fields["title"] = choices.title
        fields["sender"] = choices.sender
        fields["client_name"] = choices.client_name
        unticked = frozenset(choices.unticked)
        replaced = msgspec.convert(choices.replaced, list[ReplacedText])

    rivals = read_named_rivals(connection, key.list_id, key.client, key.user_id)
    fields["rival"] = join_keys(rivals or ())

    unredacted = SavedForm(
        fields=fields,
        has_choices=choices is not None,
        has_chosen_rivals=rivals is not None,
        unticked=unticked,
        drafts=drafts,
        replaced=replaced,
    )
    return _redact_saved_form(connection, key.list_id, unredacted)


def _redact_saved_form(connection: Connection, list_id: int, form: SavedForm) -> SavedForm:
    """Redact hidden names from the fields, drafts and replaced texts, with a single look-up."""
    replaced_texts = {entry.id: entry.words for entry in form.replaced}
    all_forms = [form.fields, replaced_texts] + [saved.draft.fields for saved in form.drafts]
    redactions = _read_redactions(connection, list_id, all_forms)

    replaced_texts = _redact(replaced_texts, redactions)
    drafts = []
    for saved in form.drafts:
        draft_fields = _redact(saved.draft.fields, redactions)
        drafts.append(replace(saved, draft=ReportDraft.of_fields(saved.draft.period, draft_fields)))
    return replace(
        form,
        fields=_redact(form.fields, redactions),
        drafts=drafts,
        replaced=[replace(entry, words=replaced_texts[entry.id]) for entry in form.replaced],
    )


def save_form(connection: Connection, key: FormKey, edit: FormEdit) -> None:
    """Merge a submission into the saved form, once. Raises: NotAllowedNow, saving nothing."""
    lock_hidden_names(connection)
    redactions = _read_redactions(connection, key.list_id, [edit.rendered, edit.submitted])
    rendered = _redact(edit.rendered, redactions)
    submitted = _redact(edit.submitted, redactions)

    recent_submissions = _create_and_lock_choices(connection, key, rendered)
    if recent_submissions is None:
        return  # The client is not in the list.
    if edit.submission in recent_submissions:
        return  # The browser has repeated a request.

    saved = read_form(connection, key)
    merged, overwritten = merge_fields(saved.fields, rendered, submitted)
    replaced = _keep_overwritten_texts(saved, overwritten, key.period, discarded_id=edit.discard)
    unticked = sorted(saved.unticked.difference(edit.retick).union(edit.untick))
    rivals = merged.get("rival", "")
    replaced_json = msgspec.json.encode(replaced).decode()
    new_submissions = [edit.submission] if edit.submission else []
    update_choices = t"""
        UPDATE report_choices
        SET rivals = string_to_array({rivals}, ' '),
            title = {merged.get("title", "")},
            sender = {merged.get("sender", "")},
            client_name = {merged.get("client_name", "")},
            unticked = CAST({unticked} AS text[]),
            replaced = CAST({replaced_json} AS jsonb),
            chosen_at = DEFAULT,
            submissions = (CAST({new_submissions} AS text[]) || submissions)
                [1 : {_MAX_SUBMISSION_IDS:literal}]
        WHERE {_match_form_sql(key)}
    """
    run_sql(connection, update_choices)
    _write_presets_and_draft(connection, key, saved.fields, merged)


def _write_presets_and_draft(
    connection: Connection, key: FormKey, saved_fields: Fields, merged: Fields
) -> None:
    """Store what the list's editors share, and then the period's draft if it needs storing."""
    old_draft = ReportDraft.of_fields(key.period, saved_fields)
    new_draft = ReportDraft.of_fields(key.period, merged)
    _write_presets(connection, key, old_draft.edits, new_draft.edits)
    can_edit = _can_edit(connection, key)
    if can_edit:
        share_named_rivals(connection, key.list_id, key.client, merged.get("rival", "").split())

    new_fields = _draft_fields(new_draft, can_edit=can_edit)
    has_changed = new_fields != _draft_fields(old_draft, can_edit=can_edit)
    # Any edit renews the draft of a rolling period ("last 30 days") for four more days.
    if has_changed or (new_fields and is_rolling(key.period, _read_today(connection, key))):
        _write_draft(connection, key, ReportDraft.of_fields(key.period, new_fields))


def _create_and_lock_choices(
    connection: Connection, key: FormKey, rendered: Fields
) -> list[str] | None:
    """Lock the list if the user may edit it, and then the user's choices for the client.

    Missing choices are created from the `rendered` form. Return the IDs of recent submissions, or
    None if the client is not in the list.
    """
    # Editors share their choice of rivals, so they save one after another.
    lock_list = t"""
        SELECT FROM ({editable_lists_sql(key.user_id)}) edited
        WHERE id = {key.list_id}
        FOR NO KEY UPDATE
    """
    run_sql(connection, lock_list)

    rivals = rendered.get("rival", "")
    named_rivals = read_named_rivals(connection, key.list_id, key.client, key.user_id)
    if named_rivals is not None:  # The form may have been opened before another editor chose them.
        rivals = join_keys(named_rivals)

    create_or_lock = t"""
        INSERT INTO report_choices AS chosen
            (user_id, list_id, client, rivals, title, sender, client_name)
        SELECT {key.user_id}, list_id, domain, string_to_array({rivals}, ' '),
            {rendered.get("title", "")},
            {rendered.get("sender", "")},
            {rendered.get("client_name", "")}
        FROM ({visible_list_entries_sql(key.user_id)}) listed
        WHERE list_id = {key.list_id} AND domain = {key.client.name}
        FOR KEY SHARE
        -- This update changes nothing, but locks the row.
        ON CONFLICT (user_id, list_id, client) DO UPDATE SET chosen_at = chosen.chosen_at
        RETURNING submissions
    """
    return run_sql(connection, create_or_lock).scalar()


def _keep_overwritten_texts(
    saved: SavedForm, overwritten: Fields, period: ReportPeriod, *, discarded_id: str
) -> list[ReplacedText]:
    """Return the texts that the author can recover after this save. Raises: NotAllowedNow."""
    replaced = [entry for entry in saved.replaced if entry.id != discarded_id]
    for field, words in overwritten.items():
        text_id = sha256(f"{field} {period} {words}".encode()).hexdigest()[:16]
        replaced = [entry for entry in replaced if entry.id != text_id]
        replaced.append(ReplacedText(text_id, field, period, words))
    if len(replaced) > MAX_REPLACED:
        refusal = _("This would replace a newer text, and at most {} are kept. Discard some first.")
        raise NotAllowedNow(refusal.format(MAX_REPLACED))
    return replaced


def _can_edit(connection: Connection, key: FormKey) -> bool:
    query = t"""
        SELECT EXISTS (
            SELECT FROM ({editable_lists_sql(key.user_id)}) edited WHERE id = {key.list_id}
        )
    """
    return bool(run_sql(connection, query).scalar())


def _write_draft(connection: Connection, key: FormKey, draft: ReportDraft) -> None:
    """Store a period's draft, evicting another if needed. The choices row must be locked."""
    drafts = _read_drafts(connection, key)
    others = [saved for saved in drafts if saved.draft.period != draft.period]
    if len(others) >= MAX_DRAFTS:
        evicted = draft_to_evict(others).period
        delete_draft = t"""
            DELETE FROM report_drafts
            WHERE {_match_form_sql(key)}
                AND first_day = {evicted.first} AND last_day = {evicted.last}
        """
        run_sql(connection, delete_draft)

    draft_json = msgspec.json.encode(draft, order="sorted").decode()
    upsert_draft = t"""
        INSERT INTO report_drafts (user_id, list_id, client, first_day, last_day, draft)
        VALUES ({key.user_id}, {key.list_id}, {key.client.name}, {draft.period.first},
            {draft.period.last}, CAST({draft_json} AS jsonb))
        ON CONFLICT (user_id, list_id, client, first_day, last_day)
        DO UPDATE SET draft = excluded.draft, edited_at = excluded.edited_at
    """
    run_sql(connection, upsert_draft)


def read_presets(connection: Connection, list_id: int, user_id: int) -> Edits:
    """Return a list's display names and pinned offers, if the user may edit the list."""
    query = t"""
        SELECT domain, name, pins FROM report_presets
        WHERE list_id = {list_id}
            AND list_id IN (SELECT id FROM ({editable_lists_sql(user_id)}) edited)
    """
    names = {}
    pins = set()
    for row in run_sql(connection, query):
        if row.name:
            names[row.domain] = row.name
        pins.update(row.pins)
    return Edits(names, frozenset(pins))


def _write_presets(connection: Connection, key: FormKey, old: Edits, new: Edits) -> None:
    """Store the names and pins that have changed, if the author may edit the list."""
    new_names = {}
    for domain in {*old.names, *new.names}:
        if new.names.get(domain) != old.names.get(domain):
            new_names[domain] = new.names.get(domain, "")
    repinned_domains = {key_domain(pin) for pin in new.pins.symmetric_difference(old.pins)}

    for domain in sorted(repinned_domains.union(new_names)):
        new_name = new_names.get(domain)  # None keeps the stored name.
        added_pins = [pin for pin in new.pins - old.pins if key_domain(pin) == domain]
        removed_pins = [pin for pin in old.pins - new.pins if key_domain(pin) == domain]
        upsert_preset = t"""
            INSERT INTO report_presets AS preset (list_id, domain, name, pins)
            SELECT list_id, domain, coalesce({new_name}, ''), CAST({added_pins} AS text[])
            FROM ({visible_list_entries_sql(key.user_id)}) listed
            WHERE list_id = {key.list_id} AND domain = {domain}
                AND list_id IN (SELECT id FROM ({editable_lists_sql(key.user_id)}) edited)
            FOR KEY SHARE
            ON CONFLICT (list_id, domain) DO UPDATE
            SET name = coalesce({new_name}, preset.name),
                -- The stored pins and the added pins, without the removed pins.
                pins = ARRAY(
                    SELECT unnest(preset.pins || excluded.pins)
                    EXCEPT SELECT unnest(CAST({removed_pins} AS text[]))
                )
        """
        run_sql(connection, upsert_preset)


def _read_today(connection: Connection, key: FormKey) -> date:
    """Return the author's local date, on which the rolling periods end."""
    return today_in(read_time_zone(connection, key.user_id))


def _read_drafts(connection: Connection, key: FormKey) -> Sequence[SavedDraft]:
    zone = read_time_zone(connection, key.user_id)
    query = t"""
        SELECT draft, edited_at FROM report_drafts WHERE {_match_form_sql(key)}
        ORDER BY edited_at DESC
    """
    return [
        SavedDraft(msgspec.convert(row.draft, ReportDraft), row.edited_at.astimezone(zone).date())
        for row in run_sql(connection, query)
    ]


def _match_form_sql(key: FormKey) -> Template:
    return t"user_id = {key.user_id} AND list_id = {key.list_id} AND client = {key.client.name}"


def _draft_fields(draft: ReportDraft, *, can_edit: bool) -> Fields:
    """Return the fields that a user keeps in a draft.

    List editors share names and pins as presets. Other users keep their own in the draft.
    """
    if not can_edit:
        return draft.fields
    return {field: value for field, value in draft.fields.items() if not is_preset(field)}


def _read_redactions(
    connection: Connection, list_id: int, forms: Sequence[Fields]
) -> Mapping[str, str]:
    """Map each text in the forms to a copy without hidden names."""
    texts: set[str] = set()
    for form in forms:
        texts.update(value for field, value in form.items() if is_text(field))
    return redact_texts(connection, list_id, texts)


def _redact(form: Fields, redactions: Mapping[str, str]) -> dict[str, str]:
    """Redact hidden names from a form. A rival's display name that contains one is dropped."""
    redacted = {}
    for field, value in form.items():
        if field.startswith("name:") and redactions[value] != value:
            continue
        if is_text(field):
            redacted[field] = redactions[value]
        else:
            redacted[field] = value
    return without_empty(redacted)
