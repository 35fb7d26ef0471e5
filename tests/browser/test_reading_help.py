"""The guides can be read on a phone."""

import pytest

from tests.browser.accessibility import violations
from web.help.contents import GUIDE_SUMMARIES


@pytest.mark.proof
def test_every_guide_fits_a_phone_and_is_accessible_in_dark_mode(window, address):
    page = window(360, color_scheme="dark")

    for name in GUIDE_SUMMARIES:
        page.goto(f"{address}/help/{name}")
        assert page.evaluate("document.documentElement.scrollWidth") <= 360, name
        assert violations(page) == [], name
