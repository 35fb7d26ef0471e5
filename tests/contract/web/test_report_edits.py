"""An author renames, pins, chooses the lead and rewords: what lasts, and what a link keeps."""

import pytest
from bs4 import BeautifulSoup

from ppcfetch.ad_copy.postgres.rules_upgrade import queue_outdated
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.operations.hidden_names import hide_name
from ppcfetch.reports.edits import MAX_NAME, MAX_PINS, MAX_WORDING
from tests.contract.web.test_competitor_report import FORM, OAK, link_of, press, row_key
from tests.contract.web.test_current_offers import SHOP, row_of, store_shop
from tests.contract.web.test_offers import GONE, RIVAL, store_agency, texts, texts_in
from tests.contract.web.test_report_logo import picture, upload
from tests.support.site import BOB
from tests.support.stored_once import store_once
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

NAME, WORDS = f"name:{RIVAL}", "Socks got <b>cheaper</b> {now}."
THINGS = "Rugs Lamps Vases Mugs Clocks Stools Desks Beds Chairs Tables Shelves Mirrors Sofas"
RANGE = [(f"{one} From £{10 * n + 19}", 90, 0) for n, one in enumerate(THINGS.split())]


@pytest.fixture
def ada(site):
    store_once(site, store_agency)
    return site.signed_in()


def select(response, selector):
    return BeautifulSoup(response.text, "lxml").select(selector)


def edits(page, words=WORDS):
    key = row_key(page, "Wool Socks")
    return {NAME: "Oak & <Sons>", f"words:{key}": words, "lead": key}


def pin(browser, words):
    found = press(browser, browser.get(FORM), "Find offers", find_in=SHOP, find=words)
    [box] = select(found, "#offer-search [name=pinned]")
    return press(browser, found, "Show report", pinned=box["value"])


def first_price(browser, address):
    return row_of(browser, address).select_one("td bdi").text


def judge_by_new_rules(site):
    site.run("UPDATE phrase_rules SET rules = 0")
    queue_outdated(site.engine)
    judge_now(site.engine)


@pytest.mark.quick
def test_a_link_keeps_its_edits_and_the_evidence_stays_beneath(site, ada):
    client, plain = site.visitor(), link_of(ada)
    before = texts(client, plain, ".report")
    link = link_of(ada, **edits(ada.get(FORM)))
    assert texts(ada, FORM, ".report") == texts(client, link, ".report")

    press(ada, ada.get(FORM), "Show report", **edits(ada.get(FORM), "") | {NAME: "Other"})

    assert texts(client, link, ".lead") == [WORDS]
    [row] = [one for one in texts(client, link, ".changes li") if one.startswith(WORDS)]
    assert "£27" in row
    assert "Wool Socks: 3 for £21" in row
    assert "oak" not in texts(client, link, ".report")[0].replace(RIVAL, "")
    assert "Oak & <Sons>" in texts(client, link, ".current th")
    assert texts(client, plain, ".report") == before


@pytest.mark.soak
def test_any_row_can_lead_and_is_then_listed(site, ada):
    link = link_of(ada, lead=row_key(ada.get(FORM), "Wide Feet"))

    assert "Wide Feet" in texts(site.visitor(), link, ".lead")[0]
    assert "Wide Feet" in " ".join(texts(site.visitor(), link, ".changes > ul"))


def test_only_editors_change_what_lasts_and_an_open_form_undoes_nothing(site, ada):
    site.run("UPDATE lists SET shared = true")
    bob, left_open = site.signed_in(BOB), ada.get(FORM)

    link = link_of(bob, **{NAME: "By a reader", "pinned": f"{RIVAL}/running1"})
    assert "By a reader" in site.visitor().get(link).text
    assert site.run("SELECT FROM report_presets") == []

    site.run("UPDATE users SET colleague = true")
    site.run("UPDATE lists SET for_team = true")
    press(bob, bob.get(FORM), "Show report", **{NAME: "By a colleague"})
    press(ada, press(ada, left_open, "Show report"), "Last month")
    assert "By a colleague" in texts(ada, FORM, ".timelines h3 bdi")

    press(ada, ada.get(FORM), "Show report", **{NAME: ""})
    assert "oak" in texts(bob, FORM, ".timelines h3 bdi")


@pytest.mark.ci_cases("mistake1-mended1")
@pytest.mark.parametrize(
    ("mistake", "mended"),
    [({"title": "x" * 101}, {"title": ""}), ({"rival": "no.example"}, {"rival": RIVAL})],
)
def test_nothing_typed_is_lost_by_an_error_or_an_upload(site, ada, mistake, mended):
    page = ada.get(FORM)
    refused = press(ada, page, "Save as PDF", without={GONE}, **edits(page), **mistake)
    assert (refused.status_code, select(refused, ".report")) == (400, [])

    link = link_of(ada, upload(ada, picture(), refused, **mended))

    assert texts(site.visitor(), link, ".lead, .moves h3 bdi") == [WORDS, "Oak & <Sons>"]


def test_edits_wait_while_their_rival_is_unticked_and_reach_no_link(site, ada):
    page = press(ada, ada.get(FORM), "Show report", without={RIVAL}, **edits(ada.get(FORM)))

    assert "Sons" not in site.visitor().get(link_of(ada, page)).text
    assert WORDS in select(press(ada, page, "Show report", rival=RIVAL), ".lead")[0].text


def test_two_editors_together_cannot_pin_too_much(site, ada):
    page, pins = ada.get(FORM), [f"{RIVAL}/running{900 + n}" for n in range(MAX_PINS)]
    site.run("INSERT INTO report_presets VALUES (5, :rival, '', :pins)", rival=RIVAL, pins=pins)

    assert "colleague’s new pins" in press(ada, page, "Show report", pinned=pins[0] + "0").text
    assert len(select(ada.get(FORM), "[name=pinned][checked]")) == MAX_PINS


def test_an_ad_and_the_charts_can_be_left_out(site, ada):
    page, (_first, *others) = ada.get(FORM), texts(ada, FORM, ".moves .headline")
    figures, first_ad, *_rest = (
        one["value"] for one in select(page, ":is(.choose, .ad) [checked]")
    )

    link = link_of(ada, without={figures, first_ad})

    assert texts(site.visitor(), link, ".moves .headline, .levels, .tally") == others != []


@pytest.mark.soak
def test_typed_words_have_limits(ada):
    page = ada.get(FORM)
    row = f"words:{row_key(page, 'Wool Socks')}"
    for field, most in ((NAME, MAX_NAME), (row, MAX_WORDING), ("find", MAX_NAME)):
        assert press(ada, page, "Show report", **{field: "x" * most}).status_code == 200
        refused = press(ada, page, "Show report", **{field: "x" * (most + 1)}).text
        assert f"{most + 1} characters, but at most {most} fit" in refused
        assert "x" * (most + 1) in refused
    pins = [f"{RIVAL}/running{topic}" for topic in range(MAX_PINS + 1)]
    assert "Pin at most 6" in ada.get(FORM, query_string={"pinned": pins}).text


def test_a_reworded_row_loses_a_hidden_name_and_goes_with_its_evidence(site, ada):
    typed = edits(ada.get(FORM), "OAK Ltd sells for less.") | {NAME: "Oak Ltd"}
    link, client = link_of(ada, **typed), site.visitor()

    hide_name(site.engine, OAK, OperatorAction("root", AuditAction.HIDE_NAME), hidden=True)
    for browser, address in ((client, link), (ada, FORM)):
        assert texts(browser, address, ".lead") == ["[…] sells for less."]
        assert "oak ltd" not in browser.get(address).text.lower()

    site.run("UPDATE events SET is_withdrawn = true WHERE move ->> 'kind' = 'price_cut'")
    assert "sells for less" not in client.get(link).text


@pytest.mark.soak
def test_any_offer_can_be_found_and_its_pin_follows_a_new_price(site, ada):
    store_shop(site, *RANGE[:-1], ("Sofas From £139", 90, 2))
    earlier = link_of(ada)
    assert "1 more. Type" in press(ada, ada.get(FORM), "Find offers", find_in=SHOP).text
    assert "No running offer" in ada.get(f"{FORM}?find_in={SHOP}&find=%25").text

    link = link_of(ada, pin(ada, "139 SOFA"))

    assert first_price(site.visitor(), link) == "Sofas From £139"
    assert first_price(site.visitor(), earlier) != "Sofas From £139"
    site.run(
        "UPDATE ads SET last_shown = now() - interval '11 days' WHERE creative_id LIKE '%7012'"
    )
    store_shop(site, *RANGE[:-1], ("Sofas From £139", 90, 11), ("Sofas From £125", 10, 0))
    assert first_price(ada, FORM) == "Sofas From £125"
    [box] = select(ada.get(FORM), "[name=pinned][checked]")
    press(ada, ada.get(FORM), "Show report", without={box["value"]})
    assert not select(ada.get(FORM), "[name=pinned][checked]")
    assert first_price(site.visitor(), link) == "Sofas From £139"


def test_edits_and_unticked_rows_outlast_new_rules(site, ada):
    store_shop(site, *RANGE)
    page, client = pin(ada, "sofas"), site.visitor()
    link = link_of(ada, page, without={row_key(page, "January Sale")}, **edits(page))
    [(topics,)] = site.run("SELECT array_agg(topic) FROM offer_runs")

    judge_by_new_rules(site)

    assert site.run("SELECT FROM offer_runs WHERE topic <> ALL(:old)", old=topics)
    assert texts(client, link, ".lead") == [WORDS]
    assert first_price(client, link) == "Sofas From £139"
    assert "January Sale" not in client.get(link).text


def test_unticked_rows_stay_out_when_they_move_up_or_change_their_kind(site, ada):
    page, client, further = ada.get(FORM), site.visitor(), f"{RIVAL}/further"
    assert "Wide Feet" in select(page, ".changes > details")[0].text
    link = link_of(ada, page, without={further, row_key(page, "Wool Socks")})
    assert "Wide Feet" not in texts(ada, FORM, ".report")[0]
    again = press(ada, ada.get(FORM), "Show report", ticked=further)
    assert "Wide Feet" in " ".join(texts_in(again, ".changes"))

    site.run("UPDATE events SET kind = 'wording_new' WHERE move ->> 'kind' = 'price_cut'")
    assert "Wool Socks" not in client.get(link).text
    site.run("UPDATE events SET is_withdrawn = true WHERE is_offer")
    assert "Wide Feet" not in client.get(link).text
