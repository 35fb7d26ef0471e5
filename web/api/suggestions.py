"""API views that search Google's ad archive for advertisers and domains by name."""

from datetime import datetime
from http import HTTPStatus

from flask import url_for
from pydantic import Field

from ppcfetch.name_search.results import MAX_LENGTH, MIN_LENGTH, SearchState, read_search
from web.api.answers import Answer
from web.api.operations import ApiResponse
from web.api.questions import Question
from web.http.requests import queue_name_search
from web.http.visitor import require_user, require_write_key, services


class Name(Question):
    """The name to search the archive for."""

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
    """Your search by name. While it is waiting or has failed, the lists hold the last results."""

    q: str
    state: SearchState
    reason: str | None = Field(description="why it has failed, or waits longer than usual")
    read_at: datetime | None = Field(description="when the archive answered")
    advertisers: list[SuggestedAdvertiser]
    domains: list[str]
    truncated: bool = Field(description="a list reached its limit, so longer names may be missing")


def get_suggestions(params: Name) -> Suggestions:
    """Return the archive's suggestions for a name that you have requested. This starts no work."""
    search = services().catalogue.read(read_search, params.q, require_user().id)
    cached = search.answer
    return Suggestions(
        q=search.text,
        state=search.state,
        reason=search.reason or None,
        read_at=cached.read_at if cached else None,
        advertisers=[
            SuggestedAdvertiser(
                advertiser_id=advertiser.advertiser_id,
                advertiser=advertiser.name,
                country=advertiser.country,
                ads_min=advertiser.ads_min,
                ads_max=advertiser.ads_max,
            )
            for advertiser in (cached.advertisers if cached else ())
        ],
        domains=list(cached.domains) if cached else [],
        truncated=cached is not None and cached.truncated,
    )


def request_suggestions(params: Name) -> ApiResponse[Suggestions]:
    """Ask the archive for advertisers and domains with a name.

    Poll `Location` while the state is `waiting`. An answer of the last 24 hours is returned at
    once, with status 200. Needs an API key that may request checks.
    """
    queue_name_search(params.q, require_write_key().id)
    result = get_suggestions(params)
    status = HTTPStatus.ACCEPTED if result.state is SearchState.WAITING else HTTPStatus.OK
    return ApiResponse(result, status, {"Location": url_for("api.get_suggestions", q=result.q)})
