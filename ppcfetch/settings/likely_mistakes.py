"""Find settings that are valid but probably not what the operator intended.

For example, `PPCFETCH_KEEP_JOBS_DAYS=1.000` means one day, not a thousand. Such a mistake is never
corrected, so that an upgrade changes neither spending nor the data folder. `loading` warns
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
_MIN_NAME_SIMILARITY = 0.85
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
    message: str
    intended: str | None = None
    """The value that was probably intended. Without one, the mistake can only cause a warning."""
    assigns_unknown_name: bool = False
    """Whether the line assigns a misspelt name. `unknown_settings` already warns about that."""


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
    """Yield a mistake if a line's unknown name resembles the name of a setting."""
    for name in get_close_matches(line.name, known, n=1, cutoff=_MIN_NAME_SIMILARITY):
        message = f"{line.location}: did you mean PPCFETCH_{name.upper()}=…?"
        yield LikelyMistake(name, message, intended=line.value, assigns_unknown_name=line.is_read)


def _check_line(
    line: SettingLine, last_assignments: Mapping[str, SettingLine], environment: Mapping[str, str]
) -> Iterator[LikelyMistake]:
    """Yield a mistake if a line is ignored, replaced by a later line, or flagged by the parser."""
    label = f"{line.location}: PPCFETCH_{line.name.upper()}"
    if not line.is_read:
        advice = f"write PPCFETCH_{line.name.upper()}=value on a line of its own"
        message = f"{label} is not read: {advice}, with paired quotes"
        yield LikelyMistake(line.name, message, intended=line.value)
        return

    last_line = last_assignments[line.name]
    if line.value and line.value != last_line.value:
        message = f"{label} is replaced by {last_line.location}: keep one line"
        if last_line.value:  # Another value is probably deliberate.
            yield LikelyMistake(line.name, message)
        else:  # An empty assignment is probably not.
            yield LikelyMistake(line.name, message, intended=line.value)
        return

    is_overridden = line.name in environment and environment[line.name] != line.value
    if line.warning and line is last_line and not is_overridden:
        yield LikelyMistake(line.name, f"{label} {line.warning}", intended=line.unexpanded)


def _check_value(name: str, value: str, label: str) -> Iterator[LikelyMistake]:
    """Yield a mistake if a setting's effective value is suspicious. `label` begins the message."""
    if name == "data_dir":
        yield from _check_data_dir(value, label)
    elif _THOUSANDS_PATTERN.fullmatch(value):
        integer = value.replace(".", "")
        problem = f"is read as the small number {float(value):g}: for thousands, write {integer}"
        yield LikelyMistake(name, f"{label} {problem}", intended=integer)
    elif _is_unexpected_list(name, value):
        yield LikelyMistake(name, f"{label} takes one value, not a list")


def _check_data_dir(value: str, label: str) -> Iterator[LikelyMistake]:
    """Yield a mistake if a `~` or a variable in the data folder's path is not expanded."""
    folder_in_use = data_folder(Path(value))
    expanded = expand_folder(Path(value))
    if folder_in_use != expanded:
        # A folder with the literal name, such as `./~/ads`, already holds data and so stays in use.
        advice = f"To use {expanded}, stop ppcfetch and move that folder there"
        message = f"{label} stays {folder_in_use.absolute()}, which holds data. {advice}"
        yield LikelyMistake("data_dir", message)
    elif not _is_expanded(folder_in_use):
        message = f"{label} names an unknown user or variable"
        yield LikelyMistake("data_dir", message, intended=value)


def _is_unexpected_list(name: str, value: str) -> bool:
    if name == "mail_from":
        return len(mail_addresses(value)) > 1
    if name == "proxies":  # This setting is a list of URLs.
        return False
    return bool(_SECOND_URL_PATTERN.search(value))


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
    value = settings[name]
    if value is None:
        defaults = default_access(is_demo=not is_real, public=settings["public"])
        value = getattr(defaults, name)
    return str(value).lower() in _OPEN_VALUES[name]


def _starts_empty_by_mistake(name: str, intended: str, settings: Mapping[str, Any]) -> bool:
    """Return whether the operator meant to name existing data, but would get an empty folder."""
    folder = settings["data_dir"]
    if settings["database_url"] is not None or is_in_use(folder):
        return False
    if intended.removeprefix("./") == _DEFAULT_DATA_DIR:  # The mistake changes nothing.
        return False
    if name == "database_url":  # The operator named a database, but none is in effect.
        return True
    # The operator named a folder, but it was not read, or a variable in its path is not set.
    is_folder_unset = str(folder) in {_DEFAULT_DATA_DIR, "None"}
    has_unset_variable = not _is_expanded(folder) or "${" in intended
    return is_folder_unset or has_unset_variable


def _is_expanded(folder: Path) -> bool:
    """Return whether a path is free of an unexpanded `~user`, `$NAME` or leading `%NAME%`."""
    return not re.search(r"^[~$%]|\$[\w{]", str(folder))
