"""A price cut shows on the domain's page."""

import pytest


@pytest.mark.proof
def test_an_edited_price_is_a_cut(deployment):
    ad = deployment.add_ad("oak.example", "Tents From $80", days_ago=60)
    deployment.check("oak.example")
    deployment.edit_ad(ad, "Tents From $60")
    deployment.check("oak.example")

    assert "cut a price from $80 to $60" in deployment.latest("oak.example")
