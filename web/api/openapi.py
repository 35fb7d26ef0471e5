"""The documentation of the API as OpenAPI 3.1, made from the table of operations."""

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from http import HTTPStatus
from importlib.metadata import version
from typing import Any

from pydantic import BaseModel
from pydantic.json_schema import JsonSchemaMode, models_json_schema

from web.api.operations import Operation
from web.http.problems import TYPE, Problem
from web.http.visitor import API

REFERENCE = "#/components/schemas/{model}"
DESCRIPTION = """\
Everything that the pages show. Where pages are public, reading needs no key. Send a key as
`Authorization: Bearer KEY`; you create keys on your account page. All times are in UTC.
The days on which ads were shown are in Pacific time, as in the archive.
"""
PROBLEMS = {
    HTTPStatus.BAD_REQUEST: "That is not a domain.",
    HTTPStatus.UNAUTHORIZED: "A key is needed, or this one is not valid.",
    HTTPStatus.FORBIDDEN: "This key may only read.",
    HTTPStatus.NOT_FOUND: "It is not stored here.",
    HTTPStatus.CONFLICT: "Not possible now; `detail` says why.",
    HTTPStatus.REQUEST_ENTITY_TOO_LARGE: "The body is too large.",
    HTTPStatus.UNPROCESSABLE_ENTITY: "`errors` names each invalid value.",
    HTTPStatus.TOO_MANY_REQUESTS: "Wait for the number of seconds in `Retry-After`.",
    HTTPStatus.SERVICE_UNAVAILABLE: "The database does not respond. Try again later.",
}


@cache
def document_of(operations: Sequence[Operation], prefix: str = "") -> str:
    """Return the documentation as JSON, for a site that may be served under a path."""
    schemas, components = _schemas(operations)
    paths: dict[str, dict[str, Any]] = {}
    for one in operations:
        paths.setdefault(one.path, {})[one.method.lower()] = _described(one, schemas)
    document = {
        "openapi": "3.1.0",
        "info": {"title": "ppcfetch", "version": version("ppcfetch"), "description": DESCRIPTION},
        "servers": [{"url": prefix + API.rstrip("/")}],
        "security": [{}, {"key": []}],
        "paths": paths,
        "components": {
            "schemas": components,
            "securitySchemes": {"key": {"type": "http", "scheme": "bearer"}},
            "responses": {
                str(int(status)): {"description": words, "content": {TYPE: {"schema": _PROBLEM}}}
                for status, words in PROBLEMS.items()
            },
        },
    }
    return json.dumps(document)


_PROBLEM = {"$ref": REFERENCE.format(model=Problem.__name__)}


def _schemas(
    operations: Iterable[Operation],
) -> tuple[Mapping[Any, Any], Mapping[str, Any]]:
    """Return the schema of each model, and those that they refer to."""
    answers: list[type[BaseModel]] = [Problem, *dict.fromkeys(one.answer for one in operations)]
    questions = dict.fromkeys(one.question for one in operations if one.question)
    read: list[tuple[type[BaseModel], JsonSchemaMode]] = [
        *((model, "serialization") for model in answers),
        *((model, "validation") for model in questions),
    ]
    schemas, definitions = models_json_schema(read, ref_template=REFERENCE)
    return {one[0]: schema for one, schema in schemas.items()}, definitions["$defs"]


def _described(one: Operation, schemas: Mapping[Any, Any]) -> Mapping[str, Any]:
    described: dict[str, Any] = {
        "operationId": one.name,
        "summary": one.summary,
        "parameters": [
            {"name": name, "in": "path", "required": True, "schema": {"type": "string"}}
            for name in re.findall(r"{(\w+)}", one.path)
        ],
        "responses": {
            str(int(status)): {
                "description": HTTPStatus(status).phrase,
                "content": {"application/json": {"schema": schemas[one.answer]}},
            }
            for status in one.statuses
        }
        | {
            str(int(status)): {"$ref": f"#/components/responses/{int(status)}"}
            for status in PROBLEMS
        },
    }
    if one.needs_key:
        described["security"] = [{"key": []}]
    if one.description:
        described["description"] = one.description
    if one.question is not None and one.method == "POST":
        content = {"application/json": {"schema": schemas[one.question]}}
        described["requestBody"] = {"required": True, "content": content}
    elif one.question is not None:
        described["parameters"] += _parameters(one.question)
    return described


def _parameters(question: type[BaseModel]) -> Iterable[Mapping[str, Any]]:
    schema = question.model_json_schema(ref_template=REFERENCE)
    for name, value in schema["properties"].items():
        yield {
            "name": name,
            "in": "query",
            "required": name in schema.get("required", ()),
            "schema": value,
            "description": value.get("description", ""),
        }
