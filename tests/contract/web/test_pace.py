"""Pages say when work continues, and what the archive leaves out."""

from datetime import timedelta

import pytest

from ppcfetch.archive.egress import DIRECT
from ppcfetch.archive.pace import PaceLimits, RequestKind, record_pace_limits
from ppcfetch.archive.postgres.blocks import record_block
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.days import RECORDS_BEGIN
from ppcfetch.formatting import format_moment
from tests.contract.web.test_lists import words
from tests.support.site import ADA, ADDRESS, BOB, OPERATOR, a_fetch, an_ad, send

REST = timedelta(minutes=15)


@pytest.fixture
def blocked(site):
    """Return when the next request will be sent."""
    with site.engine.begin() as connection:
        record_pace_limits(
            connection, PaceLimits((DIRECT,), {RequestKind.SEARCHES: 0.2}, None, REST)
        )
        record_block(
            connection,
            DIRECT,
            of_previews=False,
            first_cooldown=REST,
            retry_after=REST,
            reason="403",
        )
    site.run("INSERT INTO workers VALUES ('interactive.1', 'p', 'infinity')")
    return site.run("SELECT rest_until FROM blocks")[0][0]


def test_a_look_up_and_the_status_name_the_next_try(site, blocked):
    send(site.signed_in(), f"{ADDRESS}/refresh", ADDRESS)

    for path in (ADDRESS, "/status"):
        assert f"try again on {format_moment(blocked)}." in site.visitor().get(path).text


@pytest.mark.usefixtures("blocked")
def test_after_a_block_the_status_says_why_checks_are_slow(site):
    site.run("UPDATE blocks SET rest_until = now(), lifted_at = now()")

    assert "is read more slowly" in site.visitor().get("/status").text


@pytest.mark.proof
def test_a_domain_without_ads_may_have_political_ones(site):
    site.store(a_fetch(CheckState.DONE), count=0)

    assert "Political ads are not included" in site.visitor().get(ADDRESS).text


@pytest.mark.proof
def test_an_ad_from_before_the_records_is_not_given_a_first_day(site):
    site.store(a_fetch(CheckState.DONE), ads=[an_ad(1)], count=1)
    site.run("UPDATE domain_advertisers SET first_shown = :floor", floor=RECORDS_BEGIN)

    assert "25 Oct 2021 or earlier" in site.visitor().get(f"{ADDRESS}?all=payers").text


@pytest.fixture
def in_line(site):
    """Return a function that has all jobs wait for a rate of one search in 100 seconds."""
    with site.engine.begin() as connection:
        record_pace_limits(connection, PaceLimits((DIRECT,), {RequestKind.SEARCHES: 0.01}))
    site.run(
        "INSERT INTO workers (consumer, process, expires_at)"
        " VALUES ('interactive.1', 'p', now() + interval '1 day')"
    )
    return lambda: site.run("UPDATE jobs SET admitted = false, needs_permit = true, due_at = now()")


@pytest.mark.proof
def test_a_check_in_line_gives_one_estimate_from_its_place(site, in_line):
    ada, bob = site.signed_in(), site.signed_in(BOB)
    for name in ("a", "b"):
        send(bob, f"/domains/{name}.example/refresh", f"/domains/{name}.example")
    send(ada, f"{ADDRESS}/refresh", ADDRESS)
    in_line()
    waiting = words(ada.get(ADDRESS), ".fresh p")
    site.run("UPDATE jobs SET pages = 1")
    site.run("UPDATE fetches SET pages = 1, found = 100, total_lower = 300, total_upper = 400")

    assert waiting == "Waiting for its turn at the archive. The check starts in about 3 minutes."
    # Four more requests, each after one of the other person's
    assert words(ada.get(ADDRESS), ".fresh p").endswith("first. Done in about 13 minutes.")
    site.run("DELETE FROM workers")
    assert "No worker is available" in ada.get(ADDRESS).text


@pytest.mark.proof
def test_a_list_and_a_search_by_name_in_line_give_theirs(site, in_line):
    ada, bob = site.signed_in(), site.signed_in(BOB)
    send(bob, f"{ADDRESS}/refresh", ADDRESS)
    site.services.suggestions.request("wren", ADA.id, pages_per_day=None)
    domains = " ".join(f"client-{number}.example" for number in range(30))
    created = send(ada, "/lists", "/lists/new", name="Clients", domains=domains)
    in_line()

    assert "The archive is asked in about 3 minutes." in ada.get("/search?q=wren").text
    assert words(ada.get(created.location), ".fresh p") == (
        "0 of 30 domains checked. Done in about 105 minutes, or later if the remaining domains are"
        " large. You may close this page."
    )


@pytest.mark.proof
def test_the_console_says_whose_the_next_requests_are(site, in_line):
    operator = site.signed_in(OPERATOR)
    send(site.signed_in(BOB), f"{ADDRESS}/refresh", ADDRESS)
    assert "Next requests" not in operator.get("/ops").text
    in_line()
    [(job,)] = site.run("SELECT id FROM jobs")

    assert f"{BOB.email} a person waits for a first" in words(operator.get("/ops"), "#upcoming")
    assert f"1 to {BOB.email} (class 1)" in operator.get(f"/ops/jobs/{job}").text
