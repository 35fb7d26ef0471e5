"""The crash matrix of the sweep that writes versions of ads and events about their words.

A rival edits and launches ads, which a worker checks and reads once. In a copy of that database for
each case, a worker crashes around one commit, and another worker goes on.
"""

import json
import signal
from collections import Counter
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.days import archive_today
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from tests.e2e.crash_case import SETTINGS
from tests.e2e.crashing_worker import REACHED, VARIABLE, WRITES
from tests.e2e.deployment import Deployment
from tests.e2e.fork_server import ForkServer
from tests.e2e.loopback import ask
from tests.support.servers.embedded import Databases, flush, heal
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

DOMAIN = "tents.example"
OLD_PRICE, NEW_PRICE = "Family Tents From $250", "Family Tents From $199"
UNCHANGED, OFFER, PHRASE = (
    "Maps of Every Trail",
    "30% Off Sleeping Bags",
    "Meet Our Mountain Guides",
)
MOVES = [
    ("new_offer", OFFER, None),
    ("new_phrase", PHRASE, None),
    ("price_cut", NEW_PRICE, OLD_PRICE),
]
CASES = [
    *((f"{edge}/{write}", "kill") for write in WRITES for edge in ("commit", "committed")),
    ("commit/words.store", "stop"),
    ("commit/endings.store", "stop"),
]
QUICK = SETTINGS | {"PPCFETCH_SWEEP_SECONDS": "0.1", "PPCFETCH_PREVIEWS": "10"}

_READ = "SELECT count(*) FROM ad_content WHERE state = 'read'"
_WORDS_WAIT = "SELECT FROM wording_queue"
_ANY_WAIT = f"{_WORDS_WAIT} UNION ALL SELECT FROM event_queue"
_JOBS = "SELECT FROM jobs WHERE state IN ('queued', 'running')"
_HOLD_BACK = "SELECT pg_advisory_lock(hashtextextended('ppcfetch.wordings ' || %s, 0))"
_FIND_NO_WORDS = "UPDATE ad_content SET to_transcribe = false WHERE to_transcribe RETURNING 1"
_NEWS = """
SELECT move ->> 'kind' AS kind, new.text, old.text AS was, creative_ids, position
FROM events
JOIN phrases new ON (new.domain, new.id) = (events.domain, CAST(move ->> 'phrase_id' AS integer))
LEFT JOIN phrases old
    ON (old.domain, old.id) = (events.domain, CAST(move ->> 'old_phrase_id' AS integer))
WHERE events.id > %s ORDER BY 1, 2
"""
_VERSIONS = """
SELECT creative_id, text, replaced_on IS NULL AS is_current, pending FROM ad_versions
LEFT JOIN phrases ON (phrases.domain, phrases.id) = (ad_versions.domain, phrase_ids[1])
"""


def add(deployment: Deployment, headline: str, days_ago: int = 0, **more: object) -> str:
    first_day = archive_today() - timedelta(days_ago)
    ad = {"domain": DOMAIN, "advertiser": "Tents Ltd", "headline": headline, **more}
    ad |= {"first_day": str(first_day)} if days_ago else {}
    answer = ask(f"{deployment.archive}/_emulator/ads", method="POST", json=ad).raise_for_status()
    return str(answer.json()["creative"])


def check_and_read(deployment: Deployment, ads: int) -> None:
    deployment.ask(DOMAIN, reason=CheckReason.COMMAND)
    deployment.wait_for_end(DOMAIN)
    wait_until(
        lambda: deployment.one(_READ) == ads and not deployment.query(_JOBS),
        describe=f"{ads} ads are read; see {deployment.folder}",
    )


@pytest.fixture(scope="module")
def unjudged(
    databases: Databases,
    valkey_server: EmbeddedValkey,
    fork_server: ForkServer,
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[Deployment]:
    """Return a site without workers, whose queue has the new words of the rival's moves."""
    heal(valkey_server)
    flush(valkey_server.url)
    folder, url = tmp_path_factory.mktemp("words"), databases.migrated()
    deployment = Deployment(folder, url, valkey_server.url, dict(QUICK), fork_server=fork_server)
    emulator = Deployment(tmp_path_factory.mktemp("archive"), "", "", fork_server=fork_server)
    try:
        emulator.start_archive()
        deployment.archive = emulator.archive
        edit = {"creative": add(deployment, OLD_PRICE, days_ago=60), "headline": NEW_PRICE}
        add(deployment, UNCHANGED, days_ago=60)
        for pool in ("interactive", "bulk"):
            deployment.start_worker(pool)
        check_and_read(deployment, 2)
        wait_until(lambda: not deployment.query(_ANY_WAIT), describe="the first check is judged")
        deployment.query(_HOLD_BACK, DOMAIN)
        ask(f"{deployment.archive}/_emulator/ads", method="PATCH", json=edit).raise_for_status()
        add(deployment, OFFER)
        add(deployment, PHRASE)
        add(deployment, "Nobody Reads This", days_ago=60, as_picture=True)
        check_and_read(deployment, 5)
        assert len(deployment.query(_WORDS_WAIT)) == len(MOVES)
        deployment.stop()
        yield deployment
    finally:
        deployment.stop()
        emulator.stop()
        databases.drop(url)


@pytest.fixture
def copy(
    unjudged: Deployment, databases: Databases, redis_url: str, tmp_path: Path
) -> Iterator[Deployment]:
    url = databases.copy(unjudged.database)
    deployment = Deployment(tmp_path, url, redis_url, dict(QUICK), fork_server=unjudged.fork_server)
    deployment.archive = unjudged.archive
    try:
        yield deployment
    finally:
        deployment.stop()
        databases.drop(url)


@pytest.mark.ci_cases("committed/words.store-kill")
@pytest.mark.parametrize(("point", "action"), CASES)
def test_each_move_is_one_event_and_each_preview_one_version(
    copy: Deployment, point: str, action: str
) -> None:
    """While an older picture is unread, moves wait for a step of their own: `endings`."""
    last_event = copy.one("SELECT max(id) FROM events")
    if "/words." in point:
        copy.query(_FIND_NO_WORDS)
    arguments = ("worker", "--pool", "interactive", "--threads", "1")
    crashing = copy.command(*arguments, **{VARIABLE: f"{point}:{action}"})
    if "/endings." in point:
        wait_until(lambda: not copy.query(_WORDS_WAIT), describe="the versions are stored")
        assert not copy.query(_NEWS, last_event)
        copy.query(_FIND_NO_WORDS)
    wait_until(
        lambda: crashing.is_suspended() if action == "stop" else crashing.popen.poll() is not None,
        describe=f"{point} is reached; see {crashing.log}",
    )
    assert [event["point"] for event in crashing.events(REACHED)] == [point]
    is_stored = point in {"committed/words.store", "committed/endings.store"}
    assert len(copy.query(_NEWS, last_event)) == is_stored * len(MOVES)

    other = copy.start_worker(threads=1)
    wait_until(lambda: not copy.query(_ANY_WAIT), describe=f"no queue is left; see {other.log}")
    if action == "stop":
        crashing.signal(signal.SIGCONT)
        crashing.signal(signal.SIGTERM)
        assert crashing.wait() == 0

    assert_true_words(copy, copy.query(_NEWS, last_event))


def assert_true_words(deployment: Deployment, news: Any) -> None:
    lines = ask(f"{deployment.archive}/_emulator/content/{DOMAIN}").text.splitlines()
    shown = [ad for ad in map(json.loads, lines) if ad["style"] != "screenshot"]
    ads = {ad["headline"]: ad["creative"] for ad in shown}
    told = [(one["kind"], one["text"], one["was"], one["creative_ids"]) for one in news]
    assert told == [(*move, [ads[move[1]]]) for move in MOVES], "lost or doubled moves"
    assert all(one["position"] for one in news)
    previews = [(creative, headline, True, None) for headline, creative in ads.items()]
    previews.append((ads[NEW_PRICE], OLD_PRICE, False, None))
    assert Counter(tuple(row.values()) for row in deployment.query(_VERSIONS)) == Counter(previews)
    assert not deployment.query(_ANY_WAIT)
