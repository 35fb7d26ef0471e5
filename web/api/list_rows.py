"""The API's model of one domain in a list.

`GET /api/v1/lists/7` returns a `ListRow` for each domain of list 7. A row has all the columns of
the list's downloadable file, under the same names. So some values appear twice, under the API's
name and under the file's, such as `advertiser_id` and `payer_id`. The descriptions of the fields
are published in the OpenAPI document.
"""

from datetime import date, datetime
from typing import Any

from pydantic import Field

from ppcfetch.lists.choice import RowChoice, Sort
from ppcfetch.lists.roles import Role
from ppcfetch.lists.rows import Standing
from ppcfetch.reports.list_records import read_list_records
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.report import MAX_COMPARED
from ppcfetch.verdicts import Verdict
from web.api.answers import KnownUntil, RunningAds, WithExtent
from web.http.visitor import require_user, services
from web.lists.periods import is_over

_NEEDS_OFFERS = f"null without a period, and after the list's first {MAX_COMPARED} domains"


class ListRow(WithExtent):
    """A domain in a list. Until its first complete check, only `running_ads` has a figure."""

    domain: str
    state: Standing
    advertiser_id: str | None = Field(description="who pays, somebody else before the owner")
    advertiser: str | None
    account: Verdict | None = Field(description="whose account it is for you; null: not reviewed")
    running_ads: RunningAds = None
    active: int | None
    ads: int | None
    first_shown: date | None
    last_shown: date | None
    checked_at: datetime | None = Field(description="of the check that `running_ads` describes")
    verdict: str | None = Field(default=None, description="`account` as files write it")
    new: int | None = Field(default=None, description="first shown in the 7 days before the check")
    unreviewed: int | None = Field(
        default=None, description="active advertisers that are not reviewed"
    )
    unreviewed_advertisers: list[str] = Field(default=[], description="the 20 newest, by name")
    unreviewed_ids: list[str] = Field(default=[], description="their IDs")
    role: Role = Role.CLIENT
    taken_down_on: date | None = Field(default=None, description="day of a takedown that lasts")
    payer: str | None = Field(default=None, description="`advertiser`, or else `advertiser_id`")
    payer_id: str | None = Field(default=None, description="the same as `advertiser_id`")
    whose_account: str | None = Field(default=None, description="the same as `verdict`")
    active_advertisers: int | None = None
    active_of_other: int | None = Field(
        default=None, description="the payer's active ads, if the payer is somebody else"
    )
    countries: list[str] = Field(default=[], description="where its ads are known to have run")
    average_running_ads: int | None = Field(
        default=None,
        description="the daily average in the period; null without a period, if too few days are"
        " known, or if many rarely shown ads are missing from them",
    )
    average_running_ads_before: int | None = Field(
        default=None,
        description="the same for the month before a calendar month; else for as many days before"
        " the period, but at least 30",
    )
    are_offers_compared: bool | None = Field(
        default=None,
        description="false if changes of its offers may be missing, because checks fail or are"
        " late, none of the period has read all running ads, or too few words are read;"
        f" {_NEEDS_OFFERS}",
    )
    ads_in_period: int | None = Field(
        default=None, description=f"stored ads that ran in the period; {_NEEDS_OFFERS}"
    )
    words_known: int | None = Field(
        default=None, description="of `ads_in_period`, those whose words were read"
    )
    known_until: KnownUntil = None
    first_day: date | None = Field(
        default=None, alias="from", description="the first Pacific day of the period"
    )
    last_day: date | None = Field(
        default=None, alias="to", description="the last Pacific day of the period"
    )
    running_ads_at_start: int | None = Field(
        default=None, description="the chart's number on the day before `from`; null: not known"
    )
    is_start_minimum: bool | None = Field(default=None, description="the chart says “at least”")
    running_ads_at_end: int | None = Field(
        default=None,
        description="the chart's number on `to`, or on `known_until` if that is an earlier day of"
        " the period; null: not known",
    )
    is_end_minimum: bool | None = Field(default=None, description="the chart says “at least”")
    running_ads_remark: str | None = Field(
        default=None,
        description="why one of those two numbers is very high or low, such as “22 replaced on 3"
        " May” or “none since 3 May (provisional)”",
    )
    main_offers: str | None = Field(
        default=None,
        description=f"the main offers at the period's end; null if not known, {_NEEDS_OFFERS}",
    )
    changes: list[str] | None = Field(
        default=None,
        description="a sentence for each update that was found in the period, whenever it"
        " happened. Without updates, it is empty if the period was read, has one sentence that says"
        f" how far if it was read in part, and is null if it is unknown; {_NEEDS_OFFERS}",
    )


def read_api_rows(list_id: int, period: ReportPeriod | None) -> list[Any]:
    """Return a dictionary with exactly the keys of `ListRow` for each domain of a list.

    The rows stand in for models, which would be slow for a long list; see `ListRows.to_json`.
    """
    by_name = RowChoice(list_id, sort=Sort.DOMAIN)
    has_ended = period is not None and is_over(period)
    read, viewer = services().catalogue.read, require_user().id
    api_rows = []
    for listed in read(read_list_records, by_name, viewer, period, is_over=has_ended):
        row, record = listed.row, listed.values
        # `record` has the file's columns. Add the fields that only the API has: `account` is the
        # `Verdict` itself, whereas the field `verdict` spells it as the file does.
        record.update(
            advertiser_id=row.advertiser_id,
            advertiser=row.advertiser,
            account=row.verdict,
            verdict=record["whose_account"],
        )
        api_rows.append(record)
    return api_rows
