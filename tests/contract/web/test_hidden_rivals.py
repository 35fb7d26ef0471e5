"""A client sees nothing of a rival that the report's author has unticked."""

import re
from datetime import timedelta

import pytest
from bs4 import BeautifulSoup

from ppcfetch.events.activity import count_queued
from tests.contract.pages_rig import ad, fetched
from tests.contract.web import test_mentions as mentions
from tests.contract.web.test_competitor_report import (
    FORM,
    OAK,
    STRANGER,
    link_of,
    press,
    store_month,
)
from tests.contract.web.test_offers import CLIENT, GONE, RIVAL, ago, texts, texts_in
from tests.support.links import statements_in, store_as_earlier
from tests.support.routes import store_list
from tests.support.site import BOB, send
from tests.support.stored_once import store_once
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

OAKS = {"advertiser_id": OAK, "advertiser_name": "oak Ltd"}
HIJACK = "Cheap Boots Here"
TRACES = re.compile(rf"\boak\b|{OAK}|{HIJACK}|Wool Socks|Better Than", re.IGNORECASE)
ASH = "ash.example"


def store_hijack(site):
    """Store a rival whose advertiser also pays for an ad to the client's site."""
    store_month(site)
    hijack = ad(901, first_shown=ago(3), last_shown=ago(0), **OAKS)
    fetched(site.engine, hijack, domain=CLIENT)
    site.say(hijack, domain=CLIENT, headline=HIJACK)


@pytest.fixture
def ada(site):
    store_once(site, store_hijack)
    return site.signed_in()


def traces_in_every_form(site, ada, page, **changes):
    """Return the traces of Oak in the preview, the PDF and the link that a page's form makes."""
    preview = press(ada, page, "Show report", **changes).text
    printed = press(ada, page, "Save as PDF", **changes).text
    linked = site.visitor().get(link_of(ada, page, **changes)).text
    return [TRACES.findall(one) for one in (" ".join(statements_in(preview)), printed, linked)]


def box_of(page, words):
    labels = BeautifulSoup(page.text, "lxml").select("fieldset.choose label")
    [box] = [label.input for label in labels if words in label.text]
    return box


def remove_rival(browser):
    send(browser, "/lists/5/remove", "/account", domains=RIVAL, accept_losses="yes")


def ticked_rivals(browser):
    boxes = BeautifulSoup(browser.get(FORM).text, "lxml").select("[name=rival][checked]")
    return [box["value"] for box in boxes]


@pytest.mark.quick
def test_an_unticked_rival_is_no_user_of_the_brand_either(site, ada):
    form = ada.get(FORM)
    assert "oak Ltd" in texts_in(form, "#brand")[0]

    assert traces_in_every_form(site, ada, form, without=[RIVAL]) == [[], [], []]
    assert traces_in_every_form(site, ada, ada.get(FORM)) == [[], [], []]
    assert "Voucher Fox" in texts(ada, FORM, "#brand")[0]


def test_its_advertiser_returns_with_a_tick_of_its_own_or_with_the_rival(site, ada):
    hidden = press(ada, ada.get(FORM), "Show report", without=[RIVAL])
    box = box_of(hidden, "oak Ltd")

    link = link_of(ada, hidden, **{box["name"]: box["value"]})

    assert "oak Ltd" in texts(site.visitor(), link, "#brand")[0]
    assert "oak Ltd" in texts(ada, FORM, "#brand")[0]
    assert "Wool Socks" not in site.visitor().get(link).text
    assert traces_in_every_form(site, ada, ada.get(FORM), without=[box["value"]]) == [[], [], []]


def test_ticking_the_rival_again_restores_its_finding(ada):
    hidden = press(ada, ada.get(FORM), "Show report", without=[RIVAL])

    assert "oak Ltd" in texts_in(press(ada, hidden, "Show report", rival=RIVAL), "#brand")[0]


def test_a_tick_from_before_the_rival_was_unticked_does_not_count(site, ada):
    site.run("DELETE FROM verdicts")
    box = box_of(ada.get(FORM), "oak Ltd")
    ticked = press(ada, ada.get(FORM), "Show report", confirmed=box["value"])
    assert "oak Ltd" in texts_in(ticked, "#brand")[0]

    assert traces_in_every_form(site, ada, ticked, without=[RIVAL]) == [[], [], []]


@pytest.mark.parametrize(
    "change",
    [
        "UPDATE advertisers SET name = 'Oak Outlet' WHERE advertiser_id = :stranger",
        "UPDATE ad_content SET headline = 'Fir or Oak?' WHERE advertiser_id = :stranger",
    ],
)
def test_a_finding_that_only_spells_its_name_is_left_out(site, ada, change):
    site.run(change, stranger=STRANGER)

    assert traces_in_every_form(site, ada, ada.get(FORM), without=[RIVAL]) == [[], [], []]


def test_somebody_else_at_both_sites_stays(site, ada):
    coupon = ad(902, advertiser_id=STRANGER, advertiser_name="Voucher Fox", last_shown=ago(0))
    fetched(site.engine, coupon, domain=RIVAL)
    site.run(
        "INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)"
        " VALUES (:rival, :stranger, 'other', 7)",
        rival=RIVAL,
        stranger=STRANGER,
    )

    assert "Voucher Fox" in site.visitor().get(link_of(ada, without=[RIVAL])).text


def test_its_saved_ad_to_the_clients_site_needs_a_new_tick(site, ada):
    send(ada, f"/ads/{OAK}/{ad(901).creative_id}/save", "/account", list="5", note="Oak again")
    form = ada.get(FORM)
    assert HIJACK in texts_in(form, "#examples")[0]

    assert traces_in_every_form(site, ada, form, without=[RIVAL]) == [[], [], []]
    box = box_of(ada.get(FORM), HIJACK)
    link = link_of(ada, confirmed=box["value"])
    assert HIJACK in texts(site.visitor(), link, "#examples")[0]
    assert traces_in_every_form(site, ada, ada.get(FORM), without=[box["value"]]) == [[], [], []]


@pytest.mark.parametrize("verdict", ["partner", "other"])
def test_its_advertiser_is_not_named_under_another_rival(site, ada, verdict):
    own = {"advertiser_id": f"AR{5:020}", "advertiser_name": "Ash Ltd"}
    steady = [ad(n, first_shown=ago(300), last_shown=ago(0), **own) for n in range(500, 506)]
    launch = [ad(n, first_shown=ago(12), last_shown=ago(0), **OAKS) for n in range(510, 522)]
    fetched(site.engine, *steady, *launch, domain=ASH)
    for one in launch:
        site.say(one, domain=ASH, headline="Tents: 30% Off")
    judge_now(site.engine)
    count_queued(site.engine, timedelta(minutes=1))
    site.run("INSERT INTO list_domains VALUES (5, :ash, now(), true)", ash=ASH)
    site.run(
        "INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)"
        " VALUES (:ash, :oak, :verdict, 7)",
        ash=ASH,
        oak=OAK,
        verdict=verdict,
    )
    form = ada.get(FORM)
    assert "oak Ltd" in texts_in(form, f'.moves[data-rests-on="{ASH}"]')[0]

    sent = link_of(ada, form)
    links = [link_of(ada, form, without=[RIVAL])]
    remove_rival(ada)
    links.append(link_of(ada))

    for link in links:
        [report] = texts(site.visitor(), link, "article")
        assert (TRACES.findall(report), "30% Off" in report) == ([], verdict == "partner")
    [report] = texts(site.visitor(), sent, "article")
    assert (TRACES.findall(report), "[…]" in report) == ([], True)


@pytest.mark.parametrize("is_legacy", [False, True])
def test_a_sent_link_loses_the_advertiser_of_a_rival_that_leaves_the_list(site, ada, is_legacy):
    send(ada, f"/ads/{OAK}/{ad(901).creative_id}/save", "/account", list="5", note="Oak again")
    link = link_of(ada)
    if is_legacy:
        store_as_earlier(site, "with_changes = true")
    assert HIJACK in texts(site.visitor(), link, "#examples")[0]

    remove_rival(ada)
    send(ada, "/lists/5/add", "/account", rivals=RIVAL)

    page = site.visitor().get(link).text
    assert (TRACES.findall(page), "Voucher Fox" in page) == ([], True)


def test_a_sent_link_keeps_its_authors_texts_when_a_rival_leaves_the_list(site, ada):
    own = {"sender": "oak Ltd", "title": "News from oak Ltd", "comment": "Ask oak Ltd.\nThanks"}
    link = link_of(ada, **own)

    remove_rival(ada)

    shown = texts(site.visitor(), link, ".sender, h1, .remark")
    assert shown == ["oak Ltd", "News from oak Ltd", "Ask oak Ltd. Thanks"]


def test_a_sent_link_keeps_a_rival_whose_second_site_leaves_the_list(site, ada):
    site.run("UPDATE advertisers SET name = 'oak' WHERE advertiser_id = :oak", oak=OAK)
    fetched(site.engine, ad(903, advertiser_id=OAK, advertiser_name="oak"), domain=ASH)
    site.run("INSERT INTO list_domains VALUES (5, :ash, now(), true)", ash=ASH)
    link, chapter = link_of(ada), ".moves"
    [before] = [words for words in texts(site.visitor(), link, chapter) if "Wool Socks" in words]

    send(ada, "/lists/5/remove", "/account", domains=ASH, accept_losses="yes")

    assert "oak" in before
    assert before in texts(site.visitor(), link, chapter)


def test_closing_a_list_does_not_bring_back_an_account_that_a_colleague_has_cleared(site, ada):
    site.run("UPDATE users SET colleague = NOT operator")
    send(ada, "/lists/5/team", "/account", team="yes")
    link = link_of(ada)
    assert "Voucher Fox" in site.visitor().get(link).text
    send(site.signed_in(BOB), "/decisions", "/account", only=f"own payer/{CLIENT}/{STRANGER}")

    send(ada, "/lists/5/team", "/account", team="no", accept_losses="yes")

    assert "Voucher Fox" not in site.visitor().get(link).text


@pytest.mark.parametrize("is_unticked", [False, True])
def test_a_rival_stays_hidden_after_it_has_left_the_list(site, ada, is_unticked):
    link_of(ada, without=[RIVAL] if is_unticked else [])

    remove_rival(ada)

    assert traces_in_every_form(site, ada, ada.get(FORM)) == [[], [], []]
    box = box_of(ada.get(FORM), "oak Ltd")
    assert "oak Ltd" in site.visitor().get(link_of(ada, confirmed=box["value"])).text


@pytest.mark.parametrize("is_legacy", [False, True])
def test_a_sent_link_stays_as_it_is(site, ada, is_legacy):
    link = link_of(ada)
    if is_legacy:
        store_as_earlier(site, f"rivals = '{{{GONE}}}'")
    sent = site.visitor().get(link).text

    press(ada, ada.get(FORM), "Show report", without=[RIVAL])
    send(ada, "/lists/5/roles", "/account", domains=RIVAL, role="client")

    assert "oak Ltd" in sent
    assert site.visitor().get(link).text == sent


@pytest.mark.parametrize("is_added_again", [False, True])
def test_a_rival_that_becomes_a_client_is_unticked(site, ada, is_added_again):
    link_of(ada)

    if is_added_again:
        send(ada, "/lists/5/remove", "/account", domains=RIVAL, accept_losses="yes")
        send(ada, "/lists/5/add", "/account", domains=RIVAL)
    else:
        send(ada, "/lists/5/roles", "/account", domains=RIVAL, role="client")

    assert site.run("SELECT is_rival FROM list_domains WHERE domain = :d", d=RIVAL) == [(False,)]
    assert ticked_rivals(ada) == [GONE]
    assert traces_in_every_form(site, ada, ada.get(FORM)) == [[], [], []]


def test_a_client_that_was_ticked_on_purpose_stays_ticked(ada):
    send(ada, "/lists/5/roles", "/account", domains=RIVAL, role="client")
    press(ada, ada.get(FORM), "Show report", rival=RIVAL)

    send(ada, "/lists/5/roles", "/account", domains=RIVAL, role="client")

    assert RIVAL in ticked_rivals(ada)


def test_a_reader_of_a_shared_list_does_not_see_the_names_of_rivals(site, ada):
    press(ada, ada.get(FORM), "Show report", **{f"name:{RIVAL}": "The Copycats"})
    send(ada, "/lists/5/change", "/account", shared="yes")

    assert "The Copycats" in ada.get(FORM).text
    assert "The Copycats" not in site.signed_in(BOB).get(FORM).text


def test_an_ad_that_names_the_client_is_an_example_only_if_it_is_ticked(site):
    fetched(site.engine, *map(mentions.shown, range(3)), domain=mentions.RIVAL)
    store_list(site, mentions.CLIENT, mentions.RIVAL)
    site.run("UPDATE list_domains SET is_rival = domain = :rival", rival=mentions.RIVAL)
    mentions.say(site, 0)
    mentions.say(site, 1, "Solid Tables")
    count_queued(site.engine, timedelta(minutes=1))
    ada, client = site.signed_in(), site.visitor()
    key = BeautifulSoup(ada.get(FORM).text, "lxml").select_one("#mentions input")["value"]

    links = link_of(ada), link_of(ada, confirmed=key), link_of(ada, without=[key])

    pages = [client.get(link).text for link in links]
    assert [mentions.SAID in page for page in pages] == [False, True, False]
    assert all("Solid Tables" in page for page in pages)
