"""The figures of docs/activity.md, counted ad by ad from the listings that checks have read.

Nothing here may come from the product.
"""

from datetime import timedelta
from statistics import median

DAY = timedelta(1)


def is_big(one, other):
    return abs(one - other) >= max(3, max(one, other) / 4)


class Recount:
    """All that the checks of one domain have seen."""

    def __init__(self):
        self.ads, self.missed, self.checks = {}, {}, []
        self._doubted_on = None

    def see(self, day, listed):
        """Take in a check. It needs a second one to believe that all ads are gone."""
        if not listed and not self._doubted_on:
            self._doubted_on = day
            return
        self.checks.append(self._doubted_on or day)
        for number in self.ads.keys() - {ad.number for ad in listed}:
            self.missed.setdefault(number, self.checks[-1])
        self.ads |= {ad.number: ad for ad in listed}
        self.checked_on = day

    def running(self, day):
        return [
            ad
            for ad in self.ads.values()
            if ad.first_day <= day <= ad.last_day + 3 * DAY and not self._is_gone(ad, day)
        ]

    def count(self, day):
        """Return the count of a day, or None if many or all ads left at an unknown time."""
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

    def median_level(self, last):
        """Return the median level of the week up to a day. The check's own day is unfinished."""
        week = [min(last, self.checked_on - DAY) - back * DAY for back in range(7)]
        ads = self.ads.values()
        return median(sum(ad.first_day <= day <= ad.last_day for ad in ads) for day in week)

    def _is_gone(self, ad, day):
        return ad.number in self.missed and self.missed[ad.number] <= day


def change_in_words(before, after):
    if not is_big(before, after):
        return "no big change"
    if not before:
        return "up from none"
    percent = 10 * int(10 * abs(after - before) / before + 0.5)
    if percent >= 200:
        return f"about {int(after / before + 0.5)} times as many"
    return f"up about {percent}%" if after > before else f"down about {min(percent, 90)}%"
