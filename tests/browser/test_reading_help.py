"""The guides can be read on a phone."""

import pytest

from tests.browser.accessibility import violations
from web.help.contents import GUIDE_SUMMARIES

pytestmark = pytest.mark.proof


@pytest.mark.soak
def test_every_guide_fits_a_phone_and_is_accessible_in_dark_mode(window, address):
    page = window(360, color_scheme="dark")

    for name in GUIDE_SUMMARIES:
        page.goto(f"{address}/help/{name}")
        assert page.evaluate("document.documentElement.scrollWidth") <= 360, name
        assert violations(page) == [], name


def test_long_column_names_do_not_push_their_meanings_off_a_phone(window, address):
    page = window(360)

    page.goto(f"{address}/help/downloads")

    tables = [table.bounding_box() for table in page.locator(".guide table").all()]
    assert max(table["x"] + table["width"] for table in tables) <= 360
