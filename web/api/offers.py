"""The API view for offers, such as "20% off", in the ads of a list's domains."""

from datetime import date

from pydantic import Field

from ppcfetch.ad_copy.splitting import Place
from ppcfetch.lists.roles import Role
from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.reports.offers import OfferState
from ppcfetch.reports.overview import read_list_offers
from ppcfetch.text.prices.benefits import Benefit
from ppcfetch.text.prices.roles import AmountRole
from web.api.answers import Answer
from web.api.following import parse_list_id
from web.api.questions import ListPeriod
from web.http.long_lists import open_list
from web.http.visitor import require_user, services
from web.lists.offers import describe_left_out, offer_export_rows
from web.lists.periods import parse_list_period, user_local_date


class OfferPeriod(ListPeriod):
    """The days in which the offers ran; by default the last 30."""


class ListOffer(Answer):
    """One offer of a domain, however many ads and phrases carry it."""

    domain: str
    role: Role
    state: OfferState
    headline: str = Field(description="with the offer's sentence, if that stands elsewhere")
    value: float | None = Field(description="its amount; null for an offer such as 3 for 2")
    unit: str | None = Field(description="`%`, or the currency as the ad writes it")
    old_headline: str | None = Field(description="before the change")
    old_value: float | None
    is_doubted: bool = Field(description="a number of the change was read from just one picture")
    ads: int = Field(description="ads with this offer that ran in the period")
    first_shown: date | None
    last_shown: date
    has_ended: bool = Field(description="also true for a new offer that ended in the period")
    by_somebody_else: bool
    advertiser_id: str
    creative_id: str
    url: str = Field(description="the page of that ad")
    amount_role: AmountRole | None = Field(default=None, description="what `value` means")
    move: CopyChangeKind | None = Field(default=None, description="later releases may add kinds")
    found_in: Place = Field(default=Place.HEADLINE, description="where the phrase stands in its ad")
    current_kind: Benefit | None = Field(
        default=None, description="null unless the owner still makes it at the end of the period"
    )
    current_rank: int | None = Field(
        default=None, description="1 is the domain's best offer of this kind and unit"
    )
    current_value: float | None = None
    current_unit: str | None = Field(default=None, description="such as `$/month`, `%` or `days`")
    current_since: date | None = None
    is_since_inferred: bool | None = Field(default=None, description="it is before the first check")
    phrase: str = Field(default="", description="the part of `headline` that makes the offer")
    is_main: bool = Field(
        default=False,
        description="true for the domain's current offer with the most ads in each `current_kind`,"
        " which the list's page shows",
    )
    first_day: date = Field(alias="from", description="the first Pacific day of the period")
    last_day: date = Field(alias="to", description="the last Pacific day of the period")


class Offers(Answer):
    """The offers of a list's domains: new ones, then changed, running and ended ones."""

    first_day: date
    last_day: date
    offers: list[ListOffer]
    warning: str | None = Field(
        description="why offers may be missing, such as ads whose words are unread"
    )


def list_offers(list_id: str, params: OfferPeriod) -> Offers:
    """Return the offers that the domains of a list ran in a period."""
    user = require_user()
    period = parse_list_period(
        params.first_day, params.last_day, params.period, today=user_local_date()
    )
    domain_list = open_list(parse_list_id(list_id), user.id)
    offers = services().catalogue.read(read_list_offers, domain_list.id, period, user.id)
    return Offers(
        first_day=period.first,
        last_day=period.last,
        offers=list(map(ListOffer.model_validate, offer_export_rows(offers, period))),
        warning=describe_left_out(offers) or None,
    )
