"""Generate the API's OpenAPI 3.1 document from the route table, `web.api.OPERATIONS`."""

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from http import HTTPStatus
from importlib.metadata import version
from typing import Any

from pydantic import BaseModel
from pydantic.json_schema import JsonSchemaMode, models_json_schema

from ppcfetch.news_kinds import CopyChangeKind
from web.api.operations import Operation
from web.http.problems import PROBLEM_MIME_TYPE, Problem
from web.http.visitor import API_PREFIX

_REF_TEMPLATE = "#/components/schemas/{model}"
_PROBLEM_SCHEMA = {"$ref": _REF_TEMPLATE.format(model=Problem.__name__)}
DESCRIPTION = """\
Everything that the pages show. Where pages are public, reading needs no key. Send a key as
`Authorization: Bearer KEY`; you create keys on your account page. All times are in UTC.
The days on which ads were shown are in Pacific time, as in the archive.
"""
_ERROR_DESCRIPTIONS = {
    HTTPStatus.BAD_REQUEST: "The domain or the period is not valid; `detail` says why.",
    HTTPStatus.UNAUTHORIZED: "A key is needed, or this one is not valid.",
    HTTPStatus.FORBIDDEN: "This key may only read.",
    HTTPStatus.NOT_FOUND: "It is not stored here.",
    HTTPStatus.CONFLICT: "Not possible now, or not without a loss; `detail` says why.",
    HTTPStatus.REQUEST_ENTITY_TOO_LARGE: "The body is too large.",
    HTTPStatus.UNPROCESSABLE_ENTITY: "`errors` names each invalid value.",
    HTTPStatus.TOO_MANY_REQUESTS: "Wait for the number of seconds in `Retry-After`.",
    HTTPStatus.SERVICE_UNAVAILABLE: "The database does not respond. Try again later.",
}


@cache
def build_openapi_document(operations: Sequence[Operation], prefix: str = "") -> str:
    """Return the OpenAPI document as JSON. `prefix` is the path under which the site is served."""
    schemas, components = _build_schemas(operations)
    paths: dict[str, dict[str, Any]] = {}
    for operation in operations:
        methods = paths.setdefault(operation.path, {})
        methods[operation.method.lower()] = _build_operation(operation, schemas)
    document = {
        "openapi": "3.1.0",
        "info": {"title": "ppcfetch", "version": version("ppcfetch"), "description": DESCRIPTION},
        "servers": [{"url": prefix + API_PREFIX.rstrip("/")}],
        "security": [{}, {"key": []}],
        "paths": paths,
        "components": {
            "schemas": components,
            "securitySchemes": {"key": {"type": "http", "scheme": "bearer"}},
            "responses": {
                str(int(status)): {
                    "description": text,
                    "content": {PROBLEM_MIME_TYPE: {"schema": _PROBLEM_SCHEMA}},
                }
                for status, text in _ERROR_DESCRIPTIONS.items()
            },
        },
    }
    # Clients know this schema by the name of its field, `move`.
    return json.dumps(document).replace(CopyChangeKind.__name__, "MoveKind")


def _build_schemas(
    operations: Iterable[Operation],
) -> tuple[Mapping[Any, Any], Mapping[str, Any]]:
    """Return a `$ref` for each model class, and the referenced schema definitions by name."""
    response_models = dict.fromkeys(op.response_model for op in operations if op.response_model)
    request_models = dict.fromkeys(model for op in operations for model in op.request_models)
    models: list[tuple[type[BaseModel], JsonSchemaMode]] = [
        (Problem, "serialization"),
        *((model, "serialization") for model in response_models),
        *((model, "validation") for model in request_models),
    ]
    schemas, definitions = models_json_schema(models, ref_template=_REF_TEMPLATE)
    return {model: schema for (model, _mode), schema in schemas.items()}, definitions["$defs"]


def _build_operation(operation: Operation, schemas: Mapping[Any, Any]) -> Mapping[str, Any]:
    responses: dict[str, Any] = {}
    for status in operation.statuses:
        response: dict[str, Any] = {"description": HTTPStatus(status).phrase}
        if operation.response_model:
            response["content"] = {
                "application/json": {"schema": schemas[operation.response_model]}
            }
        responses[str(int(status))] = response
    for status in _ERROR_DESCRIPTIONS:
        responses[str(int(status))] = {"$ref": f"#/components/responses/{int(status)}"}
    spec: dict[str, Any] = {
        "operationId": operation.name,
        "summary": operation.summary,
        "parameters": [
            {"name": name, "in": "path", "required": True, "schema": {"type": "string"}}
            for name in re.findall(r"{(\w+)}", operation.path)
        ],
        "responses": responses,
    }
    if operation.needs_key:
        spec["security"] = [{"key": []}]
    if operation.description:
        spec["description"] = operation.description
    if operation.body_model:
        content = {"application/json": {"schema": schemas[operation.body_model]}}
        spec["requestBody"] = {
            "required": not operation.body_model.is_optional,
            "content": content,
        }
    if operation.query_model:
        spec["parameters"] += _query_parameters(operation.query_model)
    return spec


def _query_parameters(model: type[BaseModel]) -> Iterable[Mapping[str, Any]]:
    schema = model.model_json_schema(ref_template=_REF_TEMPLATE)
    for name, field_schema in schema["properties"].items():
        yield {
            "name": name,
            "in": "query",
            "required": name in schema.get("required", ()),
            "schema": field_schema,
            "description": field_schema.get("description", ""),
        }
