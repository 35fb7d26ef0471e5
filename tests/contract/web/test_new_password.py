"""A new password ends what an intruder could have taken with the old one, and nothing else."""

import pytest
from argon2 import PasswordHasher
from bs4 import BeautifulSoup

from ppcfetch.accounts.first_operator import set_up_operator
from ppcfetch.accounts.passwords import INVITED
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from tests.contract.web.test_joining import link_in
from tests.contract.web.test_lists import words
from tests.support.routes import FEED, KEY, store_examples
from tests.support.site import ADA, BOB, OPERATOR, PASSWORD, send

pytestmark = pytest.mark.proof

NEW = "eleven quiet otters"
STOLEN = {"key", "feed", "CSV link", "webhook"}
KEPT = {"report link", "mail", "Bob's key", "Bob's webhook"}
SUMMARY = (
    "The new password has revoked 1 API key, 2 CSV links and the news feed’s URL."
    " 1 webhook is paused, and can be resumed under Notifications."
)


@pytest.fixture
def working(site):
    """Give Ada and Bob secrets. Return a function that tries them, and names those that work."""
    store_examples(site)
    subscriptions = site.services.subscriptions
    for user in (ADA, BOB):
        subscriptions.add(user.id, SubscriptionOptions(), "https://chat.example/hook")
    bobs_key = site.services.keys.create(BOB.id, "Reports", may_request=False)

    def opens(path, key=None):
        headers = {"Authorization": f"Bearer {key}"} if key else {}
        return site.visitor().get(path, headers=headers).status_code == 200

    def try_secrets():
        mail, webhook = sorted(subscriptions.of(ADA.id), key=lambda one: one.channel)
        works = {
            "key": opens("/api/v1/lists", KEY),
            "feed": opens(f"/watch/{FEED}.json"),
            "CSV link": opens("/reports/secret/offers.csv"),
            "webhook": webhook.next_at,
            "report link": opens("/reports/secret"),
            "mail": mail.next_at,
            "Bob's key": opens("/api/v1/lists", bobs_key),
            "Bob's webhook": subscriptions.of(BOB.id)[0].next_at,
        }
        return {name for name, is_working in works.items() if is_working}

    return try_secrets


def ticked_boxes(page):
    boxes = BeautifulSoup(page.text, "lxml").select("input[name=revoke][checked]")
    return {box["name"]: "on" for box in boxes}


@pytest.fixture(params=["change", "reset"])
def form(site, request):
    """Return a browser, and the page and the target of a form that sets Ada's password."""
    if request.param == "change":
        return site.signed_in(), "/account", "/account/password"
    console = f"/ops/people/{ADA.id}"
    shown = send(site.signed_in(OPERATOR), console, change="set password", current=PASSWORD)
    return site.visitor(), link_in(shown.text), link_in(shown.text)


@pytest.mark.quick_cases("reset")
def test_the_form_as_it_opens_revokes_the_secrets_and_says_so(working, form):
    browser, page, target = form
    assert working() == STOLEN | KEPT

    boxes = ticked_boxes(browser.get(page))
    done = send(browser, target, page, current=PASSWORD, password=NEW, **boxes)

    assert working() == KEPT
    assert words(browser.get(done.location), "#note") == SUMMARY


def test_clearing_the_box_keeps_the_secrets(working, form):
    browser, page, target = form

    done = send(browser, target, page, current=PASSWORD, password=NEW)

    assert (done.status_code, working()) == (303, STOLEN | KEPT)
    assert words(browser.get(done.location), "#note") == ""


@pytest.mark.parametrize("boxes", [{}, {"revoke": "on"}])
def test_a_rejected_form_revokes_nothing_and_keeps_the_choice(working, form, boxes):
    browser, page, target = form

    rejected = send(browser, target, page, current=PASSWORD, password="short", **boxes)

    assert (ticked_boxes(rejected), working()) == (boxes, STOLEN | KEPT)


def test_a_first_password_ends_nothing(site, working):
    site.run("UPDATE users SET password_hash = :hash WHERE id = :id", hash=INVITED, id=ADA.id)
    browser, link = site.visitor(), f"/password/{site.services.links.create(ADA.id)}"
    assert "Revoke" not in browser.get(link).text

    done = send(browser, link, password=NEW, revoke="on")

    assert (done.status_code, working()) == (303, STOLEN | KEPT)


def test_rehashing_at_a_sign_in_ends_nothing(site, working):
    weak = PasswordHasher(time_cost=1, memory_cost=1024, parallelism=1).hash(PASSWORD)
    site.run("UPDATE users SET password_hash = :hash", hash=weak)
    elsewhere = site.signed_in()

    send(site.visitor(), "/login", email=ADA.email, password=PASSWORD)

    account = site.services.users.by_email(EmailAddress(ADA.email))
    assert not site.services.passwords.is_outdated(account.password_hash)
    assert (elsewhere.get("/account").status_code, working()) == (200, STOLEN | KEPT)


def test_rehashing_does_not_bring_back_a_password_that_was_changed_meanwhile(site):
    users, email = site.services.users, EmailAddress(ADA.email)
    signing_in = users.by_email(email)
    users.set_password(ADA.id, "the new password's hash")

    users.rehash(signing_in, "the old password's hash")

    assert users.by_email(email).password_hash == "the new password's hash"


def test_taking_over_the_demos_account_revokes_its_secrets(site, working):
    owner, action = (
        EmailAddress("owner@mail.example"),
        OperatorAction("setup", AuditAction.ADD_USER),
    )

    said = set_up_operator(site.engine, owner, NEW, action, demo=ADA.email)

    assert (said.splitlines()[-1], working()) == (SUMMARY, KEPT)
