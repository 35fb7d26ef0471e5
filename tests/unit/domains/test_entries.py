"""Several domains and links in one field of a form."""

import pytest

from ppcfetch.domains.entries import describe_doubt, split_entries


@pytest.mark.parametrize("separator", [" ", ",", ";", ", ", " ; ", ",,", "\r\n"])
@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("oak.example", "fir.example/sale"),
        ("https://oak.example/", "fir.example"),
        ('"https://oak.example"', '"fir.example"'),
        ("https://oak.example/tents,12,green.html", "https://fir.example/a;b"),
        ("oak.example?sizes=1,2;colour=red", "www.fir.example"),
        ("https://oak.example/;jsessionid=1A.node1", "<https://fir.example>"),
    ],
)
def test_a_separator_inside_a_link_belongs_to_it(first: str, second: str, separator: str) -> None:
    text = f"{first}{separator}{second}{separator}"

    assert split_entries(text) == [first, second]
    assert describe_doubt(text) is None


@pytest.mark.parametrize("text", ["oak.example/sale,fir.example", "oak.example?a=1;fir.example/b"])
def test_a_domain_that_may_be_an_entry_of_its_own_is_named(text: str) -> None:
    assert split_entries(text) == [text]
    assert "fir.example may be part of the link" in str(describe_doubt(text))
