"""Define an API endpoint once, for routing, request validation and the OpenAPI document.

An API framework would replace the site's error handling and application class. Without one, the API
and the pages share permissions, limits and caching.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import wraps
from http import HTTPStatus
from types import NoneType
from typing import Any, get_args, get_origin, get_type_hints

from flask import Response, request
from pydantic import ValidationError

from web.api.answers import Answer
from web.api.questions import Question
from web.http.problems import InvalidApiRequest, WrongValue

MAX_BODY_BYTES = 2**20
"""The size limit of a request body, enough for a thousand URLs."""


@dataclass(frozen=True, slots=True)
class ApiResponse[Body: Answer]:
    """A response body with a custom status or headers."""

    body: Body
    status: int = HTTPStatus.OK
    headers: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Operation:
    """An API endpoint: a view and its route. The view's type hints name the Pydantic models."""

    view: Callable[..., Answer | ApiResponse[Any] | None]
    """Called with the path parameters by name, and the validated request as `params`.

    If `params` is the body, the view may also take the query string, as `query`. A view that
    returns None answers with status 204.
    """
    path: str
    """The path in OpenAPI syntax, such as `/domains/{domain}`."""
    method: str = "GET"
    statuses: tuple[int, ...] = (HTTPStatus.OK,)
    needs_key: bool = False
    """Documents that an API key is required even on a public site. The view enforces this."""

    @property
    def name(self) -> str:
        """The Flask endpoint name and OpenAPI `operationId`, which generated clients use."""
        return self.view.__name__

    @property
    def body_model(self) -> type[Question] | None:
        """The model of the request's body."""
        return get_type_hints(self.view).get("params") if self._has_body else None

    @property
    def query_model(self) -> type[Question] | None:
        """The model of the query string; None if the operation has no query parameters."""
        return get_type_hints(self.view).get(self._query_argument)

    @property
    def request_models(self) -> Sequence[type[Question]]:
        """The models of the body and of the query string, as far as the operation has them."""
        return [model for model in (self.body_model, self.query_model) if model]

    @property
    def response_model(self) -> type[Answer] | None:
        """The model that the view returns, either directly or in an `ApiResponse`."""
        hint = get_type_hints(self.view)["return"]
        if hint is NoneType:
            return None
        model: type[Answer] = hint
        if get_origin(hint) is ApiResponse:
            model = get_args(hint)[0]
        return model

    @property
    def _has_body(self) -> bool:
        return self.method in {"POST", "PATCH"}

    @property
    def _query_argument(self) -> str:
        return "query" if self._has_body else "params"

    @property
    def summary(self) -> str:
        """The first line of the view's docstring."""
        return (self.view.__doc__ or "").partition("\n")[0]

    @property
    def description(self) -> str:
        """The view's docstring after the first line, up to any "Raises:"."""
        details = (self.view.__doc__ or "").partition("\n")[2]
        return " ".join(details.partition("Raises:")[0].split())

    @property
    def rule(self) -> str:
        """The path in Flask's syntax."""
        return self.path.replace("{", "<").replace("}", ">")

    def as_view(self) -> Callable[..., Response]:
        """Return the function for Flask. It raises InvalidApiRequest, and what `view` does."""
        body_model, query_model = self.body_model, self.query_model

        @wraps(self.view)
        def respond(**path_arguments: str) -> Response:
            arguments: dict[str, object] = {**path_arguments}
            query = parse_query(query_model or Question)
            if query_model:
                arguments[self._query_argument] = query
            if body_model:
                arguments["params"] = _parse_body(body_model)
            result = self.view(**arguments)
            if result is None:
                return Response(status=HTTPStatus.NO_CONTENT, mimetype="application/json")
            if not isinstance(result, ApiResponse):
                result = ApiResponse(result)
            body = result.body.to_json()
            return Response(body, result.status, result.headers, mimetype="application/json")

        return respond


def parse_query(model: type[Question]) -> Question:
    """Validate the query string, which may have no unknown parameter. Raises: InvalidApiRequest."""
    repeated = [name for name, values in request.args.lists() if len(values) > 1]
    if repeated:
        raise InvalidApiRequest(WrongValue(name=repeated[0], problem="given more than once"))
    try:
        return model.model_validate(request.args.to_dict())
    except ValidationError as error:
        raise InvalidApiRequest.of(error) from None


def _parse_body(model: type[Question]) -> Question:
    """Validate the request's JSON body. Raises: InvalidApiRequest."""
    request.max_content_length = MAX_BODY_BYTES
    if model.is_optional and not request.get_data().lstrip().startswith(b"{"):
        return model()
    try:
        return model.model_validate_json(request.get_data())
    except ValidationError as error:
        raise InvalidApiRequest.of(error) from None
