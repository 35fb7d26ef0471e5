"""The table of operations: what is asked, what is answered, and who answers.

Requests are checked with it, and the documentation is made from it.

A framework would replace the site's errors and application class. Without one, the API and the
pages share permissions, limits and caching.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import wraps
from http import HTTPStatus

from flask import Response, request
from pydantic import ValidationError

from web.api.answers import Answer
from web.api.questions import Question
from web.http.problems import InvalidQuestion, WrongValue

MAX_BODY_BYTES = 2**20
"""Room for a thousand links."""


@dataclass(frozen=True, slots=True)
class Reply:
    """An answer with a status or headers of its own."""

    answer: Answer
    status: int = HTTPStatus.OK
    headers: Mapping[str, str] = field(default_factory=dict)


View = Callable[..., Answer | Reply]


@dataclass(frozen=True, slots=True)
class Operation:
    """One thing that programs can ask for."""

    view: View
    """Gets the parts of the path by name, and what was asked as `question`."""
    path: str
    """As OpenAPI writes it, such as `/domains/{domain}`."""
    answer: type[Answer]
    method: str = "GET"
    question: type[Question] | None = None
    """In the query string, or in the body of a POST."""
    statuses: tuple[int, ...] = (HTTPStatus.OK,)
    needs_key: bool = False
    """Even where pages are public."""

    @property
    def name(self) -> str:
        """What it is called in code that is made from the documentation."""
        return self.view.__name__

    @property
    def summary(self) -> str:
        """The first line of the view's description."""
        return (self.view.__doc__ or "").partition("\n")[0]

    @property
    def description(self) -> str:
        """The other lines."""
        rest = (self.view.__doc__ or "").partition("\n")[2]
        return " ".join(rest.partition("Raises:")[0].split())

    @property
    def rule(self) -> str:
        """The path as Flask writes it."""
        return self.path.replace("{", "<").replace("}", ">")

    def as_view(self) -> Callable[..., Response]:
        """Return the function that Flask calls. It raises InvalidQuestion, and what `view` does."""

        @wraps(self.view)
        def respond(**path: str) -> Response:
            asked = {} if self.question is None else {"question": _ask(self.question)}
            made = self.view(**path, **asked)
            reply = made if isinstance(made, Reply) else Reply(made)
            body = reply.answer.model_dump_json()
            return Response(body, reply.status, reply.headers, mimetype="application/json")

        return respond


def _ask(kind: type[Question]) -> Question:
    """Return what the request asks. Raises: InvalidQuestion."""
    try:
        if request.method == "POST":
            request.max_content_length = MAX_BODY_BYTES
            return kind.model_validate_json(request.get_data())
        repeated = [name for name, values in request.args.lists() if len(values) > 1]
        if repeated:
            raise InvalidQuestion(WrongValue(name=repeated[0], problem="given more than once"))
        return kind.model_validate(request.args.to_dict())
    except ValidationError as invalid:
        raise InvalidQuestion.of(invalid) from None
