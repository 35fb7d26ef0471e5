"""Whatever an earlier release has counted is counted again, and nobody is notified of that."""

from datetime import timedelta

import pytest

from ppcfetch.events.activity import count_queued
from ppcfetch.operations.idleness import idle_tasks
from tests.contract.ad_volume.rival import days
from tests.contract.pages_rig import rows

STORED = """
SELECT running_ads, rules, CAST(running AS text), id, day, ads, act, creative_ids, position
FROM domain_activity JOIN events USING (domain) WHERE act IS NOT NULL ORDER BY id
"""
AS_AN_EARLIER_RELEASE = """
WITH counted AS (UPDATE domain_activity SET rules = 0, running_ads = 99, running = NULL)
UPDATE events SET creative_ids = '{}' WHERE act IS NOT NULL
"""
LONG = timedelta(days=1)


def launch(rival, last_check=0):
    rival.runs(6, days(-400))
    rival.runs(25, days(-90))
    rival.checked(last_check)
    return rows(rival.engine, STORED)


@pytest.mark.proof
def test_each_count_of_an_earlier_release_is_corrected_once(rival):
    right = launch(rival)
    assert right

    for _rollback in range(2):
        rival.run(AS_AN_EARLIER_RELEASE)
        assert "wordings" not in idle_tasks(rival.engine)

        assert count_queued(rival.engine, timedelta(0)) == 1
        assert rows(rival.engine, STORED) == right
        assert count_queued(rival.engine, LONG) == 0


@pytest.mark.proof
def test_a_check_that_comes_first_corrects_the_volume_changes_and_keeps_its_news(rival):
    [right] = launch(rival, last_check=-12)
    rival.volume_changes()
    rival.runs(40, days(-8))
    rival.run(AS_AN_EARLIER_RELEASE)

    rival.checked(0)

    assert rows(rival.engine, STORED)[0]["creative_ids"] == right["creative_ids"]
    assert rival.volume_changes() == [("ads_launched", -8, 40, True)]


@pytest.mark.proof
def test_a_domain_waits_while_it_is_being_checked(rival):
    launch(rival)
    rival.run(AS_AN_EARLIER_RELEASE)
    rival.run("INSERT INTO fetches (domain, reason) SELECT domain, 'person' FROM domains")

    assert count_queued(rival.engine, LONG) == 0

    rival.run("DELETE FROM fetches WHERE state = 'active'")
    assert count_queued(rival.engine, LONG) == 1


def test_more_domains_than_one_batch_are_done_also_if_they_cannot_be_counted(rival):
    rival.run("""
    WITH added AS (
        INSERT INTO domains (domain) SELECT format('%s.example', generate_series(1, 12)) RETURNING *
    )
    INSERT INTO domain_activity (domain, fetch_id, running_ads, checked_on, tracked_from, series)
    SELECT domain, 1, 0, current_date, current_date, '{}' FROM added
    """)

    assert [count_queued(rival.engine, LONG) for _sweep in range(2)] == [12, 0]
    assert "wordings" in idle_tasks(rival.engine)


@pytest.mark.proof
def test_the_count_of_a_later_release_is_left_alone(rival):
    launch(rival)
    rival.run("UPDATE domain_activity SET rules = rules + 1")

    assert count_queued(rival.engine, LONG) == 0
