"""Who may register, who may read, and what strangers learn about others."""

from dataclasses import replace

import pytest

from ppcfetch.accounts.registration import Registration
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.mail import Mail
from tests.support.routes import AD, ROUTES, store_examples
from tests.support.site import ADA, ADDRESS, ADVERTISER, DOMAIN, Site, a_fetch, an_ad, send
from tests.support.waiting import wait_until
from web.http.permissions import ALWAYS_OPEN, PUBLIC

pytestmark = pytest.mark.proof

OTHER = DomainName("quiet-orchard.example")
NEW = "eleven quiet otters"


@pytest.fixture
def two_domains(site: Site) -> None:
    """Store two domains with the same advertiser."""
    for domain, check in ((OTHER, 40), (DOMAIN, 41)):
        site.store(a_fetch(id=check, domain=domain), ads=[an_ad(1), an_ad(2)])
    site.say(an_ad(1), headline="Tents for two", search="'tents':1")


@pytest.mark.usefixtures("two_domains")
def test_strangers_do_not_learn_which_domains_were_looked_up(site: Site) -> None:
    site.join_team()
    limited = site.variant(public=False)
    stranger, ada = limited.visitor(), limited.signed_in()
    table = f"{ADDRESS}?all=payers"
    listing = (
        "/",
        "/search?q=quiet",
        "/search?q=tents",
        "/search?q=quiet-orchrd.example",
        "/suggest?q=quiet",
        "/sitemap.xml",
        "/robots.txt",
        f"/advertisers/{ADVERTISER}",
        f"/compare?domains={DOMAIN}",
        ADDRESS,
        table,
        AD,
        f"/api/v1{ADDRESS}",
        "/api/v1/search?q=quiet",
        f"/api/v1/advertisers/{ADVERTISER}",
    )

    seen = {path: stranger.get(path).text for path in listing}

    assert [path for path, text in seen.items() if OTHER.name in text] == []
    assert "pays for no other" not in seen[table]
    assert "Tents for two" in seen[ADDRESS]
    assert OTHER.name in stranger.get(f"/domains/{OTHER}").text  # to those who know its name
    assert stranger.get(f"/search?q={OTHER}").location == f"/domains/{OTHER}"
    assert OTHER.name in ada.get("/suggest?q=quiet").text
    assert OTHER.name in ada.get(table).text
    assert OTHER.name in site.visitor().get("/").text


def test_if_only_signed_in_people_may_read_everything_else_is_closed(site: Site) -> None:
    store_examples(site)
    closed = site.variant(signed_in_only=True)
    stranger, ada = closed.visitor(), closed.signed_in()

    for name in PUBLIC - ALWAYS_OPEN:
        route = ROUTES[name]
        if route.changes is None:
            answer = stranger.get(route.address)
            assert answer.status_code in {303, 401}, name
            assert answer.status_code == 401 or answer.location.startswith("/login?next=")
            assert name.startswith("api.") or ada.get(route.address).status_code < 400, name
    assert stranger.get("/robots.txt").text == "User-agent: *\nDisallow: /\n"
    assert stranger.get("/login").status_code == stranger.get("/livez").status_code == 200


def test_a_closed_site_has_no_form_to_register(site: Site) -> None:
    closed = site.variant(registration=Registration(is_open=False)).visitor()

    answer = send(closed, "/register", "/login", email="eve@mail.example", password=NEW)

    assert answer.status_code == 403
    assert "The operators of this site create the accounts." in answer.text
    assert 'href="/register' not in closed.get("/").text
    assert len(site.run("SELECT FROM users")) == 3


def test_people_of_a_domain_register_by_proving_their_address(site: Site) -> None:
    mails: list[Mail] = []
    agency = site.variant(
        replace(site.services, send_mail=mails.append),
        registration=Registration.parse("@agency.example, @other.example"),
        address="https://ads.example",
    )
    browser = agency.visitor()

    refused = send(browser, "/register", email="eve@mail.example")
    sent = send(browser, "/register", email="Eve@Agency.example")
    wait_until(lambda: mails, describe="the mail is sent")

    assert refused.status_code == 422
    assert "address at @agency.example, @other.example can register" in refused.text
    assert "a link is on its way" in browser.get(sent.location).text
    assert mails[0].to == "eve@agency.example"
    link = next(line for line in mails[0].text.splitlines() if line.startswith("https://"))
    path = link.removeprefix("https://ads.example")
    assert send(browser, path, password=NEW).status_code == 303
    assert "eve@agency.example" in browser.get("/account").text


def test_nobody_can_have_messages_sent_to_others(site: Site) -> None:
    mails: list[Mail] = []
    mailing = site.variant(replace(site.services, send_mail=mails.append))
    browser = mailing.visitor()

    answers = [
        send(browser, "/register", email=email, password=NEW)
        for email in ("victim@mail.example", ADA.email)
    ]
    wait_until(lambda: len(mails) == len(answers), describe="the mails are sent")

    assert len({answer.location for answer in answers}) == 1
    assert browser.get("/account").status_code == 303
    assert send(browser, "/login", email="victim@mail.example", password=NEW).status_code == 422


def test_without_mail_a_domain_cannot_be_proven(site: Site) -> None:
    agency = site.variant(registration=Registration.parse("@mail.example")).visitor()

    answer = send(agency, "/register", "/login", email="eve@mail.example", password=NEW)

    assert answer.status_code == 403
    assert "The operators of this site create the accounts." in answer.text


@pytest.mark.quick
def test_a_disabled_person_reads_why_they_cannot_sign_in(site: Site) -> None:
    site.run("UPDATE users SET disabled_at = now() WHERE id = :id", id=ADA.id)
    browser = site.visitor()

    wrong = send(browser, "/login", email=ADA.email, password="not this one")
    right = send(browser, "/login", email=ADA.email, password="nine calm herons")

    assert "Wrong e-mail address or password." in wrong.text
    assert (right.status_code, "This account is disabled" in right.text) == (403, True)
