"""After a restore, only operators get in and notifications wait, until the notice is dismissed."""

import json

import pytest

from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from ppcfetch.operations.idleness import skippable_alarms
from tests.contract.notifications.messages_rig import Reader, new_ad
from tests.contract.operations.test_alarms import problems
from tests.contract.operations.test_restore import mark_restored
from tests.support.routes import KEY, NEW_PASSWORD, ROUTES, store_examples
from tests.support.servers.mail import mailbox
from tests.support.site import ADA, BOB, OPERATOR, PASSWORD, Browser, open_test_site, send
from web import create_app

COMMAND = "ppcfetch db dismiss-restore"
SHOP = "shop.example"


@pytest.fixture
def site(commands):
    with open_test_site(commands.database_url, commands.redis_url) as site:
        site.clear()
        yield site


def start_again(site):
    """Replace the site's app with one that reads the database's state at its first request."""
    site.app = create_app(site.services, site.config, follows_origin=True)
    site.app.test_client_class = Browser


def restore(site, *, as_drill=False):
    mark_restored(site.engine, as_drill=as_drill)
    start_again(site)


def statuses_of_pages(browser, **headers):
    return {
        name: browser.get(route.address, headers={**route.headers, **headers}).status_code
        for name, route in ROUTES.items()
        if route.changes is None and route.question is None
    }


def test_only_monitoring_signing_in_and_unsubscribing_stay_open(site):
    store_examples(site)
    before = statuses_of_pages(site.signed_in(ADA))
    restore(site)

    for browser in (site.visitor(), site.signed_in(ADA)):
        statuses = statuses_of_pages(browser)
        assert {name for name, status in statuses.items() if status == 200} <= {
            *("health.livez", "health.readyz", "health.metrics", "messages.ask_stop"),
            *("accounts.show_sign_in", "passwords.show_forgotten", "second_factor.show"),
            "pages.favicon",
        }
        for name in ("health.livez", "health.readyz", "health.metrics", "messages.ask_stop"):
            assert statuses[name] == before[name], name
        for name in ("pages.watch_feed", "lists.load_offers", "reports.show", "pages.home"):
            assert (before[name], statuses[name]) == (200, 503), name


def test_a_site_that_started_without_its_database_is_closed_as_soon_as_that_answers(site):
    store_examples(site)
    restore(site)
    feed, metrics = ROUTES["pages.watch_feed"], ROUTES["health.metrics"]

    site.run("ALTER TABLE facts RENAME TO unreadable_facts")
    try:
        without_database = site.visitor().get(feed.address)
        assert site.visitor().get("/livez").status_code == 200
        assert site.visitor().get(metrics.address, headers=metrics.headers).status_code == 200
    finally:
        site.run("ALTER TABLE unreadable_facts RENAME TO facts")
    with_database = site.visitor().get(feed.address)

    assert (without_database.status_code, with_database.status_code) == (503, 503)
    assert (COMMAND in without_database.text, COMMAND in with_database.text) == (False, True)


def test_keys_are_refused_until_the_command_that_the_refusal_names_has_run(site, commands):
    store_examples(site)
    site.run("UPDATE users SET operator = true")  # Even an operator's key may have been deleted.
    restore(site)

    def ask():
        return site.visitor().get("/api/v1/lists", headers={"Authorization": f"Bearer {KEY}"})

    refused = ask()
    commands.run(*COMMAND.split()[1:])
    start_again(site)

    assert (refused.status_code, COMMAND in refused.json["detail"]) == (503, True)
    assert ask().status_code == 200


def test_only_an_operator_signs_in_and_dismiss_opens_the_site(site):
    restore(site)
    ada, operator, stranger = site.visitor(), site.visitor(), site.visitor()

    refused = send(ada, "/login", email=ADA.email, password=PASSWORD)
    registered = send(stranger, "/register", "/login", email="eve@mail.example", password=PASSWORD)
    send(operator, "/login", email=OPERATOR.email, password=PASSWORD)

    assert (refused.status_code, COMMAND in refused.text) == (503, True)
    assert registered.status_code == 503
    assert site.run("SELECT user_id FROM sessions") == [(OPERATOR.id,)]
    assert "Review the restore" in operator.get("/account").text
    send(operator, "/ops/restore/dismiss", "/ops")
    start_again(site)
    assert send(site.visitor(), "/login", email=ADA.email, password=PASSWORD).status_code == 303
    assert "Review the restore" not in site.signed_in(OPERATOR).get("/account").text


def test_only_an_operators_password_link_works_and_the_others_stay_valid(site, commands):
    restore(site)
    bobs, operators = (f"/password/{site.services.links.create(u.id)}" for u in (BOB, OPERATOR))
    bob, operator = site.visitor(), site.visitor()

    assert bob.get(bobs).status_code == 503
    send(bob, bobs, "/login", password=NEW_PASSWORD)
    send(operator, operators, password=NEW_PASSWORD)

    assert operator.get("/ops").status_code == 200
    commands.run("db", "dismiss-restore")
    start_again(site)
    assert site.visitor().get(bobs).status_code == 200


def test_an_operator_can_set_up_a_required_second_factor(site):
    site.run("INSERT INTO facts VALUES ('second factor required', '')")
    restore(site)
    operator = site.visitor()

    send(operator, "/login", email=OPERATOR.email, password=PASSWORD)
    setup = operator.get("/ops", follow_redirects=True)

    assert (setup.status_code, setup.request.path) == (200, ROUTES["second_factor.show"].address)


@pytest.mark.parametrize("kind", ["drill", "from before the upgrade"])
def test_a_drill_and_an_older_notice_close_nothing(site, commands, kind):
    restore(site, as_drill=kind == "drill")
    if kind != "drill":
        times = dict.fromkeys(("made_at", "restored_at"), "2020-01-01T00:00:00Z")
        site.run("UPDATE facts SET value = :old WHERE name ~ 'restore'", old=json.dumps(times))

    assert site.signed_in(ADA).get("/account").status_code == 200
    assert "closed_after_restore" not in problems(commands)
    assert "Only operators" not in commands.findings()["restore"]["found"]


def test_notifications_wait_and_an_alarm_says_so(commands):
    database = commands.database
    with mailbox() as box:
        reader = Reader(database, box.port)
        reader.checked(SHOP, 10, new_ad(1, "Shop", 20, shown=10))
        reader.subscribed()
        reader.checked(SHOP, 0, new_ad(1, "Shop", 20), new_ad(2, "Rival"))
        assert reader.comes_due() == 1  # The backup holds this job.
        reader.subscribed(SubscriptionOptions(frequency=Frequency.DAILY))
        mark_restored(database.engine)

        assert reader.comes_due() == 0
        assert "notifications wait" in reader.works()[0]
        assert box.mails == []
        assert database.run("SELECT attempts FROM jobs WHERE kind = 'message'") == [(0,)]
        assert COMMAND in problems(commands)["closed_after_restore"]
        assert "closed_after_restore" not in skippable_alarms(database.engine)

        commands.run("db", "dismiss-restore")
        assert (reader.comes_due(), reader.works(), len(box.mails)) == (1, [], 2)
        assert "closed_after_restore" not in problems(commands)
