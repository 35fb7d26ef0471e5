"""An author's edits to a client report: rivals' names, pinned offers, opening row and rewordings.

Ada calls elm.example "Elm", and rewords a row of news as "Elm has begun its sale". Her edits refer
to rows and offers by key, and copy none of their data. So the reworded row disappears if its event
is withdrawn, and follows the event if that is merged or re-evaluated.

An operator can hide an advertiser's name. This module also redacts such names from authors' texts.
"""

from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace

from sqlalchemy import Connection

from ppcfetch.errors import NotAllowedNow
from ppcfetch.followed import list_entry_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.reports.changes import ReportRow, RivalRows
from ppcfetch.reports.user_text import parse_line

MAX_NAME, MAX_WORDING = 60, 400
"""The length limits of a rival's name and a reworded row, in characters."""
MAX_PINS = 6
"""At most this many offers can be pinned per domain."""
_MAX_REWORDED = 100


@dataclass(frozen=True, slots=True)
class Edits:
    """An author's changes to one report."""

    names: Mapping[str, str] = field(default_factory=dict, hash=False)
    """The rivals' display names, by domain."""
    pins: frozenset[str] = frozenset()
    """The keys of the offers that come first in the table, such as `oak.example/running7`."""
    lead: str = ""
    """The key of the row that opens the report. By default the biggest row does."""
    wordings: Mapping[str, str] = field(default_factory=dict, hash=False)
    """The author's sentence for a row, by the row's key."""

    def key_of(self, row: ReportRow) -> str:
        """Return the key under which a row was reworded, or else its present key."""
        for key in (row.key, *row.former_keys):
            if key in self.wordings:
                return key
        return row.key

    def wording_of(self, row: ReportRow) -> str:
        """Return the author's sentence for a row, if there is one."""
        return self.wordings.get(self.key_of(row), "")

    def is_lead(self, row: ReportRow) -> bool:
        """Return whether the author has chosen a row to open the report."""
        return bool(self.lead) and self.lead in (row.key, *row.former_keys)

    def of_domains(self, domains: Collection[str]) -> Edits:
        """Return the edits without the names, pins and rewordings of any other domains."""
        names = {domain: name for domain, name in self.names.items() if domain in domains}
        pins = frozenset(key for key in self.pins if key_domain(key) in domains)
        wordings = {key: text for key, text in self.wordings.items() if key_domain(key) in domains}
        return replace(self, names=names, pins=pins, wordings=wordings)

    def promote(self, changes: RivalRows) -> RivalRows:
        """Show each row that is reworded or chosen as the lead among its rival's main rows.

        A collapsed row (in `further`) moves to the main rows (`listed`). A confirmed row that is
        nested `under` another is copied there, and takes its parent's place in the order.
        """
        if not (self.lead or self.wordings):
            return changes

        moved = [row for row in changes.collapsed_rows if self._is_edited(row)]
        copied = []
        for parent in changes.rows:
            for nested in parent.nested_rows:
                if self._is_edited(nested) and not nested.is_doubted:
                    copied.append(replace(nested, rank=parent.rank))

        return replace(
            changes,
            main_rows=[*changes.main_rows, *moved, *copied],
            collapsed_rows=[row for row in changes.collapsed_rows if row not in moved],
            more=changes.more - len(moved),
        )

    def _is_edited(self, row: ReportRow) -> bool:
        return self.is_lead(row) or bool(self.wording_of(row))


def key_domain(key: str) -> str:
    """Return the domain of a row or offer key: `oak.example/running7` gives `oak.example`."""
    return key.partition("/")[0]


def parse_edits(typed: Edits) -> Edits:
    """Return edits with each text on one line, and without empty ones. Raises: NotAllowedNow."""
    # The domain goes into `{}` first. `parse_line` later puts the length and limit into `{{}}`.
    name_error = _("The name of {} has {{}} characters, but at most {{}} fit.")
    row_error = _("A reworded row about {} has {{}} characters, but at most {{}} fit.")
    wordings = _parse_texts(typed.wordings, MAX_WORDING, row_error)
    if len(wordings) > _MAX_REWORDED:
        raise NotAllowedNow(_("At most {} rows can be reworded.").format(_MAX_REWORDED))
    check_pin_limit(typed.pins, _("Pin at most {} offers of {}."))
    return replace(typed, names=_parse_texts(typed.names, MAX_NAME, name_error), wordings=wordings)


def check_pin_limit(pins: Collection[str], refusal: str) -> None:
    """Raise NotAllowedNow with `refusal.format(limit, domain)` if a domain has too many pins."""
    for domain, count in Counter(map(key_domain, pins)).items():
        if count > MAX_PINS:
            raise NotAllowedNow(refusal.format(MAX_PINS, domain))


def lock_hidden_names(connection: Connection) -> None:
    """Block the hiding of names during this transaction, so that no new text escapes redaction."""
    query = t"SELECT pg_advisory_xact_lock_shared(hashtextextended('ppcfetch.hidden names', 0))"
    run_sql(connection, query)


def without_hidden_names(connection: Connection, list_id: int, edits: Edits) -> Edits:
    """Return edits without the hidden name of anybody who advertises for a domain of the list."""
    redacted = redact_texts(connection, list_id, [*edits.names.values(), *edits.wordings.values()])
    return replace(
        edits,
        names={key: name for key, name in edits.names.items() if redacted[name] == name},
        wordings={key: redacted[words] for key, words in edits.wordings.items()},
    )


def redact_texts(connection: Connection, list_id: int, typed: Collection[str]) -> Mapping[str, str]:
    """Map each text to a copy with the hidden names of the list's advertisers redacted."""
    redacted = {text: text for text in typed}
    if not any(typed):
        return redacted

    # One row per text, or no rows if no hidden name occurs at the list's domains.
    query = t"""
        SELECT original, without_name(original, pattern) AS redacted
        FROM unnest(CAST({list(typed)} AS text[])) AS original, (
            -- One regular expression that matches all those names.
            SELECT string_agg(hidden_pattern(advertiser_id), '|') AS pattern
            FROM (SELECT DISTINCT advertiser_id FROM hidden_names) hidden_advertisers
            WHERE EXISTS (
                SELECT FROM unnest(domains_naming(advertiser_id)) AS naming (domain)
                WHERE EXISTS ({list_entry_sql(list_id, t"naming.domain")})
            )
        ) names_to_hide
        WHERE pattern IS NOT NULL
    """
    for row in run_sql(connection, query, plan_once=True):
        redacted[row.original] = row.redacted
    return redacted


def _parse_texts(texts: Mapping[str, str], max_length: int, error: str) -> dict[str, str]:
    lines = {}
    for key, text in texts.items():
        if line := parse_line(text, max_length, error.format(key_domain(key))):
            lines[key] = line
    return lines
