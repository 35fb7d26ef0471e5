"""The date range of a report or list overview.

The reader's own date decides which days "last week" or "the last 30 days" are. The ads of those
days are then counted by the archive's days, in Pacific time. So east of the archive, a period that
ends today may end on a day that the archive has not begun.
"""

from dataclasses import dataclass
from datetime import date, datetime, timedelta
from string.templatelib import Template

from ppcfetch.catalogue.figures import Cutoffs, recent_counts_sql
from ppcfetch.days import ACTIVE_PERIOD, RECORDS_BEGIN, RollingPeriod, archive_day, start_of
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _, day

MAX_DAYS = 366
DAY = timedelta(days=1)
_MIN_CHART_SPAN = timedelta(weeks=13)


@dataclass(frozen=True, slots=True)
class ReportPeriod:
    """A range of days, both ends included."""

    first: date
    last: date

    @classmethod
    def until(cls, last: date) -> ReportPeriod:
        """Return the 30 days ending on `last`: an ad shown in them counts as active on that day."""
        return cls(last - ACTIVE_PERIOD + DAY, last)

    @classmethod
    def month_until(cls, last: date) -> ReportPeriod:
        """Return the period from the first of the month to `last`."""
        return cls(last.replace(day=1), last)

    @classmethod
    def month_before(cls, today: date) -> ReportPeriod:
        """Return the last whole month before a day."""
        return cls(*RollingPeriod.LAST_MONTH.days_on(today))

    @classmethod
    def week_before(cls, today: date) -> ReportPeriod:
        """Return the last whole week before a day, from Monday to Sunday."""
        return cls(*RollingPeriod.LAST_WEEK.days_on(today))

    @classmethod
    def parse_end(cls, last: str, today: date) -> ReportPeriod:
        """Return the 30 days up to an ISO date, or today at the latest. Raises: NotAllowedNow."""
        last_day = min(_parse_date(last, today), today)
        _require_exact_dates(last_day)
        return cls.until(last_day)

    @classmethod
    def parse(cls, first: str, last: str, today: date) -> ReportPeriod:
        """Return the period between two ISO dates. Raises: NotAllowedNow, which says why not.

        A period that ends in the future is cut at `today`. It may begin on the day after `today`,
        which is already today for a program that runs east of its user's time zone.
        """
        period = cls(_parse_date(first, today), _parse_date(last, today))
        if period.first > period.last:
            raise NotAllowedNow(_("The period ends before it begins."))
        if period.first > today + DAY:
            raise NotAllowedNow(_("The period must begin by {}.").format(day(today)))
        period = cls(min(period.first, today), min(period.last, today))
        _require_exact_dates(period.first)
        if period.days > MAX_DAYS:
            raise NotAllowedNow(_("A period can have at most {} days.").format(MAX_DAYS))
        return period

    def is_over(self, today: date) -> bool:
        """Return whether the period is in the past, for a reader whose local date is `today`."""
        return self.last < today

    @property
    def days(self) -> int:
        """The number of days in the period."""
        return (self.last - self.first).days + 1

    @property
    def start(self) -> datetime:
        """The moment at which the first day begins."""
        return start_of(self.first)

    @property
    def day_before(self) -> date:
        """The last day before the period."""
        return self.first - DAY

    @property
    def after(self) -> date:
        """The first day after the period."""
        return self.last + DAY

    @property
    def charted(self) -> ReportPeriod:
        """The days that its charts show: at least the 13 weeks up to its end."""
        return ReportPeriod(min(self.first, self.last - _MIN_CHART_SPAN), self.last)

    @property
    def before(self) -> ReportPeriod:
        """The period of the same length that ends where this one begins."""
        return ReportPeriod(self.first - self.days * DAY, self.first - DAY)

    @property
    def counts_sql(self) -> Template:
        """Columns over `ad_days` that count the ads that ran (`active`) or began (`new`) in it."""
        # An ad is active if it ended after `quiet`, and new if it began after `recent`. Here all
        # such cut-offs are the same day.
        before = self.day_before
        return recent_counts_sql(
            Cutoffs(until=self.last, new_cutoff=before, active_cutoff=before, quiet_cutoff=before)
        )


def _require_exact_dates(first: date) -> None:
    earliest = archive_day(RECORDS_BEGIN) + DAY
    if first < earliest:
        sentence = _("The archive has no exact dates before {}.")
        raise NotAllowedNow(sentence.format(day(earliest)))


def _parse_date(text: str, example: date) -> date:
    try:
        return date.fromisoformat(text)
    except ValueError:
        raise NotAllowedNow(_("Enter both dates like this: {}.").format(example)) from None
