"""`ppcfetch dead` and `ppcfetch jobs` on real servers."""

import pytest

from ppcfetch.archive.ad import ArchivePage
from ppcfetch.queue.job import JobState
from ppcfetch.queue.outcome import Dead
from tests.contract.cli.commands_rig import NOWHERE, Commands
from tests.contract.database_rig import an_ad
from tests.contract.operations.test_alarms import problems

pytestmark = pytest.mark.proof


def dead_jobs(commands: Commands, *domains: str) -> list[int]:
    """Return jobs that have just died."""
    found = [commands.database.queued(domain) for domain in domains or ["shop.example"]]
    rig = commands.database
    rig.jobs.settle([(rig.lease(job_id), Dead("wrong shape")) for job_id in found])
    return found


def test_dead_jobs_are_listed_newest_first_in_pages(commands: Commands) -> None:
    first, second = dead_jobs(commands, "shop.example", "other.example")

    rows = commands.json("dead", "list")
    rest = commands.json("dead", "list", "--after", str(second))

    assert [(row["job"], row["error"]) for row in rows] == [
        (second, "wrong shape"),
        (first, "wrong shape"),
    ]
    assert [row["job"] for row in rest] == [first]
    assert "shop.example" in commands.run("dead", "list").stdout
    assert commands.run("dead", "list", "--pool", "bulk").stdout.strip() == "There are none."


@pytest.mark.parametrize("command", [["dead", "list"], ["jobs"]])
def test_a_list_that_is_cut_says_how_to_continue(commands: Commands, command: list[str]) -> None:
    dead_jobs(commands, "a.example", "b.example", "c.example")

    cut, whole = (commands.run(*command, "--limit", limit) for limit in "23")

    assert "more jobs than the 2 shown: raise --limit, or continue with --after 2." in cut.stderr
    assert ("a.example" in cut.stdout, whole.stderr) == (False, "")


@pytest.mark.soak
def test_superseded_jobs_need_no_decision(commands: Commands) -> None:
    rig, domains = commands.database, [f"{name}.example" for name in "abcdefg"]
    *superseded, last = dead_jobs(commands, *domains)
    before = problems(commands)
    newer = [rig.queued(domain) for domain in domains[:-1]]
    rig.write(rig.lease(newer[0]), last=True)

    retried = commands.run("dead", "retry", "--all")

    assert (retried.exit_code, retried.stdout) == (0, f"Job {last} was queued.\n")
    assert ("jobs_die" in before, "jobs_die" in problems(commands)) == (True, False)
    assert commands.findings()["dead jobs"]["found"] == "none"
    assert [row["job"] for row in commands.json("dead", "list", "--all")] == superseded[::-1]
    commands.run("cancel", str(newer[1]))  # It has read nothing, so it replaces nothing.
    assert [row["job"] for row in commands.json("dead", "list")] == [superseded[1]]


def test_a_discarded_job_is_only_listed_among_all(commands: Commands) -> None:
    (job_id,) = dead_jobs(commands)

    done = commands.json("dead", "discard", str(job_id), "999", "--reason", "not needed")
    details = commands.json("dead", "show", str(job_id))

    assert [one["refused"] for one in done] == [None, "there is no dead job 999"]
    assert commands.json("dead", "list") == []
    assert [row["job"] for row in commands.json("dead", "list", "--all")] == [job_id]
    assert [pool["dead"] for pool in commands.json("status")] == [0, 0]
    assert details["job"]["error"] == "wrong shape"
    assert [noted["action"]["reason"] for noted in details["actions"]] == ["not needed"]
    assert "not needed" in commands.run("dead", "show", str(job_id)).stdout


def test_a_retried_job_is_published_and_one_that_is_not_dead_is_refused(
    commands: Commands,
) -> None:
    (job_id,) = dead_jobs(commands)

    result = commands.run("dead", "retry", str(job_id), "999", "--reason", "repaired")

    assert result.exit_code == 1
    assert f"Job {job_id} was queued." in result.stdout
    assert "there is no dead job 999" in result.stderr
    assert [row["messages_waiting"] for row in commands.json("status")] == [1, 0]


def test_a_job_is_not_retried_while_a_newer_check_is_active(commands: Commands) -> None:
    (job_id,) = dead_jobs(commands)
    newer = commands.database.ask()

    (result,) = commands.json("dead", "retry", str(job_id))

    assert result["refused"] == f"superseded by check {newer.check.id}"


@pytest.mark.parametrize(
    ("command", "state"), [("retry", JobState.QUEUED), ("discard", JobState.DEAD)]
)
def test_without_redis_the_row_changes_all_the_same(
    commands: Commands, command: str, state: JobState
) -> None:
    (job_id,) = dead_jobs(commands)
    commands.redis_url = NOWHERE

    result = commands.run("dead", command, str(job_id), "--reason", "a test")

    assert result.exit_code == 0
    assert commands.database.row(job_id).state is state


@pytest.mark.ci_cases("chosen3-retried3")
@pytest.mark.parametrize(
    ("chosen", "retried"),
    [
        (["--all"], [1, 2, 3]),
        (["--error", "shape"], [1, 2]),
        (["--error", "shape", "--since", "2000-01-01 12:00"], [2]),
        (["--since", "2999-12-31"], []),
    ],
)
def test_dead_jobs_are_retried_by_error_and_time(
    commands: Commands, chosen: list[str], retried: list[int]
) -> None:
    dead_jobs(commands, "old.example", "new.example", "other.example", "discarded.example")
    commands.database.run("UPDATE jobs SET finished_at = '1999-12-31' WHERE id = 1")
    commands.database.run("UPDATE jobs SET error = 'refused' WHERE id = 3")
    commands.run("dead", "discard", "4", "--reason", "not needed")

    done = commands.json("dead", "retry", *chosen)

    assert [one["job"] for one in done] == retried
    assert {one["refused"] for one in done} <= {None}


@pytest.mark.parametrize(("options", "continues"), [([], True), (["--from-start"], False)])
def test_a_retried_job_continues_or_starts_over(
    commands: Commands, options: list[str], *, continues: bool
) -> None:
    rig = commands.database
    lease = rig.step(rig.lease(rig.queued()), ArchivePage((an_ad(1),), "more", None))
    rig.jobs.settle([(lease, Dead("wrong shape"))])

    commands.run("dead", "retry", str(lease.job.id), *options)

    assert bool(rig.row(lease.job.id).checkpoint) is continues


@pytest.mark.quick_cases("arguments0")
@pytest.mark.parametrize("arguments", [["retry"], ["retry", "1", "--all"], ["discard", "1"]])
def test_jobs_must_be_chosen_and_a_discard_needs_a_reason(
    commands: Commands, arguments: list[str]
) -> None:
    assert commands.run("dead", *arguments).exit_code == 2


def test_a_job_that_is_not_dead_is_not_shown(commands: Commands) -> None:
    result = commands.run("dead", "show", str(commands.database.queued()))

    assert "is not dead but queued" in str(result.exception)


def test_jobs_can_be_filtered_by_state_pool_and_domain(commands: Commands) -> None:
    (dead,) = dead_jobs(commands)
    queued = commands.database.queued("other.example")

    def listed(*filters: str) -> list[int]:
        return [row["job"] for row in commands.json("jobs", *filters)]

    assert listed() == [queued, dead]
    assert listed("--state", "dead") == [dead]
    assert listed("--state", "dead", "--state", "queued") == [queued, dead]
    assert listed("--pool", "bulk") == []
    assert listed("--domain", "www.other.example") == [queued]
    assert listed("--after", str(queued)) == [dead]
    assert listed("--limit", "1") == [queued]
