"""The API's shared request models. An unknown parameter is rejected, and named in the error."""

from datetime import date
from typing import Annotated, ClassVar, Literal

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.period import parse_day
from ppcfetch.catalogue.views import AdSort
from ppcfetch.days import RollingPeriod
from web.domain_page.selection import MAX_ID_LENGTH

MAX_LOOK_UP_DOMAINS = 1_000
MAX_ADS_PER_RESPONSE = 100
MAX_API_QUERY_LENGTH = 200

Day = Annotated[date | None, BeforeValidator(lambda value: parse_day(str(value or "")))]


class Question(BaseModel):
    """The base class of validated query strings and request bodies."""

    model_config = ConfigDict(extra="forbid", frozen=True)
    is_optional: ClassVar[bool] = False
    """Whether a POST request may have no JSON object as its body, and then gets the defaults."""


class CheckOptions(Question):
    """Which check to request."""

    # Programs that were written before this operation had a body may send any.
    model_config = ConfigDict(extra="ignore")
    is_optional = True

    complete: bool = Field(
        default=False,
        description="if `is_partial`: request the check that would complete the ads, even if they"
        " are up to date",
    )


class AdFilter(Question):
    """The filters, sort order and paging for a list of ads."""

    format: AdFormat | None = Field(
        default=None, description="`text`, `image`, `video` or `unknown`"
    )
    advertiser: str | None = Field(
        default=None, min_length=1, max_length=MAX_ID_LENGTH, description="ID of an advertiser"
    )
    shown: Shown = Field(
        default=Shown.ALL,
        description=(
            "`running`, `active`, `new`, `quiet`, `earlier` or `all`;"
            " all but the last fix the order"
        ),
    )
    first_day: Day = Field(
        default=None, alias="from", description="ads still shown on or after this Pacific day"
    )
    last_day: Day = Field(
        default=None, alias="to", description="ads first shown on or before this Pacific day"
    )
    platform: Literal["search", "youtube", "shopping"] | None = Field(
        default=None,
        description="ads known to have been on `search`, `youtube` or `shopping`",
    )
    sort: AdSort = Field(
        default=AdSort.LAST_SHOWN,
        description="`last_shown` or `first_shown`, newest first; with `to`, the second by default",
    )
    after: str | None = Field(default=None, description="`next` of the previous page")
    limit: int = Field(
        default=MAX_ADS_PER_RESPONSE, ge=1, le=MAX_ADS_PER_RESPONSE, description="up to 100 ads"
    )


class ListPeriod(Question):
    """The days that a list's figures and offers are about."""

    first_day: Day = Field(
        default=None, alias="from", description="a Pacific day; by default 29 days before `to`"
    )
    last_day: Day = Field(
        default=None,
        alias="to",
        description="a Pacific day; by default, and at the latest, the key owner's today",
    )
    period: RollingPeriod | None = Field(
        default=None,
        description="instead of `from` and `to`: `last-week` (Monday to Sunday) or `last-month`,"
        " by the time zone of the key's owner",
    )


class Search(Question):
    """What to search for."""

    q: str = Field(
        min_length=1,
        max_length=MAX_API_QUERY_LENGTH,
        description="words and filters, as on the search page",
    )
    limit: int = Field(default=20, ge=1, le=MAX_ADS_PER_RESPONSE, description="up to 100 ads")


class ManyDomains(Question):
    """Domains to look up in one request."""

    domains: list[str] = Field(
        min_length=1,
        max_length=MAX_LOOK_UP_DOMAINS,
        description="names or links of up to 1,024 characters",
    )
