"""A block, with real processes at the default pace."""

import pytest
from redis import Redis

from ppcfetch.formatting import format_moment
from tests.e2e.deployment import assert_truth
from tests.e2e.loopback import ask
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof
DOMAIN, OTHER = "ads-250.example", "ads-5.example"
RESTING = "SELECT count(*) FROM jobs WHERE state = 'queued' AND due_at > now() + interval '10 min'"
IN_LINE = "SELECT FROM jobs WHERE state = 'queued' AND needs_permit"


def test_a_rest_outlasts_its_worker_and_redis_and_the_checks_finish_afterwards(deployment):
    def restart(worker):
        worker.kill()
        with Redis.from_url(deployment.redis) as redis:
            redis.flushall()
        return deployment.start_worker()

    # An archive that may be the real one gets a cautious rate and long rests by default.
    deployment.settings |= {"PPCFETCH_ARCHIVE_REQUESTS_PER_SECOND": "", "PPCFETCH_SOURCE": ""}
    deployment.settings["PPCFETCH_READERS"] = "everyone"
    deployment.behave(fault="captcha_redirect", after_calls=2)
    deployment.start_site()
    worker = deployment.start_worker()
    deployment.ask(DOMAIN)
    wait_until(lambda: deployment.one(RESTING) == 1, describe="the check rests")
    worker = restart(worker)
    deployment.ask(OTHER)
    wait_until(lambda: deployment.query(IN_LINE), describe="the next check waits as well")

    assert deployment.requests()["total"] == 3
    until = format_moment(deployment.one("SELECT rest_until FROM blocks"))
    for domain in (DOMAIN, OTHER):
        assert until in ask(f"{deployment.site}/domains/{domain}").text

    deployment.behave()
    deployment.query("UPDATE blocks SET rest_until = now() RETURNING 1")
    restart(worker)
    for domain in (DOMAIN, OTHER):
        deployment.ask(domain)
        deployment.wait_for_end(domain)
        assert_truth(deployment, domain)
