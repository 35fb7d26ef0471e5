"""Changing one's e-mail address."""

import re
from dataclasses import replace

import pytest

from ppcfetch.accounts.registration import Registration
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.errors import MessageNotSent
from tests.support.routes import NEW_PASSWORD
from tests.support.site import ADA, BOB, PASSWORD, send
from tests.support.waiting import wait_until

NEW = "ada@new.example"


@pytest.fixture
def mails():
    return []


@pytest.fixture
def mailing(site, mails):
    return site.variant(replace(site.services, send_mail=mails.append))


def all_sent(site):
    wait_until(lambda: not site.run("SELECT FROM account_mail"), describe="the mail is sent")


def ask(site, browser, email=NEW, current=PASSWORD):
    answer = send(browser, "/account/address", "/account", email=email, current=current)
    all_sent(site)
    return answer


def link_in(mail):
    return re.search(r"/account/address/\S+", mail.text)[0]


def address(site):
    return site.run("SELECT email FROM users WHERE id = :id", id=ADA.id)[0].email


@pytest.mark.proof
def test_the_new_address_confirms_and_the_old_one_is_told(mailing, mails):
    ada = mailing.signed_in()
    password_link = mailing.services.links.create(ADA.id)

    ask(mailing, ada, " Ada@New.example")
    link = link_in(mails[0])
    assert (NEW in ada.get(link).text, address(mailing)) == (True, ADA.email)
    done = send(ada, link)
    all_sent(mailing)

    assert "Your address has changed." in ada.get(done.location).text
    assert [mail.to for mail in mails] == [NEW, ADA.email]
    assert f"now has the address {NEW}" in mails[1].text
    assert "used already" in ada.get(link).text
    assert mailing.visitor().get(f"/password/{password_link}").status_code == 410
    tries = (
        send(mailing.visitor(), "/login", email=one, password=PASSWORD) for one in (ADA.email, NEW)
    )
    assert [answer.status_code for answer in tries] == [422, 303]
    mailing.services.account_mail.work(None, "")
    assert mailing.run("SELECT FROM address_changes") == []
    assert "@" not in str(mailing.run("SELECT * FROM audit"))


@pytest.mark.proof
def test_the_requester_cannot_tell_whether_an_address_has_an_account(mailing, mails):
    ada = mailing.signed_in()

    def seen(email):
        location = ask(mailing, ada, email).location
        mailing.services.account_mail.work(None, "")
        changes = ada.get("/account/data.json").json["address_changes"]
        return location, [[value is None for value in row.values()] for row in changes]

    assert seen(BOB.email) == seen(NEW)
    assert [mail.to for mail in mails] == [NEW]


@pytest.mark.proof
def test_a_link_works_only_for_its_requester_and_only_while_it_should(mailing, mails):
    ada = mailing.signed_in()

    def refuses(browser):
        answer = send(browser, link_in(mails[-1]), "/login")
        return answer.status_code in {403, 422} and address(mailing) == ADA.email

    ask(mailing, ada)
    assert refuses(mailing.visitor())
    assert refuses(mailing.signed_in(BOB))
    mailing.run("UPDATE address_changes SET expires_at = expires_at - interval '1 hour'")
    assert refuses(ada)
    ask(mailing, ada, "typo@new.example")
    ask(mailing, ada)
    assert ada.get(link_in(mails[-2])).status_code == 422
    mailing.services.users.add(EmailAddress(NEW), "a hash")
    assert refuses(ada)
    ask(mailing, ada, "other@new.example")
    send(ada, "/account/password", "/account", current=PASSWORD, password=NEW_PASSWORD)
    assert refuses(ada)


@pytest.mark.proof
def test_a_request_that_cannot_work_says_why(site, mailing, mails):
    ada = mailing.signed_in()
    limited = mailing.variant(registration=Registration.parse("@mail.example")).signed_in()

    assert "password is incorrect" in ask(site, ada, current="wrong").text
    assert "not a valid" in ask(site, ada, "ada").text
    assert "your address already" in ask(site, ada, ADA.email.upper()).text
    assert "must be at @mail.example" in ask(site, limited).text
    assert "Only an operator" in ask(site, site.signed_in()).text
    assert mails == []


def test_the_notice_outlasts_an_outage_and_other_mail_to_the_same_address(site, mails):
    def fail(_mail):
        raise MessageNotSent("451 down")

    queue, changes = site.services.account_mail, site.services.address_changes
    changes.request(ADA.id, EmailAddress(NEW))
    queue.work(mails.append, "")
    changes.confirm(ADA.id, link_in(mails.pop()).rpartition("/")[2])
    queue.work(fail, "")
    queue.request(EmailAddress(ADA.email), is_new=False)
    site.services.users.set_password(ADA.id, "a hash")
    site.run("UPDATE account_mail SET due_at = now()")
    queue.work(mails.append, "")

    assert [(mail.to, "has changed" in mail.subject) for mail in mails] == [(ADA.email, True)]
