"""Define an API endpoint once, for routing, request validation and the OpenAPI document.

An API framework would replace the site's error handling and application class. Without one, the API
and the pages share permissions, limits and caching.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import wraps
from http import HTTPStatus

from flask import Response, request
from pydantic import ValidationError

from web.api.answers import Answer
from web.api.questions import Question
from web.http.problems import InvalidApiRequest, WrongValue

MAX_BODY_BYTES = 2**20
"""The size limit of a request body, enough for a thousand URLs."""


@dataclass(frozen=True, slots=True)
class ApiResponse:
    """A response body with a custom status or headers."""

    answer: Answer
    status: int = HTTPStatus.OK
    headers: Mapping[str, str] = field(default_factory=dict)


View = Callable[..., Answer | ApiResponse]


@dataclass(frozen=True, slots=True)
class Operation:
    """An API endpoint: its view, path, response model (`answer`) and request model (`question`)."""

    view: View
    """Called with the path parameters by name, and the validated request as `question`."""
    path: str
    """The path in OpenAPI syntax, such as `/domains/{domain}`."""
    answer: type[Answer]
    method: str = "GET"
    question: type[Question] | None = None
    """The model of the query string, or of the body of a POST."""
    statuses: tuple[int, ...] = (HTTPStatus.OK,)
    needs_key: bool = False
    """Documents that an API key is required even on a public site. The view enforces this."""

    @property
    def name(self) -> str:
        """The Flask endpoint name and OpenAPI `operationId`, which generated clients use."""
        return self.view.__name__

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

        @wraps(self.view)
        def respond(**path: str) -> Response:
            arguments = {} if self.question is None else {"question": _parse_request(self.question)}
            result = self.view(**path, **arguments)
            reply = result if isinstance(result, ApiResponse) else ApiResponse(result)
            body = reply.answer.model_dump_json()
            return Response(body, reply.status, reply.headers, mimetype="application/json")

        return respond


def _parse_request(model: type[Question]) -> Question:
    """Validate the request's JSON body or query string. Raises: InvalidApiRequest."""
    try:
        if request.method == "POST":
            request.max_content_length = MAX_BODY_BYTES
            return model.model_validate_json(request.get_data())
        repeated = [name for name, values in request.args.lists() if len(values) > 1]
        if repeated:
            raise InvalidApiRequest(WrongValue(name=repeated[0], problem="given more than once"))
        return model.model_validate(request.args.to_dict())
    except ValidationError as error:
        raise InvalidApiRequest.of(error) from None
