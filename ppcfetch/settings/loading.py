"""Load the settings from the environment and from files, and explain what is wrong with them.

An operator writes `PPCFETCH_PORT=eighty` in `.env`. ppcfetch then refuses to start, and names the
file, the line and what it expected. All errors are reported together.

A setting takes the first value that it finds in these places:

1. an option of the command;
2. the environment variable `PPCFETCH_<NAME>`;
3. the settings file, which is `.env`, or an installed server's file if there is one;
4. the default in `definitions`.

On a server, the *override files* `site` and `workers` may lie beside the settings file. Each
replaces some of its lines, for the site's or the workers' services only.
"""

import os
import re
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import replace
from difflib import get_close_matches
from pathlib import Path
from typing import Any

from pydantic import ValidationError

from ppcfetch.archive.only_country import means_all_countries
from ppcfetch.errors import ConfigurationError
from ppcfetch.settings.definitions import PREFIX, SECRET_SETTINGS, Settings
from ppcfetch.settings.field_types import MAX_NAME_LENGTH
from ppcfetch.settings.likely_mistakes import LikelyMistake, describe_harm, find_likely_mistakes
from ppcfetch.settings.parsing import (
    ENV_FILE,
    SettingLine,
    export_library_variables,
    read_env_variables,
    read_lines,
)

NON_SETTING_VARIABLES = frozenset(
    {"PPCFETCH_CRASH_AT", "PPCFETCH_IN_IMAGE", "PPCFETCH_USER_EMAIL", "PPCFETCH_USER_PASSWORD"}
)
"""These variables are not settings. They serve crash tests, the image, `setup` and `user add`."""
_SERVER_FILE_VARIABLE = "PPCFETCH_SETTINGS_FILE"
"""This variable names an installed server's settings file, which is read in place of `.env`."""
_OVERRIDE_FILES = ("site", "workers")
"""The files beside a server's file that override it for some services."""
KUBERNETES_PATTERN = re.compile(r"PPCFETCH_(\w+_)?(SERVICE_(HOST|PORT)|PORT_\d+_(TCP|UDP))\w*")
"""Matches the variables that Kubernetes sets for a Service named ppcfetch."""
_MIN_NAME_SIMILARITY = 0.8
MAX_VALUE_LENGTH = 60
_TYPE_PHRASES = {"integer": "a whole number", "number": "a number", "boolean": "true or false"}
_BOUND_PHRASES = {"exclusiveMinimum": "above", "minimum": "at least", "maximum": "at most"}


def load_settings(**options: object) -> Settings:
    """Read the settings; a command's `options` take precedence, unless they are None.

    This also exports the file's SSL_CERT_FILE and TESSDATA_PREFIX to the process's environment.
    Raises: ConfigurationError that names every wrong setting, but no value that may be secret.
    """
    return settings_from({name: value for name, value in options.items() if value is not None})


def settings_from(values: Mapping[str, object]) -> Settings:
    """Load settings like `load_settings`, except that a value of None unsets its setting."""
    file = server_file()
    export_library_variables(file or ENV_FILE, is_server_file=file is not None)
    lines = _read_file_lines()
    file_values = _values_from_server_file(lines) if file else _values_from_dot_env()
    return _build_settings({**file_values, **values}, lines)


def server_file() -> Path | None:
    """Return the path of an installed server's settings file; None if `.env` is used."""
    name = os.environ.get(_SERVER_FILE_VARIABLE)
    return Path(name) if name else None


def is_under_systemd() -> bool:
    """Return whether a systemd unit has started this process."""
    return "INVOCATION_ID" in os.environ


def check_settings_file(file: Path) -> list[str]:
    """Validate a server's settings file, with this process's override file; return the warnings.

    Raises: ConfigurationError.
    """
    lines = read_lines(file, is_server_file=True)
    if is_under_systemd():
        lines = _mark_lines_missing_from_environment(lines)
    own_file = server_file()
    if own_file and own_file.name in _OVERRIDE_FILES:
        lines = _apply_overrides(lines, read_lines(own_file, is_server_file=True))
    _build_settings(_values_from_server_file(lines), lines)  # This only validates.
    return [mistake.message for mistake in _find_mistakes(lines)]


def _mark_lines_missing_from_environment(lines: list[SettingLine]) -> list[SettingLine]:
    """If systemd has put the file into the environment, mark the lines that it left out as unread.

    The unit's program will get only the environment, so those lines have no effect.
    """
    variable_names = _names_with_variable()
    if not any(line.name in variable_names for line in lines):
        return lines
    return [line if line.name in variable_names else replace(line, is_read=False) for line in lines]


def _values_from_server_file(lines: Sequence[SettingLine]) -> dict[str, str]:
    """Return a server file's values, except where a variable is set, even to an empty value."""
    return _omit_settings(_assigned_values(lines), _names_with_variable())


def _values_from_dot_env() -> dict[str, str]:
    """Return the values in `.env`, except where a variable is set and not empty."""
    return _omit_settings(by_setting(read_env_variables()), settings_in_environment())


def _omit_settings(values: Mapping[str, str], omitted: Container[str]) -> dict[str, str]:
    """Return the values of all known settings that are not `omitted`."""
    remaining = {}
    for name, value in values.items():
        if name in Settings.model_fields and name not in omitted:
            remaining[name] = value
    return remaining


def _build_settings(arguments: Mapping[str, Any], lines: Sequence[SettingLine]) -> Settings:
    """Validate the settings; raise ConfigurationError if invalid or dangerously mistyped.

    pydantic reads the environment itself, but prefers `arguments`. So these may include a value
    from the file only if no variable gives that setting. `lines` are searched for mistakes.
    """
    try:
        settings = Settings(**arguments)
    except ValidationError as error:
        raise ConfigurationError(_describe_errors(error, lines)) from None

    harms = []
    for mistake in _find_mistakes(lines):
        harm = describe_harm(mistake, dict(settings), is_real=settings.may_be_real)
        if harm:
            harms.append(f"{mistake.message}. {harm}")
    if harms:
        raise ConfigurationError("\n".join(harms))
    return settings


def _read_file_lines() -> list[SettingLine]:
    file = server_file()
    return read_lines(file or ENV_FILE, is_server_file=file is not None)


def _assigned_values(lines: Sequence[SettingLine]) -> dict[str, str]:
    """Return the last value assigned to each known setting, omitting empty values."""
    assignments = [line for line in lines if line.is_read and line.name in Settings.model_fields]
    last_values = {line.name: line.value for line in assignments}
    return {name: value for name, value in last_values.items() if value}


def _apply_overrides(
    lines: Sequence[SettingLine], overrides: Sequence[SettingLine]
) -> list[SettingLine]:
    """Replace the lines about each setting that an override file assigns."""
    overridden_names = {line.name for line in overrides if line.is_read}
    remaining = [line for line in lines if line.name not in overridden_names]
    return [*remaining, *overrides]


def _names_with_variable() -> set[str]:
    """Return the settings that have a variable, even an empty one."""
    return {name[len(PREFIX) :].lower() for name in os.environ if name.upper().startswith(PREFIX)}


def _find_mistakes(lines: Sequence[SettingLine]) -> Iterator[LikelyMistake]:
    return find_likely_mistakes(lines, settings_in_environment(), Settings.model_fields)


def _override_warnings() -> Iterator[str]:
    """Yield warnings about the override files, which only a server's site or workers read."""
    file = server_file()
    if file is None:
        return
    for name in _OVERRIDE_FILES:
        try:
            overrides = read_lines(file.with_name(name), is_server_file=True)
            if not overrides:
                continue
            merged = _apply_overrides(_read_file_lines(), overrides)
            # In the service, the override file outranks the variables that this process has.
            arguments = _values_from_server_file(merged) | _assigned_values(overrides)
            _build_settings(arguments, merged)  # This only validates.
            for mistake in find_likely_mistakes(overrides, {}, Settings.model_fields):
                yield mistake.message
        except ConfigurationError as error:
            yield f"the {name} cannot start: {error}"


def by_setting(variables: Mapping[str, str | None]) -> dict[str, str]:
    """Return the non-empty `PPCFETCH_` variables by setting name, such as `source_key`."""
    values = {}
    for name, value in variables.items():
        if value and name.upper().startswith(PREFIX):
            values[name[len(PREFIX) :].lower()] = value
    return values


def settings_in_environment() -> dict[str, str]:
    """Return the settings that environment variables give, unchecked and without `.env`."""
    return by_setting(os.environ)


def unknown_settings() -> list[str]:
    """Return a warning for each unknown setting in the environment or the settings file.

    These are not errors, because another release may know the settings.
    """
    try:
        in_file = [PREFIX + line.name for line in _read_file_lines() if line.is_read]
    except ConfigurationError:
        return []  # `load_settings` reports the error.
    given_names = {name.upper() for name in (*os.environ, *in_file)}
    known_names = {f"{PREFIX}{name.upper()}" for name in Settings.model_fields}
    known_names |= {*NON_SETTING_VARIABLES, _SERVER_FILE_VARIABLE}
    warnings = []
    for name in sorted(given_names - known_names):
        if name.startswith(PREFIX) and not KUBERNETES_PATTERN.fullmatch(name):
            similar = get_close_matches(name, known_names, n=1, cutoff=_MIN_NAME_SIMILARITY)
            hint = f"did you mean {similar[0]}?" if similar else "nothing reads it"
            escaped_name = ascii(name[:MAX_NAME_LENGTH])[1:-1]  # without the quotes
            warnings.append(f"unknown setting {escaped_name}: {hint}")
    return warnings


def setting_warnings() -> list[str]:
    """Return a warning for each setting that is unknown or probably mistyped."""
    try:
        mistakes = list(_find_mistakes(_read_file_lines()))
    except ConfigurationError:
        return []  # `load_settings` reports the error.
    messages = [mistake.message for mistake in mistakes if not mistake.assigns_unknown_name]
    return [*unknown_settings(), *messages, *_override_warnings()]


def describe_mistyped_country(file: Path | None = None) -> str:
    """Return the warning about a line that fails to set `only_country`, or an empty string.

    `file` is a server's settings file, to read in addition to this process's own file.
    """
    lines = []
    if file:
        lines += read_lines(file, is_server_file=True)
    lines += _read_file_lines()
    if "only_country" in _assigned_values(lines) or "only_country" in settings_in_environment():
        return ""  # The country is set after all.
    for mistake in _find_mistakes(lines):
        if mistake.name == "only_country" and not means_all_countries(mistake.intended or ""):
            return mistake.message
    return ""


def _describe_errors(invalid: ValidationError, file_lines: Sequence[SettingLine]) -> str:
    """Format validation errors for the operator, with file and line where they are known."""
    # pydantic's errors name a setting and its value, so we look for the line that has both. A value
    # from the environment usually has no such line. If several lines match, the last is named.
    locations = {(line.name, line.value): line.location for line in file_lines}
    schemas = Settings.model_json_schema()["properties"]
    messages = []
    for error in invalid.errors(include_url=False):
        message = error["msg"].removeprefix("Value error, ")
        if error["loc"]:  # The error is about one field.
            field, value = str(error["loc"][0]), str(error["input"])
            variable = f"{PREFIX}{field.upper()}"
            # A "value_error" comes from our own validators, whose messages need no rewording.
            if field not in SECRET_SETTINGS and error["type"] != "value_error":
                message = _describe_wrong_value(value, schemas[field], variable)
            message = f"{variable}: {message}"
            location = locations.get((field, value))
        else:  # The error is about several fields, and its message begins with the name of one.
            location = _location_of_named_setting(message, locations)

        if location is None:
            messages.append(message)
            continue
        messages.append(f"{location}: {message}")
        for line in file_lines:
            if line.location == location and line.warning:
                messages.append(f"  It {line.warning}.")
    return "\n".join(messages)


def _location_of_named_setting(
    sentence: str, locations: Mapping[tuple[str, str], str]
) -> str | None:
    """Return the first location of the setting whose name begins `sentence`, if it has any."""
    for (setting, _value), location in locations.items():
        if sentence.startswith(f"{PREFIX}{setting.upper()} "):
            return location
    return None


def _describe_wrong_value(value: str, schema: Mapping[str, Any], variable: str) -> str:
    """Explain a wrong value from its JSON schema: "'x' must be a whole number, at least 1, …"."""
    # The schema of an optional setting has two alternatives: its real type, and null.
    alternatives = schema.get("anyOf", [schema])
    type_schema = next(option for option in alternatives if option.get("type") != "null")
    expected = _TYPE_PHRASES.get(str(type_schema.get("type")), "something else")
    for bound, phrase in _BOUND_PHRASES.items():
        if bound in type_schema:
            expected += f", {phrase} {type_schema[bound]:g}"

    if "@" in value or "://" in value:  # It may contain a password.
        shown_value = "what is set"
    elif len(value) > MAX_VALUE_LENGTH:
        shown_value = repr(f"{value[:MAX_VALUE_LENGTH]}…")
    else:
        shown_value = repr(value)

    message = f"{shown_value} must be {expected}"
    example = schema.get("default")
    if "examples" in schema:
        example = schema["examples"][0]
    if example is not None:
        message += f", such as {variable}={str(example).lower()}"
    if not value.isascii():
        message += "; its digits must be 0 to 9"
    return message
