"""Archive pages are saved whole, once, and only by the holder of the lease."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy import Engine, text

from ppcfetch.archive.ad import AdFormat, Preview, PreviewKind, TotalRange
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.postgres.page_write import PostgresPages
from ppcfetch.errors import DatabaseFull, LeaseLost
from ppcfetch.queue.job import JobState
from tests.contract.pages_rig import (
    NOON,
    ad,
    fetched,
    lease_of,
    page,
    row,
    rows,
    walk,
    write,
)
from tests.contract.recount import drift
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

DAY = timedelta(days=1)
NO_ROOM = """
CREATE FUNCTION no_room() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN RAISE EXCEPTION USING ERRCODE = '53100'; END $$;
CREATE TRIGGER no_room BEFORE INSERT OR UPDATE ON {} EXECUTE FUNCTION no_room();
"""


def test_a_page_stores_its_ads_and_its_checkpoint(engine: Engine) -> None:
    lease = lease_of(engine)

    progress = write(PostgresPages(engine), lease, page(ad(1), ad(2), cursor="c1"))

    assert (progress.new, progress.changed, progress.ended) == (2, 0, False)
    assert progress.job.pages == 1
    stored = row(engine, "SELECT * FROM ads WHERE creative_id = 'CR0001'")
    assert stored["first_shown"] == NOON - 10 * DAY
    assert stored["preview_url"] == "https://pictures.example/1"
    assert stored["first_fetch_id"] == stored["last_fetch_id"] == lease.job.task["fetch"]
    job = row(engine, "SELECT * FROM jobs")
    assert (job["checkpoint"]["cursor"], job["pages"]) == ("c1", 1)
    assert (job["starts"], job["attempts"]) == (0, 0)
    assert job["progressed_at"] is not None
    assert row(engine, "SELECT name FROM advertisers")["name"] == "Shoes Ltd"
    assert drift(engine) == {}


@pytest.mark.parametrize("ahead", [True, False])
def test_the_next_check_never_begins_in_the_future(engine: Engine, *, ahead: bool) -> None:
    """An ad of tomorrow would hide what is shown until then."""
    lease = lease_of(engine)
    newest = datetime.now(UTC) + DAY if ahead else NOON
    checkpoint = Checkpoint("next", lap_pages=1, whole=True, newest=newest)

    PostgresPages(engine).write_page(lease, page(ad(1)), checkpoint)

    check = row(engine, "SELECT start_mark, asked_at FROM fetches")
    assert check["start_mark"] == (check["asked_at"] if ahead else NOON)


def test_a_stale_consumer_cannot_write_a_page(engine: Engine) -> None:
    lease = lease_of(engine)
    with engine.begin() as connection:
        connection.execute(text("UPDATE jobs SET request = 'another'"))

    with pytest.raises(LeaseLost):
        write(PostgresPages(engine), lease, page(ad(1)))

    assert rows(engine, "SELECT * FROM ads") == []
    assert row(engine, "SELECT pages FROM jobs")["pages"] == 0


@pytest.mark.ci_cases("done")
@pytest.mark.parametrize("state", ["queued", "cancelled", "dead", "done"])
def test_no_page_is_saved_for_a_job_that_is_not_running(engine: Engine, state: str) -> None:
    lease = lease_of(engine)
    with engine.begin() as connection:
        connection.execute(text("UPDATE jobs SET state = :state"), {"state": state})

    with pytest.raises(LeaseLost):
        write(PostgresPages(engine), lease, page(ad(1)))

    assert rows(engine, "SELECT * FROM page_log") == []


def test_after_a_lost_lease_the_connection_can_save_other_pages(engine: Engine) -> None:
    lost, held = lease_of(engine), lease_of(engine, "hats.example")
    pages = PostgresPages(engine)
    with pytest.raises(LeaseLost):
        write(pages, replace(lost, lease_id="older"), page(ad(1)))

    assert write(pages, held, page(ad(1))).new == 1
    assert write(pages, lost, page(ad(1))).new == 1


def test_a_write_whose_answer_was_lost_stores_nothing_twice(engine: Engine) -> None:
    lease = lease_of(engine)
    fetched(engine, ad(1), ad(2), domain="hats.example")
    changed = [ad(1), ad(2, format=AdFormat.VIDEO)]
    pages = PostgresPages(engine)
    first = write(pages, lease, page(*changed, cursor="c1"))

    again = write(pages, lease, page(*changed, cursor="c1"))

    assert again == first
    assert row(engine, "SELECT pages, found FROM fetches ORDER BY id LIMIT 1") == {
        "pages": 1,
        "found": 2,
    }
    assert drift(engine) == {}


def test_pages_without_an_ad_that_is_new_to_the_check_are_counted(engine: Engine) -> None:
    """Ads that an earlier check has stored are new to this one."""
    fetched(engine, ad(1), ad(2))
    lease = lease_of(engine)
    pages = PostgresPages(engine)

    barren = []
    for ads in [(ad(1),), (ad(1),), (), (ad(1), ad(2)), (ad(2),)]:
        progress = write(pages, lease, page(*ads))
        assert write(pages, lease, page(*ads)) == progress
        barren.append(progress.barren)
        lease = replace(lease, job=progress.job)

    assert barren == [0, 1, 2, 0, 1]


def test_a_repeated_last_page_ends_the_check_as_well(engine: Engine) -> None:
    lease = lease_of(engine)
    pages = PostgresPages(engine)
    first = write(pages, lease, page(ad(1), cursor=None))

    again = write(pages, lease, page(ad(1), cursor=None))

    assert again == first
    assert again.ended
    assert again.job.state is JobState.DONE


@pytest.mark.parametrize("table", ["jobs", "ads"])
def test_a_disk_that_is_full_is_named_and_nothing_is_saved(engine: Engine, table: str) -> None:
    """Then the job waits, without counting an attempt."""
    lease = lease_of(engine)
    with engine.begin() as connection:
        connection.execute(text(NO_ROOM.format(table)))

    with pytest.raises(DatabaseFull):
        write(PostgresPages(engine), lease, page(ad(1)))

    assert row(engine, "SELECT pages FROM jobs")["pages"] == 0


def test_the_last_page_ends_the_job_and_its_check(engine: Engine) -> None:
    lease = lease_of(engine)

    walk(engine, lease, [page(ad(1)), page(ad(2), cursor=None)])

    assert row(engine, "SELECT state, pages FROM jobs") == {"state": "done", "pages": 2}
    check = row(engine, "SELECT state, pages, found, unseen FROM fetches")
    assert check == {"state": "done", "pages": 2, "found": 2, "unseen": 0}
    assert row(engine, "SELECT checked_at FROM domains")["checked_at"] is not None


def test_every_field_of_an_ad_can_change(engine: Engine) -> None:
    first = fetched(engine, ad(1), at=NOON + 9 * DAY)
    script = Preview(PreviewKind.SCRIPT, "https://scripts.example/?sig=1")
    later = ad(
        advertiser_name="Shoes & Sons",
        format=AdFormat.VIDEO,
        first_shown=NOON - 11 * DAY,
        last_shown=NOON + DAY,
        days_shown=6,
        preview=script,
    )

    second = fetched(engine, later)

    assert row(engine, "SELECT * FROM ads") == {
        "domain": "shoes.example",
        "advertiser_id": later.advertiser_id,
        "creative_id": later.creative_id,
        "format": 3,
        "first_shown": later.first_shown,
        "last_shown": later.last_shown,
        "days_shown": later.days_shown,
        "preview_kind": 2,
        "preview_url": script.url,
        "preview_width": None,
        "preview_height": None,
        "first_fetch_id": first,
        "last_fetch_id": second,
        "changed_fetch_id": second,
        "resumed_after": NOON + 9 * DAY,
    }
    assert row(engine, "SELECT name FROM advertisers") == {"name": "Shoes & Sons"}
    assert drift(engine) == {}


def test_an_ad_that_appears_twice_in_a_check_is_counted_once(engine: Engine) -> None:
    lease = lease_of(engine)

    walk(engine, lease, [page(ad(1), ad(2)), page(ad(2, format=AdFormat.IMAGE), ad(3))])

    check = row(engine, "SELECT found, new, changed FROM fetches")
    assert check == {"found": 3, "new": 3, "changed": 0}
    assert row(engine, "SELECT image_ads FROM domains")["image_ads"] == 1
    assert drift(engine) == {}


@pytest.mark.quick
def test_totals_are_kept_and_warnings_are_counted(engine: Engine) -> None:
    first = replace(page(total=TotalRange(200, 300)), warnings=("one", "two"))

    walk(engine, lease_of(engine), [first, page(total=None)])

    totals = {"total_lower": 200, "total_upper": 300}
    assert row(engine, "SELECT total_lower, total_upper FROM domains") == totals
    check = row(engine, "SELECT total_lower, total_upper, warnings FROM fetches")
    assert check == totals | {"warnings": 2}


def test_each_page_is_recorded_in_the_page_log(engine: Engine) -> None:
    lease = lease_of(engine)

    walk(engine, lease, [page(ad(1), cursor="c1"), page(ad(1), ad(2), cursor=None)])

    log = rows(engine, "SELECT * FROM page_log ORDER BY page")
    assert [(r["page"], r["cursor_in"], r["cursor_out"]) for r in log] == [
        (1, None, "c1"),
        (2, "c1", None),
    ]
    assert [(r["ads"], r["new"]) for r in log] == [(1, 1), (2, 1)]
    assert {(r["fence"], r["holder"]) for r in log} == {(1, "bulk.1")}


def test_advertisers_are_locked_in_order(engine: Engine) -> None:
    lease, names = lease_of(engine), [f"AR{number:03}" for number in range(100)]
    ads = [ad(number, advertiser_id=name) for number, name in enumerate(names)]
    add = text("INSERT INTO advertisers (advertiser_id) SELECT unnest(CAST(:names AS text[]))")
    with ThreadPoolExecutor(1) as threads, engine.connect() as first, engine.connect() as others:
        first.execute(add, {"names": names[:1]})
        written = threads.submit(write, PostgresPages(engine), lease, page(*reversed(ads)))
        wait_until(lambda: waiting(engine) == 1, describe="the write waits for the first name")

        others.execute(text("SET LOCAL lock_timeout = '5s'"))
        others.execute(add, {"names": names[1:]})

        others.rollback()
        first.rollback()
        assert written.result().new == len(ads)


def waiting(engine: Engine) -> int:
    """Count the sessions that wait for a row of another transaction."""
    query = "SELECT count(*) FROM pg_locks WHERE NOT granted AND locktype = 'transactionid'"
    return int(row(engine, query)["count"])
