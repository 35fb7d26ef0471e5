"""Countries have numbers in the archive."""

import pytest

from ppcfetch.archive.regions import COUNTRIES, REGIONS


@pytest.mark.parametrize(
    ("code", "region"),
    [
        ("US", 2840),
        ("DE", 2276),
        ("FR", 2250),
        ("QA", 2634),
        ("AF", 2004),
        ("IM", 2833),
        ("SD", 2736),
        ("XK", 2900),
    ],
)
def test_a_country_has_its_number_and_back(code: str, region: int) -> None:
    assert (REGIONS[code], COUNTRIES[region]) == (region, code)


def test_every_country_of_iso_3166_is_there_and_kosovo() -> None:
    assert len(REGIONS) == 250
