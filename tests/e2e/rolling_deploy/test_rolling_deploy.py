"""A deploy from the previous release, a rollback and a second deploy need no stop."""

import pytest

from ppcfetch.days import archive_today
from ppcfetch.events.activity import COUNTING_RULES
from ppcfetch.infrastructure.database.engine import maintenance_engine
from ppcfetch.infrastructure.database.releases import Release, read_oldest_release
from tests.e2e.fork_server import open_fork_server
from tests.e2e.loopback import ask
from tests.e2e.rolling_deploy.agency import CLIENT, RIVALS, Agency
from tests.e2e.rolling_deploy.installation import open_installation
from tests.e2e.rolling_deploy.sources import check_out, invent_next_release, previous_release
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

STORED = {
    "ads": """
        SELECT domain, advertiser_id, creative_id, format, first_shown, last_shown FROM ads
        ORDER BY domain, advertiser_id, creative_id
    """,
    "counts": """
        SELECT to_jsonb(counted) - 'fetch_id' #- '{running,fetch_id}' AS count
        FROM domain_activity counted ORDER BY domain
    """,
    "events": """
        SELECT to_jsonb(events) - ARRAY['id', 'position', 'fetch_id', 'known_at', 'move'] AS event,
            move ->> 'kind' AS move
        FROM events ORDER BY domain, day, kind, 1, 2
    """,
    "drafts": "SELECT client, first_day, last_day, draft FROM report_drafts ORDER BY first_day",
}

ADDS_A_COLUMN = "ALTER TABLE jobs ADD COLUMN note text"
# The next release counts one more figure. Its migration queues the recount, and nothing else does.
QUEUES_WORK = """
ALTER TABLE domain_activity ADD COLUMN dozens bigint;
INSERT INTO event_queue (domain, task, first_day, last_day)
SELECT domain, 'activity', checked_on, checked_on FROM domain_activity ON CONFLICT DO NOTHING;
"""
NOTES_RULES = "UPDATE domain_activity SET rules"
NOTES_DOZENS = "UPDATE domain_activity SET dozens = running_ads / 12, rules"


def with_a_stop(installation, agency, running, releases):
    installation.stop(running)
    installation.install(releases[-1])
    installation.deployment.behave()
    installation.start()
    installation.switch_proxy()
    for _round in range(2 * len(releases)):
        agency.work()


def without_a_stop(installation, agency, running, releases):
    with agency.reading() as wait_for_page:
        for release in releases:
            installation.install(release)
            agency.work()
            leaving, running = running, installation.start()
            agency.work(meanwhile=installation.switch_proxy)
            wait_for_page()
            installation.stop(leaving)
            agency.read_everything()
    processes = installation.deployment.processes
    handed_back = [event for process in processes for event in process.events("job.handed_back")]
    assert agency.long_check in {event["subject"] for event in handed_back}


def play(installation, deploy, releases, today):
    """Let the agency work through a way of deploying; return what is stored, sent and billed."""
    deployment, agency = installation.deployment, Agency(installation, today)
    running = installation.start()
    installation.switch_proxy()
    agency.begin()
    agency.begin_long_check()
    deploy(installation, agency, running, releases)
    agency.finish_long_check()

    outdated = "SELECT FROM domain_activity WHERE rules < %s"
    wait_until(lambda: not deployment.query(outdated, COUNTING_RULES), describe="all is counted")
    assert installation.errors() == []
    assert deployment.one("SELECT count(*) FROM recoveries") == 0
    subjects = [mail["Subject"].lower() for mail in installation.box.mails]
    return {name: deployment.query(statement) for name, statement in STORED.items()} | {
        "mails": [[name for name in RIVALS if name[:5] in subject] for subject in subjects],
        "billed": ask(f"{deployment.archive}/_emulator/plan").json()["billed"],
    }


@pytest.fixture
def both_ways(databases, redis_url, tmp_path_factory, fork_server):
    """Return a function that goes through releases without a stop, and to the last with one."""

    def outcomes(first, *later):
        today, found = archive_today(), []
        for deploy in (without_a_stop, with_a_stop):
            folder = tmp_path_factory.mktemp(deploy.__name__)
            with open_installation(
                databases, redis_url, folder, release=first, emulator=fork_server
            ) as installation:
                found.append(play(installation, deploy, later, today))
        return found if archive_today() == today else outcomes(first, *later)

    return outcomes


@pytest.fixture
def old_and_new(database_url, fork_server, tmp_path):
    """The previous release and this one or, if they cannot run together, this one and a next."""
    previous = previous_release()
    with maintenance_engine(database_url).connect() as connection:
        may_run_together = previous.revision >= read_oldest_release(connection).revision
    if may_run_together:
        check_out(previous, tmp_path)
    else:
        invent_next_release(tmp_path, ADDS_A_COLUMN)
    with open_fork_server(tmp_path) as other:
        yield (other, fork_server) if may_run_together else (fork_server, other)


def test_deploy_rollback_and_deploy_end_as_an_upgrade_with_a_stop(both_ways, old_and_new):
    old, new = old_and_new
    rolling, stopped = both_ways(old, new, old, new)

    for name in stopped:
        assert rolling[name] == stopped[name], name
    assert rolling["mails"][-len(RIVALS) :] == [[rival] for rival in RIVALS]
    assert [event["move"] for event in rolling["events"]].count("price_cut") == len(RIVALS)
    assert len(rolling["drafts"]) == len(RIVALS)


@pytest.mark.soak
def test_the_proof_fails_if_a_migration_queues_work(both_ways, fork_server, tmp_path):
    invent_next_release(tmp_path, QUEUES_WORK)
    counting = tmp_path / "ppcfetch/events/activity.py"
    counting.write_text(counting.read_text().replace(NOTES_RULES, NOTES_DOZENS))
    with open_fork_server(tmp_path) as following:
        rolling, stopped = both_ways(fork_server, following)

    def uncounted(outcome):
        counts = (row["count"] for row in outcome["counts"])
        return [count["domain"] for count in counts if count["dozens"] is None]

    assert [name for name in stopped if rolling[name] != stopped[name]] == ["counts"]
    assert uncounted(stopped) == []
    assert CLIENT in uncounted(rolling)


@pytest.mark.parametrize(
    ("ours", "previous"),
    [
        (Release("0.9.0", "0068"), "0.8.0"),
        (Release("0.9.0", "0069"), "0.9.0"),
        (Release("0.9.0.1", "0068"), "0.9.0"),
    ],
    ids=["a listed release", "work since then", "not listed yet"],
)
def test_the_previous_release_is_never_this_one(ours, previous):
    assert previous_release(ours).version == previous
