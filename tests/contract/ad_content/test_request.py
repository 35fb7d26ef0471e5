"""People who look at ads have their previews and details read at once."""

from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest

from ppcfetch.ad_content.job_guards import MAX_JOBS_PER_USER
from ppcfetch.ad_content.request import queue_previews
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.pool import Pool
from ppcfetch.queue.outcome import Postpone
from tests.contract.ad_content.content_rig import DOMAIN, Content, text_ad
from tests.contract.at_once import waiting_behind

SHOP = DomainName(DOMAIN)
AD = text_ad(1)


@pytest.mark.proof
def test_opening_a_domain_has_its_previews_read(content: Content) -> None:
    content.walked(AD)
    content.read()
    content.postgres.run("DELETE FROM ad_content")

    assert content.requests.request_previews(SHOP, 7)
    [job] = content.queued()
    content.read()

    assert (job["pool"], job["requester"]) == ("interactive", "previews:7")
    assert [job_id for job_id, _ in content.bell.published] == [job["id"]]
    assert content.stored().keys() == {"1"}
    assert not content.requests.request_previews(SHOP, 7)


@pytest.mark.proof
def test_a_job_that_rests_continues_at_once_for_a_person(content: Content) -> None:
    content.walked(AD)
    run = content.leased()
    content.jobs.settle([(run.lease, Postpone(timedelta(hours=1), "slowly"))])

    assert content.requests.request_previews(SHOP, 7)

    [job] = content.queued()
    assert (job["id"], job["pool"]) == (run.lease.job.id, "interactive")
    content.read()
    assert content.stored().keys() == {"1"}


def test_pictures_that_made_room_for_others_are_read_again_for_a_person(content: Content) -> None:
    content.walked(AD)
    content.read()
    content.postgres.run("DELETE FROM pictures")
    content.walked(AD)
    assert content.queued() == []

    assert content.requests.request_previews(SHOP, 7)
    content.read()

    assert content.stored()["1"]["picture"] is not None


@pytest.mark.soak
def test_a_person_may_have_a_limited_number_of_requests(content: Content) -> None:
    for number in range(MAX_JOBS_PER_USER + 1):
        content.postgres.ask(f"{number}.example")
        content.walked(AD, domain=f"{number}.example")
    content.postgres.run("DELETE FROM jobs WHERE kind = 'previews'")
    for number in range(MAX_JOBS_PER_USER):
        assert content.requests.request_previews(DomainName(f"{number}.example"), 7)

    last = DomainName(f"{MAX_JOBS_PER_USER}.example")
    with pytest.raises(NotAllowedNow):
        content.requests.request_previews(last, 7)
    assert content.requests.request_previews(last, 8)


def test_details_that_wait_in_the_background_are_promoted_for_a_person(content):
    content.walked(AD)
    ad = (AD.advertiser_id, AD.creative_id)
    content.requests.request_details(*ad, 8, pool=Pool.BULK)
    assert [job["pool"] for job in content.queued("details")] == ["bulk"]

    content.requests.request_details(*ad, 7)

    [job] = content.queued("details")
    assert (job["pool"], job["requester"]) == ("interactive", "previews:7")


@pytest.mark.proof
def test_the_details_of_an_ad_are_read_once_a_day(content: Content) -> None:
    content.walked(AD)
    ad = (AD.advertiser_id, AD.creative_id)

    assert content.requests.request_details(*ad, 7)
    assert content.requests.request_details(*ad, 8)

    jobs = content.postgres.run("SELECT subject, requester FROM jobs WHERE kind = 'details'")
    assert [tuple(job) for job in jobs] == [(AD.creative_id, "previews:7")]
    content.postgres.run("DELETE FROM jobs")
    content.postgres.run(
        "INSERT INTO ad_details (advertiser_id, creative_id, details) VALUES (:a, :c, '{}')",
        a=ad[0],
        c=ad[1],
    )
    assert not content.requests.request_details(*ad, 7)
    content.postgres.passes(timedelta(days=1, seconds=1))
    assert content.requests.request_details(*ad, 7)


def test_only_details_of_known_ads_can_be_requested(content: Content) -> None:
    with pytest.raises(NotFound):
        content.requests.request_details("AR1", "CR1", 7)


@pytest.mark.proof
@pytest.mark.parametrize("opened", ["domain", "ads"])
def test_a_job_that_a_check_queues_at_the_same_moment_is_promoted(content, opened):
    content.walked(AD)
    content.postgres.run("DELETE FROM jobs WHERE kind = 'previews'")
    ads = [(AD.advertiser_id, AD.creative_id)]
    request = {
        "domain": lambda: content.requests.request_previews(SHOP, 7),
        "ads": lambda: content.requests.request_ads(SHOP, ads, 7),
    }[opened]

    with (
        ThreadPoolExecutor(1) as threads,
        waiting_behind(content.postgres, threads, request) as (check, start),
    ):
        queue_previews(check, DOMAIN, content.window)
        result = start()
        check.commit()
        assert result.result()

    [job] = content.queued()
    assert (job["pool"], job["requester"]) == ("interactive", "previews:7")
    assert content.bell.published == [(job["id"], "interactive")]
