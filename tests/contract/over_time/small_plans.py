"""Five brands of real size on the free plan, for tests and for `make bench ONLY=month`."""

from itertools import pairwise

from lxml import html

from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.shops import Account
from tests.contract.over_time.test_month import CHECKS
from tests.support.archives.sources import set_plan

YEW, ASH, ELM, OAK, TEAK = NAMES = [
    f"{name}.example" for name in ("yew", "ash", "elm", "oak", "teak")
]
BRANDS = [(330, 40), (900, 110), (1800, 220), (4990, 600), (7990, 960)]
"""The ads of a year, and those that run. The last two are too large for a look-up."""
DEAR_BRANDS = [(330, 40), (500, 110), (1000, 450), (2000, 1050), (3500, 2250)]
"""Their short checks cost about 1, 3, 6, 12 and 24 searches."""


def watch_brands(site, brands):
    """Make a watched list of a client and its rivals, and let their first checks end."""
    names = NAMES[: len(brands)]
    site.shops.update({name: [Account(*ads)] for name, ads in zip(names, brands, strict=True)})
    site.subscribe()
    made = site.ada.post(
        "/lists", name="Yew", domains=YEW, rivals=" ".join(names[1:]), watch="on", max_searches=100
    )
    site.passes(3 * HOUR)
    return made.headers["Location"].partition("?")[0]


def watch_read_brands(site, brands, plan=250):
    """Do the same on a large plan, read all, and then begin a period of a small one."""
    path = watch_brands(site, brands)
    site.agree()
    site.passes(3 * HOUR)
    assert set(site.states().values()) == {"done"}
    set_plan(site.emulator, per_month=plan, per_hour=50, renews_on=site.quota.renews_on)
    site.read_account(force=True)
    return path


def question(site, person=None):
    """Return the text of the inbox's question about first checks."""
    asked = html.fromstring((person or site.ada).get("/").text).get_element_by_id("questions")
    return " ".join(asked.text_content().split())


def inbox_row(site, domain, person=None):
    """Return the text of a domain's row among the inbox's charts."""
    page = html.fromstring((person or site.ada).get("/").text)
    return " ".join(page.xpath(f"string(//li[@data-rests-on='{domain}'])").split())


def live_days(site, days, step=6 * HOUR):
    """Let the schedule work; return the text of all notifications."""
    told = []
    for _ in range(days):
        site.passes(DAY, step=step)
        told += [text for _, text in site.notifications()]
    return "\n".join(told)


def gaps_since(site, since):
    """Return the days between each brand's complete checks from a time on, and until now."""
    gaps = {}
    for name, times in site.postgres.run(CHECKS, domains=NAMES):
        bounds = [since, *(time for time in times if time > since), site.now]
        gaps[name] = [(end - start) / DAY for start, end in pairwise(bounds)]
    return gaps
