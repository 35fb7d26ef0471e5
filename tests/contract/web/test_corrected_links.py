"""A link loses a withdrawn claim and nothing else, and says at its top what no longer holds."""

import re

import pytest

from ppcfetch.days import archive_day, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import day_in_words
from ppcfetch.reports.claims import ReportedClaim
from ppcfetch.reports.corrections import correct_page
from ppcfetch.reports.stored_page import StoredPage
from ppcfetch.reports.withdrawals import InvalidatedParts
from tests.contract.pages_rig import fetched
from tests.contract.web.test_competitor_report import FORM, link_of, row_key
from tests.contract.web.test_mentions import sweep
from tests.contract.web.test_offers import texts
from tests.contract.web.test_report_edits import judge_by_new_rules
from tests.contract.web.test_running_ads import CLIENT, LAUNCHER, STOPPED, batch, store_rivals
from tests.contract.web.test_stored_links import LAUNCHERS_PAYER, hide, read
from tests.support.links import corrections_in
from tests.support.routes import store_list
from tests.support.site import ADA
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

_WITHDRAW = """
UPDATE events SET is_withdrawn = true, is_superseded = true FROM phrases
WHERE phrases.id = CAST(move ->> 'phrase_id' AS integer) AND text = :phrase
    AND (away_since IS NOT NULL) = :is_ending
RETURNING events.id
"""
_FIND_TWICE = """
INSERT INTO events (domain, kind, fetch_id, day, advertiser_id, ads, creative_ids, is_offer, move)
SELECT domain, kind, fetch_id, day, advertiser_id, ads, creative_ids, is_offer, move
FROM events WHERE move IS NOT NULL
"""
_PARTNER = """
INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)
VALUES (:domain, :payer, 'partner', :user)
"""
_PHRASES = """
SELECT events.id, text FROM events
JOIN phrases ON phrases.id = CAST(move ->> 'phrase_id' AS integer)
WHERE is_offer AND day > CAST(now() AS date) - 30
"""
_TRANSLATE = """
UPDATE report_pages SET texts = ARRAY(
    SELECT regexp_replace(regexp_replace(said, '^(; the .*|and)$', '、'), '^“(.*)”$', '「\\1」')
    FROM unnest(texts) AS said
)
"""
SALE, BEDS = "40% Off Sofas", "Beds From £199"
LAUNCH = (("Oak Furniture", 12, 400, 0), (SALE, 12, 10, 0), (BEDS, 6, 10, 0))


def store_rival(site, *campaigns):
    """Store a list whose rival has campaigns: a headline, its ads, and its first and last day."""
    ads = [
        (ad, headline)
        for place, (headline, count, *days) in enumerate(campaigns)
        for ad in batch(LAUNCHER, range(100 * place, 100 * place + count), *days)
    ]
    fetched(site.engine, *(ad for ad, _headline in ads), domain=LAUNCHER)
    for ad, headline in ads:
        site.say(ad, domain=LAUNCHER, headline=headline)
    judge_now(site.engine)
    store_list(site, CLIENT, LAUNCHER)
    site.run("UPDATE list_domains SET is_rival = domain <> :client", client=CLIENT)
    return site.signed_in()


def withdraw(site, phrase, *, is_ending=False):
    assert site.run(_WITHDRAW, phrase=phrase, is_ending=is_ending)


def corrections(site, link):
    return corrections_in(site.visitor().get(link).text)


def test_a_withdrawn_stop_is_corrected_as_far_as_each_link_has_told_it(site):
    store_rivals(site)
    ada, client = site.signed_in(), site.visitor()
    page = ada.get(FORM)
    whole = link_of(ada, page, comment="{0} <b>", **{f"name:{STOPPED}": "Elm <i>"})
    without_row = link_of(ada, without={row_key(page, "stopped")})
    without_both = link_of(ada, without={f"{CLIENT}/figures"})
    assert "none since" in client.get(whole).text

    ended, late = batch(STOPPED, range(28), 400, 18), batch(STOPPED, range(50, 78), 40)
    fetched(site.engine, *late, *ended, domain=STOPPED)
    judge_now(site.engine)

    [(withdrawn_at,)] = site.run("SELECT revised_at FROM revised_claims")
    day = day_in_words(archive_day(withdrawn_at), archive_today())
    too_low = "later, so its figures here are too low."
    assert texts(client, whole, "main > :first-child") == [
        f"Correction of {day}: Elm <i> had not stopped. Google listed more of its ads {too_low}"
    ]
    assert corrections(site, without_row) == [f"Google listed more ads of Elm <i> {too_low}"]
    assert corrections(site, without_both) == []
    assert not re.search("(?i)stop|none since|no running|down from", " ".join(read(site, whole)))
    assert {"{0} <b>", "25 video ads"} <= set(read(site, whole))
    assert "Your links (3) · 2 have a correction" in texts(ada, FORM, "summary")
    assert "Return" not in texts(ada, f"/domains/{STOPPED}", ".act text")

    site.services.lists.remove(5, ADA.id, [DomainName(STOPPED)])
    assert not re.search("Elm|Correction", client.get(whole).text)
    assert corrections_in(ada.get(FORM).text) == []


@pytest.mark.soak
@pytest.mark.parametrize("lasting", [0, 3], ids=["stop", "cutback"])
def test_sentences_that_tell_a_withdrawn_fall_in_figures_go(site, lasting):
    ada = store_rival(site, ("Sofas", 20, 400, 18), ("Beds", lasting, 400, 0))
    # The row is an earlier period's, so the figures lead.
    site.run("UPDATE events SET day = day - 60 WHERE act IS NOT NULL")
    link = link_of(ada)
    told = texts(site.visitor(), link, ".lead, .standing")
    assert ["down from" in words for words in told] == [True, True]

    site.run("UPDATE events SET is_withdrawn = true, day = day + 60 WHERE act IS NOT NULL")

    assert not re.search("none since|down from", " ".join(read(site, link)))
    assert ["too low" in words for words in corrections(site, link)] == [True]


def list_late(site, ended, count, *days):
    """Check the rival again, with its 20 ended ads and with further ones."""
    late = batch(LAUNCHER, range(500, 500 + count), *days)
    fetched(site.engine, *late, *batch(LAUNCHER, range(20), 400, ended), domain=LAUNCHER)
    judge_now(site.engine)


@pytest.mark.soak
@pytest.mark.parametrize(("ended", "last"), [(25, 23), (15, 2)], ids=["moved", "undecided"])
def test_a_link_keeps_a_stop_that_has_only_moved(site, ended, last):
    link = link_of(store_rival(site, ("Sofas", 20, 400, ended)))
    sent = site.visitor().get(link).text
    assert re.search("(?s)stopped advertising.*none since", sent)

    list_late(site, ended, 1, ended - 1, last)

    assert site.visitor().get(link).text == sent


def test_the_correction_of_a_stop_names_its_cutback_and_keeps_the_arrow(site):
    link = link_of(store_rival(site, ("Sofas", 20, 400, 25)))

    list_late(site, 25, 1, 24)

    [correction] = corrections(site, link)
    assert correction.startswith("oak had not stopped, but cut back. ")
    assert texts(site.visitor(), link, ".tally") == ["0 running ads, down from about 20"]


@pytest.mark.ci_cases("late")
@pytest.mark.parametrize(("began", "is_false"), [(9, True), (0, False)], ids=["late", "return"])
def test_none_since_is_corrected_although_no_stop_was_told(site, began, is_false):
    ada = store_rival(site, ("Sofas", 20, 400, 9))
    link = link_of(ada)

    list_late(site, 9, 20, began)

    too_low = "Google listed more ads of oak later, so its figures here are too low."
    assert corrections(site, link) == corrections_in(ada.get(FORM).text) == [too_low] * is_false
    assert ("none since" in " ".join(read(site, link))) is not is_false


@pytest.mark.ci_cases("False")
@pytest.mark.parametrize("is_translated", [False, True])
def test_each_claim_is_withdrawn_alone_whatever_the_words(site, is_translated):
    things = ("55” TVs", "Beds; Cots", "“Big” Rugs", "Lamps and “Shades")
    cuts = [
        (f"{words} From £{price}", 3, *days)
        for words in things
        for price, *days in ((80, 400, 26), (60, 25, 0))
    ]
    offers = ("40% Off 32” Screens", "Desks; Chairs From £199")
    link = link_of(store_rival(site, *cuts, *((words, 9, 10, 0) for words in offers)))
    if is_translated:
        site.run(_TRANSLATE)
    client, claims = site.visitor(), site.run(_PHRASES)
    sent = " ".join(texts(client, link, ".lead, .changes"))
    assert len(claims) == len(things) + len(offers)

    for key, false in claims:
        site.run("UPDATE events SET is_withdrawn = id = :id", id=key)

        now = " ".join(texts(client, link, ".lead, .changes"))
        assert false not in " ".join(read(site, link))
        for true in {"18 text ads", "£80", *(phrase for _key, phrase in claims)} - {false}:
            assert now.count(true) == sent.count(true) > 0, (false, true)
        assert not re.search("(in|:) *(,|;|and )", now)
        assert [false in words for words in corrections(site, link)] == [True]


@pytest.mark.soak
def test_a_move_keeps_its_payer_when_its_end_is_withdrawn(site):
    ada = store_rival(site, ("Oak Furniture", 3, 400, 0), (SALE, 2, 25, 18))
    site.run("UPDATE advertisers SET name = 'Kite Media'")
    site.run(_PARTNER, domain=LAUNCHER, payer=LAUNCHERS_PAYER, user=ADA.id)
    link = link_of(ada)

    withdraw(site, SALE, is_ending=True)

    lead, row = texts(site.visitor(), link, ".lead, .changes p")
    assert row.endswith(f"“{SALE}”, paid for by Kite Media")
    assert lead == f"{row}."


@pytest.mark.soak
def test_a_payers_name_that_ends_in_a_full_stop_gets_no_second(site):
    ada = store_rival(site, ("Oak Furniture", 3, 400, 0), (SALE, 2, 25, 0))
    site.run("UPDATE advertisers SET name = 'Kite Media, Inc.'")
    site.run(_PARTNER, domain=LAUNCHER, payer=LAUNCHERS_PAYER, user=ADA.id)

    (in_report,) = texts(site.visitor(), link_of(ada), ".lead")
    (in_list,) = texts(ada, "/lists/5", "#opening")

    assert in_report.endswith(", paid for by Kite Media, Inc.")
    assert in_list.endswith(", paid for by Kite Media, Inc.")


@pytest.mark.parametrize("look", ["trend down", "dim down", "dim"])
@pytest.mark.quick
def test_the_figures_that_0_9_0_has_stored_lose_their_stop_too(look):
    markup = f"""<body><li data-rests-on="{STOPPED}"><h3><bdi>Elm</bdi></h3>
      <p class="tally"><b>0</b> running ads<span class="vh">;</span>
      <span class="{look}">none since 10 December</span><span class="dim"> (provisional)</span></p>
    </li></body>"""
    stop = ReportedClaim(STOPPED, "ads_stopped", withdrawn_on=archive_today())

    page, [correction] = correct_page(
        StoredPage(markup, [""]), InvalidatedParts(claims={"event:1": stop})
    )

    assert page.read_body().text_content().split() == ["Elm", "0", "running", "ads"]
    assert "more ads of Elm" in correction.words


@pytest.mark.parametrize(("false", "true"), [(SALE, BEDS), (BEDS, SALE)], ids=["quoted", "folded"])
def test_a_launch_loses_only_its_withdrawn_offer(site, false, true):
    link, client = link_of(store_rival(site, *LAUNCH)), site.visitor()
    [lead], before = texts(client, link, ".lead"), " ".join(read(site, link))
    assert re.search(f"launched.*{SALE}", lead)

    withdraw(site, false)

    now = " ".join(read(site, link))
    assert texts(client, link, ".lead") == [lead.replace(f"; the new ads include “{false}”", "")]
    assert false not in now
    for words in (true, "launched", "Launch"):
        assert now.count(words) == before.count(words) > 0
    correction = "We can no longer confirm the new offer that we reported for {}: “{}”."
    assert corrections(site, link) == [correction.format("oak", false)]
    hide(site, LAUNCHERS_PAYER)
    assert corrections(site, link) == [correction.format("[…]", false)]


@pytest.mark.soak
def test_a_cut_in_several_wordings_loses_only_the_withdrawn_one(site):
    campaigns = [
        (f"{things} From £{price}", 2, *days)
        for things in ("Sofas", "Beds", "Rugs")
        for price, *days in ((80, 400, 16), (60, 15, 0))
    ]
    link = link_of(store_rival(site, *campaigns))
    [lead] = texts(site.visitor(), link, ".lead")
    _first, second, _third = re.findall("“(.*?)”", lead)

    withdraw(site, second)

    told = lead.replace(f"“{second}” and ", "")
    assert texts(site.visitor(), link, ".lead, .changes p") == [told, told.removesuffix(".")]
    assert second not in " ".join(read(site, link))
    assert [second in words for words in corrections(site, link)] == [True]


def test_an_offer_outlasts_its_withdrawn_end_and_an_unticked_row_gets_no_correction(site):
    ada = store_rival(site, ("Oak Furniture", 3, 400, 0), (SALE, 2, 25, 18), (BEDS, 2, 5, 0))
    link = link_of(ada, without={row_key(ada.get(FORM), BEDS)})
    assert f"“{SALE}” for 8 days" in texts(site.visitor(), link, ".lead")[0]

    withdraw(site, SALE, is_ending=True)
    withdraw(site, BEDS)

    told = f"oak advertised “{SALE}”"
    assert texts(site.visitor(), link, ".lead, .changes p") == [f"{told}.", told]
    assert corrections(site, link) == [
        f"We can no longer confirm that oak stopped advertising “{SALE}”."
    ]


def test_a_move_that_is_merged_when_it_is_judged_again_withdraws_nothing(site):
    ada = store_rival(site, ("Oak Furniture", 3, 400, 0), (SALE, 2, 5, 0))
    site.run(_FIND_TWICE)
    link = link_of(ada)
    sent = site.visitor().get(link).text

    for _ in range(2):
        judge_by_new_rules(site)
        assert site.visitor().get(link).text == sent

    [(merged,)] = site.run("SELECT id FROM events WHERE is_withdrawn")
    assert f"event:{merged}" in site.run("SELECT markup FROM report_pages")[0][0]
    assert corrections_in(ada.get(FORM).text) == []


def test_a_misread_use_of_the_brand_is_corrected(site):
    ada = store_rival(site, ("Oak Furniture", 1, 400, 0))
    [ad] = batch("yew.example", [900], 5)
    fetched(site.engine, ad, domain="yew.example")
    site.say(ad, b"a text ad", domain="yew.example", headline="Beats Firwood", source="picture")
    alert = (
        "INSERT INTO brand_alerts (user_id, domain, words, searches) VALUES (:id, :of, :is, :is)"
    )
    site.run(alert, **{"id": ADA.id, "of": CLIENT, "is": ["Firwood"]})
    sweep(site.engine)
    site.run("UPDATE brand_findings SET review = 'other'")
    link = link_of(ada)
    assert "Firwood" in read(site, link)

    site.run("UPDATE ad_content SET headline = 'Best Firewood' WHERE source = 'picture'")
    sweep(site.engine)

    correction = "yew Ltd had not used your brand in its ads. We had misread a picture."
    assert corrections(site, link) == corrections_in(ada.get(FORM).text) == [correction]
    assert "brand" not in " ".join(read(site, link))
