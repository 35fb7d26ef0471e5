"""The operators' pages, under the site's limited login."""

import re
from dataclasses import replace
from datetime import timedelta
from html import unescape

import pytest
from redis import Redis

from ppcfetch.archive.pace import PaceLimits, RequestKind, record_pace_limits
from ppcfetch.archive.postgres.blocks import record_block
from ppcfetch.infrastructure.redis.keys import CONSUMER_GROUP, Keys
from ppcfetch.operations.alarms import Alarms, build_alarm_causes
from ppcfetch.operations.console.activity import ThroughputReader
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.sweep import register_worker
from ppcfetch.queue.redis.consumers import ensure_group, lock_consumer_name
from ppcfetch.verdicts import Verdict
from tests.support.jobs import store_jobs
from tests.support.site import (
    ADA,
    ADDRESS,
    ADVERTISER,
    BOB,
    DOMAIN,
    NAME,
    NOW,
    OPERATOR,
    PASSWORD,
    a_fetch,
    an_ad,
    open_test_site,
    send,
    token_in,
)
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

DAY = timedelta(days=1)


@pytest.fixture
def operator(site):
    return site.signed_in(OPERATOR)


def words(response):
    return " ".join(unescape(re.sub("<[^>]*>", " ", response.text)).split())


def submit(browser, path, **fields):
    """Send a form, and return the words of the page that follows."""
    response = send(browser, path, "/ops/names", **fields)
    return words(browser.get(response.location) if response.location else response)


def links(response, label):
    return [unescape(one) for one in re.findall(f'href="([^"]+)">{label}<', response.text)]


def counted(response):
    return re.search('name="jobs" value="([^"]+)"', response.text)[1]


def audited(site):
    rows = site.run("SELECT action FROM audit WHERE who = :who ORDER BY id", who=OPERATOR.email)
    return [row.action for row in rows]


def announce_worker(site, redis_url, pool):
    with Redis.from_url(redis_url) as redis:
        name = lock_consumer_name(redis, Keys(), pool=pool, process="host-a pid 7 uuid", lease=DAY)
    register_worker(site.engine, name.holder, DAY)


def routes(site, method):
    """Return an address of every route below /ops."""
    [job] = store_jobs(site, 1, "dead")
    values = {"pool": "bulk", "job": job, "person": BOB.id, "action": "retry"}
    return [
        rule.build(values, append_unknown=False)[1]
        for rule in site.app.url_map.iter_rules()
        if rule.rule.startswith("/ops") and method in rule.methods
    ]


def test_only_operators_get_in_and_only_with_the_token_of_a_form(site, operator):
    pages, forms = routes(site, "GET"), routes(site, "POST")
    update = {"HX-Request": "true", "Referer": "http://localhost/ops"}

    for address in (*pages, "/ops/jobs/999999", "/ops/people/999999"):
        assert site.visitor().get(address).location == f"/login?next={address}"
    for other, status in ((site.visitor(), 303), (site.signed_in(), 403)):
        page = other.get("/login").text
        data = {"csrf_token": token_in(page)}
        assert 'href="/ops"' not in page
        assert {other.get(one).status_code for one in pages} == {status}
        assert {other.get(one, headers=update).status_code for one in pages} == {403}
        assert {other.post(one, data=data).status_code for one in forms} == {403}
    assert {operator.post(one).status_code for one in forms} == {400}
    for response in map(operator.get, pages):
        assert (response.status_code, response.cache_control.no_store) == (200, True)
    assert site.run("SELECT * FROM audit") == []


@pytest.mark.quick
def test_the_overview_says_what_is_wrong_until_nothing_is(site, operator, redis_url):
    store_jobs(site, 600, "queued")
    announce_worker(site, redis_url, Pool.INTERACTIVE)
    stopped = words(operator.get("/ops"))
    announce_worker(site, redis_url, Pool.BULK)
    paused = submit(operator, "/ops/pools/bulk/pause", reason="<b>new</b>; proxies\0")
    resumed = submit(operator, "/ops/pools/bulk/resume")
    store_jobs(site, 6, "dead", error="status 500")
    with Redis.from_url(redis_url) as redis:
        Alarms(
            site.engine,
            build_alarm_causes(site.engine, redis, lease=DAY, egresses=["direct"]),
            grace_period=timedelta(0),
        ).watch()

    assert "UTC The bulk pool has stopped: no worker is running." in stopped
    assert re.search("worker --pool bulk .* Waiting 600 oldest .* Moving 0", stopped)
    assert (
        f"UTC The bulk pool is paused. Paused by {OPERATOR.email}: <b>new</b>; proxies." in paused
    )
    assert "UTC Nothing needs your attention." in resumed
    assert "UTC Jobs that died within the last hour: 6" in words(operator.get("/ops"))
    assert audited(site) == ["pause", "resume"]


@pytest.mark.quick
def test_a_pause_can_be_given_a_length(site, operator):
    assert "like 90s" in submit(operator, "/ops/pools/bulk/pause", length="soon")
    assert "pool is paused until" in submit(operator, "/ops/pools/bulk/pause", length="2h")
    assert audited(site) == ["pause"]


def test_a_job_is_stopped_on_its_page_once(site, operator):
    [job] = store_jobs(site, 1, "running")
    before = operator.get(f"/ops/jobs/{job}").text

    first, second = (submit(operator, f"/ops/jobs/{job}/cancel") for _ in range(2))

    assert f'action="/ops/jobs/{job}/cancel"' in before
    assert re.search("You stopped this job.* State cancelled", first)
    assert "Stop and keep results" not in first
    assert "it is already cancelled" in second
    assert audited(site) == ["cancel"]


def test_each_egress_shows_its_pace_and_rest(site, operator):
    plan = PaceLimits(
        ("one:3128", "two:3128"), dict.fromkeys(RequestKind, 0.5), per_day=9000, first_rest=DAY
    )
    with site.engine.begin() as connection:
        record_pace_limits(connection, plan)
        record_block(
            connection,
            "two:3128",
            of_previews=False,
            first_cooldown=DAY,
            retry_after=DAY,
            reason="429",
        )

    page = words(operator.get("/ops"))

    assert "0 of 9,000 requests used" in page
    assert "one:3128 searches 30 of 30 requests a minute Not blocked" in page
    assert re.search("two:3128 searches 0 of 30 requests a minute Resting until .*? UTC 429", page)


def test_remembered_minutes_equal_a_new_count(site):
    store_jobs(site, 300, "done")
    site.run("UPDATE jobs SET finished_at = :start + turn * interval '30 s'", start=NOW)
    hour = ThroughputReader()

    for minutes, jobs in ((1, 2), (1.5, 3), (20, 40), (10, 20), (65, 119), (140, 119), (300, 0)):
        now = NOW + timedelta(minutes=minutes)
        found = site.services.catalogue.read(hour.read, now)
        assert found == site.services.catalogue.read(ThroughputReader().read, now)
        assert [sum(found[pool].jobs) for pool in (Pool.BULK, Pool.INTERACTIVE)] == [jobs, 0]


def test_workers_show_their_leases_and_only_unused_names_can_be_removed(site, operator, redis_url):
    announce_worker(site, redis_url, Pool.BULK)
    store_jobs(site, 1, "running", holder="bulk.1")
    with Redis.from_url(redis_url) as redis:
        ensure_group(redis, Keys().stream(Pool.BULK))
        redis.xgroup_createconsumer(Keys().stream(Pool.BULK), CONSUMER_GROUP, "bulk.2")

    page = submit(operator, "/ops/workers/remove", name="bulk.1")

    assert re.search("Nothing was removed.* host-a pid 7 .* shop-1.example check 3 hours", page)
    assert "bulk.2 Gone" in page
    assert "Gone" not in submit(operator, "/ops/workers/remove", name="bulk.2")
    assert audited(site) == ["remove consumer"]


def test_jobs_are_filtered_paged_and_explained_without_passwords(site, operator):
    store_jobs(site, 1, "dead", error="<i>http://me:hunter2@proxy.example</i> refused")
    store_jobs(site, 51, "queued")

    first = operator.get("/ops/jobs?state=queued&pool=bulk")
    second = operator.get(*links(first, "Next page"))

    assert [one.text.count("no worker of the pool bulk") for one in (first, second)] == [50, 1]
    assert "refused" not in second.text
    for address in ("/ops/jobs?error=refused", "/ops/dead", "/ops/dead/retry"):
        assert "<i>http://***@proxy.example</i>" in words(operator.get(address))


def test_jobs_open_on_the_unfinished_and_dead_and_all_are_a_click_away(site, operator):
    def states(page):
        return re.findall(r'<td class="key"><span[^>]*>(\w+)', page.text)

    for count, state in ((1, "done"), (1, "dead"), (50, "queued"), (1, "done")):
        store_jobs(site, count, state)

    opened = operator.get("/ops/jobs")
    every = operator.get(*links(opened, "Show all jobs"))

    assert states(opened) == ["queued"] * 50
    assert states(operator.get(*links(opened, "Next page"))) == ["dead"]
    assert states(every)[0] == states(operator.get("/ops/jobs?pool=bulk"))[0] == "done"
    assert states(operator.get(*links(every, "Next page"))) == ["queued", "dead", "done"]


def test_a_job_has_one_row_for_all_its_reasons(site, operator):
    [job] = store_jobs(site, 1, "dead", error="status 500")
    site.run("UPDATE jobs SET discarded_at = now()")

    page = words(operator.get(f"/ops/jobs/{job}"))

    assert page.count("Why") == 1
    assert "Why status 500; discarded by an operator" in page


@pytest.mark.quick
def test_a_bulk_action_changes_only_the_jobs_that_it_counted(site, operator):
    jobs = store_jobs(site, 3, "dead", error="status 500 for SUBJECT")
    store_jobs(site, 2, "dead", error="status 404 for SUBJECT")
    groups = operator.get("/ops/dead")
    retry = operator.get(links(groups, "Retry")[0])
    discard = operator.get(links(groups, "Discard")[1])
    store_jobs(site, 1, "dead", error="status 500 for SUBJECT")

    assert "Retry 3 jobs? status 500 for …" in words(retry)
    assert "3 jobs were queued." in submit(operator, "/ops/dead/retry", jobs=counted(retry))
    assert "3 were not changed." in submit(operator, "/ops/dead/retry", jobs=counted(retry))
    assert "give a reason" in submit(operator, "/ops/dead/discard", jobs=counted(discard))
    left = submit(operator, "/ops/dead/discard", jobs=counted(discard), reason="gone")

    assert re.search("2 jobs were discarded.* 1 job check status 500", left)
    assert {row.id for row in site.run("SELECT id FROM jobs WHERE state = 'queued'")} == set(jobs)
    assert audited(site) == ["retry"] * 3 + ["discard"] * 2


def test_pages_and_actions_work_while_redis_is_away(site, redis_url, tmp_path):
    announce_worker(site, redis_url, Pool.BULK)
    [job] = store_jobs(site, 1, "dead")
    database = site.engine.url.render_as_string(hide_password=False)

    with open_test_site(database, f"unix://:hunter2@{tmp_path}/no") as alone:
        operator = alone.signed_in(OPERATOR)
        assert "1 job was queued." in submit(operator, "/ops/dead/retry", jobs=job)
        paused = submit(operator, "/ops/pools/bulk/pause")
        workers, explained = (
            words(operator.get(f"/ops/{one}")) for one in ("workers", f"jobs/{job}")
        )

    assert re.search("UTC Redis does not answer.* The bulk pool is paused", paused)
    assert "has stopped" not in paused
    assert "bulk.1 host-a pid 7" in workers
    assert "Why Redis does not answer" in explained
    assert "hunter2" not in paused + workers + explained


def test_without_mail_an_invitation_is_shown_once(site, operator):
    shown = submit(operator, "/ops/people", email="Eve@mail.example")
    link, eve = re.search(r"/password/\S+", shown)[0], site.visitor()
    send(eve, link, password="eleven quiet otters")
    again = submit(operator, "/ops/people", email="eve@mail.example")

    assert [eve.get(path).status_code for path in ("/account", "/ops")] == [200, 403]
    assert "already has an account" in again
    assert link not in again
    assert "Add user: eve@mail.example" in words(operator.get("/ops/audit?action=add+user"))


def test_with_mail_only_the_invited_person_sees_the_link(site):
    mails = []
    mailing = site.variant(replace(site.services, send_mail=mails.append))

    page = submit(mailing.signed_in(OPERATOR), "/ops/people", email="eve@mail.example")
    wait_until(lambda: mails, describe="the invitation is sent")

    assert "on its way to eve@mail.example" in page
    assert "/password/" not in page
    assert "invited" in mails[0].subject
    assert "eve@" in site.visitor().get(re.search(r"/password/\S+", mails[0].text)[0]).text


def test_changes_to_an_account_take_effect_at_once(site, operator):
    ada, path = site.signed_in(), f"/ops/people/{ADA.id}"

    for change in ("make operator", "set password"):
        assert "incorrect" in submit(operator, path, change=change, current="wrong")
    assert "/password/" in submit(operator, path, change="set password", current=PASSWORD)
    submit(operator, path, change="make operator", current=PASSWORD)
    assert BOB.email not in ada.get("/ops/people?q=ADA").text
    for change in ("disable user", "remove operator"):
        assert "Only another operator" in submit(ada, path, change=change)
    submit(operator, path, change="disable user")

    assert ada.get("/ops").location == "/login?next=/ops"
    assert audited(site) == ["set password", "make operator", "disable user"]


def test_a_name_is_hidden_by_a_link_to_its_page(site, operator):
    site.store(a_fetch(), ads=[an_ad(1)])
    assert NAME in operator.get(ADDRESS).text

    hidden = submit(operator, "/ops/names", advertiser=f"https://x.example/{ADVERTISER}?a=b")

    assert f"Show again {ADVERTISER}" in hidden
    assert NAME not in operator.get(ADDRESS).text
    assert "No name is hidden" in submit(operator, "/ops/names", advertiser=ADVERTISER, undo="")
    assert audited(site) == ["hide name", "show name"]


@pytest.mark.quick
def test_bad_input_is_refused_and_changes_nothing(site, operator):
    for address, status in {
        "jobs?state=asleep": 422,
        "jobs?domain=no+domain": 422,
        "jobs?error=%00%ff'&_external=1": 200,
        "jobs/1": 404,
        f"jobs/{10**30}": 404,
        "audit?after=%C2%B2": 404,
        "people/1": 404,
        "pools/other/pause": 404,
        "dead/retry?group=gone": 303,
    }.items():
        assert operator.get(f"/ops/{address}").status_code == status, address
    assert "at most 300" in submit(operator, "/ops/pools/bulk/pause", reason="x" * 301)
    assert "1 to 1,000 jobs" in submit(operator, "/ops/dead/retry", jobs="1 " * 1001)
    assert "no advertiser AR1" in submit(operator, "/ops/names", advertiser="AR1")
    assert "not a valid" in submit(operator, "/ops/people", email="eve")
    assert "Invalid request" in submit(operator, f"/ops/people/{ADA.id}", change="delete user")
    assert audited(site) == []


def test_the_overview_names_verdicts_in_words_and_says_what_is_off(site):
    name = "Moss Resale"
    site.run("INSERT INTO advertisers VALUES (:id, :name)", id=ADVERTISER, name=name)
    site.services.verdicts.change(DOMAIN, ADVERTISER, Verdict.OTHER, ADA.id)
    site.services.verdicts.remove(DOMAIN, ADVERTISER, ADA.id)

    off = site.variant(sends_mail=False, schedule_every=None).signed_in(OPERATOR).get("/ops").text
    on = site.variant(sends_mail=True, schedule_every=timedelta(1)).signed_in(OPERATOR).get("/ops")

    assert f"Set verdict: {DOMAIN}" in off
    assert f"{name} (" in off
    assert f"Somebody else, set by {ADA.email}" in off
    for setting in ("PPCFETCH_MAIL_URL", "PPCFETCH_SCHEDULE_HOURS"):
        assert (setting in off, setting in on.text) == (True, False)


def test_the_overview_says_that_the_database_is_read_only_for_as_long_as_it_is(
    databases, redis_url
):
    url = databases.migrated()
    concern = "The database is read-only. ppcfetch doctor says what to do."
    with open_test_site(url, redis_url) as site:
        site.clear()
        operator = site.signed_in(OPERATOR)

        def switch(value):
            with site.engine.connect() as connection:
                name = connection.engine.url.database
                connection.exec_driver_sql(
                    f"ALTER DATABASE {name} SET default_transaction_read_only = {value}"
                )
                connection.commit()
                connection.exec_driver_sql("""
                    SELECT pg_terminate_backend(pid) FROM pg_stat_activity
                    WHERE datname = current_database() AND pid <> pg_backend_pid()
                """)

        def overview():
            response = operator.get("/ops")
            return words(response) if response.status_code == 200 else ""

        switch("on")
        during = wait_until(overview, describe="the site has connected again")
        switch("off")
        after = wait_until(overview, describe="the site has connected again")

    assert (concern in during, concern in after) == (True, False)
