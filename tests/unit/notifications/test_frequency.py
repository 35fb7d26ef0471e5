"""When messages are due, whatever the clocks do."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from ppcfetch.notifications.frequency import Frequency, next_time

DAILY, WEEKLY, AT_ONCE = Frequency.DAILY, Frequency.WEEKLY, Frequency.AT_ONCE


@pytest.mark.parametrize(
    ("frequency", "place", "after", "expected"),
    [
        (WEEKLY, "Europe/Berlin 8", "2026-12-14T06:59Z", "2026-12-14T07:00Z"),
        (WEEKLY, "Europe/Berlin 8", "2026-12-14T07:00Z", "2026-12-21T07:00Z"),
        (WEEKLY, "Europe/Berlin 8", "2026-03-23T07:00Z", "2026-03-30T06:00Z"),  # summer begins
        (WEEKLY, "Europe/Berlin 8", "2026-10-19T06:00Z", "2026-10-26T07:00Z"),  # summer ends
        (WEEKLY, "Pacific/Auckland 8", "2026-12-13T18:00Z", "2026-12-13T19:00Z"),
        (WEEKLY, "Nowhere/Else 8", "2026-12-14T07:00Z", "2026-12-14T08:00Z"),
        (DAILY, "America/New_York 2", "2026-03-08T06:00Z", "2026-03-08T07:00Z"),  # no 2:00
        (DAILY, "America/New_York 2", "2026-03-08T07:00Z", "2026-03-09T06:00Z"),
        (DAILY, "America/New_York 1", "2026-11-01T05:00Z", "2026-11-02T06:00Z"),  # 1:00 twice
        (AT_ONCE, "Europe/Berlin 8", "2026-12-14T07:00Z", "2026-12-14T07:10Z"),
    ],
)
def test_the_next_message(frequency: Frequency, place: str, after: str, expected: str) -> None:
    zone, hour = place.split()
    then = datetime.fromisoformat(after)

    due = next_time(frequency, then, weekday=1, hour=int(hour), time_zone=zone)

    assert due == datetime.fromisoformat(expected).astimezone(ZoneInfo("UTC"))
