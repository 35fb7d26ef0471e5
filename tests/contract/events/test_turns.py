"""A domain whose judging fails, or is large, holds up no other domain."""

from datetime import timedelta
from functools import partial

import pytest
from sqlalchemy.exc import DBAPIError

from ppcfetch.ad_copy.postgres.detection import write_copy_changes
from ppcfetch.ad_copy.postgres.rules_upgrade import queue_outdated
from ppcfetch.ad_copy.postgres.wording_queue import BATCH, process_wording_queue
from ppcfetch.events.day_queue import process_day_queue
from tests.contract.events.events_rig import SHOES, Shop
from tests.contract.pages_rig import fetched, rows

OTHER, ONE_STEP, ENOUGH = "tents.example", timedelta(), timedelta(days=1)
_REFUSE = "ALTER TABLE {} ADD CONSTRAINT refused CHECK (domain <> 'shoes.example') NOT VALID"


@pytest.fixture
def shop(engine):
    """Give each test a database of its own, because these tests add constraints to it."""
    return Shop(engine)


def queue_both(shop, count=1):
    """Let so many ads of the shop wait to be judged, and behind them one of another domain."""
    shop.check(0, *(shop.ad(number, -90, 0) for number in range(1, count + 1)))
    shop.says("Boots From $80", *range(1, count + 1))
    fetched(shop.engine, shop.ad(0, -90, 0), domain=OTHER)
    shop.says("Tents From $60", 0)


def judged(shop):
    found = rows(shop.engine, "SELECT DISTINCT domain FROM ad_versions WHERE pending IS NULL")
    return {row["domain"] for row in found}


def read_again(shop):
    """Queue both domains for new rules, the shop first."""
    shop.sweep()
    shop.run("UPDATE phrase_rules SET rules = 0")
    queue_outdated(shop.engine)
    shop.run("UPDATE event_queue SET queued_at = now() - interval '1h' WHERE domain = :d", d=SHOES)


def upgrading(shop):
    found = rows(shop.engine, "SELECT domain FROM phrase_rules WHERE is_upgrading")
    return {row["domain"] for row in found}


@pytest.mark.proof
def test_words_that_cannot_be_stored_hold_up_no_other_domain_and_are_tried_again(shop):
    queue_both(shop)
    shop.run(_REFUSE.format("phrases"))

    with pytest.raises(DBAPIError, match="refused"):
        process_wording_queue(shop.engine, ENOUGH)

    assert judged(shop) == {OTHER}
    shop.run("ALTER TABLE phrases DROP CONSTRAINT refused")
    shop.sweep()
    assert judged(shop) == {SHOES, OTHER}


@pytest.mark.proof
def test_a_step_that_fails_holds_up_no_other_domain(shop):
    queue_both(shop)
    read_again(shop)
    shop.run(_REFUSE.format("phrases"))

    with pytest.raises(DBAPIError, match="refused"):
        process_wording_queue(shop.engine, ENOUGH)

    assert upgrading(shop) == {SHOES}


@pytest.mark.proof
def test_another_domain_has_its_turn_after_one_batch_of_a_large_one(shop):
    queue_both(shop, BATCH + 1)

    stored = [process_wording_queue(shop.engine, ONE_STEP) for _ in range(2)]

    assert stored == [BATCH, 1]
    assert OTHER in judged(shop)


def test_a_domain_that_takes_many_steps_takes_turns_with_others(shop):
    queue_both(shop, 9)
    read_again(shop)

    for _ in range(2):
        process_day_queue(shop.engine, "endings", ONE_STEP, partial(write_copy_changes, limit=3))

    assert upgrading(shop) == {SHOES}
