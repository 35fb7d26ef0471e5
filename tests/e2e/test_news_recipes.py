"""The recipes for news in CONTRIBUTING.md work, and their traps are explained."""

import pytest

pytestmark = pytest.mark.proof


@pytest.mark.soak
def test_one_check_finds_a_launch_a_stop_and_an_earlier_price_cut(deployment):
    for days_ago in [60] * 3 + [5] * 8:
        deployment.add_ad("oak.example", "Family Tents", days_ago=days_ago)
    for _ in range(5):
        deployment.end_ad(deployment.add_ad("elm.example", "Boots", days_ago=100), days_ago=20)

    for domain, news in {
        "oak.example": "launched 8 text ads",
        "elm.example": "appears to have stopped advertising",
        "fir-stoves.example": "cut a price from $80 to $60",
    }.items():
        deployment.check(domain)
        assert news in deployment.latest(domain)


def test_what_would_give_no_news_is_refused_with_advice(deployment):
    ad = deployment.add_ad("oak.example", "Tents From $80", days_ago=60, as_picture=True)

    with pytest.raises(AssertionError, match="has_screenshots = false"):
        deployment.check("oak.example")
    with pytest.raises(AssertionError, match="end the ad first"):
        deployment.end_ad(ad, days_ago=20)
