"""What an author changes in a report: names of rivals, pinned offers, the lead and reworded rows.

Edits name rows and offers by their keys, and store no evidence. So a reworded row goes when the
event behind it is withdrawn, and follows that event when it is folded or judged again.
"""

from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace

from sqlalchemy import Connection, text

from ppcfetch.errors import NotAllowedNow
from ppcfetch.reporting.reports.changes import Change, Changes
from ppcfetch.reporting.reports.typed import parse_line
from ppcfetch.tracking.scope import entry_of
from ppcfetch.words import _

MAX_NAME, MAX_WORDING = 60, 400
"""In characters."""
MAX_PINS = 6
"""Of one domain."""
_MAX_REWORDED = 100

_AWAIT_HIDING = text(
    "SELECT pg_advisory_xact_lock_shared(hashtextextended('ppcfetch.hidden names', 0))"
)

_WITHOUT_HIDDEN_NAMES = text(f"""
SELECT typed, without_name(typed, pattern) AS shown
FROM unnest(CAST(:texts AS text[])) AS typed, (
    SELECT string_agg(hidden_pattern(advertiser_id), '|') AS pattern
    FROM (SELECT DISTINCT advertiser_id FROM hidden_names) hidden
    WHERE EXISTS (
        SELECT FROM unnest(domains_naming(advertiser_id)) naming (domain)
        WHERE EXISTS ({entry_of(":list", "naming.domain")})
    )
) hidden
WHERE pattern IS NOT NULL
""")


@dataclass(frozen=True, slots=True)
class Edits:
    """An author's changes to one report."""

    names: Mapping[str, str] = field(default_factory=dict, hash=False)
    """What the report calls a rival, by domain."""
    pins: frozenset[str] = frozenset()
    """The keys of the offers that come first in the table, such as `oak.example/running7`."""
    lead: str = ""
    """The key of the row that opens the report. By default the biggest row does."""
    wordings: Mapping[str, str] = field(default_factory=dict, hash=False)
    """The author's sentence for a row, by the row's key."""

    def key_of(self, row: Change) -> str:
        """Return the key under which a row was reworded, or else its present key."""
        return next((one for one in (row.key, *row.former_keys) if one in self.wordings), row.key)

    def wording_of(self, row: Change) -> str:
        """Return the author's sentence for a row, if there is one."""
        return self.wordings.get(self.key_of(row), "")

    def is_lead(self, row: Change) -> bool:
        """Return whether the author has chosen a row to open the report."""
        return bool(self.lead) and self.lead in (row.key, *row.former_keys)

    def of_domains(self, domains: Collection[str]) -> "Edits":
        """Return only the edits that are about some domains."""
        return Edits(
            {domain: name for domain, name in self.names.items() if domain in domains},
            frozenset(key for key in self.pins if domain_in(key) in domains),
            self.lead,
            {key: words for key, words in self.wordings.items() if domain_in(key) in domains},
        )

    def promote(self, changes: Changes) -> Changes:
        """Return a rival's changes in which the lead and all reworded rows are listed."""
        if not (self.lead or self.wordings):
            return changes
        chosen = list(filter(self._is_edited, changes.further))
        folded = (
            replace(one, place=row.place)
            for row in (*changes.listed, *changes.further)
            for one in filter(self._is_edited, row.under)
            if not one.is_doubted
        )
        return replace(
            changes,
            listed=[*changes.listed, *chosen, *folded],
            further=[one for one in changes.further if one not in chosen],
            more=changes.more - len(chosen),
        )

    def _is_edited(self, row: Change) -> bool:
        return self.is_lead(row) or bool(self.wording_of(row))


def domain_in(key: str) -> str:
    """Return the domain in the key of a row or an offer."""
    return key.partition("/")[0]


def parse_edits(typed: Edits) -> Edits:
    """Return edits with each text on one line, and without empty ones. Raises: NotAllowedNow."""
    long_name = _("The name of {} has {{}} characters, but at most {{}} fit.")
    long_row = _("A reworded row about {} has {{}} characters, but at most {{}} fit.")
    wordings = _parse_texts(typed.wordings, MAX_WORDING, long_row)
    if len(wordings) > _MAX_REWORDED:
        raise NotAllowedNow(_("At most {} rows can be reworded.").format(_MAX_REWORDED))
    require_few_pins(typed.pins, _("Pin at most {} offers of {}."))
    return replace(typed, names=_parse_texts(typed.names, MAX_NAME, long_name), wordings=wordings)


def require_few_pins(pins: Collection[str], refusal: str) -> None:
    """Raise NotAllowedNow for a domain with too many pins. `refusal` gets limit and domain."""
    for domain, count in Counter(map(domain_in, pins)).items():
        if count > MAX_PINS:
            raise NotAllowedNow(refusal.format(MAX_PINS, domain))


def await_hiding(connection: Connection) -> None:
    """Let a name be hidden only before or after this transaction, so that no text escapes."""
    connection.execute(_AWAIT_HIDING)


def without_hidden_names(connection: Connection, list_id: int, edits: Edits) -> Edits:
    """Return edits without the hidden name of anybody who advertises for a domain of the list."""
    shown = read_shown(connection, list_id, [*edits.names.values(), *edits.wordings.values()])
    return replace(
        edits,
        names={key: name for key, name in edits.names.items() if shown[name] == name},
        wordings={key: shown[words] for key, words in edits.wordings.items()},
    )


def read_shown(connection: Connection, list_id: int, typed: Collection[str]) -> Mapping[str, str]:
    """Return each typed text without the hidden names of a list's advertisers."""
    values = {"texts": list(typed), "list": list_id}
    rows = connection.execute(_WITHOUT_HIDDEN_NAMES, values) if any(typed) else ()
    return {one: one for one in typed} | {row.typed: row.shown for row in rows}


def _parse_texts(typed: Mapping[str, str], longest: int, refusal: str) -> dict[str, str]:
    return {
        key: line
        for key, words in typed.items()
        if (line := parse_line(words, longest, refusal.format(domain_in(key))))
    }
