"""`ppcfetch explain` on real servers: it reads what is there."""

from datetime import timedelta
from typing import Any

import pytest

from ppcfetch.ad_content.ocr.engine import Transcript
from ppcfetch.ad_content.transcribe import transcribe_next
from ppcfetch.archive.ad import ArchivePage
from ppcfetch.archive.egress import DIRECT
from ppcfetch.archive.pace import PaceLimits, RequestKind, record_pace_limits
from ppcfetch.archive.postgres.quota import choose_provider
from ppcfetch.archive.postgres.request_count import count_request, database_time
from ppcfetch.errors import NotFound
from ppcfetch.queue.outcome import Postpone, Stopped, WaitForPermit
from tests.contract.ad_content.content_rig import Content, image, text_ad
from tests.contract.cli.commands_rig import NOWHERE, Commands
from tests.contract.database_rig import an_ad

pytestmark = pytest.mark.proof


def explained(commands: Commands, what: object) -> dict[str, Any]:
    """Return the explanation of a job or domain."""
    (found,) = commands.json("explain", str(what))
    return dict(found)


def test_a_waiting_job_says_how_many_come_first(commands: Commands) -> None:
    first, second = (commands.database.queued(name) for name in ("a.example", "b.example"))
    commands.publish(first, second)
    commands.start_worker()

    found = explained(commands, second)

    assert found["place"].startswith("waiting for a worker of the pool interactive")
    assert (found["state"], found["why"]) == ("queued", ["jobs ahead of it: 1"])
    assert found["since"]


def test_a_running_job_says_who_runs_it(commands: Commands) -> None:
    job_id = commands.database.queued()
    commands.publish(job_id)
    holder = commands.start_worker()
    commands.receive(holder.consumer)
    commands.database.lease(job_id, holder)

    found = explained(commands, job_id)

    assert (found["holder"], found["why"]) == ("interactive.1", [])
    assert 0 <= found["beat_age_seconds"] < 30
    assert "interactive.1" in found["place"]


def test_a_domain_means_the_job_of_its_active_or_else_newest_check(commands: Commands) -> None:
    old = commands.database.ask()
    commands.database.checks.cancel(old.check.id)
    cancelled = explained(commands, "shop.example")
    new = commands.database.ask()
    active = explained(commands, "www.shop.example")

    assert (cancelled["state"], cancelled["next"]) == ("cancelled", "nothing: it has ended")
    assert (active["job"], active["why"][-1]) == (new.jobs[0][0], "it has no message yet")


def test_a_check_that_waits_for_agreement_says_who_can_give_it(commands: Commands) -> None:
    lease = commands.database.lease(commands.database.queued("shop.example"))
    rest = Stopped("there are many more ads")
    commands.database.jobs.settle([(lease, rest)])

    *_, why = explained(commands, "shop.example")["why"]

    assert why.startswith("there are many more ads; `ppcfetch fetch shop.example --read-all` does")


def waiting_for_a_permit(commands: Commands, limits: PaceLimits) -> int:
    """Return a job that has asked to send a search under these limits."""
    with commands.database.engine.begin() as connection:
        record_pace_limits(connection, limits)
        choose_provider(connection, "serpapi" if limits.is_billed else None)
    lease = commands.database.lease(commands.database.ask().jobs[0][0])
    commands.database.jobs.settle([(lease, WaitForPermit())])
    commands.start_worker()
    return lease.job.id


@pytest.mark.quick_cases("ends_at = now() + interval '9 days'-is used up-buy more searches")
@pytest.mark.parametrize(
    ("quota", "why", "what_next"),
    [
        ("ends_at = NULL", "account at SerpApi has not been read", "the workers' logs"),
        ("refusal = 'key'", "does not accept the key", "PPCFETCH_SOURCE_KEY"),
        ("ends_at = now() + interval '9 days'", "is used up", "buy more searches"),
    ],
)
def test_a_job_that_waits_for_the_provider_does_not_blame_the_rate_limit(
    commands: Commands, quota: str, why: str, what_next: str
) -> None:
    job_id = waiting_for_a_permit(commands, PaceLimits((DIRECT,), {}, is_billed=True))
    commands.database.run(f"UPDATE quota SET {quota}")  # noqa: S608 -- our own text

    found = explained(commands, job_id)

    assert [why in reason for reason in found["why"]] == [True], found["why"]
    assert what_next in found["next"]


@pytest.mark.quick
def test_a_job_blames_the_rate_limit_only_until_the_daily_budget_is_used(
    commands: Commands,
) -> None:
    job_id = waiting_for_a_permit(
        commands, PaceLimits((DIRECT,), {RequestKind.SEARCHES: 0.2}, per_day=1)
    )
    limited = explained(commands, job_id)
    with commands.database.engine.begin() as connection:
        count_request(connection, database_time(connection))

    [why] = explained(commands, job_id)["why"]

    assert "waits for the rate limit" in limited["why"][0]
    assert "PPCFETCH_REQUESTS_PER_DAY" in why


def test_without_redis_it_says_what_the_rows_say(commands: Commands) -> None:
    job_id = commands.database.queued()
    commands.redis_url = NOWHERE

    found = explained(commands, job_id)

    assert (found["place"], found["state"]) == ("unknown: Redis does not answer", "queued")


@pytest.mark.quick
@pytest.mark.parametrize("what", ["0", "99999999999999999999"])
def test_a_number_that_no_job_can_have_is_a_wrong_argument(commands: Commands, what: str) -> None:
    assert commands.run("explain", what).exit_code == 2


@pytest.mark.parametrize("what", ["999", "never-requested.example"])
def test_an_unknown_job_or_domain_is_not_found(commands: Commands, what: str) -> None:
    assert isinstance(commands.run("explain", what).exception, NotFound)


def test_a_check_between_two_turns_is_not_called_running(commands: Commands) -> None:
    asked = commands.database.ask()
    domain = str(asked.check.domain)
    assert ": queued; " in commands.run("explain", domain).stdout
    lease = commands.database.lease(asked.jobs[0][0])
    commands.database.step(lease, ArchivePage((an_ad(1),), "more", None))
    commands.database.run("UPDATE jobs SET state = 'queued'")

    assert ": waiting for its next turn; " in commands.run("explain", domain).stdout


def test_people_read_check_where_programs_read_walk(commands: Commands) -> None:
    job_id = commands.database.ask().jobs[0][0]

    for command in (["jobs"], ["explain", str(job_id)]):
        text = commands.run(*command).stdout
        assert " check" in text
        assert "walk" not in text
        assert '"walk"' in commands.run(*command, "--json").stdout


def test_the_check_is_described_before_its_job(commands: Commands) -> None:
    asked = commands.database.ask()
    lease = commands.database.lease(asked.jobs[0][0])
    commands.database.step(lease, ArchivePage((an_ad(1),), "more", None))
    commands.database.run("UPDATE fetches SET shrunk = true")
    commands.database.run("UPDATE jobs SET starts = 1, taken_at = '2020-01-02 03:04:05Z'")

    lines = commands.run("explain", str(asked.check.domain)).stdout.splitlines()
    found = explained(commands, lease.job.id)

    assert lines[0].startswith(f"Check {asked.check.id}: running; all ads; ")
    assert lines[1].startswith("Almost none of the known ads")
    assert lines[2] == f"Job {lease.job.id}: running"
    assert lines[4].endswith(", current lease since 2020-01-02 03:04:05 UTC")
    assert "  done    1 page; since the last one 1 start, 0 attempts" in lines
    assert (found["fetch_state"], found["fetch_kind"], found["fetch_shrunk"]) == (
        "active",
        "all ads",
        True,
    )


def test_a_checked_domain_says_how_many_of_its_ads_are_still_to_be_read(commands):
    content = Content(commands.database)
    content.walked(text_ad(1), text_ad(2))
    content.jobs.settle(
        [(content.leased().lease, Postpone(timedelta(days=3650), "for the rate limit"))]
    )

    found = explained(commands, "shop.example")

    assert (found["state"], found["ads_to_read"]) == ("done", 2)
    assert found["next"] == "the words and pictures of the domain's ads are read"
    listed = commands.run("jobs", "--domain", "shop.example").stdout
    assert "waiting:" in listed
    assert listed.lower().split().count("error") == 1  # the name of the column


def test_doctor_warns_when_nothing_reads_the_words_in_pictures(commands):
    content = Content(commands.database)
    content.walked(text_ad(1, image(1)))
    content.read()

    [found] = [one for one in commands.json("doctor") if one["check"] == "words in pictures"]

    assert found["found"] == "nothing reads them, so most text ads get no words; ads waiting: 1"


def test_doctor_says_how_many_pictures_wait_for_which_model(commands):
    content = Content(commands.database)
    content.walked(text_ad(1, image(1)), text_ad(2, image(1)), text_ad(3, image(2)))
    content.read()
    while transcribe_next(
        commands.database.engine, lambda _picture: Transcript(failure_reason="Thai")
    ):
        pass

    [found] = [one for one in commands.json("doctor") if one["check"] == "OCR models"]

    assert found["found"] == "pictures that wait for a model: Thai 2"
    assert found["advice"].endswith("apt-get install tesseract-ocr-script-thai")
