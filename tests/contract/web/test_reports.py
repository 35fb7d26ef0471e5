"""Client reports: what they say, what they keep back, and when their links end."""

import io
import re
from datetime import timedelta

import pytest
from bs4 import BeautifulSoup
from structlog.testing import capture_logs

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.backup import back_up, restore
from tests.support.domain_page import option_counts
from tests.support.links import store_as_earlier
from tests.support.routes import store_list
from tests.support.site import (
    ADA,
    ADDRESS,
    BOB,
    DOMAIN,
    NAME,
    NOW,
    a_fetch,
    an_ad,
    open_test_site,
    send,
)

pytestmark = pytest.mark.proof

FORM = "/lists/5/report"
RESELLER = {"advertiser_id": f"AR{2:020}", "advertiser_name": "<b>Summit</b>"}
RIVAL, OUTSIDE = DomainName("rival.example"), DomainName("outside.example")


def store_report(site):
    """Store a client with a reseller, a rival, an unchecked domain and one outside the list."""
    older = an_ad(3, first_shown=NOW - timedelta(days=90))
    ads = [an_ad(1, **RESELLER), an_ad(2), older, an_ad(20), an_ad(50)]
    site.store(a_fetch(found=5), ads=ads, advertisers=2)
    site.store(a_fetch(id=42, domain=RIVAL, found=6), ads=[an_ad(n) for n in range(10, 16)])
    site.store(a_fetch(id=43, domain=OUTSIDE, found=1), ads=[an_ad(7, **RESELLER)])
    site.say(ads[0], headline="<i>Outlet</i>", display_url=str(OUTSIDE))
    site.say(older, b"a picture", look=1)
    store_list(site, str(DOMAIN), str(RIVAL), "unread.example")


@pytest.fixture(autouse=True)
def _stored(site):
    store_report(site)


def brief(site, days=30, ago=0):
    [[checked]] = site.run("SELECT checked_at FROM domains WHERE domain = :name", name=str(DOMAIN))
    last = archive_day(checked) - timedelta(ago)
    return {"client": str(DOMAIN), "from": str(last - timedelta(days - 1)), "to": str(last)}


def share(site, user=ADA, *, form=None, **period):
    author = site.signed_in(user)
    form = brief(site, **period) | (
        {"rival": [str(RIVAL), "unread.example"]} if form is None else form
    )
    assert send(author, f"{FORM}/links", FORM, **form).status_code == 303
    return re.search(r"/reports/\w+", author.get(FORM).text)[0]


def share_as_earlier(site, **choices):
    """Return a link as releases before the competitor report made it."""
    link = share(site, **choices)
    store_as_earlier(site, "with_changes = DEFAULT")
    return link


def read(site, link):
    return BeautifulSoup(site.visitor().get(link).text, "lxml")


def lines(page, selector):
    return [" ".join(one.text.split()) for one in page.select(selector)]


@pytest.mark.quick
def test_it_says_who_pays_what_is_new_and_what_is_not_known(site):
    verdict = {"advertiser": RESELLER["advertiser_id"], "verdict": "other"}
    send(site.signed_in(), f"{ADDRESS}/verdicts", "/account", **verdict)

    page = read(site, share_as_earlier(site))

    assert lines(page, ".lead") == [
        (
            f"4 ads led to {DOMAIN}, 3 of them new in this period."
            " In all, that is 2 more than in the 30 days before. Somebody else paid for 1 ad."
        )
    ]
    assert lines(page, ".bars tbody tr") == [f"{RIVAL} 6 6 +6", f"{DOMAIN} 4 3 +2"]
    reseller, owner = lines(page, "#payers tbody tr")
    assert reseller.startswith("<b>Summit</b> New Somebody else 1 1")
    assert owner.startswith(f"{NAME} Own account 3 2")
    assert lines(page, "#new .headline") == ["<i>Outlet</i>"]
    [text] = lines(page, "main")
    assert "Words known for 1 of 4 ads" in text
    assert "left out: 1 of 3 domains (unread.example)" in text
    assert not re.search(r"\b(ago|today|yesterday)\b", text)


def test_it_names_no_rival_unless_one_is_ticked(site):
    ada = site.signed_in()
    assert "checked" not in BeautifulSoup(ada.get(FORM).text, "lxml").select_one(".rivals").decode()

    for ticked in ([], [str(RIVAL)]):
        for make in (share, share_as_earlier):
            page = read(site, make(site, form={"rival": ticked}))

            assert (str(RIVAL) in page.text, "unread" in page.text) == (bool(ticked), False)


@pytest.mark.soak
def test_sender_and_comment_stay_text(site):
    form = {"sender": " <b>Fir\0</b>\n& Co\u202e", "comment": "<script>{{7*7}}\r\n100% %(x)s"}

    page = read(site, share(site, form=form))

    assert lines(page, ".sender") == ["<b>Fir</b> & Co"]
    assert page.select_one(".view p").text == "<script>{{7*7}}\n100% %(x)s"
    assert not page.select("script, .sender b")
    assert read(site, share(site, form={"comment": "x\r\n" * 1000})).select_one(".view")


def test_older_ads_are_the_longest_running(site):
    ads = {
        age: an_ad(n, first_shown=NOW - timedelta(age))
        for n, age in enumerate((35, 900, 40, 300, 33, 60), 1)
    }
    site.store(a_fetch(found=6), ads=list(ads.values()))
    site.run("DELETE FROM ad_content")
    for age, one in ads.items():
        site.say(one, headline=f"{age} days", description="x" * (age % 97))

    page = read(site, share_as_earlier(site))

    assert lines(page, "#continuing .headline") == ["900 days", "300 days", "60 days", "40 days"]


def test_no_change_is_claimed_against_a_time_that_the_archive_had_dropped(site):
    page = read(site, share_as_earlier(site, days=300))

    assert lines(page, ".client .num")[2] == "–"
    assert "days before" not in page.text


def test_its_figures_are_those_of_the_domain_page(site):
    site.store(a_fetch(found=1000), ads=[an_ad(1)])
    counts = option_counts(site.visitor(), f"{ADDRESS}?shown=all")
    active, new = str(counts["active"]), str(counts["new"])

    assert lines(read(site, share_as_earlier(site, days=30)), ".client .num")[0] == active
    assert lines(read(site, share_as_earlier(site, days=7)), ".client .num")[1] == new


def test_words_in_a_picture_count_as_known_as_on_the_domain_page(site):
    site.run("UPDATE ad_content SET picture_text = 'Sale' WHERE picture IS NOT NULL")

    assert "Words known for 2 of 4 ads" in read(site, share_as_earlier(site)).text


def test_a_past_period_has_nothing_that_began_later(site):
    page = read(site, share_as_earlier(site, days=20, ago=40))

    assert lines(page, ".bars tbody tr") == [f"{DOMAIN} 2 1 +1", f"{RIVAL} 0 0 0"]
    assert "Summit" not in page.text
    assert "Words known for 0 of 2 ads" in page.text


def test_an_old_check_is_marked_and_an_older_one_gives_no_figures(site):
    link, age = (
        share_as_earlier(site),
        "UPDATE domains SET checked_at = checked_at - interval '20 days'",
    )

    site.run(age)
    assert "only until" in lines(read(site, link), ".client")[0]
    site.run(age)
    assert lines(read(site, link), ".lead, .num") == [
        f"{DOMAIN} has not been checked for this period."
    ]


def test_a_link_opens_a_private_site_no_further_than_its_list(site):
    private, link = site.variant(signed_in_only=True, public=False), share_as_earlier(site)
    site.services.lists.add(5, ADA.id, [OUTSIDE])

    page = read(private, link)

    assert not re.search(f"{OUTSIDE}|Shops|{ADA.email}", str(page))
    assert not page.select("a, form, script")
    assert private.visitor().get(page.img["src"]).data == b"a picture"


def test_the_secret_is_passed_on_nowhere(site):
    with capture_logs() as logged:
        link = share(site)
        visitor = site.visitor()
        responses = [visitor.get(link), visitor.get(f"{link}/x"), visitor.post(link)]
    own = site.signed_in().get("/account/data.json")

    assert own.json["reports"][0]["client"] == str(DOMAIN)
    assert link[-32:] not in str(logged) + "".join(one.text for one in (own, *responses))
    for response in responses:
        assert response.headers["Referrer-Policy"] == "no-referrer"
        assert "no-store" in response.headers["Cache-Control"]
        assert "noindex" in response.headers["X-Robots-Tag"]


def revoke(site, user=BOB):
    [[link_id]] = site.run("SELECT id FROM reports")
    send(site.signed_in(user), f"{FORM}/links/{link_id}/revoke", FORM)


def set_shared(site, *answers):
    for shared in answers:
        send(site.signed_in(), "/lists/5/change", FORM, shared=shared, accept_losses="yes")


ENDS = {
    "revoked": revoke,
    "list deleted": lambda site: site.services.lists.delete(5, ADA.id),
    "client removed": lambda site: site.services.lists.remove(5, ADA.id, [DOMAIN]),
    "unshared for a moment": lambda site: set_shared(site, "no", "yes"),
    "author deleted": lambda site: site.services.delete_user(EmailAddress.parse(BOB.email)),
    "author disabled": lambda site: site.run("UPDATE users SET disabled_at = now() WHERE id = 8"),
}


@pytest.mark.parametrize("end", ENDS)
def test_a_link_that_has_ended_says_so(site, end):
    set_shared(site, "yes")
    link = share(site, BOB)
    revoke(site, ADA)  # it is not hers
    assert site.visitor().get(link).status_code == 200

    ENDS[end](site)

    response = site.visitor().get(link)
    assert response.status_code == 404
    assert "It has been revoked" in response.text
    assert str(DOMAIN) not in response.text


@pytest.mark.soak
def test_a_wrong_choice_is_explained(site):
    ada = site.signed_in()
    for wrong, reason in (
        ({"client": str(OUTSIDE)}, "not in this list"),
        ({"client": ""}, "domain"),
        ({"rival": str(OUTSIDE)}, "not in this list"),
        ({"rivals": "fir..example"}, "domain"),
        ({"rivals": " ".join(f"a{n}.example" for n in range(200))}, "at most 199 rivals"),
        ({"title": "x" * 101}, "title has 101 characters, but at most 100 fit"),
        ({"sender": "x" * 101}, "name has 101 characters, but at most 100 fit"),
        ({"comment": "語" * 2001}, "comment has 2,001 characters, but at most 2,000 fit"),
        ({"from": "\0"}, "Enter both dates"),
        ({"to": "2024-01-01"}, "ends before it begins"),
        ({"from": "9999-12-01", "to": "9999-12-31"}, "must begin by"),
        ({"from": "0001-01-01"}, "no exact dates before"),
        (brief(site, days=367), "at most 366 days"),
    ):
        form = brief(site) | wrong
        page = BeautifulSoup(send(ada, FORM, **form).text, "lxml")
        assert page.select_one("#choices [name=comment]").text == form.get("comment", "")
        assert reason in page.select_one("[role=alert]").text
        assert reason in send(ada, f"{FORM}/links", FORM, **form).text
    assert not site.run("SELECT FROM reports")
    assert send(ada, f"{FORM}/links/{10**30}/revoke", FORM).status_code == 303


def test_an_earlier_link_keeps_its_thousands_of_domains_in_a_short_report(site):
    site.run("INSERT INTO list_domains SELECT 5, n || '.example' FROM generate_series(1, 3000) n")
    site.run(
        "INSERT INTO domains (domain, checked_at, ads)"
        " SELECT n || '.example', now(), n FROM generate_series(1, 2000) n"
    )

    link = share_as_earlier(site)
    store_as_earlier(site, "rivals = NULL")
    site.services.lists.add(5, ADA.id, [OUTSIDE])

    page = read(site, link)

    assert (len(page.select(".bars tbody tr")), len(page.select(".further li"))) == (9, 191)
    assert lines(page, ".client") == [f"{DOMAIN} 4 3 +2"]
    assert "compares 200 of 2,002 checked domains" in page.text
    assert "1,001 of 3,003 domains" in page.text
    assert "<option" not in site.signed_in().get(FORM).text


def test_a_link_survives_a_backup(site, empty_database_url, redis_url):
    link, file = share_as_earlier(site), io.BytesIO()
    back_up(site.engine.url.render_as_string(hide_password=False), file)

    restore(empty_database_url, io.BytesIO(file.getvalue()))

    with open_test_site(empty_database_url, redis_url) as restored:
        assert lines(read(restored, link), ".client") == [f"{DOMAIN} 4 3 +2"]
