"""A printed report fills its pages, and keeps long names whole."""

import re

from tests.browser.test_site_in_a_browser import sign_in
from tests.contract.web.test_competitor_report import FORM
from tests.contract.web.test_current_offers import store_shop
from tests.contract.web.test_offers import GONE, RIVAL, SHOWN, store_agency

_NAME = "Wolverhamptonshoeandbootmakers & Sons"
_SHOPS = ("ash.example", "box.example", "yew.example")

# Chromium breaks columns as it breaks pages, and a script can measure columns.
_FILLED = """sheet => {
  sheet.style.cssText = "width: 182mm; height: 271mm; columns: 182mm; column-fill: auto; gap: 0"
  const paper = sheet.getBoundingClientRect(), filled = []
  for (const one of sheet.querySelectorAll("p, td, .ad")) {
    for (const box of one.getClientRects()) {
      const page = Math.floor((box.left - paper.left + 1) / paper.width)
      filled[page] = Math.max(filled[page] ?? 0, (box.bottom - paper.top) / paper.height)
    }
  }
  return filled
}"""
_LINES_OF_FIRST_WORD = """names => names.map(name => {
  const word = new Range()
  word.setStart(name.firstChild, 0)
  word.setEnd(name.firstChild, name.textContent.indexOf(" "))
  return word.getClientRects().length
})"""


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
        pages = len(re.findall(rb"/Type /Page\b", page.pdf(format="A4")))
        filled = page.locator(".report").evaluate(_FILLED)
        names = page.locator(".report :is(h3, th) > bdi:visible", has_text=_NAME)

        assert len(filled) == pages
        assert min(filled[:-1], default=1) > 2 / 3, (count, filled)
        assert names.evaluate_all(_LINES_OF_FIRST_WORD) == [1, 1, 1]
