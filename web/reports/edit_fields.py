"""The fields of a report's form that hold names, pins, the lead and reworded rows."""

import re
from collections.abc import Collection, Mapping

from werkzeug.datastructures import MultiDict

from ppcfetch.reporting.reports.competitor_report import CompetitorReport
from ppcfetch.reporting.reports.edits import Edits, domain_in
from ppcfetch.reporting.reports.pins import PIN

ROW_KEY = re.compile(r"[\w.-]{1,253}/\w{1,30}", re.ASCII)
"""The key of a row about a rival."""
_DOMAIN = re.compile(r"[\w.-]{1,253}", re.ASCII)


def edits_in(form: MultiDict[str, str]) -> Edits:
    """Return the edits as they were typed, for `parse_edits`."""
    lead = form.get("lead", "")
    return Edits(
        names=_texts(form, "name:", _DOMAIN),
        pins=frozenset(filter(PIN.fullmatch, form.getlist("pinned"))),
        lead=lead if ROW_KEY.fullmatch(lead) else "",
        wordings=_texts(form, "words:", ROW_KEY),
    )


def presets_in(form: MultiDict[str, str]) -> Edits:
    """Return the names and pins that a form began with."""
    pins = frozenset(filter(PIN.fullmatch, form.getlist("was_pinned")))
    return Edits(_texts(form, "was_name:", _DOMAIN), pins)


def unshown_fields(
    form: MultiDict[str, str], report: CompetitorReport | None, boxes: Collection[str] = ()
) -> MultiDict[str, str]:
    """Return the edits for which a report has no field, such as those about an unticked rival.

    `boxes` are the keys of the checkboxes that belong to no row.
    """
    typed, names = edits_in(form), report.names if report else {}
    rows = report.offered_rows if report else ()
    reworded = set(map(typed.key_of, rows))
    unshown = MultiDict(
        (f"words:{key}", words) for key, words in typed.wordings.items() if key not in reworded
    )
    unshown.setlist("pinned", sorted(key for key in typed.pins if domain_in(key) not in names))
    shown = {*boxes, *(row.key for row in rows)}
    unshown.setlist("confirmed", sorted({*form.getlist("confirmed")} - shown))
    return unshown


def _texts(form: MultiDict[str, str], prefix: str, key: re.Pattern[str]) -> Mapping[str, str]:
    return {
        field.removeprefix(prefix): typed
        for field, values in form.lists()
        if field.startswith(prefix) and key.fullmatch(field.removeprefix(prefix))
        for typed in filter(str.strip, values)
    }
