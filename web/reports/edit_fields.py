"""Read an author's edits from the report form: names, pinned offers, opening row and rewordings."""

import re
from collections.abc import Collection, Mapping

from werkzeug.datastructures import MultiDict

from ppcfetch.reports.competitor_report import CompetitorReport
from ppcfetch.reports.edits import Edits, key_domain
from ppcfetch.reports.pins import PIN_PATTERN

ROW_KEY = re.compile(r"[\w.-]{1,253}/\w{1,30}", re.ASCII)
"""Matches the key of a report row, such as `oak.example/event12`."""
_DOMAIN_PATTERN = re.compile(r"[\w.-]{1,253}", re.ASCII)


def edits_in(form: MultiDict[str, str]) -> Edits:
    """Return the edits as they were typed, for `parse_edits`."""
    lead = form.get("lead", "")
    return Edits(
        names=_prefixed_texts(form, "name:", _DOMAIN_PATTERN),
        pins=frozenset(filter(PIN_PATTERN.fullmatch, form.getlist("pinned"))),
        lead=lead if ROW_KEY.fullmatch(lead) else "",
        wordings=_prefixed_texts(form, "words:", ROW_KEY),
    )


def presets_in(form: MultiDict[str, str]) -> Edits:
    """Return the rivals' names and the pinned offers that the form was rendered with."""
    pins = frozenset(filter(PIN_PATTERN.fullmatch, form.getlist("was_pinned")))
    return Edits(_prefixed_texts(form, "was_name:", _DOMAIN_PATTERN), pins)


def unshown_fields(
    form: MultiDict[str, str], report: CompetitorReport | None, boxes: Collection[str] = ()
) -> MultiDict[str, str]:
    """Return the edits that need hidden inputs, such as those about an unticked rival.

    `boxes` are the keys of the checkboxes that belong to no row.
    """
    edits, names = edits_in(form), report.names if report else {}
    rows = report.offered_rows if report else ()
    reworded = set(map(edits.key_of, rows))
    unshown = MultiDict(
        (f"words:{key}", words) for key, words in edits.wordings.items() if key not in reworded
    )
    unshown.setlist("pinned", sorted(key for key in edits.pins if key_domain(key) not in names))
    shown_keys = {*boxes, *(row.key for row in rows)}
    unshown.setlist("confirmed", sorted({*form.getlist("confirmed")} - shown_keys))
    return unshown


def _prefixed_texts(
    form: MultiDict[str, str], prefix: str, pattern: re.Pattern[str]
) -> Mapping[str, str]:
    return {
        field.removeprefix(prefix): value
        for field, values in form.lists()
        if field.startswith(prefix) and pattern.fullmatch(field.removeprefix(prefix))
        for value in filter(str.strip, values)
    }
