"""The days that a report is about."""

from dataclasses import dataclass
from datetime import date, timedelta

from ppcfetch.catalogue.figures import ACTIVE
from ppcfetch.days import RECORDS_BEGIN, archive_day
from ppcfetch.errors import NotAllowedNow
from ppcfetch.words import _, day

MAX_DAYS = 366
DAY = timedelta(days=1)


@dataclass(frozen=True, slots=True)
class Period:
    """Days of the archive, both ends included."""

    first: date
    last: date

    @classmethod
    def until(cls, last: date) -> "Period":
        """Return the days on which the ads were shown that are active on this one."""
        return cls(last - ACTIVE + DAY, last)

    @classmethod
    def parse(cls, first: str, last: str, today: date) -> "Period":
        """Return the period between two ISO dates. Raises: NotAllowedNow, which says why not."""
        try:
            period = cls(date.fromisoformat(first), date.fromisoformat(last))
        except ValueError:
            raise NotAllowedNow(_("Enter both dates like this: {}.").format(today)) from None
        earliest = archive_day(RECORDS_BEGIN) + DAY
        if period.first > period.last:
            raise NotAllowedNow(_("The period ends before it begins."))
        if period.last > today:
            sentence = _("The period must end by {}, which is today in Pacific time.")
            raise NotAllowedNow(sentence.format(day(today)))
        if period.first < earliest:
            sentence = _("The archive has no exact dates before {}.")
            raise NotAllowedNow(sentence.format(day(earliest)))
        if period.days > MAX_DAYS:
            raise NotAllowedNow(_("A period can have at most {} days.").format(MAX_DAYS))
        return period

    @property
    def days(self) -> int:
        """How long it is."""
        return (self.last - self.first).days + 1

    @property
    def before(self) -> "Period":
        """The period of the same length that ends where this one begins."""
        return Period(self.first - self.days * DAY, self.first - DAY)

    @property
    def values(self) -> dict[str, date]:
        """With these, the domain page's `SUMS` count ads that ran and that began in the period."""
        return {"until": self.last} | dict.fromkeys(
            ("recent", "quiet", "quieter"), self.first - DAY
        )
