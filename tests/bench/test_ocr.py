"""How many of the demo domain's active text ads each OCR engine reads, and how many exactly."""

import pytest

from ppcfetch.content.model import RAPID, TESSERACT
from tests.contract.content.test_emulated import check_headlines
from tests.contract.database_rig import RealRig

pytestmark = pytest.mark.bench


@pytest.mark.parametrize("name", [TESSERACT, RAPID])
def test_headlines_of_the_demo_domain(database_url, name):
    postgres = RealRig(database_url)
    try:
        ads, found, exact = check_headlines(postgres, name, every=1)
    finally:
        postgres.engine.dispose()

    print(f"\n{name}: {found} of {ads} active text ads have a headline; {exact} are exact")
    assert ads > 200
