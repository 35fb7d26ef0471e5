"""The worker keeps a row for each run of an offer, whatever happens to its ads."""

from functools import partial
from random import Random

import pytest

from ppcfetch.ad_copy.postgres.detection import write_copy_changes
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.day_queue import take_step
from ppcfetch.reports.offer_selection import OfferSelection
from ppcfetch.reports.offers import read_all_offers
from ppcfetch.reports.period import ReportPeriod
from tests.contract.events.events_rig import SHOES
from tests.contract.pages_rig import rows

pytestmark = pytest.mark.proof

TENTS = "Tents From $80"
_RUNS = "SELECT CAST(offer_runs AS text) AS run FROM offer_runs ORDER BY 1"


def read_offers(shop, first, last):
    period = ReportPeriod(shop.at(first).date(), shop.at(last).date())
    with shop.engine.connect() as connection:
        selection = OfferSelection(connection, [DomainName(SHOES)], period, None)
        return read_all_offers(selection, selection.most_advertised([DomainName(SHOES)], None))


def offers(shop, first=-29, last=0):
    """Return words, state and number of ads of each offer, and whether it runs on the last day."""
    found = read_offers(shop, first, last)
    return [(one.headline, one.state, one.ads, bool(one.current_run)) for one in found]


def edit(shop, day, headline):
    shop.check(day, shop.ad(1, -500, day))
    shop.run("UPDATE ad_content SET headline = :said, wording = lower(:said)", said=headline)
    shop.sweep()


def test_each_period_has_its_own_run_words_and_number_of_ads(shop):
    days = [(-500, -100), (-130, -110), (-50, -21), (-20, 0), (None, -400), (-5, 0)]
    shop.check(0, *(shop.ad(number, *own) for number, own in enumerate(days)))
    shop.says(TENTS, 0, 1, 2, 4)
    shop.says("Stoves From $80", 3, 5)
    shop.sweep()

    assert len(rows(shop.engine, _RUNS)) == 2
    assert offers(shop, -140, -131) == [(TENTS, "running", 1, True)]
    assert offers(shop, -110, -90) == [(TENTS, "ended", 2, False)]
    assert offers(shop, -109, -90) == [(TENTS, "ended", 1, False)]
    assert offers(shop, -99, -51) == []
    assert offers(shop, -40, -30) == [(TENTS, "running", 1, True)]
    assert offers(shop) == [("Stoves From $80", "running", 3, True)]


@pytest.mark.soak
def test_an_offer_ends_on_the_day_on_which_the_news_says_so(shop):
    found = []
    for day in (-7, -1, 0):
        shop.check(day, shop.ad(1, -500, -7), shop.ad(2, -500, day))
        if not found:
            shop.says(TENTS, 1)
            shop.says("Hello", 2)
        shop.sweep()
        found.append((*offers(shop, last=day)[0][1:], shop.events("wording_ended", "day")))

    assert found == [("running", 1, True, [])] * 2 + [("ended", 1, False, [(0,)])]


def test_beside_an_unread_ad_a_stopped_offer_is_neither_current_nor_ended(shop):
    shop.check(-20, shop.ad(1, -500, -20), shop.ad(2, -500, -20))
    shop.says(TENTS, 1)
    shop.sweep()
    shop.check(0, shop.ad(1, -500, -15), shop.ad(2, -500, 0))
    shop.sweep()

    assert offers(shop) == [(TENTS, "running", 1, False)]


@pytest.mark.soak
def test_an_ad_that_drops_an_offer_and_takes_it_up_again_counts_once(shop):
    shop.check(-25, shop.ad(1, -500, -25))
    shop.says(TENTS, 1)
    shop.sweep()
    for day, said in ((-24, "Hello"), (-22, TENTS), (-20, "Hello"), (-5, TENTS), (0, TENTS)):
        edit(shop, day, said)

    assert offers(shop) == [(TENTS, "running", 1, True)]
    assert offers(shop, -19, -6) == []


def test_a_check_without_news_writes_no_row(shop):
    shop.check(-1, shop.ad(1, -500, -1))
    shop.says(TENTS, 1)
    shop.sweep()
    [before] = rows(shop.engine, "SELECT CAST(xmin AS text) FROM offer_runs")

    shop.check(0, shop.ad(1, -500, 0))
    shop.sweep()

    assert rows(shop.engine, "SELECT CAST(xmin AS text) FROM offer_runs") == [before]


@pytest.mark.soak
def test_filling_in_small_steps_and_new_rules_give_the_same_offers(shop):
    days = [(-90, -11), (-80, -11), (-10, 0), (-9, 0), (-40, 0)]
    shop.check(0, *(shop.ad(number, *own) for number, own in enumerate(days)))
    shop.says(TENTS, 0, 1)
    shop.says("Tents From $60", 2, 3)
    shop.says("Free Delivery", 4)
    shop.sweep()
    stored, told = rows(shop.engine, _RUNS), offers(shop)
    queue = "INSERT INTO event_queue SELECT domain, 'endings', now(), now() FROM domains"
    shop.run("TRUNCATE offer_ads, offer_runs")
    shop.run("UPDATE ad_versions SET shown_until = shown_until")
    shop.run(queue)

    with shop.engine.begin() as connection:
        key, step = {"task": "endings", "domain": SHOES}, partial(write_copy_changes, limit=1)
        assert [take_step(connection, key, step) for _ in range(4)] == [True, True, True, False]
    assert rows(shop.engine, _RUNS) == stored

    shop.run("UPDATE phrase_rules SET rules = 0")
    shop.run(queue)
    shop.sweep()
    assert (offers(shop), len(rows(shop.engine, _RUNS))) == (told, 3)


def test_steady_runs_are_counted_and_ranked_as_if_they_were_worked_out(shop):
    draw, domains = Random(1), [DomainName(SHOES)]
    starts = [draw.randrange(-90, -5) for _ in range(40)]
    days = [(first, draw.choice([0, 0, first + 5])) for first in starts]
    shop.check(0, *(shop.ad(n, *own, by=f"AR0{n % 2}") for n, own in enumerate(days)))
    for number in range(40):
        shop.says(draw.choice(["Tents From ${}", "{}% Off"]).format(draw.randrange(10, 22)), number)
    shop.sweep()

    def selected():
        with shop.engine.connect() as connection:
            for last in range(-80, 1, 8):
                period = ReportPeriod(shop.at(last - 9).date(), shop.at(last).date())
                selection = OfferSelection(connection, domains, period, None)
                first, every = (selection.most_advertised(domains, most) for most in (2, None))
                ranks = {(one.topic, one.rank, one.offers_with_benefit) for one in every}
                assert {(one.topic, one.rank, one.offers_with_benefit) for one in first} <= ranks
                yield first, every, selection.most_newsworthy(8, domains)

    quick = list(selected())
    assert rows(shop.engine, "SELECT FROM offer_runs WHERE isfinite(steady_from)")[5:]
    shop.run("UPDATE offer_runs SET steady_from = 'infinity'")

    assert list(selected()) == quick


@pytest.mark.ci_cases("Save 30% on Warm Boots--9--20")
@pytest.mark.parametrize(
    ("older", "until", "since"),
    [("30% Off Tents", -9, -10), ("30% Off Tents", -11, -10), ("Save 30% on Warm Boots", -9, -20)],
)
def test_a_current_offer_is_quoted_and_dated_by_its_own_ads(shop, older, until, since):
    shop.check(0, shop.ad(1, -20, until), shop.ad(2, -10, 0))
    shop.says(older, 1)
    shop.says("30% Off Boots", 2)
    shop.sweep()

    [offer] = read_offers(shop, -29, 0)

    assert (offer.headline, offer.current_run.since) == ("30% Off Boots", shop.at(since).date())
