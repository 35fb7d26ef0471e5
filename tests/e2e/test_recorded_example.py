"""A response whose ads have an unknown key fails the check, and never passes for "no ads"."""

import pytest

pytestmark = pytest.mark.proof


def test_ads_under_an_unknown_key_fail_the_check(deployment):
    domain = deployment.serve_recording("fixtures/recordings/renamed-ads.json")
    deployment.start_worker()

    deployment.ask(domain)
    check = deployment.wait_for_end(domain, "failed")

    assert check["error"] == "SerpApi's response has no ad_creatives"
    assert deployment.stored(domain) == {}
