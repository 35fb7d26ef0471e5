"""API error responses, in the "problem details" format of RFC 9457."""

from http import HTTPStatus

from flask import Response, jsonify
from pydantic import BaseModel, Field, ValidationError

from ppcfetch.errors import PpcFetchError

PROBLEM_MIME_TYPE = "application/problem+json"
_JSON_RPC_SERVER_ERROR = -32000
MAX_ERRORS = 100
"""A response lists at most this many invalid values, and counts the others."""
MAX_NAME_LENGTH = 100
"""An unknown key is quoted up to this length."""


class WrongValue(BaseModel):
    """Something in the request that cannot be used."""

    name: str = Field(description="where it is, such as `limit` or `domains.3`")
    problem: str


class Problem(BaseModel):
    """Why a request was refused or failed."""

    title: str
    status: int
    detail: str
    errors: list[WrongValue] = []
    reference: str | None = Field(default=None, description="name it when you report an error")


class InvalidApiRequest(PpcFetchError):
    """The query string or the body is not as documented."""

    def __init__(self, *errors: WrongValue) -> None:
        """Store the first errors, and join them into the exception's message."""
        self.errors = [
            WrongValue(name=error.name[:MAX_NAME_LENGTH], problem=error.problem)
            for error in errors[:MAX_ERRORS]
        ]
        parts = [f"{error.name}: {error.problem}" for error in self.errors]
        if len(errors) > MAX_ERRORS:
            parts.append(f"and {len(errors) - MAX_ERRORS:,} more")
        super().__init__("; ".join(parts))

    @classmethod
    def of(cls, invalid: ValidationError) -> InvalidApiRequest:
        """Convert pydantic's validation errors, leaving out the submitted values."""
        return cls(
            *(
                WrongValue(name=".".join(map(str, error["loc"])) or "body", problem=error["msg"])
                for error in invalid.errors(include_url=False, include_input=False)
            )
        )


def json_rpc_error_response(status: int, message: str) -> Response:
    """Return an error for an assistant. MCP clients show a message only if it is in this format."""
    error = {"code": _JSON_RPC_SERVER_ERROR, "message": message}
    response = jsonify(jsonrpc="2.0", id=None, error=error)
    response.status_code = status
    return response


def problem_response(
    status: int, detail: str, errors: list[WrongValue] | None = None, reference: str | None = None
) -> Response:
    """Return a JSON error response. `reference` is the request ID, for finding it in the log."""
    title = HTTPStatus(status).phrase
    body = Problem(
        title=title, status=status, detail=detail, errors=errors or [], reference=reference
    )
    return Response(body.model_dump_json(exclude_defaults=True), status, mimetype=PROBLEM_MIME_TYPE)
