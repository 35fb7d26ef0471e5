"""A month of watching a retailer that grows by half, is taken down and returns."""

from dataclasses import dataclass, field

from lxml import html

from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.shops import Account

RETAILER = "retailer.example"
GROWS, VANISHES, RETURNS, DAYS = 8, 15, 21, 29
_STEP = 3 * HOUR
_ROUND = 1.25 * DAY + 2 * _STEP
"""The longest interval of a daily watch, and the time until the next two sweeps."""


@dataclass
class Month:
    quote: str
    """What stood beside the button that began the watch."""
    searches: int = 0
    delays: dict = field(default_factory=dict)
    """From each change to the notification about it."""


def watch_a_retailer(site, ads):
    """Press two buttons on the first day and none afterwards. Five in eight of the ads run."""
    accounts = site.shops[RETAILER] = [Account(ads, ads * 5 // 8)]
    site.look_up(RETAILER)
    site.press(RETAILER)
    site.worker.finish()
    month = Month(html.fromstring(site.page(RETAILER)).get_element_by_id("watch-cost").text)
    site.ada.post(f"/domains/{RETAILER}/watch")
    site.subscribe()
    awaited, everything = {}, ""
    for day in range(DAYS):
        if day == GROWS:
            accounts.append(Account(ads // 2, ads // 2, site.now.date()))
            awaited |= {"new advertiser": site.now, "has become dearer": site.now}
        if day in {VANISHES, RETURNS}:
            site.shops[RETAILER] = accounts if day == RETURNS else []
            awaited["are back" if day == RETURNS else "ads removed"] = site.now
        for _ in range(DAY // _STEP):
            site.passes(_STEP, step=_STEP)
            told = " ".join(text for _, text in site.notifications())
            everything += told
            for news in [one for one in awaited if one in told]:
                month.delays[news] = site.now - awaited.pop(news)
        assert site.late() == ""

    assert awaited == {}, everything
    for news, delay in month.delays.items():
        assert delay <= _ROUND * (2 if news == "ads removed" else 1), news
    assert everything.count("has become dearer") == 1
    assert {state for _, state in site.checks(RETAILER)[:-1]} == {"done"}
    month.searches = site.billed
    return month
