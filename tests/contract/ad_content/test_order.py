"""Previews are read in the order of their worth, and the backlog says what is left."""

import re
from datetime import timedelta

import pytest

from ppcfetch.ad_content.preview_queue import PREVIEW_SLOTS
from ppcfetch.ad_content.previews import SAVE_BATCH_SIZE
from ppcfetch.ad_content.request import fill_preview_slots
from ppcfetch.ad_content.window import SCREEN_ADS
from ppcfetch.archive.pace import PaceLimits, RequestKind, record_pace_limits
from ppcfetch.archive.postgres.blocks import record_block
from ppcfetch.catalogue.backlog import describe_ad_backlog
from ppcfetch.errors import ArchiveUnavailable
from ppcfetch.queue.outcome import Dead, Postpone
from tests.contract.ad_content.content_rig import DOMAIN, Content, image, text_ad
from tests.contract.ad_content.test_previews import asked
from tests.support.builders import NOON

pytestmark = pytest.mark.proof

LONG_AGO = NOON - timedelta(days=3000)


@pytest.fixture
def content(postgres):
    return Content(postgres, in_line=True)


def ads(first, count, **changes):
    changes = {"first_shown": LONG_AGO, "advertiser_name": "Shop Ltd", **changes}
    return [text_ad(number, **changes) for number in range(first, first + count)]


def order(content):
    return [int(re.findall("[0-9]+", url)[0]) for url in content.archive.asked]


def test_other_advertisers_come_first_and_take_turns_even_from_beyond_the_window(postgres):
    content = Content(postgres, window=6)
    many = ads(50, 3, advertiser_id="AR2", advertiser_name="Vouchers")
    one = ads(90, 1, advertiser_id="AR3", advertiser_name="Summit")
    content.walked(*ads(1, 10), *many, *one)

    content.read_all()

    assert order(content) == [50, 90, 51, 52, 1, 2]


def test_a_new_advertiser_comes_first_even_with_the_name_of_the_owner(content):
    content.walked(*ads(1, 2), *ads(9, 1, advertiser_id="AR2"))
    content.postgres.run(
        "UPDATE domain_advertisers SET first_shown = now() WHERE advertiser_id = 'AR2'"
    )

    content.read_all()

    assert order(content) == [9, 1, 2]


@pytest.mark.soak
def test_new_ads_of_a_large_domain_are_read_even_if_others_were_shown_later(postgres):
    content = Content(postgres, window=SCREEN_ADS + 4)
    content.walked(*ads(1, SCREEN_ADS + 9), *ads(99, 1, last_shown=NOON - timedelta(days=9)))
    postgres.run("UPDATE ads SET first_shown = now() WHERE creative_id LIKE '%99'")

    content.read_all()

    assert order(content)[SCREEN_ADS:] == [99, SCREEN_ADS + 1, SCREEN_ADS + 2, SCREEN_ADS + 3]


@pytest.mark.soak
def test_every_domain_gets_a_first_screen_before_any_gets_more(content):
    for number in range(4):
        content.walked(*ads(100 * number, SCREEN_ADS + 13), domain=f"{number}.example")
    assert len(content.queued()) == PREVIEW_SLOTS

    content.read_all()

    is_first = [number % 100 < SCREEN_ADS for number in order(content)]
    assert is_first == [True] * 4 * SCREEN_ADS + [False] * 52


@pytest.mark.soak
def test_half_a_screen_more_does_not_wait_behind_a_large_domain(postgres):
    content = Content(postgres)
    content.walked(*ads(100, 60), domain="large.example")
    content.walked(*ads(200, SCREEN_ADS + 12), domain="small.example")

    content.read_all()

    assert order(content)[2 * SCREEN_ADS + 12 :] == [*range(100 + SCREEN_ADS, 160)]
    assert not content.backlog()


@pytest.mark.soak
def test_an_earlier_ad_is_only_read_when_it_is_opened(content):
    [old] = ads(99, 1, last_shown=LONG_AGO)
    content.walked(*ads(1, SCREEN_ADS), old)
    content.read_all()
    assert "99" not in content.stored()

    assert content.open(old)
    assert [job["pool"] for job in content.queued()] == ["interactive"]
    content.read_all()

    assert content.stored()["99"]["state"] == "read"
    assert not content.open(old, text_ad(12345))


def test_with_a_window_of_zero_only_opened_ads_are_read(postgres):
    content = Content(postgres, window=0)
    content.walked(*ads(1, 3))

    content.open(text_ad(2))
    content.read_all()

    assert order(content) == [2]


def test_an_ad_that_is_opened_while_its_domain_is_read_comes_next(content):
    content.walked(*ads(1, 30))
    steps = content.reading(content.leased())
    next(steps)

    content.open(text_ad(30))
    list(steps)
    content.read_all()

    assert order(content) == [*range(1, SAVE_BATCH_SIZE + 1), 30, *range(SAVE_BATCH_SIZE + 1, 30)]


def test_a_deleted_picture_is_requested_again_for_the_opened_ad_only(content):
    content.walked(text_ad(1, image(1)), text_ad(2, image(2)))
    content.read_all()
    content.postgres.run("DELETE FROM pictures")

    content.open(text_ad(2))
    content.read_all()

    assert [bool(ad["picture"]) for ad in content.stored().values()] == [False, True]


def test_a_short_wait_is_no_rest_and_the_other_host_is_used_meanwhile(content):
    content.max_wait = timedelta(seconds=30)
    content.walked(text_ad(1), text_ad(2, image(2)))
    content.scripts.waits = [timedelta(seconds=2)] * 3

    content.read()

    assert order(content) == [2, 1]


def test_reading_gives_its_thread_to_a_look_up_and_continues_after_it(content):
    content.max_wait = timedelta(seconds=30)
    content.walked(text_ad(1))
    content.open(text_ad(1))
    content.scripts.waits = [timedelta(seconds=2)]
    content.postgres.ask("looked-up.example")

    content.read()

    assert order(content) == []
    [job] = content.queued()
    assert (job["pool"], job["requester"]) == ("interactive", "previews:7")


def test_a_preview_without_a_response_is_retried_without_another_check(content):
    content.archive.answers[asked(1)] = ArchiveUnavailable("timeout")
    content.walked(text_ad(1))
    content.read_all()
    content.archive.answers.clear()
    assert fill_preview_slots(content.postgres.engine) == 0

    content.postgres.passes(timedelta(minutes=11))
    fill_preview_slots(content.postgres.engine)
    content.read_all()

    assert content.stored()["1"]["headline"] == "Offer I"


def test_a_domain_whose_job_died_is_read_hours_later(content):
    content.walked(text_ad(1))
    content.jobs.settle([(content.leased().lease, Dead("a bug"))])
    assert fill_preview_slots(content.postgres.engine) == 0

    content.postgres.passes(timedelta(hours=7))

    assert fill_preview_slots(content.postgres.engine) == 1


def test_the_backlog_counts_one_several_or_all_domains_and_shrinks_step_by_step(content):
    with content.postgres.engine.begin() as connection:
        record_pace_limits(
            connection, PaceLimits(("direct",), {RequestKind.PICTURES: 1, RequestKind.SCRIPTS: 0.1})
        )
    content.walked(*ads(1, 20))
    content.walked(*ads(100, 5), domain="a.example")
    content.walked(*ads(200, 5), domain="b.example")

    assert describe_ad_backlog(content.backlog()) == (
        "The words and pictures of 30 ads are still to be read."
        " That takes about 5 minutes, longer if others add work."
    )
    small = content.backlog("a.example", "b.example")
    assert (small.ads, small.time_left) == (10, timedelta(seconds=150))
    assert not content.backlog("unknown.example")
    next(content.reading(content.leased()))
    assert content.backlog(DOMAIN).ads == 20 - SAVE_BATCH_SIZE


def test_the_backlog_says_when_reading_continues(content):
    content.walked(text_ad(1))

    content.jobs.settle([(content.leased().lease, Postpone(timedelta(hours=2), "blocked"))])

    assert content.backlog().time_left > timedelta(hours=1)
    assert "Reading continues on" in describe_ad_backlog(content.backlog())


@pytest.mark.quick
def test_domains_stay_in_line_during_a_block(content):
    engine, rest = content.postgres.engine, timedelta(hours=12)
    with engine.begin() as connection:
        record_pace_limits(connection, PaceLimits(("direct",), {}, first_rest=rest))
        record_block(
            connection,
            "direct",
            of_previews=True,
            first_cooldown=rest,
            retry_after=rest,
            reason="403",
        )
    content.walked(text_ad(1))

    fill_preview_slots(engine)

    assert content.queued() == []
    assert content.backlog().downloads.resumes_at is not None
    content.postgres.run("UPDATE blocks SET rest_until = now()")
    assert fill_preview_slots(engine) == 1
