"""The report that an agency sends: what it says, what its form remembers, and what a link keeps."""

import json
import re
from datetime import UTC, datetime, timedelta

import pytest
from bs4 import BeautifulSoup
from werkzeug.datastructures import MultiDict

from ppcfetch.days import archive_day, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.report import MAX_UNCHECKED_SHOWN
from tests.contract.pages_rig import ad, fetched
from tests.contract.web.test_offers import CLIENT, GONE, RIVAL, ago, store_agency, texts
from tests.support.links import store_as_earlier
from tests.support.site import ADA, BOB, send
from tests.support.stored_once import store_once
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

FORM = "/lists/5/report"
OAK, STRANGER = f"AR{1:020}", f"AR{9:020}"
SALE, WIDE = (ad(number).creative_id for number in (104, 108))
WORKING_WORDS = r"(?i)\breview|verdict|wording|somebody else|own account|check|words known|domain\b"
_SOMEBODY_ELSE = """
INSERT INTO verdicts (domain, advertiser_id, verdict, set_by)
SELECT :client, unnest(CAST(:advertisers AS text[])), 'other', :user
"""
_ALERT = """
WITH alert AS (
    INSERT INTO brand_alerts (user_id, domain, words, searches)
    VALUES (:user, :client, '{Fir}', '{fir}') RETURNING id
), found AS (
    INSERT INTO brand_findings (alert_id, target, found_at, said_at)
    SELECT id, advertiser, now(), now() FROM alert, unnest(CAST(:advertisers AS text[])) advertiser
)
INSERT INTO brand_ads
    (alert_id, advertiser_id, creative_id, word, quote, from_picture, found_at, is_new)
SELECT id, advertiser_id, max(creative_id), 'Fir', 'Better Than FIR <b>', false, now(), true
FROM alert, ads WHERE advertiser_id = ANY(CAST(:advertisers AS text[])) GROUP BY id, advertiser_id
"""


def store_month(site, *, is_judged=True):
    """Store the agency's list, a stranger at its client, and a rival that uses the brand."""
    store_agency(site)
    payer = {"advertiser_id": STRANGER, "advertiser_name": "Voucher Fox"}
    theirs = ad(900, first_shown=ago(2), last_shown=ago(0), **payer)
    fetched(site.engine, theirs, domain=CLIENT)
    site.say(theirs, domain=CLIENT, headline="Discount Codes")
    site.run(_ALERT, user=ADA.id, client=CLIENT, advertisers=[OAK, f"AR{0:020}"])
    if is_judged:
        site.run(_SOMEBODY_ELSE, user=ADA.id, client=CLIENT, advertisers=[OAK, STRANGER])


@pytest.fixture
def ada(site):
    store_once(site, store_month)
    return site.signed_in()


def press(browser, response, button, *, without=(), **typed):
    """Send the form of a page as a browser would, with some boxes unticked."""
    form = BeautifulSoup(response.text, "lxml").select_one("#choices")
    pressed = next(one for one in form("button") if one.text.strip() == button)
    fields = MultiDict(
        (one["name"], one.get("value", one.text))
        for one in [*form(["input", "textarea"]), pressed]
        if one.get("name")
        and (
            one.get("type") != "checkbox"
            or ("checked" in one.attrs and one["value"] not in without)
        )
    )
    fields.update({one.parent["name"]: one["value"] for one in form.select("[selected]")})
    for name, value in typed.items():
        fields[name] = value
    return browser.post(pressed.get("formaction", FORM), data=fields, follow_redirects=True)


def link_of(browser, response=None, **changes):
    made = press(browser, response or browser.get(FORM), "Create secret link", **changes)
    return re.search(r"/reports/\w+", made.text)[0]


def save(browser, creative, note, **more):
    send(browser, f"/ads/{OAK}/{creative}/save", "/account", list="5", note=note, **more)


@pytest.mark.quick
def test_untouched_it_says_what_rivals_did_who_used_the_brand_and_shows_examples(site, ada):
    link, client = link_of(ada), site.visitor()
    first, ended, today = (archive_day(ago(days)) for days in (29, 20, 0))
    last_seen = f"{ended.day} {ended:%B}" + f" {ended.year}" * (ended.year != archive_today().year)

    assert texts(client, link, "h2") == [
        "Who advertises how much",
        "What your rivals did",
        f"Offers advertised as of {today:%-d %b}" + f" {today:%y}" * (first.year != today.year),
        "Who else used your brand",
    ]
    assert [" ".join(texts(client, link, ".lead, .highlights li"))] == [
        (
            "elm had ads removed: Google’s archive no longer lists 1 ad."
            " oak now advertises: “January Sale: 40% Off”."
            " Your brand was used by 2 advertisers."
        )
    ]
    assert texts(client, link, ".moves h3") == [f"elm {GONE}", f"oak {RIVAL}"]
    assert [one.partition(" (since")[0] for one in texts(client, link, ".moves li > p")[1:]] == [
        "oak now advertises: “January Sale: 40% Off”",
        "oak cut a price from £27 to £21 (−22%): “Wool Socks: 3 for £21”",
        "oak now also advertises “Boots From £89”",
        f"oak no longer advertises: “Cyber Week: 25% Off”, last seen on {last_seen}",
        "oak has a new message: “Wide Feet Welcome”",
    ]
    assert texts(client, link, ".uses tbody :is(th, td:nth-child(2))") == [
        *("oak Ltd Better Than FIR <b>", "Another site"),
        *("Voucher Fox Discount Codes", "Your site"),
    ]
    assert texts(client, link, ".tally b") == ["3", "6", "0"]
    assert "January Sale: 40% Off" in texts(client, link, ".moves .headline")
    assert not re.search(f"{WORKING_WORDS}|Shops|{ADA.email}", texts(client, link, "html")[0])
    assert not texts(client, link, "a:not(.current a), form, script")


def test_the_words_of_an_edited_ad_are_not_dated_from_its_start(site, ada):
    earlier = json.dumps([{"headline": "Socks From $80", "until": ago(1).isoformat()}])
    site.run("UPDATE ad_content SET earlier = :earlier", earlier=earlier)

    captions = texts(ada, FORM, ".moves .ad > span.dim")

    edit = f"first seen in this version on {archive_day(ago(1)):%-d %b}"
    assert captions
    assert all(edit in caption and ", since" not in caption for caption in captions)
    assert "edited later" in ada.get(f"/domains/{RIVAL}").text


def test_a_brand_that_an_edit_has_brought_is_not_dated_from_the_ads_start(site, ada):
    site.run("UPDATE ads SET first_shown = now() - interval '200 days'")
    site.run(
        "DELETE FROM ad_content USING brand_ads hit WHERE hit.creative_id = ad_content.creative_id"
    )
    earlier = json.dumps([{"headline": "Socks", "until": ago(1).isoformat()}])
    site.run(
        "INSERT INTO ad_content (domain, advertiser_id, creative_id, state, earlier)"
        " SELECT domain, advertiser_id, creative_id, 'read', :earlier"
        " FROM brand_ads JOIN ads USING (advertiser_id, creative_id)",
        earlier=earlier,
    )

    [since] = texts(ada, FORM, "tr:has(mark) td:last-child")

    assert since.startswith(f"{archive_day(ago(1)):%-d %b}")


def test_a_removal_before_the_period_follows_the_news(site, ada):
    site.run("UPDATE events SET day = day - 40 WHERE domain = :gone", gone=GONE)

    assert texts(ada, FORM, ".moves h3") == [f"oak {RIVAL}", f"elm {GONE}"]
    assert "had ads removed" in texts(ada, FORM, ".moves")[-1]


def test_a_link_has_only_what_was_ticked_when_it_was_made(site, ada):
    save(ada, SALE, "<i>Watch</i> this")
    save(ada, WIDE, "For us only")
    [(private,)] = site.run("SELECT id FROM saved_ads WHERE creative_id = :id", id=WIDE)

    link, client = link_of(ada, without={str(private), STRANGER, GONE}), site.visitor()
    save(ada, SALE, "Second thoughts", change="")
    save(ada, ad(100).creative_id, "Later")

    assert texts(client, link, "#examples .remark") == ["<i>Watch</i> this"]
    assert not re.search(f"Voucher|{GONE}", client.get(link).text)
    assert texts(ada, FORM, "#examples .remark") == ["Later", "Second thoughts"]
    assert texts(ada, FORM, ".uses b") == ["oak Ltd"], "it remembers what was unticked"

    site.services.lists.remove(5, ADA.id, [DomainName(RIVAL)])
    assert not re.search(f"Watch|{RIVAL}", client.get(link).text)


def test_a_new_account_with_the_clients_name_is_offered_but_not_ticked(site, ada):
    site.run("DELETE FROM verdicts WHERE advertiser_id = :id", id=STRANGER)
    site.run("UPDATE advertisers SET name = 'Fir Outdoor' WHERE advertiser_id = :id", id=STRANGER)

    labels = BeautifulSoup(ada.get(FORM).text, "lxml").select(".sheet label:not(:has([checked]))")
    assert [" ".join(one.text.split()) for one in labels if "Fir" in one.text] == [
        "Fir Outdoor 1 ad"
    ]
    assert texts(ada, FORM, ".uses b") == ["oak Ltd"]


def test_an_unticked_rival_takes_its_saved_ads_along(site, ada):
    save(ada, SALE, "Watch this")

    link = link_of(ada, without={RIVAL})

    assert not re.search(f"Watch|{RIVAL}", site.visitor().get(link).text)
    assert "1 saved ad is left out" in ada.get(FORM).text


def test_a_note_that_was_changed_while_the_form_was_open_is_shown_before_it_is_sent(site, ada):
    save(ada, SALE, "Watch this")
    page = press(ada, ada.get(FORM), "Show report", title="x" * 101)
    save(ada, SALE, "For us only", change="")

    refused = press(ada, page, "Create secret link", title="")

    assert (refused.status_code, site.run("SELECT id FROM reports")) == (400, [])
    assert "A note has changed" in refused.text
    assert ">For us only<" in refused.text
    assert texts(site.visitor(), link_of(ada, refused), "#examples .remark") == ["For us only"]


def test_a_saved_ad_stays_however_many_rivals_are_unchecked(site, ada):
    save(ada, SALE, "Watch this")
    site.services.lists.add(
        5, ADA.id, [DomainName(f"a{n}.example") for n in range(MAX_UNCHECKED_SHOWN)]
    )
    site.run("UPDATE list_domains SET is_rival = domain <> :client", client=CLIENT)
    site.run("UPDATE domains SET checked_at = :long WHERE domain = :it", long=ago(40), it=RIVAL)

    assert texts(site.visitor(), link_of(ada), "#examples .remark") == ["Watch this"]


def test_whoever_loses_a_team_list_keeps_none_of_its_findings(site, ada):
    bob = site.signed_in(BOB)
    site.run("UPDATE users SET colleague = true")
    site.run("UPDATE lists SET for_team = true")
    site.run("INSERT INTO list_alerts (list_id, alert_id) SELECT 5, id FROM brand_alerts")
    press(bob, bob.get(FORM), "Show report", without={OAK})
    assert OAK in bob.get("/account/data.json").text

    site.services.lists.set_for_team(5, ADA.id, for_team=False)

    assert not re.search(f"{OAK}|{RIVAL}", bob.get("/account/data.json").text)


def test_a_reader_of_a_shared_list_gets_neither_notes_nor_alerts(site, ada):
    save(ada, SALE, "Watch this")
    site.run("UPDATE lists SET shared = true")
    bob, [(saved,)] = site.signed_in(BOB), site.run("SELECT id FROM saved_ads")

    page = bob.get(f"{FORM}?ticked={saved}&ticked={OAK}").text

    assert "January Sale" in page
    assert not re.search("Watch this|Better Than", page)


def test_it_remembers_the_choices_for_each_client_and_offers_last_month(site, ada):
    site.services.lists.add(5, ADA.id, [DomainName("ash.example")])
    month, chosen = ReportPeriod.month_before(datetime.now(UTC).date()), f"{FORM}?client={CLIENT}"
    assert texts(ada, FORM, "#client option") == ["ash.example", CLIENT]
    assert texts(ada, chosen, ".rivals label:has([checked])") == [GONE, RIVAL]

    typed = {"title": "<b>Fir</b>", "sender": "Northlight"}
    shown = press(ada, ada.get(chosen), "Last month", without={GONE}, **typed)
    shown = press(ada, shown, "Show report", comment="Hold prices")

    assert texts(ada, FORM, "h1, .sender, .view, .rivals label:has([checked])") == [
        *(RIVAL, "Northlight", "<b>Fir</b>")
    ]
    assert texts(
        ada, f"{FORM}?client=ash.example", "h1, .sender, .rivals label:has([checked])"
    ) == [*(GONE, RIVAL, "Northlight", "ash.example and its rivals on Google")]
    assert texts(site.visitor(), link_of(ada, shown), "header span, .view p") == [
        f"Competitor report · {month.first:%B %Y}",
        "Hold prices",
    ]


def test_an_ad_saved_before_the_period_is_ticked_only_for_its_own(site, ada):
    save(ada, SALE, "Old")
    site.run("UPDATE saved_ads SET saved_at = now() - interval '40 days'")
    page, earlier = ada.get(FORM), {"from": str(archive_today() - timedelta(50))}

    assert ">Old<" not in page.text
    assert ">Old<" in press(ada, page, "Show report", **earlier).text


def row_key(page, words):
    boxes = BeautifulSoup(page.text, "lxml").select(".changes [type=checkbox]")
    return next(one["value"] for one in boxes if words in one.get("aria-label", one.parent.text))


def test_an_unticked_row_stays_out_of_the_link_the_sentences_and_the_next_report(site, ada):
    page = ada.get(FORM)

    link = link_of(ada, page, without={row_key(page, "Wool Socks")})

    lead = texts(site.visitor(), link, ".highlights li")[0]
    assert lead.startswith("oak now advertises: “January Sale")
    assert "Wool Socks" not in site.visitor().get(link).text
    assert "Wool Socks" not in texts(ada, FORM, ".report")[0]
    [kept] = BeautifulSoup(ada.get(FORM).text, "lxml").select(".changes .left-out")
    assert ("Wool Socks" in kept.p.text, kept.select("[checked]")) == (True, [])

    press(ada, ada.get(FORM), "Show report", ticked=row_key(page, "Wool Socks"))
    assert "Wool Socks" in texts(ada, FORM, ".report")[0]
    assert "Wool Socks" not in site.visitor().get(link).text


def test_an_unconfirmed_row_is_left_out_until_the_author_ticks_it(site, ada):
    earlier = link_of(ada)
    store_as_earlier(site, "ticked = NULL")
    before_the_doubt = link_of(ada)
    site.run("UPDATE events SET is_doubted = move ->> 'kind' = 'price_cut' WHERE move IS NOT NULL")
    page, client = ada.get(FORM), site.visitor()

    assert "1 unconfirmed row is left out" in page.text
    without = link_of(ada)
    shown = press(ada, page, "Show report", confirmed=row_key(page, "Wool Socks"))
    ticked = link_of(ada, shown)

    for link in (without, before_the_doubt):
        assert not re.search("Wool Socks|†", " ".join(texts(client, link, "#changes, .lead")))
    for link in (ticked, earlier):
        [changes] = texts(client, link, "#changes")
        assert "£21”†" in changes
        assert changes.count("† Unconfirmed") == 1


def test_a_rival_without_news_has_its_facts_and_no_rows(site, ada):
    quiet = f"{FORM}?from={archive_today() - timedelta(45)}&to={archive_today() - timedelta(35)}"

    assert len(texts(ada, quiet, ".tally")) == 3
    assert " on average (previous 30 days: " in texts(ada, quiet, ".lead")[0]
    assert not texts(ada, quiet, ".changes")


def test_what_is_not_listed_is_counted_opens_and_can_be_unticked(site, ada):
    payer = {"advertiser_id": OAK, "first_shown": ago(2), "last_shown": ago(0)}
    ads = [ad(700 + number, **payer) for number in range(12)]
    fetched(site.engine, *ads, domain=RIVAL)
    for number, one in enumerate(ads):
        site.say(one, domain=RIVAL, headline=f"Model {number + 10} for £{100 + 7 * number}")
    judge_now(site.engine)
    page = ada.get(FORM)

    assert texts(ada, FORM, ".moves details summary, .moves details > p") == [
        *("14 further changes", "And 4 more.")
    ]
    assert len(texts(ada, FORM, ".moves details li")) == 10
    link = link_of(ada, page, without={row_key(page, "14 further")})
    assert not re.search("(further|smaller) change", site.visitor().get(link).text)


def test_more_unticked_rows_than_are_remembered_are_refused(ada):
    def untick(count):
        page = ada.get(FORM)
        token = BeautifulSoup(page.text, "lxml").select_one("[name=csrf_token]")["value"]
        rows = [f"{RIVAL}/x{number}" for number in range(count)]
        return ada.post(FORM, data={"csrf_token": token, "was_ticked": rows})

    assert "At most 5,000 rows" in untick(5_001).text
    assert untick(5_000).status_code == 200


@pytest.mark.soak
def test_the_client_has_the_name_of_its_ads_until_the_author_confirms_another(site, ada):
    site.run("UPDATE ad_content SET business = 'FIR' WHERE advertiser_id = :id", id=f"AR{0:020}")
    site.run(
        "UPDATE ad_content SET business = 'Voucher Fox' WHERE advertiser_id = :id", id=STRANGER
    )
    assert texts(ada, FORM, ".report h1") == ["FIR and its rivals on Google"]
    assert "101 characters" in press(ada, ada.get(FORM), "Show report", client_name="x" * 101).text

    link = link_of(ada, client_name="<b>Fir</b> & Co")

    for browser, address in ((ada, FORM), (site.visitor(), link)):
        assert texts(browser, address, ".report h1") == ["<b>Fir</b> & Co and its rivals on Google"]


@pytest.mark.soak
def test_a_link_made_while_ads_are_read_says_that_changes_may_be_missing(site, ada):
    link = link_of(ada)
    judge_now(site.engine)

    assert "changes may be missing" in site.visitor().get(link).text
    assert "changes may be missing" not in site.visitor().get(link_of(ada)).text


@pytest.mark.soak
def test_a_resellers_offer_is_not_passed_off_as_the_rivals(site, ada):
    payer = {"advertiser_id": STRANGER, "advertiser_name": "Voucher Fox"}
    theirs = ad(950, first_shown=ago(2), last_shown=ago(0), **payer)
    fetched(site.engine, theirs, domain=RIVAL)
    site.say(theirs, domain=RIVAL, headline="Oak Boots 55% Off")
    judge_now(site.engine)

    assert "55% Off" not in site.visitor().get(link_of(ada)).text
    assert "Oak Boots 55% Off paid for by Voucher Fox" in texts(ada, "/lists/5", ".offer")

    send(ada, "/decisions", "/account", only=f"other payer/{RIVAL}/{STRANGER}")

    assert "55% Off" not in texts(ada, FORM, "#changes")[0]
    assert "55% Off" not in texts(ada, "/lists/5", "#summary")[0]


def test_a_saved_ad_that_began_after_the_period_is_not_ticked(ada):
    save(ada, SALE, "A sale")
    earlier = f"{FORM}?from={archive_today() - timedelta(40)}&to={archive_today() - timedelta(10)}"

    assert texts(ada, FORM, "#examples .remark") == ["A sale"]
    assert texts(ada, earlier, "#examples .remark") == []
