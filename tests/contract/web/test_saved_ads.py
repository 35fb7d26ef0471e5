"""Saved ads: who sees their notes, their limits, and how long their pictures last."""

import re

import pytest
from bs4 import BeautifulSoup

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.evidence.kept import KEPT_PICTURES, MAX_KEPT_PICTURES
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.reports.saved_ads import MAX_SAVED
from tests.support.routes import store_list
from tests.support.site import ADA, ADDRESS, ADVERTISER, BOB, DOMAIN, a_fetch, an_ad, send

pytestmark = pytest.mark.proof

FORM = f"/ads/{ADVERTISER}/{an_ad(1).creative_id}/save"
STRANGER = an_ad(3, advertiser_id=f"AR{2:020}")
NOTE = "<script>{{7*7}}</script>\n100% %(x)s"


@pytest.fixture
def ada(site):
    site.store(a_fetch(), ads=[an_ad(1), an_ad(2), STRANGER])
    site.say(an_ad(1), b"saved", look=1)
    site.say(an_ad(2), b"not saved", look=2)
    store_list(site, str(DOMAIN))
    return site.signed_in()


def save(browser, note=NOTE, **more):
    return send(browser, FORM, "/account", list="5", note=note, **more)


def notes(browser):
    return [
        one.text for one in BeautifulSoup(browser.get("/lists/5").text, "lxml")(class_="remark")
    ]


def kept(site):
    query = t"SELECT body FROM pictures JOIN ({KEPT_PICTURES}) kept ON picture = hash"
    with site.engine.connect() as connection:
        return run_sql(connection, query).scalars().all()


@pytest.mark.quick
def test_an_ad_is_saved_with_a_note_that_stays_text_and_is_changed_and_removed(site, ada):
    assert save(ada).status_code == 303
    assert (notes(ada), kept(site)) == ([NOTE], [b"saved"])
    assert ada.get("/account/data.json").json["saved_ads"][0]["note"] == NOTE

    save(ada, "語" * 500, change="")
    assert notes(ada) == ["語" * 500]

    save(ada, remove="")
    assert (notes(ada), kept(site)) == ([], [])


def test_a_refusal_names_its_limit_and_keeps_the_note(site, ada):
    def refusal(note):
        page = BeautifulSoup(save(ada, note).text, "lxml")
        assert page.select_one("[name=note]").text == note
        return page.select_one("[role=alert]").text

    assert refusal("x" * 501) == "The note has 501 characters, but at most 500 fit."
    site.run(
        "INSERT INTO saved_ads (list_id, domain, advertiser_id, creative_id)"
        " SELECT 5, 'a.example', 'AR1', 'CR' || n FROM generate_series(1, :count) n",
        count=MAX_SAVED,
    )
    assert "already has 200 saved ads" in refusal("Bold")
    site.run("DELETE FROM saved_ads")
    save(ada)
    assert "already saved" in refusal("Another")
    assert notes(ada) == [NOTE]


def test_only_editors_see_and_change_notes_and_the_audit_log_says_who(site, ada):
    save(ada)
    site.run("UPDATE lists SET shared = true")
    bob = site.signed_in(BOB)

    assert "Only the person who made this list" in save(bob, remove="").text
    assert not re.search("7\\*7|Shops", bob.get(FORM).text)
    assert notes(bob) == []

    site.run("UPDATE users SET colleague = true")
    site.run("UPDATE lists SET for_team = true")
    save(bob, "Better", change="")
    assert notes(ada) == ["Better"]
    assert "changed the note" in str(site.run("SELECT * FROM audit"))

    site.services.delete_user(EmailAddress.parse(BOB.email))
    assert (notes(ada), kept(site)) == (["Better"], [b"saved"])


def test_whoever_inherits_a_shared_list_gets_no_notes(site, ada):
    save(ada)
    site.run("UPDATE lists SET shared = true")
    bob = site.signed_in(BOB)
    send(bob, "/lists/5/watch", "/account")

    site.services.delete_user(EmailAddress.parse(ADA.email))

    assert site.run("SELECT user_id FROM lists") == [(BOB.id,)]
    assert notes(bob) == []


def test_evidence_comes_first_within_an_accounts_limit_and_the_excess_is_said(site, ada):
    site.run(
        "WITH stored AS (INSERT INTO pictures (hash, body, width, height)"
        " SELECT sha256(int4send(n)), '', 1, 1 FROM generate_series(1, :count) n RETURNING hash)"
        " INSERT INTO earlier_pictures SELECT :advertiser, 'CR1', hash, now(), now() FROM stored",
        count=MAX_KEPT_PICTURES,
        advertiser=STRANGER.advertiser_id,
    )
    site.run("ANALYZE pictures, earlier_pictures")
    send(ada, f"{ADDRESS}/verdicts", "/account", advertiser=STRANGER.advertiser_id, verdict="other")

    page = ada.get(save(ada).location).text

    assert "your account already keeps 10,000 pictures" in page
    assert kept(site) == [b""] * MAX_KEPT_PICTURES
