"""A block, with real processes at the default pace."""

import pytest
from redis import Redis

from ppcfetch.words import moment
from tests.e2e.loopback import ask
from tests.e2e.plant import assert_truth
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof
DOMAIN, OTHER = "ads-250.example", "ads-5.example"
RESTING = "SELECT count(*) FROM jobs WHERE state = 'queued' AND due_at > now() + interval '10 min'"
IN_LINE = "SELECT FROM jobs WHERE state = 'queued' AND needs_permit"


def test_a_rest_outlasts_its_worker_and_redis_and_the_checks_finish_afterwards(plant):
    def restart(worker):
        worker.kill()
        with Redis.from_url(plant.redis) as redis:
            redis.flushall()
        return plant.start_worker()

    plant.settings["PPCFETCH_ARCHIVE_REQUESTS_PER_SECOND"] = ""
    plant.behave(fault="captcha_redirect", after_calls=2)
    plant.start_site()
    worker = plant.start_worker()
    plant.ask(DOMAIN)
    wait_until(lambda: plant.one(RESTING) == 1, describe="the check rests")
    worker = restart(worker)
    plant.ask(OTHER)
    wait_until(lambda: plant.query(IN_LINE), describe="the next check waits as well")

    assert plant.requests()["total"] == 3
    until = moment(plant.one("SELECT rest_until FROM blocks"))
    for domain in (DOMAIN, OTHER):
        assert until in ask(f"{plant.site}/domains/{domain}").text

    plant.behave()
    plant.query("UPDATE blocks SET rest_until = now() RETURNING 1")
    restart(worker)
    for domain in (DOMAIN, OTHER):
        plant.ask(domain)
        plant.wait_for_end(domain)
        assert_truth(plant, domain)
