"""Registering by mail: with any address, through outages, and without a stored link."""

import re
from dataclasses import replace
from functools import partial

import pytest
from structlog.testing import capture_logs

from ppcfetch.accounts.account_mail import read_mail_failure
from ppcfetch.accounts.registration import Registration
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.errors import MessageNotSent
from ppcfetch.infrastructure import mail
from tests.support.servers.mail import mailbox
from tests.support.site import ADA, OPERATOR, send
from tests.support.site import PASSWORD as OWN_PASSWORD
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

PASSWORD = "eleven quiet otters"
SITE = "http://localhost"


def mailing(site, box, **config):
    server = mail.MailServer.parse(f"smtp://127.0.0.1:{box.port}", "ads@agency.example")
    ways = {"send_mail": partial(mail.send, server), "can_mail": partial(mail.can_send_to, server)}
    return site.variant(replace(site.services, **ways), **config)


def link_in(received):
    return re.search(r"/password/\S+", received.get_body(("plain",)).get_content())[0]


def passes(site, time):
    for table, column in (
        ("account_mail", "created_at"),
        ("account_mail", "due_at"),
        ("users", "created_at"),
        ("password_links", "expires_at"),
    ):
        site.run(f"UPDATE {table} SET {column} = {column} - interval '{time}'")  # noqa: S608


def test_somebody_registers_in_one_spelling_and_signs_in_with_the_other(site):
    with mailbox() as box:
        browser = mailing(site, box, registration=Registration.parse("@müller.example")).visitor()
        sent = send(browser, "/register", email="Jörg@xn--mller-kva.example")
        wait_until(lambda: not site.run("SELECT FROM account_mail"), describe="the mail is sent")

    (received,) = box.mails
    assert "<h1>Check your e-mail</h1>" in browser.get(sent.location).text
    assert received["Subject"] == "Finish registering with ppcfetch"
    assert "Choose your password" in browser.get(link_in(received)).text
    send(browser, link_in(received), password=PASSWORD)
    signed_in = send(site.visitor(), "/login", email="jörg@müller.example", password=PASSWORD)
    assert signed_in.status_code == 303


@pytest.mark.quick
@pytest.mark.parametrize(
    ("email", "reason"),
    [("jörg@agency.example", "other than a–z"), ("=?utf-8?q?x?=@agency.example", "not a valid")],
)
def test_an_address_that_no_mail_can_reach_is_refused_in_the_form(site, email, reason):
    with mailbox(utf8=False) as box:
        refused = send(mailing(site, box).visitor(), "/register", email=email)

    assert (refused.status_code, reason in refused.text) == (422, True)


def test_after_an_outage_one_mail_arrives_with_a_link_that_works(site):
    with mailbox() as box:
        box.refusal = "451 down"
        made = mailing(site, box)
        work = partial(site.services.account_mail.work, made.services.send_mail, SITE)
        send(made.visitor(), "/password", email=ADA.email)
        wait_until(
            lambda: site.run("SELECT FROM account_mail WHERE error > ''"), describe="it fails"
        )
        box.refusal = ""
        work()
        assert (box.mails, read_mail_failure(site.engine)) == ([], None)
        passes(site, "3 hours")
        assert "451 down" in read_mail_failure(site.engine)
        work()

    (received,) = box.mails
    assert send(site.visitor(), link_in(received), password=PASSWORD).status_code == 303
    assert site.run("SELECT FROM account_mail") == []


def test_an_oddly_refused_address_is_an_alarm_only_until_other_mail_goes_out(site):
    queue = site.services.account_mail
    with mailbox() as box:
        box.refusal, box.refused_address = "550 Administrative prohibition", ADA.email
        work = partial(queue.work, mailing(site, box).services.send_mail, SITE)
        queue.request(EmailAddress(ADA.email), is_new=False)
        work()
        passes(site, "11 minutes")
        assert box.refusal in read_mail_failure(site.engine)

        queue.request(EmailAddress("eve@new.example"), is_new=True)
        work()

    assert (box.recipients, read_mail_failure(site.engine)) == (["eve@new.example"], None)


@pytest.mark.quick
def test_a_link_is_neither_stored_nor_logged_and_a_request_ends_after_a_day(site):
    queue, tokens = site.services.account_mail, []

    def quote(sent):
        tokens.append(re.search(r"/password/(\S+)", sent.text)[1])
        raise MessageNotSent(f"451 suspicious: {sent.text}")

    queue.request(EmailAddress(ADA.email), is_new=False)
    with capture_logs() as events:
        queue.work(quote, SITE)
    kept = str([events, site.run("SELECT CAST(account_mail AS text) FROM account_mail")])
    passes(site, "25 hours")
    queue.work(quote, SITE)

    (token,) = tokens
    assert (kept.count("suspicious"), token in kept) == (2, False)
    assert site.run("SELECT FROM account_mail") == []


@pytest.mark.quick
def test_a_site_that_was_down_for_a_day_sends_no_old_request_before_it_prunes(site):
    queue, sent = site.services.account_mail, []
    queue.request(EmailAddress("old@new.example"), is_new=True)
    passes(site, "2 hours")
    queue.request(EmailAddress(ADA.email), is_new=False)
    passes(site, "23 hours")

    queue.send_due(sent.append, SITE)

    assert [one.subject for one in sent] == ["Set your password for ppcfetch"]
    assert site.services.users.by_email(EmailAddress("old@new.example")) is None


def test_only_accounts_that_nobody_confirmed_or_used_are_deleted_after_a_week(site):
    queue, services = site.services.account_mail, site.services
    emails = [EmailAddress(f"{name}@new.example") for name in ("done", "listed", "late", "never")]
    for email in emails:
        queue.request(email, is_new=True)
    queue.work([].append, SITE)
    done, listed, late, _never = (services.users.by_email(email).user.id for email in emails)
    services.links.set_password(services.links.create(done), "a hash")
    services.lists.create(listed, "From an operator")
    passes(site, "8 days")
    services.links.create(late)

    queue.work(None, SITE)

    assert [bool(services.users.by_email(email)) for email in emails] == [True, True, True, False]


def test_an_invitation_says_what_it_is(site):
    queue, sent = site.services.account_mail, []
    queue.request(EmailAddress(ADA.email), is_new=False, is_invitation=True)

    queue.work(sent.append, SITE)

    assert [one.subject for one in sent] == ["You are invited to ppcfetch"]


@pytest.mark.quick
def test_a_link_that_an_operator_hands_over_in_an_outage_outlasts_the_retries(site):
    def fail(_mail):
        raise MessageNotSent("451 down")

    queue = site.services.account_mail
    queue.request(EmailAddress(ADA.email), is_new=False)
    queue.send_next(fail, SITE)
    token = site.services.links.create(ADA.id)
    passes(site, "2 minutes")

    assert queue.send_next(fail, SITE)
    assert site.services.links.owner(token).id == ADA.id


@pytest.mark.parametrize(
    ("form", "wanted", "reached"),
    [
        ("/register", "/domains/oak.example?a=1&b=2", "/domains/oak.example?a=1&b=2"),
        ("/password", "/domains/oak.example", "/domains/oak.example"),
        ("/register", "https://elsewhere.example/", "/"),
        ("/register", "/\\elsewhere.example", "/"),
    ],
)
def test_the_link_leads_back_to_a_page_of_this_site_only(site, form, wanted, reached):
    with mailbox() as box:
        send(mailing(site, box).visitor(), form, email=ADA.email, next=wanted)
        wait_until(lambda: not site.run("SELECT FROM account_mail"), describe="the mail is sent")
    link = link_in(box.mails[0])

    response = send(site.visitor(), link, password=PASSWORD, next="//elsewhere.example")

    assert "elsewhere" not in link
    assert response.location == reached


def ask_console_for_link(made):
    operator = made.signed_in(OPERATOR)
    response = send(operator, f"/ops/people/{ADA.id}", change="set password", current=OWN_PASSWORD)
    return operator.get(response.location) if response.location else response


def test_the_console_says_that_a_link_is_on_its_way_once_the_mail_server_has_it(site):
    with mailbox() as box:
        page = ask_console_for_link(mailing(site, box))
        [received] = box.mails

    assert f"A link is on its way to {ADA.email}." in page.text
    assert "/password/" not in page.text
    assert site.visitor().get(link_in(received)).status_code == 200


@pytest.mark.parametrize("refusal", ["451 down", "550 no such user"])
def test_the_console_shows_the_failure_and_the_link_if_the_mail_is_refused(site, refusal):
    with mailbox() as box:
        box.refusal = refusal
        page = ask_console_for_link(mailing(site, box)).text

    assert (refusal in page, "on its way" in page) == (True, False)
    assert site.visitor().get(re.search(r"/password/[\w-]+", page)[0]).status_code == 200


def test_the_console_makes_no_link_for_a_disabled_user(site):
    site.run("UPDATE users SET disabled_at = now() WHERE id = :id", id=ADA.id)

    with mailbox() as box:
        page = ask_console_for_link(mailing(site, box)).text

    assert ("Enable the account first." in page, "on its way" in page) == (True, False)
    assert (box.mails, site.run("TABLE password_links")) == ([], [])


def test_the_console_of_a_drill_shows_the_link_and_mails_nothing(site):
    site.run("INSERT INTO facts VALUES ('drill', '')")

    with mailbox() as box:
        page = ask_console_for_link(mailing(site, box)).text

    assert ("sends no mail" in page, "/password/" in page, box.mails) == (True, True, [])
