"""Invitations, and what a site on a loopback address says about its links."""

import re
from dataclasses import replace

import pytest

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.wiring.site_security import is_local_link
from tests.support.routes import NEW_PASSWORD, store_examples
from tests.support.site import ADA, DOMAIN, OPERATOR, PASSWORD, send, token_in
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

EVE = "eve@mail.example"


def link_in(text):
    return re.search(r"/password/[\w-]+", text)[0]


def passes(site, time):
    site.run("UPDATE password_links SET expires_at = expires_at - CAST(:t AS interval)", t=time)


def invite(site, **fields):
    return send(site.signed_in(OPERATOR), "/ops/people", email=EVE, **fields)


@pytest.mark.quick
def test_an_invited_colleague_sees_the_teams_list_at_once(site):
    mails = []
    site.run("INSERT INTO lists (id, user_id, name, for_team) VALUES (5, 9, 'Client', true)")

    mailing = site.variant(replace(site.services, send_mail=mails.append))
    invite(mailing, colleague="on", current=PASSWORD)
    wait_until(lambda: mails, describe="the invitation is sent")
    passes(site, "6 days 23 hours")
    eve, link = site.visitor(), link_in(mails[0].text)

    assert mails[0].subject == f"{OPERATOR.email} has invited you to ppcfetch"
    assert "within 7 days" in mails[0].text
    assert f"{OPERATOR.email} has invited you." in eve.get(link).text
    send(eve, link, password=NEW_PASSWORD)
    assert [eve.get(path).status_code for path in ("/lists/5", "/ops")] == [200, 403]


def test_inviting_a_colleague_needs_the_operators_password(site):
    refused = invite(site, colleague="on", current="wrong")

    assert (refused.status_code, EVE in refused.text) == (422, True)
    assert site.services.users.by_email(EmailAddress(EVE)) is None


def test_an_invitation_ends_after_a_week_and_the_account_can_be_invited_again(site):
    first = link_in(invite(site).text)
    passes(site, "7 days")
    site.run("UPDATE users SET created_at = now() - interval '1 year'")
    page = f"/ops/people/{site.services.users.by_email(EmailAddress(EVE)).user.id}"
    operator = site.signed_in(OPERATOR)

    assert site.visitor().get(first).status_code == 410
    assert "Invite again" in operator.get(page).text
    second = link_in(send(operator, page, change="set password", current=PASSWORD).text)
    passes(site, "6 days")
    site.services.account_mail.work(None, "")
    assert site.visitor().get(second).status_code == 200
    assert send(site.visitor(), "/login", email=EVE, password="invited").status_code == 422


def test_inviting_again_gives_a_new_link_and_ends_the_first(site):
    first = link_in(invite(site).text)

    second = link_in(invite(site, colleague="on", current=PASSWORD).text)

    assert [site.visitor().get(link).status_code for link in (first, second)] == [410, 200]
    assert site.services.users.by_email(EmailAddress(EVE)).user.colleague


@pytest.mark.parametrize(
    ("change", "said"),
    [
        ("operator = true", "enter your own password"),
        ("colleague = true", "enter your own password"),
        ("disabled_at = now()", "Find it below to enable it."),
        ("password_hash = 'chosen'", "Find it below to give it a password link."),
    ],
)
def test_inviting_again_takes_over_no_account_and_names_the_next_step(site, change, said):
    invite(site)
    site.run(f"UPDATE users SET {change} WHERE email = :email", email=EVE)  # noqa: S608

    refused = invite(site)

    assert (refused.status_code, said in refused.text) == (422, True)
    assert not re.search(r"/password/[\w-]+", refused.text)


def test_a_corrected_invitation_reaches_the_right_person_and_the_stranger_hears_no_more(site):
    mails, right = [], EmailAddress("eva@mail.example")
    first = link_in(invite(site).text)
    site.services.account_mail.request(EmailAddress(EVE), is_new=False, is_invitation=True)
    invited = site.services.users.by_email(EmailAddress(EVE)).user

    action = OperatorAction("root", AuditAction.CHANGE_ADDRESS)
    site.services.address_changes.change(invited, right, action)
    site.services.account_mail.work(mails.append, "")

    (mail,) = mails
    assert (mail.to, "has invited you" in mail.subject) == (right.text, True)
    links = (first, link_in(mail.text))
    assert [site.visitor().get(link).status_code for link in links] == [410, 200]


def test_a_link_to_a_used_account_lasts_an_hour(site):
    page = f"/ops/people/{ADA.id}"
    shown = send(site.signed_in(OPERATOR), page, change="set password", current=PASSWORD)
    passes(site, "1 hour")

    assert site.visitor().get(link_in(shown.text)).status_code == 410


def test_a_strangers_request_neither_ends_an_invitation_nor_gets_its_week(site):
    invitation, mails = link_in(invite(site).text), []
    site.services.account_mail.request(EmailAddress(EVE), is_new=False)
    site.services.account_mail.send_due(mails.append, "")
    passes(site, "1 hour")

    links = invitation, link_in(mails[0].text)
    assert [site.visitor().get(link).status_code for link in links] == [200, 410]


@pytest.mark.parametrize("host", ["localhost", "ppc.agency.example"])
def test_only_a_site_on_loopback_says_that_its_links_cannot_be_shared(site, host):
    store_examples(site)
    site.run("UPDATE users SET operator = true")
    site.run("INSERT INTO list_watches (user_id, list_id) VALUES (7, 5)")
    made = site.variant(address=f"http://{host}", trusted_hosts=(host,))
    made.app.config["SERVER_NAME"] = host
    ada = made.visitor()
    send(ada, "/login", email=ADA.email, password=PASSWORD)
    form = {"csrf_token": token_in(ada.get("/account").text), "email": EVE}

    pages = {
        "Invitations open only on this computer": ada.get("/ops/people"),
        "This link opens only on this computer": ada.post("/ops/people", data=form),
        "save a PDF and send that": ada.get(f"/lists/5/report?client={DOMAIN}"),
        "Google Sheets cannot load it": ada.get("/lists/5?tab=offers"),
        "Only a feed reader on this computer": ada.get("/"),
        "Daily checks run only while this computer is on": ada.get("/messages"),
    }

    for sentence, page in pages.items():
        said = sentence in page.text, "docs/install.md" in page.text
        assert (page.status_code, *said) == (200, *[host == "localhost"] * 2), sentence


def test_which_addresses_lead_only_to_this_computer():
    local = ("127.0.0.1:8000", "127.1.2.3", "[::1]:80", "LOCALHOST.", "ads.localhost", "0.0.0.0:1")
    shared = ("192.168.1.4:8000", "localhost.agency.example", "office-pc")

    assert [host for host in local + shared if is_local_link(f"http://{host}/a")] == list(local)
