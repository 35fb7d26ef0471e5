"""A case marks exactly what made an ad a finding."""

import pytest

from ppcfetch.brand_alerts.marking import find_brand


@pytest.mark.parametrize(
    ("expected", "words"),
    [
        ("Genuine [BLUEBÍRD] parkas, [B1uebird]™ tents", "Bluebird"),
        ("Bluebirds sing; [Bluebird]'s do not", "Bluebird"),
        ("[Blu\N{CYRILLIC SMALL LETTER IE}bird] and [Blue\u200bbird]", "Bluebird"),
        ("copper tea, [Copper-Kettle], kettle", "Copper Kettle"),
        ("[Copper Kettle] sale", "Copper Kettle,Kettle"),
        ("[mybluebirdshop.example]/sale", "Bluebird"),
        ("pineapple.example", "Apple"),
        ("正品[青鳥]外套", "青鳥"),
        ("", "Bluebird"),
    ],
)
def test_brand_words_are_marked_however_they_are_written(expected, words):
    parts = find_brand(expected.replace("[", "").replace("]", ""), words.split(","))

    assert "".join(f"[{part}]" if is_brand else part for part, is_brand in parts) == expected
