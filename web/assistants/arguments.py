"""Publish a tool's arguments, and read them, in the way that real assistants need.

A model that fills in every field calls `list_ads` with `{"domain": "oak.example", "format": ""}`,
and its program may add an argument of its own. Such a call gets its answer. Any other unknown
argument is refused, because an ignored misspelt filter would give a wrong answer.
"""

from collections.abc import Mapping
from typing import Any

from pydantic import ValidationError

from web.api.questions import Question
from web.http.problems import InvalidApiRequest

_ADDED_BY_CLIENTS = frozenset(
    {
        "wait_for_previous",  # Gemini CLI
        "action",  # This and the following come from n8n, whose users cannot remove them.
        "chatInput",
        "sessionId",
        "toolCallId",
    }
)


def build_schema(model: type[Question]) -> dict[str, Any]:
    """Return a JSON schema with only each argument's type, description and choices.

    Gemini refuses a whole conversation if one tool has a keyword that it does not know, such as
    `exclusiveMaximum`, or the type null. `parse_arguments` still enforces the limits left out here.
    """
    full_schema = model.model_json_schema()
    properties = {}
    for name, argument in full_schema["properties"].items():
        # Pydantic lists an optional argument's own type first, and then null.
        value_schema = argument.get("anyOf", [argument])[0]
        published = {"type": value_schema["type"]}
        if "enum" in value_schema:
            published["enum"] = value_schema["enum"]
        description = argument.get("description") or value_schema.get("description")
        if value_schema.get("format") == "date":
            description = f"YYYY-MM-DD, in Pacific time; {description}"
        if description:
            published["description"] = description
        properties[name] = published

    schema: dict[str, Any] = {"type": "object", "properties": properties}
    if "required" in full_schema:
        schema["required"] = full_schema["required"]
    return schema


def parse_arguments(model: type[Question], arguments: Mapping[str, Any]) -> Question:
    """Validate a call's arguments. A blank optional one is absent. Raises: InvalidApiRequest."""
    optional_names = set()
    for name, field in model.model_fields.items():
        if not field.is_required():
            optional_names.add(field.alias or name)

    given = {}
    for name, value in arguments.items():
        is_left_blank = name in optional_names and _is_blank(value)
        if not is_left_blank and name not in _ADDED_BY_CLIENTS:
            given[name] = value
    try:
        return model.model_validate(given)
    except ValidationError as error:
        raise InvalidApiRequest.of(error) from None


def _is_blank(value: object) -> bool:
    if isinstance(value, str):
        return not value.strip()
    # A model cannot leave a number empty, and writes 0 instead. No list has that ID.
    return value is None or value == 0
