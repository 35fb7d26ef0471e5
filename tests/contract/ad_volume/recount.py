"""The figures of web/help/guides/news.md, counted ad by ad from the listings that checks have read.

Nothing here may come from the product.
"""

from datetime import timedelta
from math import floor
from statistics import mean

DAY = timedelta(1)


def is_big(one, other):
    return abs(one - other) >= max(3, max(one, other) / 4)


class Recount:
    """All that the checks of one domain have seen."""

    def __init__(self):
        self.ads, self.missed, self.checks = {}, {}, []
        self._doubted_on, self._counts = None, {}

    def see(self, day, listed):
        """Take in a check. It needs a second one to believe that all ads are gone."""
        if not listed and not self._doubted_on:
            self._doubted_on = day
            return
        self.checks.append(self._doubted_on or day)
        for number in self.ads.keys() - {ad.number for ad in listed}:
            self.missed.setdefault(number, self.checks[-1])
        self.ads |= {ad.number: ad for ad in listed}
        self.checked_on, self._counts = day, {}

    def running(self, day):
        return [
            ad
            for ad in self.ads.values()
            if ad.first_day <= day <= ad.last_day + 3 * DAY and not self._is_gone(ad, day)
        ]

    def count(self, day):
        """Return the count of a day, or None if many or all ads left at an unknown time."""
        if day not in self._counts:
            self._counts[day] = self._count(day)
        return self._counts[day]

    def _count(self, day):
        unknown = sum(
            ad.last_day + 3 * DAY < day < when
            for when, removed in self.removals().items()
            for ad in removed
        )
        known = len(self.running(day))
        return None if is_big(known, known + unknown) or unknown > known == 0 else known

    def began(self, first, last):
        return [ad for ad in self.ads.values() if first <= ad.first_day <= last]

    def ended(self, first, last):
        return [ad for ad in self.last_shown(first, last) if ad.number not in self.missed]

    def last_shown(self, first, last):
        return [ad for ad in self.ads.values() if first <= ad.last_day <= last]

    def removals(self):
        """Return the running ads that each check has missed, by its day."""
        found = {}
        for number, when in self.missed.items():
            seen_on = max(one for one in self.checks if one < when)
            if self.ads[number].last_day + 3 * DAY >= seen_on:
                found.setdefault(when, []).append(self.ads[number])
        return found

    def average(self, first, last):
        """Return the average count of some days, or None if too few of them have a count."""
        days = days_of(max(first, self.checked_on - 365 * DAY), min(last, self.checked_on))
        counts = [count for count in map(self.count, days) if count is not None]
        if len(counts) < 14 and 2 * len(counts) < len(days_of(first, last)):
            return None
        is_shown = any(ad.first_day <= last and ad.last_day >= first for ad in self.ads.values())
        return mean(counts) if is_shown else 0

    def levels(self, first, last):
        ads = self.ads.values()
        return [
            sum(ad.first_day <= day <= ad.last_day for ad in ads) for day in days_of(first, last)
        ]

    def _is_gone(self, ad, day):
        return ad.number in self.missed and self.missed[ad.number] <= day


def days_of(first, last):
    return [first + after * DAY for after in range((last - first).days + 1)]


def period_before(first, last, *, is_over):
    days, end = len(days_of(first, last)), first - DAY
    is_month = (last + DAY).day == 1 if is_over else days != 30
    if first.day == 1 and first.month == last.month and is_month:
        return end.replace(day=1), end
    return first - max(days, 30) * DAY, end


def whole(ads):
    return floor(ads + 0.5)


def written(ads):
    return "–" if ads is None else "under 1" if 0 < ads < 0.5 else str(whole(ads))


def direction(before, after):
    return (1 if after > before else -1) if is_big(whole(before), whole(after)) else 0
