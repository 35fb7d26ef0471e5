"""Find settings that are valid but probably not what the operator intended.

For example, `PPCFETCH_KEEP_JOBS_DAYS=1.000` means one day, not a thousand. Such a mistake is never
corrected, so that an upgrade changes neither spending nor the data folder. `definitions` warns
about it, or refuses to start if the mistake would open the site to the public or lose data.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from difflib import get_close_matches
from pathlib import Path
from typing import Any

from ppcfetch.settings.parsing import (
    SettingLine,
    data_folder,
    expand_folder,
    is_in_use,
    mail_addresses,
)

_THOUSANDS_PATTERN = re.compile(r"[1-9]\d{0,2}\.\d{3}")
_SECOND_URL_PATTERN = re.compile(r"[,;\s](?:https?://|mailto:)")
_RETENTION_SETTINGS = frozenset({"keep_fetches_days", "keep_jobs_days", "pictures_mb"})
"""Too small a value for these settings deletes data."""
_OPEN_VALUES = {
    "readers": {"everyone"},
    "registration": {"open"},
    "public": {"true", "1", "yes", "on"},
}
"""The values of each setting that open the site to the public."""


@dataclass(frozen=True, slots=True)
class LikelyMistake:
    """A likely mistake in a setting. `sentence` is the warning, and never contains a secret."""

    name: str
    meant: str | None
    """The value that was probably intended; None if the actual value is harmless in any case."""
    sentence: str
    is_unknown: bool = False
    """Whether this is a valid assignment to a misspelt name, which is reported separately."""


def find_likely_mistakes(
    lines: Sequence[SettingLine], environment: Mapping[str, str], known: Collection[str]
) -> Iterator[LikelyMistake]:
    """Yield the likely mistakes in settings files and in the environment, which overrides them.

    `known` holds the names of all settings.
    """
    last_lines = {line.name: line for line in lines if line.is_read}
    for line in lines:
        yield from _find_line_mistakes(line, last_lines, environment, known)
    effective_values = {name: line.value for name, line in last_lines.items()} | {**environment}
    for name, value in effective_values.items():
        problem = _find_value_problem(name, value) if name in known else None
        if problem:
            intended, warning = problem
            is_in_file = name in last_lines and last_lines[name].value == value
            location = f"{last_lines[name].place}: " if is_in_file else ""
            yield LikelyMistake(name, intended, f"{location}PPCFETCH_{name.upper()} {warning}")


def _find_line_mistakes(
    line: SettingLine,
    last_lines: Mapping[str, SettingLine],
    environment: Mapping[str, str],
    known: Collection[str],
) -> Iterator[LikelyMistake]:
    """Yield a mistake if a line is misspelt, ignored, replaced later, or flagged by the parser."""
    if line.name not in known:
        for name in get_close_matches(line.name, known, n=1, cutoff=0.85):
            hint = f"{line.place}: did you mean PPCFETCH_{name.upper()}=…?"
            yield LikelyMistake(name, line.value, hint, is_unknown=line.is_read)
        return
    label = f"{line.place}: PPCFETCH_{line.name.upper()}"
    if not line.is_read:
        advice = f"write PPCFETCH_{line.name.upper()}=value on a line of its own"
        warning = f"{label} is not read: {advice}, with paired quotes"
        yield LikelyMistake(line.name, line.value, warning)
        return
    final = last_lines[line.name]
    takes_effect = line is final and environment.get(line.name, line.value) == line.value
    if line.value and line.value != final.value:
        intended = None if final.value else line.value
        warning = f"{label} is replaced by {final.place}: keep one line"
        yield LikelyMistake(line.name, intended, warning)
    elif line.doubt and takes_effect:
        yield LikelyMistake(line.name, line.unexpanded, f"{label} {line.doubt}")


def describe_harm(
    mistake: LikelyMistake, settings: Mapping[str, Any], *, is_real: bool
) -> str | None:
    """Describe the harm of starting despite a mistake, or return None if it is safe.

    `is_real` says whether the configured source may have real ads rather than emulated ones.
    """
    if mistake.meant is None:
        return None
    actual = settings[mistake.name]
    if mistake.name in _OPEN_VALUES:
        # An unset value is None; `web.config.decide_access` says what it means.
        is_open_if_unset = not is_real or (mistake.name == "readers" and settings["public"])
        is_open = (
            is_open_if_unset
            if actual is None
            else str(actual).lower() in _OPEN_VALUES[mistake.name]
        )
        wants_open = mistake.meant.lower() in _OPEN_VALUES[mistake.name]
        return "The site would be open to strangers." if is_open and not wants_open else None
    if mistake.name in _RETENTION_SETTINGS:
        # Remove thousands separators, as in "1.000" or "1 000".
        digits = re.sub(r"[.,' _](?=\d{3}\b)", "", mistake.meant)
        wants_more = not digits.isdecimal() or int(digits) > actual
        return "Data would be deleted too early." if wants_more else None
    if mistake.name in {"data_dir", "database_url"}:
        folder = settings["data_dir"]
        # The operator meant to name existing data, but the mistake leaves ppcfetch with an empty
        # folder: the default `var`, or a path with an unexpanded variable.
        is_unset = (
            str(actual) in {"None", "var"} or not _is_expanded(folder) or "${" in mistake.meant
        )
        is_empty = settings["database_url"] is None and not is_in_use(folder)
        if is_unset and is_empty and mistake.meant.removeprefix("./") != "var":
            return f"An empty site would start in {folder}."
    return None


def _find_value_problem(name: str, value: str) -> tuple[str | None, str] | None:
    """Return (intended value or None, warning) for a suspicious value, else None."""
    if name == "data_dir":
        folder, intended = data_folder(Path(value)), expand_folder(Path(value))
        if folder != intended:
            return None, (
                f"stays {folder.absolute()}, which holds data. To use {intended}, stop ppcfetch"
                " and move that folder there"
            )
        return None if _is_expanded(folder) else (value, "names an unknown user or variable")
    if _THOUSANDS_PATTERN.fullmatch(value):
        integer = value.replace(".", "")
        return (
            integer,
            f"is read as the small number {float(value):g}: for thousands, write {integer}",
        )
    if name == "mail_from":
        is_list = len(mail_addresses(value)) > 1
    else:
        is_list = bool(_SECOND_URL_PATTERN.search(value))
    return (None, "takes one value, not a list") if is_list and name != "proxies" else None


def _is_expanded(folder: Path) -> bool:
    """Return whether a path is free of an unexpanded `~user`, `$NAME` or leading `%NAME%`."""
    return not re.search(r"^[~$%]|\$[\w{]", str(folder))
