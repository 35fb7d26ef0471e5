"""A quotation that is too long for a row keeps its beginning and its amount."""

import pytest

from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_copy.splitting import Place
from ppcfetch.formatting import MAX_NAME_LENGTH
from ppcfetch.text.prices.terms import read_terms


@pytest.mark.parametrize("after", [0, 3, 60])
def test_the_amount_survives_wherever_it_stands(after):
    terms = read_terms("from £1,299")
    for before in range(70):
        text = f"Coats {'warm ' * before}from £1,299{' cosy' * after}"
        excerpt = Phrase(1, 1, "", text, Place.DESCRIPTION, is_exact=True, terms=terms).excerpt

        assert excerpt.startswith("Coats")
        assert "from £1,299" in excerpt
        assert len(excerpt) <= MAX_NAME_LENGTH
        assert (excerpt == text) == (len(text) <= MAX_NAME_LENGTH)
