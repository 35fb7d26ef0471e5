"""A check survives a page that fails once."""

from tests.e2e.deployment import assert_truth

DOMAIN = "plum-socks.example"


def test_a_page_that_fails_once_is_read_again(deployment):
    deployment.behave(domain=DOMAIN, fault="unavailable_503", after_calls=1, for_calls=1)
    deployment.start_worker()

    deployment.ask(DOMAIN)
    check = deployment.wait_for_end(DOMAIN)

    assert len(deployment.stored(DOMAIN)) == 250
    assert_truth(deployment, DOMAIN)  # every stored ad equals the emulator's
    assert check["pages"] == 4  # 100 + 100 + 50 ads, and the first page again
    assert len(deployment.requests(domain=DOMAIN)["searches"]) == 5  # those, and the failed one
