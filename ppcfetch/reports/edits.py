"""An author's edits to a client report: rivals' names, pinned offers, opening row and rewordings.

Edits refer to news rows and offers by key, and copy none of their data. So a reworded row
disappears if its event is withdrawn, and follows the event if that is merged or re-evaluated.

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
from ppcfetch.reports.changes import RivalChange, RivalChanges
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

    def key_of(self, row: RivalChange) -> str:
        """Return the key under which a row was reworded, or else its present key."""
        return next((key for key in (row.key, *row.former_keys) if key in self.wordings), row.key)

    def wording_of(self, row: RivalChange) -> str:
        """Return the author's sentence for a row, if there is one."""
        return self.wordings.get(self.key_of(row), "")

    def is_lead(self, row: RivalChange) -> bool:
        """Return whether the author has chosen a row to open the report."""
        return bool(self.lead) and self.lead in (row.key, *row.former_keys)

    def of_domains(self, domains: Collection[str]) -> Edits:
        """Return the edits without the names, pins and rewordings of any other domains."""
        return Edits(
            {domain: name for domain, name in self.names.items() if domain in domains},
            frozenset(key for key in self.pins if key_domain(key) in domains),
            self.lead,
            {key: words for key, words in self.wordings.items() if key_domain(key) in domains},
        )

    def promote(self, changes: RivalChanges) -> RivalChanges:
        """Add a rival's collapsed or nested rows to its main rows if reworded or chosen as lead."""
        if not (self.lead or self.wordings):
            return changes
        promoted = list(filter(self._is_edited, changes.further))
        nested = (
            replace(child, place=row.place)
            for row in (*changes.listed, *changes.further)
            for child in filter(self._is_edited, row.under)
            if not child.is_doubted
        )
        return replace(
            changes,
            listed=[*changes.listed, *promoted, *nested],
            further=[row for row in changes.further if row not in promoted],
            more=changes.more - len(promoted),
        )

    def _is_edited(self, row: RivalChange) -> bool:
        return self.is_lead(row) or bool(self.wording_of(row))


def key_domain(key: str) -> str:
    """Return the domain of a row or offer key: `oak.example/running7` gives `oak.example`."""
    return key.partition("/")[0]


def parse_edits(typed: Edits) -> Edits:
    """Return edits with each text on one line, and without empty ones. Raises: NotAllowedNow."""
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
    # One row per text (`typed`) with its redacted form (`shown`). The subquery builds one regular
    # expression from the hidden names that occur at the list's domains; without any, there are no
    # rows.
    query = t"""
        SELECT typed, without_name(typed, pattern) AS shown
        FROM unnest(CAST({list(typed)} AS text[])) AS typed, (
            SELECT string_agg(hidden_pattern(advertiser_id), '|') AS pattern
            FROM (SELECT DISTINCT advertiser_id FROM hidden_names) hidden
            WHERE EXISTS (
                SELECT FROM unnest(domains_naming(advertiser_id)) naming (domain)
                WHERE EXISTS ({list_entry_sql(list_id, t"naming.domain")})
            )
        ) hidden
        WHERE pattern IS NOT NULL
    """
    rows = run_sql(connection, query) if any(typed) else ()
    return {original: original for original in typed} | {row.typed: row.shown for row in rows}


def _parse_texts(texts: Mapping[str, str], max_length: int, error: str) -> dict[str, str]:
    lines = {
        key: parse_line(words, max_length, error.format(key_domain(key)))
        for key, words in texts.items()
    }
    return {key: line for key, line in lines.items() if line}
