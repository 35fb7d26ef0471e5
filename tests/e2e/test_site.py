"""The site as a process, as operators start it."""

import pytest

from tests.e2e.loopback import ask
from tests.e2e.plant import Plant


@pytest.mark.proof
def test_the_address_of_the_command_applies_to_the_whole_site(plant: Plant) -> None:
    """On loopback it accepts only loopback names, although the setting has another address."""
    plant.start_site(PPCFETCH_HOST="192.0.2.1")

    answers = [ask(plant.site, headers={"Host": name}) for name in ("localhost", "evil.example")]

    assert [answer.status_code for answer in answers] == [200, 400]
