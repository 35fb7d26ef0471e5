"""Links of 0.9.0 and 0.10.0 have dependencies only for whole rows, and are still corrected."""

from datetime import date

import pytest

from ppcfetch.reports.claims import ReportedClaim
from ppcfetch.reports.corrections import correct_page
from ppcfetch.reports.stored_page import StoredPage
from ppcfetch.reports.withdrawals import InvalidatedParts

PAGE = """<body><div class="moves" data-rests-on="oak.example"><h3><bdi>Oak</bdi></h3>
<div class="changes"><ul>
<li data-rests-on="oak.example event:1 event:2"><p>Oak launched
<bdi>8 text ads</bdi> on 4 May; the new ads include “40% Off”</p></li>
<li data-rests-on="oak.example event:3 event:4 event:5"><p>Oak cut a price from £80 to £60:
<bdi>“Cots £60”</bdi>; the same change is in “Beds £60” and “Rugs £60”</p></li>
<li data-rests-on="oak.example event:6 event:7"><p>Oak advertised
<bdi>“Free Delivery”</bdi> for four days, 2 to 5 May, paid for by Kite</p></li>
</ul></div>
<ul class="ads"><li data-rests-on="">Sofas: 40% Off</li></ul></div></body>"""
CLAIMS = (
    ("ads_launched", ""),
    ("new_offer", "40% Off"),
    *(("price_cut", f"{things} £60") for things in ("Cots", "Beds", "Rugs")),
    ("new_offer", "Free Delivery"),
    ("offer_ended", "Free Delivery"),
)


@pytest.mark.parametrize(
    ("withdrawn", "lost"),
    [
        (2, ["; the new ads include “40% Off”", "Sofas: 40% Off"]),
        (4, ["“Beds £60” and "]),
        (7, [" for four days, 2 to 5 May"]),
    ],
)
def test_a_row_loses_only_the_words_of_a_withdrawn_claim(withdrawn, lost):
    page, day = StoredPage(PAGE, [""]), date(2026, 6, 1)
    claims = {
        f"event:{key}": ReportedClaim("oak.example", *claim, day if key == withdrawn else None)
        for key, claim in enumerate(CLAIMS, 1)
    }
    expected = page.read_body().text_content()
    for words in lost:
        expected = expected.replace(words, "")

    corrected, [correction] = correct_page(page, InvalidatedParts(claims=claims))

    assert corrected.read_body().text_content() == expected
    assert correction.words.endswith(f"“{CLAIMS[withdrawn - 1][1]}”.")
