"""What an author edits is what is printed and what the link shows, with and without scripts."""

import pytest
from playwright.sync_api import expect

from ppcfetch.reports.edits import MAX_WORDING
from ppcfetch.reports.logos import MAX_LOGO_BYTES
from tests.browser.accessibility import violations
from tests.browser.test_site_in_a_browser import sign_in
from tests.contract.web.test_competitor_report import FORM
from tests.contract.web.test_current_offers import SHOP, store_shop
from tests.contract.web.test_offers import GONE, RIVAL, store_agency
from tests.contract.web.test_report_edits import RANGE

pytestmark = pytest.mark.proof

_WORDS = """sheet => {
  const copy = sheet.cloneNode(true)
  copy.querySelectorAll(".editing").forEach(one => one.remove())
  return copy.textContent
}"""
_NOTE_PRINTING = f"""() => {{
  window.print = () => {{
    document.body.dataset.printed = ({_WORDS})(document.querySelector(".sheet"))
  }}
}}"""


@pytest.fixture
def open_form(window, site, address):
    store_agency(site)
    store_shop(site, *RANGE)

    def open_page(*, has_scripts=True):
        page = window(java_script_enabled=has_scripts)
        sign_in(page, address)
        page.goto(address + FORM)
        return page

    return open_page


def on_paper(page):
    page.emulate_media(media="print")
    words = " ".join(page.locator("body").inner_text().split())
    assert page.locator(":is(button, input, select, summary):visible").count() == 0
    page.emulate_media(media="screen")
    return words


def edit(page):
    page.get_by_text("Choose and pin offers").click()
    page.get_by_label("Offers of").select_option(SHOP)
    page.get_by_label("With the words").fill("sofas")
    page.keyboard.press("Enter")
    page.get_by_label("Pin Sofas From £139").check()
    page.get_by_role("checkbox", name=GONE, exact=True).uncheck()
    page.get_by_label(f"Name for {RIVAL}").fill("Oak & Sons")
    rows = page.locator(".changes")
    rows.get_by_label("January Sale").uncheck()
    rows.locator("summary", has_text="further change").click()
    row = rows.locator("li", has_text="Wide Feet")
    key = row.get_by_role("checkbox").get_attribute("value")
    row.get_by_text("Reword").click()
    row.get_by_label("Your words").fill("They now court <wide> feet.")
    page.get_by_label("Open with").select_option(key)
    page.get_by_label("Comment").fill("Hold prices")


@pytest.mark.soak
@pytest.mark.parametrize("has_scripts", [True, False], ids=["scripts", "no scripts"])
def test_the_form_the_paper_and_the_link_say_the_same(open_form, window, has_scripts):
    page, client = open_form(has_scripts=has_scripts), window()
    edit(page)

    if has_scripts:
        page.evaluate(_NOTE_PRINTING)
        page.get_by_role("button", name="Save as PDF").click()
        printed = page.locator("[data-printed]").get_attribute("data-printed")
        paper = on_paper(page)
        assert violations(page) == []
    else:
        assert on_paper(page).startswith("The form has changed")
        page.get_by_role("button", name="Save as PDF").click()
        expect(page.get_by_text("Print this page")).to_be_visible()
        printed, paper = page.locator(".sheet").text_content(), on_paper(page)
        page.get_by_text("Back to the form").click()
    page.get_by_role("button", name="Create secret link").click()
    client.goto(page.locator(".hist p a").get_attribute("href"))

    for one in (page, client):
        assert one.locator(".sheet").evaluate(_WORDS).split() == printed.split()
        assert on_paper(one) == paper
    expect(client.locator(".lead")).to_have_text("They now court <wide> feet.")
    expect(client.locator("#offers")).to_contain_text("Sofas From £139")
    assert [one for one in ("Oak & Sons", "Hold prices", GONE, "January Sale") if one in paper] == [
        *("Oak & Sons", "Hold prices")
    ]


def test_a_row_is_reworded_in_its_place_although_it_moves_or_gets_too_long(open_form):
    page = open_form()
    page.locator(".changes summary", has_text="further change").click()
    row = page.locator(".changes li", has_text="Wide Feet")
    row.get_by_text("Reword").click()
    page.keyboard.press("Control+a")

    page.keyboard.insert_text("They court")
    expect(page.locator(".changes > ul > li > p", has_text="They court")).to_be_visible()
    page.keyboard.insert_text("x" * MAX_WORDING)
    expect(page.get_by_role("alert")).to_be_in_viewport()
    page.keyboard.insert_text("y")

    expect(row.get_by_label("Your words")).to_have_value(f"They court{'x' * MAX_WORDING}y")
    expect(page.get_by_role("alert")).to_contain_text(f"{MAX_WORDING + 11} characters")
    assert on_paper(page) == ""


def test_a_link_that_is_asked_for_while_typing_has_no_row_that_was_not_read(open_form, site):
    page = open_form()
    site.run("UPDATE events SET is_withdrawn = true WHERE move ->> 'kind' = 'price_cut'")
    page.evaluate("""() => {
      const comment = document.getElementById("comment")
      comment.value = "Hold prices"
      comment.dispatchEvent(new Event("input", {bubbles: true}))
      document.getElementById("share").click()
    }""")

    expect(page.get_by_role("alert")).to_contain_text("The report has changed meanwhile")
    page.get_by_role("button", name="Create secret link").click()
    page.locator(".hist p a").click()
    expect(page.locator(".view")).to_contain_text("Hold prices")


@pytest.mark.soak
def test_a_slow_or_failed_update_and_a_large_logo_lose_nothing(open_form):
    page, held = open_form(), []
    page.route(f"**{FORM}", lambda route: held.append(route), times=1)  # noqa: PLW0108
    with page.expect_request(f"**{FORM}"):
        page.get_by_label("Sender").fill("North")
    page.get_by_label("Sender").fill("Northlight")
    page.get_by_role("checkbox", name=GONE, exact=True).uncheck()
    assert on_paper(page).startswith("The form has changed")
    held[0].continue_()
    expect(page.locator(".sender")).to_have_text("Northlight")
    expect(page.locator(".sheet")).not_to_contain_text(GONE)

    page.get_by_text("Add your logo").click()
    file = {"name": "a.png", "mimeType": "image/png", "buffer": bytes(MAX_LOGO_BYTES + 1)}
    page.locator("[name=logo]").set_input_files(file)
    expect(page.get_by_text("That is too large.")).to_be_visible()

    page.route(f"**{FORM}", lambda route: route.abort(), times=1)
    page.get_by_label("Comment").fill("Hold prices")
    page.get_by_role("button", name="Show report").click()
    expect(page.locator(".view")).to_contain_text("Hold prices")

    page.get_by_label("Comment").fill("Cut prices")
    page.get_by_role("button", name="Create secret link").click()
    page.locator(".hist p a").click()
    expect(page.locator(".view")).to_contain_text("Cut prices")
