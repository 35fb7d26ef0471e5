"""The API view for the chart of a domain's running ads."""

from datetime import date

from pydantic import Field

from ppcfetch.domains.domain_name import DomainName
from web.api.answers import Answer
from web.api.questions import Day, Question
from web.domain_page.chart_data import read_chart_days


class ChartPeriod(Question):
    """The days of a chart, up to 366."""

    first_day: Day = Field(
        default=None, alias="from", description="a Pacific day; by default 364 days before `to`"
    )
    last_day: Day = Field(
        default=None,
        alias="to",
        description="a Pacific day; by default that of the last check, or with `from` today",
    )


class RunningAdsOnDay(Answer):
    """The number of ads that were running on one day."""

    day: date
    running_ads: int | None = Field(
        description="ads shown on the day or within 3 days before it; null: not known"
    )
    is_minimum: bool = Field(description="true if the chart says “at least” for this count")


class RunningAdsByDay(Answer):
    """The chart of a domain's running ads."""

    days: list[RunningAdsOnDay] = Field(description="every day of the period, the oldest first")


def list_running_ads(domain: str, params: ChartPeriod) -> RunningAdsByDay:
    """Return how many ads a domain ran on each day, as in its chart."""
    days = read_chart_days(DomainName.parse(domain), params.first_day, params.last_day)
    return RunningAdsByDay(days=[RunningAdsOnDay(**day._asdict()) for day in days])
