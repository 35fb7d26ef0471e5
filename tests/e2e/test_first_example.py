"""A check survives a page that fails once."""

from tests.e2e.plant import assert_truth

DOMAIN = "plum-socks.example"


def test_a_page_that_fails_once_is_read_again(plant):
    plant.behave(domain=DOMAIN, fault="unavailable_503", after_calls=1, for_calls=1)
    plant.start_worker()

    plant.ask(DOMAIN)
    fetch = plant.wait_for_end(DOMAIN)

    assert len(plant.stored(DOMAIN)) == 250
    assert_truth(plant, DOMAIN)  # every stored ad equals the emulator's
    assert fetch["pages"] == 4  # 100 + 100 + 50 ads, and the first page again
    assert len(plant.requests(domain=DOMAIN)["searches"]) == 5  # those, and the failed one
