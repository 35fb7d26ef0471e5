"""After a restore, nobody gets in and no job runs, until a command opens the site."""

import json
import re
from datetime import UTC, datetime, timedelta

import pytest
from bs4 import BeautifulSoup

from ppcfetch.accounts.account_mail import AccountMail
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.archive.sources import EMULATOR
from ppcfetch.checks.lifecycle.postgres.auto_pause import GuardedPauses, ReleasePauses
from ppcfetch.formatting import format_moment
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from ppcfetch.operations.idleness import skippable_alarms
from ppcfetch.pool import Pool
from tests.contract.database_rig import LEASE
from tests.contract.notifications.messages_rig import Reader, new_ad
from tests.contract.operations.test_alarms import problems
from tests.contract.operations.test_restore import mark_restored
from tests.support.routes import KEY, NEW_PASSWORD, ROUTES, store_examples
from tests.support.servers.mail import mailbox
from tests.support.site import ADA, BOB, OPERATOR, PASSWORD, Browser, open_test_site, send, token_in
from tests.support.source import ROOT
from web import create_app

pytestmark = pytest.mark.proof

COMMAND = "ppcfetch db dismiss-restore"
CLOSED = "closed for maintenance"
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


def test_only_monitoring_and_unsubscribing_stay_open(site):
    store_examples(site)
    before = statuses_of_pages(site.signed_in(ADA))
    restore(site)
    still_open = {"health.livez", "health.readyz", "health.metrics", "messages.ask_stop"}

    # The operator's session may be one that release 0.17.1 admitted before an upgrade.
    for browser in (site.visitor(), site.signed_in(ADA), site.signed_in(OPERATOR)):
        statuses = statuses_of_pages(browser) | {"console": browser.get("/ops").status_code}
        del statuses["pages.favicon"]
        assert {name: status for name, status in statuses.items() if status != 503} == {
            name: before[name] for name in still_open
        }
    assert site.visitor().post(ROUTES["messages.stop"].address).status_code == 200


def test_visitors_are_told_of_neither_the_restore_nor_a_command(site):
    store_examples(site)
    restore(site)
    paths = ("/", "/login", ROUTES["reports.show"].address, "/api/v1/lists")

    pages = [site.visitor().get(path).text for path in paths]

    for page in pages:
        assert (CLOSED in page, "restore" in page, "Sign in" in page) == (True, False, False)
    assert "ask the person who sent it" in pages[2]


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
    assert (CLOSED in without_database.text, CLOSED in with_database.text) == (False, True)


def statuses_of_secrets(site):
    """Return how a site that has just started answers Ada's key, feed, CSV link and report."""
    start_again(site)
    key = {"Authorization": f"Bearer {KEY}"}
    links = (
        "pages.watch_feed",
        "lists.load_client_table",
        "lists.load_domains",
        "lists.load_offers",
        "reports.show",
    )
    return [
        site.visitor().get("/api/v1/lists", headers=key).status_code,
        *(site.visitor().get(ROUTES[name].address).status_code for name in links),
    ]


@pytest.mark.parametrize(
    ("option", "statuses", "running_channels"),
    [
        ("--revoke", [401, 404, 404, 404, 404, 200], ["mail"]),
        ("--keep", [200] * 6, ["mail", "webhook"]),
    ],
)
def test_a_site_with_secrets_opens_only_with_a_choice(
    site, commands, *, option, statuses, running_channels
):
    store_examples(site)
    site.run(
        "INSERT INTO subscriptions (id, user_id, channel, address, rhythm, stop_token, next_at)"
        " VALUES (8, :ada, 'webhook', 'https://chat.example/hook', 'weekly', 'other', now())",
        ada=ADA.id,
    )
    mark_restored(site.engine)

    refusal = str(commands.run("db", "dismiss-restore").exception)
    assert "1 API key, 1 feed URL, 2 CSV links" in refusal
    assert commands.run("db", "dismiss-restore", "--revoke", "--keep").exit_code == 2
    assert statuses_of_secrets(site) == [503] * 6

    commands.run("db", "dismiss-restore", option)
    assert "nothing was changed" in commands.run("db", "dismiss-restore", "--revoke").stdout

    assert statuses_of_secrets(site) == statuses
    running = site.run("SELECT channel FROM subscriptions WHERE next_at IS NOT NULL ORDER BY id")
    assert [row.channel for row in running] == running_channels
    assert site.run("SELECT reason FROM audit WHERE action LIKE 'dismiss%'") == [(option,)]


def test_nobody_signs_in_or_sets_a_password_until_the_site_is_open(site, commands):
    browser = site.visitor()
    token = token_in(browser.get("/login").text)
    restore(site)
    link = f"/password/{site.services.links.create(OPERATOR.id)}"
    browser.application = site.app

    for path, email, password in (
        ("/login", OPERATOR.email, PASSWORD),
        ("/register", "eve@mail.example", PASSWORD),
        (link, "", NEW_PASSWORD),
    ):
        form = {"csrf_token": token, "email": email, "password": password}
        assert browser.post(path, data=form).status_code == 503
    assert site.run("SELECT user_id FROM sessions") == []

    assert "The site is open" in commands.run("db", "dismiss-restore").stdout
    start_again(site)
    assert send(site.visitor(), "/login", email=ADA.email, password=PASSWORD).status_code == 303
    assert site.visitor().get(link).status_code == 200


def test_a_site_that_the_previous_release_has_closed_stays_closed_and_opens(site, commands):
    store_examples(site)
    times = dict.fromkeys(("made_at", "restored_at"), "2027-01-04T12:00:00Z")
    notice = json.dumps(times | {"closes_site": True})
    site.run("INSERT INTO facts VALUES ('restore notice', :notice)", notice=notice)

    assert statuses_of_secrets(site) == [503] * 6
    commands.run("db", "dismiss-restore", "--keep")
    assert statuses_of_secrets(site) == [200] * 6


def test_going_live_closes_the_site_only_after_a_return_to_older_data(site, commands):
    store_examples(site)
    sessions = site.run("SELECT token_hash FROM sessions")

    assert commands.json("db", "go-live") == {"was_drill": False}
    assert statuses_of_secrets(site) == [200] * 6
    assert site.run("SELECT token_hash FROM sessions") == sessions != []

    said = commands.json("db", "go-live", "--restored")
    assert (said["was_drill"], said["age_seconds"]) == (False, None)
    assert statuses_of_secrets(site) == [503] * 6
    assert site.run("SELECT token_hash FROM sessions") == []
    assert "returned to older data on" in commands.findings()["restore"]["found"]


def test_no_job_runs_and_only_one_alarm_says_so(commands):
    rig = commands.database

    def holds():
        views = GuardedPauses(rig.engine, EMULATOR), ReleasePauses(rig.engine)
        return {view.pause_of(pool) is not None for view in views for pool in Pool}

    job = rig.queued()
    rig.lease(job)  # The backup was made while it ran.
    mark_restored(rig.engine)
    rig.passes(LEASE * 5)

    commands.run("resume", "bulk")
    assert (holds(), list(problems(commands))) == ({True}, ["closed_after_restore"])
    assert COMMAND in commands.run("fetch", "other.example").stderr

    commands.run("db", "dismiss-restore")
    assert holds() == {False}
    rig.lease(job)
    assert rig.row(job).starts == 1
    assert rig.run("SELECT job_id FROM recoveries") == []


@pytest.mark.quick_cases("dead retry --all")
@pytest.mark.parametrize(
    "command", ["resume bulk", "import -", "dead retry --all", "user add eve@mail.example --link"]
)
def test_a_command_whose_effect_must_wait_names_the_command_that_opens_the_site(commands, command):
    mark_restored(commands.database.engine)

    result = commands.run(*command.split(), content=b"shop.example\n")

    assert COMMAND in result.stderr
    assert "is running" not in result.stdout


def test_prometheus_and_doctor_take_the_waiting_jobs_for_no_standstill(site, commands):
    restore(site)
    route = ROUTES["health.metrics"]

    metrics = site.visitor().get(route.address, headers=route.headers).text

    assert re.findall(r"^ppcfetch_pool_paused\S+ (\d)", metrics, re.MULTILINE) == ["1", "1"]
    assert "when you open the site" in commands.findings()["pool bulk"]["advice"]


@pytest.mark.quick
def test_mail_about_accounts_waits_however_long_the_site_is_closed(commands):
    rig, sent = commands.database, []
    queue = AccountMail(rig.engine)
    mark_restored(rig.engine)
    queue.request(EmailAddress("eve@mail.example"), is_new=True)

    queue.work(sent.append, "http://localhost")
    rig.run("UPDATE account_mail SET created_at = now() - interval '2 days'")
    rig.run(
        "UPDATE facts SET value = jsonb_set(CAST(value AS jsonb), '{restored_at}',"
        " to_jsonb(now() - interval '3 days')) WHERE name = 'restore notice'"
    )
    queue.work(sent.append, "http://localhost")
    assert sent == []

    commands.run("db", "dismiss-restore")
    queue.work(sent.append, "http://localhost")
    assert len(sent) == 1


def notice_for(site, user):
    page = BeautifulSoup(site.signed_in(user).get("/account").text, "html.parser")
    return " ".join(word for notice in page.select("#restored") for word in notice.text.split())


def test_each_user_is_told_of_the_restore_after_signing_in_until_dismissing_it(site, commands):
    mark_restored(site.engine)
    commands.run("db", "dismiss-restore", "--revoke")
    made_at = site.run("SELECT DISTINCT restored_to FROM users")[0][0]

    assert "restored" not in site.visitor().get("/login").text
    assert timedelta(days=3) < datetime.now(UTC) - made_at < timedelta(days=4)
    assert f"between {format_moment(made_at)} and then are lost" in notice_for(site, ADA)
    assert "CSV links were revoked" in notice_for(site, ADA)

    send(site.signed_in(ADA), "/account/restore-notice/dismiss", "/account")
    assert (notice_for(site, ADA), bool(notice_for(site, BOB))) == ("", True)

    mark_restored(site.engine)
    commands.run("db", "dismiss-restore", "--keep")
    assert "it works again" in notice_for(site, ADA)
    # Bob has not read the first notice, and must still learn what it said.
    assert "before then may be lost" in notice_for(site, BOB)
    assert "An earlier restore ended the API keys" in notice_for(site, BOB)
    assert "revoke it once more" in notice_for(site, BOB)
    assert "All API keys" not in notice_for(site, BOB)

    mark_restored(site.engine)
    commands.run("db", "dismiss-restore", "--revoke")
    assert "All API keys" in notice_for(site, BOB)


@pytest.mark.parametrize(
    ("shown_at", "returns_to"), [("/account/password", "/"), ("/lists?page=2", "/lists?page=2")]
)
def test_dismissing_the_notice_leads_to_a_page_even_after_a_rejected_form(
    site, commands, shown_at, returns_to
):
    mark_restored(site.engine)
    commands.run("db", "dismiss-restore")
    ada = site.signed_in(ADA)
    rejected = send(ada, "/account/password", "/account", current="wrong", password=NEW_PASSWORD)
    assert 'id="restored"' in rejected.text

    dismissed = ada.post(
        "/account/restore-notice/dismiss",
        data={"csrf_token": token_in(rejected.text)},
        headers={"Referer": f"http://localhost{shown_at}"},
    )

    assert dismissed.location == returns_to
    assert ada.get(returns_to).status_code == 200


def test_the_query_of_the_manual_lists_users_own_password_changes_and_deletions(site):
    manual = (ROOT / "docs/backup.md").read_text("utf-8")
    query = re.search(r"SELECT at, who.*?;", manual, re.DOTALL)[0]
    link = f"/password/{site.services.links.create(OPERATOR.id)}"

    send(
        site.signed_in(ADA),
        "/account/password",
        "/account",
        current=PASSWORD,
        password=NEW_PASSWORD,
    )
    send(site.visitor(), link, password=NEW_PASSWORD)
    send(site.signed_in(BOB), "/account/delete", "/account", current=PASSWORD)

    changes = site.run(re.sub("at > '.*?'", "at > now() - interval '1 day'", query))
    assert [(change.who, change.action, change.email) for change in changes] == [
        (f"user {ADA.id}", "change own password", ADA.email),
        (f"user {OPERATOR.id}", "change own password", OPERATOR.email),
        (f"user {BOB.id}", "delete user", None),
    ]
    assert BOB.email not in str(site.run("TABLE audit"))


@pytest.mark.parametrize("kind", ["drill", "from before the upgrade"])
def test_a_drill_and_an_older_notice_close_nothing(site, commands, kind):
    restore(site, as_drill=kind == "drill")
    if kind != "drill":
        times = dict.fromkeys(("made_at", "restored_at"), "2020-01-01T00:00:00Z")
        site.run("UPDATE facts SET value = :old WHERE name ~ 'restore'", old=json.dumps(times))

    assert site.signed_in(ADA).get("/account").status_code == 200
    assert "closed_after_restore" not in problems(commands)
    assert "nobody gets in" not in commands.findings()["restore"]["found"]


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
        assert COMMAND in problems(commands)["closed_after_restore"]
        assert "closed_after_restore" not in skippable_alarms(database.engine)

        commands.run("db", "dismiss-restore", "--keep")
        assert (reader.comes_due(), reader.works(), len(box.mails)) == (1, [], 2)
        assert "closed_after_restore" not in problems(commands)
