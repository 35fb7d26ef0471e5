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

from ppcfetch.settings.access import default_access
from ppcfetch.settings.parsing import (
    SettingLine,
    data_folder,
    expand_folder,
    is_in_use,
    mail_addresses,
)

_DEFAULT_DATA_DIR = "var"
_THOUSANDS_PATTERN = re.compile(r"[1-9]\d{0,2}\.\d{3}")
_THOUSANDS_SEPARATOR_PATTERN = re.compile(r"[.,' _](?=\d{3}\b)")  # as in "1.000" or "1 000"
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
    """A likely mistake in the setting `name`. The `message` never contains a secret."""

    name: str
    intended: str | None
    """The value that was probably intended; None if the actual value is harmless in any case."""
    message: str
    is_unknown: bool = False
    """Whether this is a valid assignment to a misspelt name, which is reported separately."""


def find_likely_mistakes(
    lines: Sequence[SettingLine], environment: Mapping[str, str], known: Collection[str]
) -> Iterator[LikelyMistake]:
    """Yield the likely mistakes in settings files and in the environment, which overrides them.

    `known` holds the names of all settings.
    """
    last_assignments = {line.name: line for line in lines if line.is_read}
    for line in lines:
        if line.name in known:
            yield from _check_line(line, last_assignments, environment)
        else:
            yield from _check_spelling(line, known)
    file_values = {name: line.value for name, line in last_assignments.items()}
    for name, value in {**file_values, **environment}.items():
        if name in known:
            label = f"PPCFETCH_{name.upper()}"
            if file_values.get(name) == value:
                label = f"{last_assignments[name].location}: {label}"
            yield from _check_value(name, value, label)


def _check_spelling(line: SettingLine, known: Collection[str]) -> Iterator[LikelyMistake]:
    for name in get_close_matches(line.name, known, n=1, cutoff=0.85):
        message = f"{line.location}: did you mean PPCFETCH_{name.upper()}=…?"
        yield LikelyMistake(name, line.value, message, is_unknown=line.is_read)


def _check_line(
    line: SettingLine, last_assignments: Mapping[str, SettingLine], environment: Mapping[str, str]
) -> Iterator[LikelyMistake]:
    """Yield a mistake if a line is ignored, replaced by a later line, or flagged by the parser."""
    label = f"{line.location}: PPCFETCH_{line.name.upper()}"
    if not line.is_read:
        advice = f"write PPCFETCH_{line.name.upper()}=value on a line of its own"
        message = f"{label} is not read: {advice}, with paired quotes"
        yield LikelyMistake(line.name, line.value, message)
        return
    final = last_assignments[line.name]
    takes_effect = line is final and environment.get(line.name, line.value) == line.value
    if line.value and line.value != final.value:
        # A later value is probably deliberate, but a later empty assignment is not.
        intended = None if final.value else line.value
        message = f"{label} is replaced by {final.location}: keep one line"
        yield LikelyMistake(line.name, intended, message)
    elif line.warning and takes_effect:
        yield LikelyMistake(line.name, line.unexpanded, f"{label} {line.warning}")


def _check_value(name: str, value: str, label: str) -> Iterator[LikelyMistake]:
    """Yield a mistake if a setting's effective value is suspicious. `label` begins the message."""
    if name == "data_dir":
        folder, expanded = data_folder(Path(value)), expand_folder(Path(value))
        if folder != expanded:
            advice = f"To use {expanded}, stop ppcfetch and move that folder there"
            message = f"{label} stays {folder.absolute()}, which holds data. {advice}"
            yield LikelyMistake(name, None, message)
        elif not _is_expanded(folder):
            yield LikelyMistake(name, value, f"{label} names an unknown user or variable")
    elif _THOUSANDS_PATTERN.fullmatch(value):
        integer = value.replace(".", "")
        problem = f"is read as the small number {float(value):g}: for thousands, write {integer}"
        yield LikelyMistake(name, integer, f"{label} {problem}")
    elif _is_unexpected_list(name, value):
        yield LikelyMistake(name, None, f"{label} takes one value, not a list")


def _is_unexpected_list(name: str, value: str) -> bool:
    if name == "mail_from":
        return len(mail_addresses(value)) > 1
    return name != "proxies" and bool(_SECOND_URL_PATTERN.search(value))


def describe_harm(
    mistake: LikelyMistake, settings: Mapping[str, Any], *, is_real: bool
) -> str | None:
    """Describe the harm of starting despite a mistake, or return None if it is safe.

    `is_real` says whether the configured source may have real ads rather than emulated ones.
    """
    name, intended = mistake.name, mistake.intended
    if intended is None:
        return None
    if name in _OPEN_VALUES:
        wants_open = intended.lower() in _OPEN_VALUES[name]
        if _opens_site(name, settings, is_real=is_real) and not wants_open:
            return "The site would be open to strangers."
    if name in _RETENTION_SETTINGS:
        digits = _THOUSANDS_SEPARATOR_PATTERN.sub("", intended)
        if not digits.isdecimal() or int(digits) > settings[name]:
            return "Data would be deleted too early."
    if name in {"data_dir", "database_url"} and _starts_empty_by_mistake(name, intended, settings):
        return f"An empty site would start in {settings['data_dir']}."
    return None


def _opens_site(name: str, settings: Mapping[str, Any], *, is_real: bool) -> bool:
    defaults = default_access(is_demo=not is_real, public=settings["public"])
    value = getattr(defaults, name) if settings[name] is None else settings[name]
    return str(value).lower() in _OPEN_VALUES[name]


def _starts_empty_by_mistake(name: str, intended: str, settings: Mapping[str, Any]) -> bool:
    """Return whether the operator meant to name existing data, but would get an empty folder."""
    folder = settings["data_dir"]
    has_default = str(settings[name]) in {"None", _DEFAULT_DATA_DIR}
    has_unset_variable = not _is_expanded(folder) or "${" in intended
    wants_default = intended.removeprefix("./") == _DEFAULT_DATA_DIR
    is_empty = settings["database_url"] is None and not is_in_use(folder)
    return is_empty and (has_default or has_unset_variable) and not wants_default


def _is_expanded(folder: Path) -> bool:
    """Return whether a path is free of an unexpanded `~user`, `$NAME` or leading `%NAME%`."""
    return not re.search(r"^[~$%]|\$[\w{]", str(folder))
