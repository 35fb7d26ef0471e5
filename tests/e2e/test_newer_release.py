"""Workers and pages cope with rows of a newer release."""

import httpx
import psycopg
import pytest

from tests.e2e.deployment import Deployment, assert_truth
from tests.e2e.loopback import ask
from tests.support.servers.embedded import libpq
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

ADD_JOB = """
WITH domain AS (
    INSERT INTO domains (domain) VALUES ('tomorrow.example') RETURNING domain
), request AS (
    INSERT INTO fetches (domain, reason, job_id)
    SELECT domain, 'forecast', nextval('jobs_id_seq') FROM domain RETURNING job_id, domain
)
INSERT INTO jobs (id, kind, pool, subject)
SELECT job_id, 'recheck', 'interactive', domain FROM request
"""


def test_a_job_of_an_unknown_kind_rests_and_stops_nobody(deployment: Deployment) -> None:
    visitor = deployment.visitor()
    with psycopg.connect(libpq(deployment.database)) as connection:
        connection.execute(ADD_JOB.encode())

    worker = deployment.start_worker()
    wait_until(
        lambda: deployment.one("SELECT due_at > now() FROM jobs WHERE kind = 'recheck'"),
        describe=f"the unknown job rests; see {worker.log}",
    )
    visitor.refresh("ads-250.example")
    deployment.wait_for_end("ads-250.example")

    assert_truth(deployment, "ads-250.example")
    assert worker.popen.poll() is None
    job = "SELECT state, starts, error FROM jobs WHERE kind = 'recheck'"
    [row] = deployment.query(job)
    assert (row["state"], row["starts"]) == ("queued", 0)
    code, explained = deployment.run("explain", "tomorrow.example")
    assert code == 0, explained
    assert "newer release" in explained
    assert ask(f"{deployment.site}/domains/tomorrow.example").status_code == httpx.codes.OK
    assert deployment.messages() == 0
