"""What stops checks or mail is at the top of the inbox, or under People, with who can fix it."""

import pytest
from bs4 import BeautifulSoup

from tests.contract.web.test_account_mail import SITE, mailing, passes
from tests.support.servers.mail import mailbox
from tests.support.site import ADA, BOB, OPERATOR, PASSWORD, send
from tests.support.stoppages import CAUSES, stop_checks
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

EVE = "eve@mail.example"


def text_of(site, user, path, selector):
    found = BeautifulSoup(site.signed_in(user).get(path).text, "lxml").select_one(selector)
    return " ".join(found.text.split()) if found else ""


def banner(site, user=ADA):
    return text_of(site, user, "/", ".inbox > #stopped:first-child")


@pytest.mark.parametrize("cause", CAUSES)
def test_even_an_empty_inbox_begins_with_why_checks_have_stopped(site, cause):
    assert banner(site) == ""

    stop_checks(site.engine, cause)

    assert banner(site).startswith("Checks have stopped.")
    assert CAUSES[cause] in banner(site)


def test_only_the_team_is_told_the_address_of_who_can_fix_it(site):
    site.run("UPDATE users SET colleague = true WHERE id = :id", id=BOB.id)
    stop_checks(site.engine, "key")

    assert banner(site, ADA).endswith("The operator of this site can fix that.")
    assert banner(site, BOB).endswith(f"An operator can fix that: {OPERATOR.email}.")
    assert "You can fix that" in text_of(site, OPERATOR, "/", "#stopped a[href='/ops']")


def test_the_hourly_limit_needs_nobody(site):
    stop_checks(site.engine, "hourly")

    assert banner(site) == ""


@pytest.mark.parametrize(("alarm", "is_shown"), [("stuck_bulk", True), ("backup_fails", False)])
def test_only_an_alarm_that_holds_up_checks_is_shown(site, alarm, is_shown):
    site.run("INSERT INTO alarms (name, message, began_at) VALUES (:name, 'x', now())", name=alarm)

    assert ("held up" in banner(site)) is is_shown


@pytest.mark.parametrize(("paused", "other"), [("bulk", "interactive"), ("interactive", "bulk")])
def test_a_pause_is_no_fault_but_hides_none(site, paused, other):
    alarm = "INSERT INTO alarms (name, message, began_at) VALUES (:name, 'x', now())"
    site.run("INSERT INTO pauses (pool, paused_by) VALUES (:pool, 'olga')", pool=paused)

    site.run(alarm, name=f"stuck_{paused}")
    assert banner(site).startswith("Checks are paused, so news may be missing.")

    site.run(alarm, name=f"stuck_{other}")
    assert "a fault of this site" in banner(site)


def test_a_dead_mail_server_is_shown_to_those_whose_notification_waits(site):
    site.run(
        "INSERT INTO subscriptions"
        " (user_id, channel, address, rhythm, stop_token, next_at, mail_failing_since)"
        " VALUES (:ada, 'mail', '', 'weekly', 'stop', now(), now())",
        ada=ADA.id,
    )

    assert "Your e-mail notifications have not been sent since" in banner(site)
    assert banner(site, BOB) == ""


def invite_in_vain(site, box):
    made = mailing(site, box)
    send(made.signed_in(OPERATOR), "/ops/people", email=EVE)
    wait_until(
        lambda: site.run("SELECT FROM users WHERE invitation_error > ''"), describe="it fails"
    )
    return made


@pytest.mark.parametrize("refusal", ["451 down", "550 no such user"])
def test_an_undelivered_invitation_stays_listed_until_its_link_is_passed_on(site, refusal):
    with mailbox() as box:
        box.refusal = refusal
        made = invite_in_vain(site, box)
    passes(site, "2 days")
    site.services.account_mail.work(None, SITE)
    [(eve,)] = site.run("SELECT id FROM users WHERE email = :email", email=EVE)

    listed = text_of(made, OPERATOR, "/ops/people?q=nobody", "#undelivered")
    assert (EVE in listed, refusal in listed) == (True, True)
    assert "1 invitation has failed." in text_of(made, OPERATOR, "/ops", "#concerns")

    operator = made.signed_in(OPERATOR)
    shown = send(operator, f"/ops/people/{eve}", change="set password", current=PASSWORD)
    assert "/password/" in shown.text
    assert text_of(made, OPERATOR, "/ops/people", "#undelivered") == ""


@pytest.mark.quick
def test_an_invitation_that_arrives_late_is_no_longer_listed(site):
    with mailbox() as box:
        box.refusal = "451 down"
        made = invite_in_vain(site, box)
        box.refusal = ""
        passes(site, "2 minutes")
        site.services.account_mail.work(made.services.send_mail, SITE)

    assert len(box.mails) == 1
    assert text_of(made, OPERATOR, "/ops/people", "#undelivered") == ""
