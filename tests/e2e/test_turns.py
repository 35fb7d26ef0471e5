"""The many domains of one person do not delay the single domain of another."""

import pytest

from tests.e2e.deployment import Deployment, assert_truth

pytestmark = pytest.mark.proof

MANY = 100
SMALL = "ads-250.example"
STARTED_BEFORE = (
    "SELECT count(*) FROM jobs WHERE taken_at < (SELECT taken_at FROM jobs WHERE id = %s)"
)


def test_one_domain_is_read_while_a_hundred_of_another_person_wait(deployment: Deployment) -> None:
    deployment.settings["PPCFETCH_WINDOW"] = "8"
    deployment.visitor()
    bob = deployment.visitor("bob@mail.example")
    ann_id = deployment.one("SELECT min(id) FROM users")
    domains = [f"ads-{1 + number}.example" for number in range(MANY)]
    deployment.ask(*domains, who=ann_id)

    bob.refresh(SMALL)
    code, output = deployment.run("explain", domains[-1])
    deployment.start_worker("interactive")
    check = deployment.wait_for_end(SMALL)

    assert deployment.one(STARTED_BEFORE, check["job_id"]) < MANY // 2
    assert_truth(deployment, SMALL)
    assert code == 0
    assert "waits for its turn" in output
