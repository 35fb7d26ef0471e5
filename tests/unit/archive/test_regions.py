"""Countries have numbers in the archive."""

import pytest

from ppcfetch.archive.placements import COUNTRY_NAMES, parse_countries
from ppcfetch.archive.regions import COUNTRIES, REGIONS, parse_country
from ppcfetch.errors import InvalidFilter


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


@pytest.mark.parametrize(
    ("typed", "code"),
    [
        ("UAE", "AE"),
        ("AUT", "AT"),
        (" uk ", "GB"),
        ("U.S.A.", "US"),
        ("Turkey", "TR"),
        ("turkiye", "TR"),
        ("the Netherlands", "NL"),
        ("Saint Kitts and Nevis", "KN"),
        ("Cote d'Ivoire", "CI"),
    ],
)
def test_a_country_is_understood_as_people_type_it(typed: str, code: str) -> None:
    assert parse_country(typed) == code


def test_every_name_and_code_that_the_site_shows_means_its_own_country() -> None:
    for code, name in COUNTRY_NAMES.items():
        assert parse_country(name) == parse_country(code) == code


@pytest.mark.parametrize("typed", ["", "Tu", "EU", "Germny", "Congo", "England", "DE,FR", "276"])
def test_anything_else_is_refused_by_name(typed: str) -> None:
    with pytest.raises(InvalidFilter, match=f"'{typed}' is not a country"):
        parse_country(typed)


@pytest.mark.parametrize("typed", ["n/a", "#N/A", "n.a.", "N / A", "<NA>", "n/c", "s/o"])
def test_a_placeholder_for_a_missing_value_is_no_country(typed: str) -> None:
    with pytest.raises(InvalidFilter, match="is not a country"):
        parse_country(typed)


def test_only_two_letter_codes_need_no_comma_between_them() -> None:
    assert parse_countries("uk de, South Africa,, GBR") == ("GB", "DE", "ZA")
    with pytest.raises(InvalidFilter):
        parse_countries("DE and FR")  # AND is the code of Andorra.
