"""Asking the archive by name in the API."""

from datetime import datetime
from http import HTTPStatus

from flask import url_for
from pydantic import Field

from ppcfetch.tracking.suggestions.answers import MAX_LENGTH, MIN_LENGTH, SearchState, read_search
from web.api.answers import Answer
from web.api.operations import Reply
from web.api.questions import Question
from web.http.requests import ask_by_name
from web.http.visitor import require_requests, require_user, services


class Name(Question):
    """What to ask the archive for."""

    q: str = Field(
        min_length=MIN_LENGTH,
        max_length=MAX_LENGTH,
        description="a part of an advertiser's name or of a domain",
    )


class SuggestedAdvertiser(Answer):
    """An advertiser, and the range in which the archive puts its number of ads."""

    advertiser_id: str
    advertiser: str | None
    country: str | None
    ads_min: int | None
    ads_max: int | None


class Suggestions(Answer):
    """Your search by name. While it waits or has failed, the lists are those of the last answer."""

    q: str
    state: SearchState
    reason: str | None = Field(description="why it has failed, or waits longer than usual")
    read_at: datetime | None = Field(description="when the archive answered")
    advertisers: list[SuggestedAdvertiser]
    domains: list[str]
    truncated: bool = Field(description="a list reached its limit, so longer names may be missing")


def get_suggestions(question: Name) -> Suggestions:
    """Return the archive's suggestions for a name that you have requested. This starts no work."""
    search = services().catalogue.read(read_search, question.q, require_user().id)
    answer = search.answer
    return Suggestions(
        q=search.text,
        state=search.state,
        reason=search.reason or None,
        read_at=answer.read_at if answer else None,
        advertisers=[
            SuggestedAdvertiser(
                advertiser_id=one.advertiser_id,
                advertiser=one.name,
                country=one.country,
                ads_min=one.ads_min,
                ads_max=one.ads_max,
            )
            for one in (answer.advertisers if answer else ())
        ],
        domains=list(answer.domains) if answer else [],
        truncated=answer is not None and answer.truncated,
    )


def request_suggestions(question: Name) -> Reply:
    """Ask the archive for advertisers and domains with a name.

    Poll `Location` while the state is `waiting`. An answer of the last 24 hours is returned at
    once, with status 200. Needs an API key that may request checks.
    """
    ask_by_name(question.q, require_requests().id)
    found = get_suggestions(question)
    status = HTTPStatus.ACCEPTED if found.state is SearchState.WAITING else HTTPStatus.OK
    return Reply(found, status, {"Location": url_for("api.get_suggestions", q=found.q)})
