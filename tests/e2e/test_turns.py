"""The many domains of one person do not delay the single domain of another."""

import pytest

from tests.e2e.plant import Plant, assert_truth

MANY = 100
SMALL = "ads-250.example"
STARTED_BEFORE = (
    "SELECT count(*) FROM jobs WHERE taken_at < (SELECT taken_at FROM jobs WHERE id = %s)"
)


@pytest.mark.proof
def test_one_domain_is_read_while_a_hundred_of_another_person_wait(plant: Plant) -> None:
    plant.settings["PPCFETCH_WINDOW"] = "8"
    plant.visitor()
    bob = plant.visitor("bob@mail.example")
    ann_id = plant.one("SELECT min(id) FROM users")
    domains = [f"ads-{1 + number}.example" for number in range(MANY)]
    plant.ask(*domains, who=ann_id)

    bob.refresh(SMALL)
    code, output = plant.run("explain", domains[-1])
    plant.start_worker("interactive")
    fetch = plant.wait_for_end(SMALL)

    assert plant.one(STARTED_BEFORE, fetch["job_id"]) < MANY // 2
    assert_truth(plant, SMALL)
    assert code == 0
    assert "waits for its turn" in output
