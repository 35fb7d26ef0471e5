"""Nothing that an author types into a report's form is lost in silence."""

from datetime import UTC, datetime
from random import Random

import pytest
from playwright.sync_api import expect

from ppcfetch.reports.period import DAY, ReportPeriod
from tests.browser.accessibility import violations
from tests.browser.test_site_in_a_browser import sign_in
from tests.contract.web.test_competitor_report import FORM
from tests.contract.web.test_offers import store_agency
from tests.contract.web.test_report_drafts import STORED
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

_LEAVE_TAB = "document.dispatchEvent(new Event('visibilitychange'))"
"""Saves without the pause after typing. A headless browser hides no tab."""
_COMMENTS = "SELECT first_day || '/' || last_day, draft ->> 'comment' FROM report_drafts"
HEBREW = "לשמור על המחיר."


@pytest.fixture
def open_form(window, site, address):
    store_agency(site)

    def open_page(**options):
        page = window(**options)
        sign_in(page, address)
        page.goto(address + FORM)
        return page

    return open_page


def comment(page):
    return page.locator("#comment")


def expect_status(page, words):
    expect(page.locator("#saving > :visible")).to_contain_text(words)


def save(page):
    page.evaluate(_LEAVE_TAB)
    expect_status(page, "Saved")


def press(page, name):
    with page.expect_navigation():
        page.get_by_role("button", name=name, exact=True).click()


def sign_in_beside(page, address):
    other = page.context.new_page()
    sign_in(other, address)
    other.close()


def expect_question_on_leaving(page):
    with page.expect_event("dialog") as asked:
        page.evaluate("setTimeout(() => location.reload())")
    assert asked.value.type == "beforeunload"
    asked.value.dismiss()


class Author:
    """Somebody with two tabs, and what must be saved of all that they have typed."""

    def __init__(self, page, site, address):
        self.tabs, self.site, self.address = [page], site, address
        self.periods = {}
        """The period of each word that was typed into a comment."""
        self.latest = {}
        """The word that was typed last, by period."""

    @property
    def page(self):
        return self.tabs[0]

    def type(self):
        self._add_word()
        save(self.page)

    def type_and_reload(self):
        word = self._add_word()
        self.page.once("dialog", self._accept)
        self.page.reload()
        wait_until(lambda: word in str(self.site.run(_COMMENTS)), describe="it is saved on leaving")

    def type_and_change_period(self):
        self._add_word()
        self._press_other_period()

    def type_as_sender(self):
        self.page.get_by_label("Sender").press_sequentially("a")
        save(self.page)

    def type_while_signed_out(self):
        self.site.run("DELETE FROM sessions")
        word = self._add_word()
        self.page.evaluate(_LEAVE_TAB)
        expect_status(self.page, "signed out")
        sign_in_beside(self.page, self.address)
        save(self.page)
        assert word in comment(self.page).input_value()

    def change_period(self):
        self._store_nothing(self._press_other_period)

    def reload(self):
        self._store_nothing(self.page.reload)

    def go_back(self):
        self._store_nothing(self.page.go_back)
        if FORM not in self.page.url:
            self.page.goto(self.address + FORM)

    def change_tab(self):
        if len(self.tabs) == 1:
            self.tabs.append(self.page.context.new_page())
            self._store_nothing(lambda: self.tabs[1].goto(self.address + FORM))
        self.tabs.reverse()

    def check(self):
        """The last word of a period is in its draft. Others are there too, or were replaced."""
        drafts = dict(self.site.run(_COMMENTS))
        replaced = str(self.site.run("SELECT replaced FROM report_choices"))
        for word, period in self.periods.items():
            found = {days for days, text in drafts.items() if word in text}
            assert found <= {period}, f"{word} is in another period"
            assert found or (word in replaced and word != self.latest[period]), f"{word} is lost"

    def _add_word(self):
        word, period = f"w{len(self.periods):02}", self._period()
        self.periods[word], self.latest[period] = period, word
        comment(self.page).press("Control+End")
        self.page.keyboard.insert_text(f" {word}")
        return word

    def _period(self):
        return "/".join(self.page.locator(one).input_value() for one in ("#from", "#to"))

    def _press_other_period(self):
        is_recent = self._period().endswith(str(datetime.now(UTC).date()))
        name = "Last month" if is_recent else "Last 30 days"
        self.page.get_by_role("button", name=name).click()
        expect(self.page.get_by_role("button", name=name)).to_have_attribute("aria-current", "true")
        self.page.wait_for_load_state()
        saved = dict(self.site.run(_COMMENTS)).get(self._period(), "")
        assert comment(self.page).input_value() == saved

    def _store_nothing(self, action):
        before = self.site.run(STORED)
        action()
        self.page.evaluate(_LEAVE_TAB)
        if FORM in self.page.url:
            expect_status(self.page, "Saved")
        assert self.site.run(STORED) == before

    @staticmethod
    def _accept(dialog):
        dialog.accept()


STEPS = (
    *[Author.type, Author.change_tab] * 3,
    *[Author.go_back, Author.change_period, Author.type_as_sender] * 2,
    *(Author.reload, Author.type_and_reload, Author.type_and_change_period),
    Author.type_while_signed_out,
)


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(3))
def test_no_order_of_steps_loses_a_text(open_form, site, address, seed):
    author = Author(open_form(), site, address)

    for step in (Author.type, *Random(seed).sample(STEPS, len(STEPS))):
        step(author)
        author.check()

    author.page.goto(address + FORM)
    shown = "".join(author.page.locator("#replaced textarea").all_text_contents())
    saved = str(site.run(_COMMENTS))
    assert [word for word in author.periods if word not in saved + shown] == []


def test_long_typing_is_saved_and_leaving_with_unsaved_text_asks(open_form, site):
    page = open_form()
    comment(page).focus()

    wait_until(
        lambda: page.keyboard.type("a ", delay=100) or site.run(_COMMENTS),
        describe="the text is saved without a pause",
    )
    page.route(f"**{FORM}", lambda route: route.abort())
    page.keyboard.type("end")
    typed = comment(page).input_value()
    expect_status(page, "cannot be reached")
    expect_question_on_leaving(page)
    page.unroute(f"**{FORM}")
    save(page)

    assert [text for _days, text in site.run(_COMMENTS)] == [typed]
    assert typed == "a " * typed.count("a") + "end"


@pytest.mark.soak
def test_typing_during_an_update_replaces_another_tabs_text_in_the_open(open_form, address):
    page, held = open_form(), []
    other = page.context.new_page()
    other.goto(address + FORM)
    comment(other).fill("From the other tab")
    save(other)

    page.route(f"**{FORM}", lambda route: held.append(route), times=1)  # noqa: PLW0108
    with page.expect_request(f"**{FORM}"):
        page.get_by_label("Sender").fill("North")
    comment(page).fill("From this tab")
    held[0].continue_()

    expect(page.locator("#replaced textarea")).to_have_value("From the other tab")
    expect(comment(page)).to_have_value("From this tab")
    assert violations(page) == []


def test_typed_dates_show_their_draft_and_outlast_a_reload(open_form, site):
    page, recent = open_form(), ReportPeriod.until(datetime.now(UTC).date())
    comment(page).fill("Recent")
    page.get_by_label("From", exact=True).fill(str(recent.last - 6 * DAY))
    expect(comment(page)).to_have_value("")
    comment(page).fill("One week")
    save(page)

    page.reload()

    expect(comment(page)).to_have_value("One week")
    assert dict(site.run(_COMMENTS))[f"{recent.first}/{recent.last}"] == "Recent"


@pytest.mark.soak
def test_without_scripts_text_survives_signing_in_and_back_undoes_nothing(open_form, site, address):
    page = open_form(java_script_enabled=False)
    comment(page).fill("First")
    site.run("DELETE FROM sessions")
    press(page, "Show report")
    expect(page.get_by_label("Comment")).to_have_value("First")
    sign_in_beside(page, address)
    press(page, "Continue")
    press(page, "Send again")
    expect(page.locator(".view")).to_contain_text("First")

    page.goto(f"{address}{FORM}?again")
    comment(page).fill("Second")
    press(page, "Show report")
    comment(page).fill("Third")
    press(page, "Last month")
    page.evaluate("history.go(-2)")
    page.wait_for_url("**?again")
    press(page, "Show report")

    expect(page.locator(".view")).to_contain_text("Third")


def test_a_phone_shows_beside_the_comment_that_it_is_not_saved(open_form, site):
    page = open_form()
    page.set_viewport_size({"width": 390, "height": 700})
    site.run("DELETE FROM sessions")

    comment(page).fill("First")

    expect(page.get_by_text("Not saved: you are signed out.")).to_be_in_viewport()
    expect(page.locator(".behind")).to_be_hidden()


@pytest.mark.soak
def test_each_line_of_a_comment_has_its_own_direction(open_form, window):
    page, client = open_form(), window()
    lines = ["Dear Dana,", "", HEBREW, f"Ashby {HEBREW}", "<b>1\u00a0299\u00a0€</b>"]
    comment(page).fill("\n".join(lines))
    press(page, "Create secret link")

    client.goto(page.locator(".hist p a").get_attribute("href"))

    assert client.locator(".view p").text_content() == "\n".join(lines)
    shown = client.locator(".view p > *").evaluate_all(
        "all => all.map(one => [getComputedStyle(one).direction, one.offsetHeight])"
    )
    assert [direction for direction, _height in shown] == ["ltr", "ltr", "rtl", "rtl", "ltr"]
    assert len({height for _direction, height in shown}) == 1
