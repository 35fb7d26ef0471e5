"""A printed report fills its pages, and keeps long names whole."""

from io import BytesIO

import pytest
from pypdf import PdfReader

from tests.browser.test_site_in_a_browser import sign_in
from tests.contract.web.test_competitor_report import FORM
from tests.contract.web.test_current_offers import store_shop
from tests.contract.web.test_offers import GONE, RIVAL, SHOWN, store_agency

pytestmark = pytest.mark.proof

_NAME = "Wolverhamptonshoeandbootmakers & Sons"
_SHOPS = ("ash.example", "box.example", "yew.example")

_MARGIN = 13 / 25.4 * 72  # points above and below the report, where the page's number stands
_AS_WIDE_AS_PAPER = 'sheet => { sheet.style.width = "182mm" }'
_LINES_OF_FIRST_WORD = """names => names.map(name => {
  const word = new Range()
  word.setStart(name.firstChild, 0)
  word.setEnd(name.firstChild, name.textContent.indexOf(" "))
  return word.getClientRects().length
})"""


def filled_part(sheet):
    """Return how far down a page of a PDF its last line stands, from 0 to 1."""
    heights = []

    def note(words, page_matrix, text_matrix, *_font):
        if words.strip():
            heights.append(text_matrix[5] * page_matrix[3] + page_matrix[5])

    sheet.extract_text(visitor_text=note)
    top = sheet.mediabox.height - _MARGIN
    return (top - min(height for height in heights if height > _MARGIN)) / (top - _MARGIN)


def test_no_page_but_the_last_is_half_empty_and_no_name_breaks(window, site, address):
    store_agency(site)
    for place, shop in enumerate(_SHOPS, 7):
        store_shop(site, *SHOWN[RIVAL], domain=shop, payer=f"AR{place:020}")
    page = window()
    sign_in(page, address)
    page.emulate_media(media="print")

    for count, lines in ((1, 1), (3, 1), (3, 20), (5, 8)):
        rivals = "+".join((RIVAL, *_SHOPS, GONE)[:count])
        typed = f"comment={'Advice%0A' * lines}&name:{RIVAL}={_NAME.replace('&', '%26')}"
        page.goto(f"{address}{FORM}?rivals={rivals}&{typed}")
        filled = list(map(filled_part, PdfReader(BytesIO(page.pdf(format="A4"))).pages))
        page.locator(".report").evaluate(_AS_WIDE_AS_PAPER)
        names = page.locator(".report :is(h3, th) > bdi:visible", has_text=_NAME)

        assert 0 < min(filled) <= max(filled) <= 1
        assert min(filled[:-1], default=1) > 2 / 3, (count, filled)
        assert names.evaluate_all(_LINES_OF_FIRST_WORD) == [1, 1, 1]
