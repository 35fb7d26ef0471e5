"""Checks with real processes store exactly what the archive has."""

import signal

import pytest

from tests.e2e.deployment import SHORT_LEASES, SLOW_PAGE_MS, Deployment, assert_truth
from tests.support.waiting import wait_until
from workers.main import EXIT_SECOND_SIGNAL

pytestmark = pytest.mark.proof

DOMAIN = "ads-2350.example"
PAGES = 24
LAP = 1
"""After several pages, the first one is read again."""


@pytest.mark.quick
def test_a_click_on_a_stale_page_ends_in_the_whole_truth(deployment: Deployment) -> None:
    """Site, stream, worker and archive work together, and every field is right."""
    visitor = deployment.visitor()
    before = visitor.client.get(f"/domains/{DOMAIN}")
    rows_before = deployment.one("SELECT count(*) FROM domains")
    deployment.start_worker()

    visitor.refresh(DOMAIN)
    check = deployment.wait_for_end(DOMAIN)

    assert (before.status_code, rows_before) == (404, 0)
    assert (check["pages"], check["found"], check["new"]) == (PAGES + LAP, 2350, 2350)
    assert_truth(deployment, DOMAIN)
    page = visitor.get(f"/domains/{DOMAIN}").get_text(" ", strip=True)
    assert "2,350" in page
    wait_until(lambda: deployment.messages() == 0, describe="the stream is empty")


def test_kill_9_in_the_middle_repeats_at_most_one_page(deployment: Deployment) -> None:
    """Another worker continues, and nothing is lost or doubled."""
    deployment.settings |= SHORT_LEASES
    visitor = deployment.visitor()
    deployment.behave(latency_ms=SLOW_PAGE_MS)
    holder = deployment.start_worker()
    visitor.refresh(DOMAIN)
    deployment.wait_for_pages(DOMAIN, 2)

    holder.kill()
    deployment.behave(latency_ms=0)
    other = deployment.start_worker()
    check = deployment.wait_for_end(DOMAIN)

    lost_leases = deployment.one("SELECT fence - 1 FROM jobs WHERE id = %s", check["job_id"])
    assert other.events("lease.taken")[0]["page"] >= 2
    assert check["pages"] == PAGES + LAP
    assert deployment.requests()["total"] <= PAGES + LAP + lost_leases
    assert_truth(deployment, DOMAIN)


def test_after_sigterm_another_worker_continues_at_once(deployment: Deployment) -> None:
    """No lease has to expire, no start is counted, and the worker exits with 0."""
    visitor = deployment.visitor()
    deployment.behave(latency_ms=SLOW_PAGE_MS)
    first, second = deployment.start_worker(), deployment.start_worker()
    visitor.refresh(DOMAIN)
    holder, other = deployment.holder_and_other(first, second)
    deployment.wait_for_pages(DOMAIN, 2)

    holder.signal(signal.SIGTERM)
    wait_until(lambda: holder.events("job.handed_back"), describe="the job is handed back")
    deployment.behave(latency_ms=0)
    code = holder.wait()
    check = deployment.wait_for_end(DOMAIN)

    assert code == 0
    assert len(holder.events("job.handed_back")) == 1
    assert len(other.events("lease.taken")) == 1
    assert deployment.requests()["total"] == PAGES + LAP == check["pages"]
    assert deployment.one("SELECT max(starts) FROM jobs") == 0
    assert_truth(deployment, DOMAIN)


def test_a_long_page_is_stored_after_sigterm(deployment: Deployment) -> None:
    """Heartbeats continue until then, so no other worker takes the job from the one that stops."""
    visitor = deployment.visitor()
    deployment.behave(latency_ms=8000)
    deployment.settings["PPCFETCH_LEASE_SECONDS"] = "4"
    first, second = deployment.start_worker(), deployment.start_worker()
    visitor.refresh("ads-150.example")
    holder, other = deployment.holder_and_other(first, second)
    wait_until(lambda: deployment.requests()["total"], describe="the page is requested")

    holder.signal(signal.SIGTERM)
    deployment.behave(latency_ms=0)
    code = holder.wait()
    deployment.wait_for_end("ads-150.example")

    assert (code, len(holder.events("job.handed_back"))) == (0, 1)
    assert [(e["page"], e["starts"]) for e in other.events("lease.taken")] == [(1, 1)]
    assert_truth(deployment, "ads-150.example")


def test_a_second_sigterm_ends_a_worker_at_once_and_loses_nothing(deployment: Deployment) -> None:
    """The start was given back before, so it does not count against the job."""
    visitor = deployment.visitor()
    deployment.settings |= SHORT_LEASES
    deployment.behave(latency_ms=20_000)
    worker = deployment.start_worker()
    visitor.refresh(DOMAIN)
    wait_until(lambda: deployment.requests()["total"], describe="a page is requested")

    worker.signal(signal.SIGTERM)
    wait_until(
        lambda: deployment.one("SELECT start_given_back FROM jobs"),
        describe="the start is given back",
    )
    worker.signal(signal.SIGTERM)

    assert worker.wait() == EXIT_SECOND_SIGNAL
    deployment.behave(latency_ms=0)
    deployment.start_worker()
    deployment.wait_for_end(DOMAIN)
    assert_truth(deployment, DOMAIN)


def test_the_fetch_command_waits_and_returns_the_right_exit_code(deployment: Deployment) -> None:
    """It is 0 for a complete domain and 1 for one that could not be read."""
    deployment.start_worker()

    code, text = deployment.run("fetch", "ads-101.example", "--wait")
    deployment.behave(fault="bad_request_400", domain="ads-102.example")
    failed, why = deployment.run("fetch", "ads-102.example", "--wait", "--json")

    assert (code, failed) == (0, 1)
    assert "all ads; 3 pages, 101 ads, 101 new" in text
    assert '"state": "failed"' in why
    assert " warning" in text
    assert "were incomplete or malformed" in text
    assert "were incomplete or malformed" in deployment.run("explain", "ads-101.example")[1]


def test_a_check_whose_list_broke_off_never_claims_all_ads(deployment):
    domain = "ads-750.example"
    deployment.behave(domain=domain, fault="list_without_cursor")
    deployment.start_worker()

    first_code, first = deployment.run("fetch", domain, "--wait")
    second_code, second = deployment.run("fetch", domain, "--wait")

    assert (first_code, second_code) == (1, 0)
    assert "incomplete; ads may be missing; 4 pages, 200 ads" in first
    assert "done; ads may be missing; 4 pages, 200 ads" in second
    assert "The archive’s list of ads broke off" in second
    assert "all ads;" not in deployment.run("explain", domain)[1]
