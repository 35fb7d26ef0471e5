"""The page for messages, and stopping them from a mail."""

import re
from datetime import timedelta

import pytest

from ppcfetch.notifications.webhook import Webhook
from tests.support.routes import store_list
from tests.support.site import ADA, BOB, DOMAIN, Site, a_fetch, send

pytestmark = pytest.mark.proof

PAGE = "/messages"
HOOK = "https://chat.example/hooks/canary"


def added(site: Site, **fields: str) -> None:
    assert send(site.signed_in(), PAGE, **fields).status_code == 303


def test_a_person_chooses_when_in_their_own_time_zone(site: Site) -> None:
    ada = site.signed_in()
    added(site, channel="mail", time="5", hour="17", even_if_nothing="on")
    send(ada, f"{PAGE}/time-zone", PAGE, zone="Asia/Tokyo")

    page = ada.get(PAGE).text
    [row] = site.run("SELECT *, next_at AT TIME ZONE 'Asia/Tokyo' AS local FROM subscriptions")

    assert "Everything that I watch, every Friday at 17:00" in page
    assert f"By e-mail to {ADA.email}" in page
    assert (row.local.isoweekday(), row.local.hour, row.even_if_nothing) == (5, 17, True)
    refused = send(ada, f"{PAGE}/time-zone", PAGE, zone="Atlantis")
    assert "not a time zone such as" in refused.text


@pytest.mark.quick
def test_the_login_and_the_keys_in_a_webhook_are_masked(site: Site) -> None:
    ada = site.signed_in()
    hook = (
        "https://bot:p%40ss@chat.example:8443/hooks/Zm9vYmFyYmF6cXV4MTIz?sig=hunter2&hunter3#teams"
    )
    send(ada, PAGE, channel="webhook", webhook=hook, time="daily")

    shown = "https://***@chat.example:8443/hooks/***?sig=***&amp;***#teams"
    assert f"<code>{shown}</code>" in ada.get(PAGE).text


@pytest.mark.parametrize(
    "hook", ["http://127.0.0.2/hook", "https://127.0.0.2/hook", "https://[::1]:9/hook"]
)
def test_a_webhook_that_would_never_be_sent_to_is_refused_at_once(site: Site, hook: str) -> None:
    refused = send(site.signed_in(), PAGE, channel="webhook", webhook=hook, time="daily")

    assert refused.status_code == 422
    assert "only to public https:// addresses" in refused.text
    assert site.run("SELECT FROM subscriptions") == []


@pytest.mark.quick
def test_a_webhook_url_is_not_ignored_when_e_mail_is_selected(site: Site) -> None:
    refused = send(site.signed_in(), PAGE, channel="mail", webhook=HOOK)

    assert refused.status_code == 422
    assert "Choose “A webhook”" in refused.text
    assert f'value="{HOOK}"' in refused.text
    assert site.run("SELECT FROM subscriptions") == []


@pytest.mark.quick
def test_by_default_a_webhook_needs_https_and_a_public_name() -> None:
    hooks = ["http://chat.example/hook", "https://localhost/hook", HOOK]

    assert [Webhook(hook, "").is_certainly_refused for hook in hooks] == [True, True, False]


def test_a_webhook_shows_its_secret_once_and_its_address_to_nobody_else(site: Site) -> None:
    ada, bob = site.signed_in(), site.signed_in(BOB)
    refused = send(ada, PAGE, channel="webhook", webhook="chat.example", time="daily")
    answer = send(ada, PAGE, channel="webhook", webhook=HOOK, time="at once")
    [row] = site.run("SELECT id, secret FROM subscriptions")

    assert (refused.status_code, answer.status_code) == (422, 200)
    assert 'value="chat.example"' in refused.text
    assert row.secret in answer.text
    assert row.secret not in ada.get(PAGE).text
    assert HOOK in ada.get(PAGE).text
    assert "canary" not in bob.get(PAGE).text
    for action in ("change", "pause", "resume", "delete", "test"):
        send(bob, f"{PAGE}/{row.id}/{action}", PAGE, accept_losses="yes")
    assert site.run("SELECT FROM subscriptions WHERE rhythm = 'at once' AND next_at IS NOT NULL")
    assert site.run("SELECT FROM jobs") == []


def test_a_list_of_somebody_else_cannot_be_chosen(site: Site) -> None:
    site.run("INSERT INTO lists (id, user_id, name) VALUES (1, :bob, 'Secret')", bob=BOB.id)
    site.run("INSERT INTO lists VALUES (2, :bob, 'Shared clients', true)", bob=BOB.id)
    ada = site.signed_in()

    refused = send(ada, PAGE, channel="mail", list="1")
    added(site, channel="mail", list="2", time="daily")

    assert refused.status_code == 422
    assert "Secret" not in ada.get(PAGE).text
    assert "Shared clients, every day at 8:00" in ada.get(PAGE).text


@pytest.mark.parametrize("body", [{"List-Unsubscribe": "One-Click"}, {}])
def test_messages_stop_without_signing_in_but_not_by_opening_the_link(
    site: Site, body: dict[str, str]
) -> None:
    added(site, channel="mail")
    [row] = site.run("SELECT stop_token FROM subscriptions")
    link, visitor = f"{PAGE}/stop/{row.stop_token}", site.visitor()

    question = visitor.get(link)
    assert re.search("<button[^>]*>Stop them", question.text)
    assert site.run("SELECT FROM subscriptions WHERE next_at IS NOT NULL")
    stopped = visitor.post(link, data=body, headers={"Origin": "https://mail.example"})

    assert stopped.status_code == 200
    assert "These notifications are stopped" in stopped.text
    assert site.run("SELECT FROM subscriptions WHERE next_at IS NOT NULL") == []
    assert visitor.post(f"{PAGE}/stop/wrong").status_code == 404


def test_the_page_says_when_nothing_is_checked_automatically(site: Site) -> None:
    """Otherwise silence would be taken for no news."""
    site.run("INSERT INTO lists (id, user_id, name) VALUES (1, :ada, 'Clients')", ada=ADA.id)
    site.run("INSERT INTO list_domains (list_id, domain) VALUES (1, 'shop.example')")
    added(site, channel="mail", list="1")
    words = "only checked when somebody asks"

    assert words in site.signed_in().get(PAGE).text
    scheduled = site.variant(schedule_every=timedelta(days=1))
    assert words in scheduled.signed_in().get(PAGE).text
    site.run("INSERT INTO list_watches (user_id, list_id) VALUES (:ada, 1)", ada=ADA.id)
    assert words not in scheduled.signed_in().get(PAGE).text
    site.run("UPDATE lists SET refresh_every = interval '7 days'")
    assert words not in site.signed_in().get(PAGE).text


def test_utc_can_be_chosen_again(site):
    ada = site.signed_in()
    send(ada, f"{PAGE}/time-zone", PAGE, zone="Europe/Berlin")

    assert "<option>UTC</option>" in ada.get(PAGE).text


@pytest.mark.parametrize(
    ("problem", "is_shown"),
    [
        ("chat.example: timed out", True),
        ("gave up after 8 attempts: unexpected KeyError: x", False),
    ],
)
def test_the_owner_reads_the_receivers_reason_but_no_internal_error(site, problem, is_shown):
    added(site, channel="mail")
    site.run("UPDATE subscriptions SET problem = :problem", problem=problem)

    assert (problem in site.signed_in().get(PAGE).text) is is_shown


def test_the_page_says_that_a_message_is_pending(site):
    store_list(site, str(DOMAIN))
    added(site, channel="mail", list="5", time="at once")
    before = site.signed_in().get(PAGE).text
    site.store(a_fetch())
    site.run("UPDATE domains SET checked_at = now()")

    assert "a notification follows" not in before
    assert "a notification follows" in site.signed_in().get(PAGE).text


@pytest.mark.quick
def test_a_mangled_link_is_not_found(site):
    assert site.visitor().get(f"{PAGE}/stop/a%00").status_code == 404


@pytest.mark.quick
def test_a_chat_gets_no_secret_to_copy(site: Site) -> None:
    slack = "https://hooks.slack.com/services/T1/B2/x"

    answer = send(site.signed_in(), PAGE, channel="webhook", webhook=slack, time="daily")

    assert (answer.status_code, len(site.run("SELECT FROM subscriptions"))) == (303, 1)


@pytest.mark.parametrize(
    ("first", "second", "count"),
    [
        ({"time": "1"}, {"time": "1", "quiet": "skip"}, 1),
        ({"time": "at once"}, {"time": "at once", "hour": "17"}, 1),
        ({"channel": "webhook", "webhook": HOOK}, {"channel": "webhook", "webhook": HOOK}, 1),
        ({"time": "1"}, {"time": "4"}, 2),
        ({"time": "daily"}, {"time": "daily", "hour": "17"}, 2),
        ({"time": "1"}, {"time": "1", "list": "5"}, 2),
        ({"time": "1"}, {"channel": "webhook", "webhook": HOOK}, 2),
    ],
)
def test_the_same_subscription_is_not_added_twice(site: Site, first, second, count) -> None:
    store_list(site, DOMAIN.name)
    ada = site.signed_in()
    send(ada, PAGE, **first)

    page = send(ada, PAGE, **second).text

    assert len(site.run("SELECT FROM subscriptions")) == count
    assert ("You already have this subscription" in page) == (count == 1)
    assert send(site.signed_in(BOB), PAGE, **first).status_code < 400


@pytest.mark.quick
def test_a_change_makes_no_duplicate_but_a_stored_duplicate_can_be_changed(site: Site) -> None:
    ada = site.signed_in()
    for weekday in "12":
        added(site, time=weekday)
    second = site.services.subscriptions.of(ADA.id)[1].id

    send(ada, f"{PAGE}/{second}/change", PAGE, time="1")
    assert site.run("SELECT weekday FROM subscriptions ORDER BY id") == [(1,), (2,)]

    site.run("UPDATE subscriptions SET weekday = 1")
    send(ada, f"{PAGE}/{second}/change", PAGE, time="1")
    assert site.run("SELECT even_if_nothing FROM subscriptions ORDER BY id") == [(True,), (False,)]
    assert ada.get(PAGE).text.count("every Monday at 8:00") == 2


def test_a_brand_alerts_box_resumes_a_paused_subscription(site: Site) -> None:
    added(site, time="at once")
    site.run("UPDATE subscriptions SET next_at = NULL")
    ada = site.variant(sends_mail=True).signed_in()

    send(ada, f"/brands/{DOMAIN}/settings", words="Bluebird", mail="on")

    assert site.run("SELECT next_at IS NOT NULL FROM subscriptions") == [(True,)]


def test_a_webhooks_address_is_changed_with_the_checks_of_a_new_one(site: Site) -> None:
    ada, chat, other = site.signed_in(), f"{HOOK}#slack", "https://chat.example/other#slack"
    for fields in ({"webhook": chat}, {"webhook": other}):
        added(site, channel="webhook", **fields)
    added(site, channel="mail")
    (hook, old_secret), _other, (mail, _none) = site.run(
        "SELECT id, secret FROM subscriptions ORDER BY id"
    )

    def change(address, number=hook, browser=ada):
        return send(browser, f"{PAGE}/{number}/change", PAGE, webhook=address)

    def stored():
        return site.run("SELECT * FROM subscriptions WHERE id = :id", id=hook)[0]

    assert "must look like" in change("chat.example").text
    assert "already have this subscription" in change(other).text
    assert "has no webhook URL" in change(HOOK, mail).text
    assert change(HOOK, browser=site.signed_in(BOB)).status_code == 404
    assert change("").status_code == 303
    assert (stored().address, stored().secret) == (chat, old_secret)

    send(ada, f"{PAGE}/{hook}/pause", PAGE)
    to_program = change(HOOK)

    assert (stored().address, stored().next_at) == (HOOK, None)
    assert stored().secret in to_program.text, "nobody has seen the secret of a chat"
    assert stored().secret != old_secret
