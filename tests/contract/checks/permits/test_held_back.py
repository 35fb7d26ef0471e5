"""A job in line that cannot go on holds back nobody else, and is not taken for a standstill."""

from datetime import timedelta

import pytest

from ppcfetch.pool import Pool
from tests.contract.checks.permits.mix import HUGE, Ask, Mix

pytestmark = pytest.mark.proof

_UNTIL_DUE = "SELECT due_at - now() FROM jobs WHERE pool = 'interactive' AND state = 'queued'"


@pytest.mark.soak
def test_one_message_that_is_lost_does_not_stop_its_pool(open_site):
    asks = [Ask(0, person, "look-up", f"of-{person}.example", 1450) for person in (2, 3)]
    site = open_site(Mix(asks)).start()
    site.run(lambda: False, limit=12)
    before, stream, lost = len(site.sent), site.streams[Pool.INTERACTIVE], []
    put = stream.put
    stream.put = lambda job: put(job) if lost else lost.append(job)

    site.run(lambda: False, limit=42)

    assert len(lost) == 1
    assert len(site.sent) - before >= 5


def test_a_long_check_that_somebody_joins_rests_once_its_budget_is_spent(open_site):
    huge, other = (Ask(0, person, "list", f"of-{person}.example", HUGE) for person in (2, 4))
    site = open_site(Mix([huge, other]), requests_per_day=20, interactive_pages=5).start()
    site.run(lambda: False, limit=120)

    site.ask(3, "look-up", [huge])
    site.run(lambda: False, limit=240)

    [(until_due,)] = site.postgres.run(_UNTIL_DUE)
    assert len(site.sent) == 16
    assert until_due > timedelta(hours=14)
