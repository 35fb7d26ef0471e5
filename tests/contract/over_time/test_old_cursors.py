"""An old cursor that keeps failing is given up, but an outage costs no pages."""

import pytest

from fixtures.emulator.faults import Reply
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.shops import Account
from tests.contract.over_time.test_watches import ASKS_AT_3, SHOP

pytestmark = pytest.mark.proof

UNAVAILABLE = Reply(503, b'{"error": "The search could not be completed."}')
UNKNOWN = Reply(200, b'{"search_metadata": {"status": "Success"}, "error": "Oops."}')


def stopped_nine_days_ago(start, source):
    site = start(source, ASKS_AT_3)
    site.shops[SHOP] = [Account(650, 50)]
    site.look_up(SHOP)
    site.passes(9 * DAY, step=9 * DAY)
    return site


def suffer_outage(site):
    answer = site.emulator.answer
    site.emulator.answer = lambda sent: UNAVAILABLE if SHOP in sent.url else answer(sent)
    site.passes(HOUR / 2)
    assert site.states() == {SHOP: "active"}
    site.emulator.answer = answer


@pytest.mark.ci_cases("emulator-reply3-False")
@pytest.mark.parametrize(
    ("source", "reply", "after_outage"),
    [
        ("serpapi", UNAVAILABLE, False),
        ("serpapi", UNKNOWN, False),
        ("searchapi", UNAVAILABLE, True),
        ("emulator", UNAVAILABLE, False),
    ],
)
def test_read_all_starts_from_the_top_within_its_price(start, source, reply, after_outage):
    site = stopped_nine_days_ago(start, source)
    site.postgres.run("""UPDATE jobs SET checkpoint = checkpoint || '{"cursor": "expired"}'""")
    answer, tries = site.emulator.answer, []

    def fail_for_the_cursor(request):
        if "expired" not in f"{request.url} {request.form}":
            return answer(request)
        tries.append(request)
        return reply

    site.emulator.answer = fail_for_the_cursor
    price = site.press(SHOP) or 0
    if after_outage:
        suffer_outage(site)
    site.passes(HOUR)

    assert site.postgres.run("SELECT state, found FROM fetches") == [("done", 650)]
    assert 1 <= len(tries) <= 3
    assert site.billed <= 3 + price


@pytest.mark.soak
def test_an_old_cursor_outlasts_an_outage(start):
    site = stopped_nine_days_ago(start, "serpapi")
    site.press(SHOP)

    suffer_outage(site)
    site.passes(HOUR)

    assert site.postgres.run("SELECT state, found FROM fetches") == [("done", 650)]
    assert site.postgres.run("SELECT FROM jobs WHERE checkpoint ? 'restarted'") == []
