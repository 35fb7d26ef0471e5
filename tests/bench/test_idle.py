"""Memory and transactions of `ppcfetch up`, in turn with the baseline.

Each reads the demo and rests. Then it reads a list while 20 signed-in people browse.
"""

import os
import subprocess
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress

import psutil
import psycopg

from ppcfetch.infrastructure.local_servers import running
from ppcfetch.wiring.local_stack import free_port
from tests.bench.baseline import GUARDED_RELEASE, session_cookies, unpack_baseline
from tests.e2e.loopback import ask, open_client
from tests.e2e.test_up import Up
from tests.support.servers.embedded import libpq, short_folder
from tests.support.source import ROOT
from tests.support.waiting import wait_until

GOALS = {"idle memory": 1.1, "idle transactions": 1.2}
"""As multiples of the earlier release's. A minute has a sweep more or less, by chance."""
MAX_PEAK_MIB = 1024
"""Half of the 2 GB that the manual says to rent."""
MIB = 2**20
PEOPLE, PAUSE = 20, 1.5
LIST = [f"ads-{size}.example" for size in range(300, 340)]
PAGES = (
    "/",
    "/domains/bluebird-outdoor.example",
    "/search?q=tents",
    "/domains/meridian-travel.example",
    "/domains/ads-2350.example",
    "/search?q=zebrafish",
)
LARGE = [path.removeprefix("/domains/") for path in PAGES if path.startswith("/domains/")]
SETTLING, MEASURED = 45, 60
"""Seconds. A server reports its transactions up to ten seconds late."""
PARTS = {
    "emulator": "emulator",
    "gunicorn": "site",
    "--pool interactive": "interactive worker",
    "--pool bulk": "bulk worker",
    "transcribe": "transcriber",
    "reader_process": "transcriber",
    "postgres": "PostgreSQL",
    "-server": "Redis",
    "ppcfetch up": "launcher",
}
IS_READ = """
SELECT EXISTS (SELECT FROM ad_content WHERE source = 'script')
    AND NOT EXISTS (SELECT FROM jobs WHERE state IN ('queued', 'running'))
    AND NOT EXISTS (SELECT FROM ad_content WHERE to_transcribe AND picture IS NOT NULL)
"""
TRANSCRIBED = "SELECT count(*) FROM ad_content WHERE source = 'picture'"
SIGN_IN = """
WITH people AS (
    INSERT INTO users (email, password_hash)
    SELECT number || '@mail.example', 'none' FROM generate_series(0, %s - 1) AS number
    RETURNING id, split_part(email, '@', 1) AS number
)
INSERT INTO sessions (token_hash, user_id, expires_at)
SELECT sha256(convert_to('session-' || number, 'UTF8')), id, now() + interval '1 day' FROM people
"""
TRANSACTIONS = """
SELECT xact_commit + xact_rollback FROM pg_stat_database WHERE datname = current_database()
"""


def memory_of(up):
    """Return the proportional set size of each part but the emulator, in MiB."""
    sizes = Counter()
    for process in (psutil.Process(up.popen.pid), *up.children()):
        with suppress(psutil.NoSuchProcess):
            command = " ".join(process.cmdline())
            part = next((name for words, name in PARTS.items() if words in command), "other")
            sizes[part] += process.memory_full_info().pss / MIB
    del sizes["emulator"]
    return sizes


def when_idle(up, database):
    """Return the memory by part and the transactions a minute, after the demo was read."""

    def is_read():
        time.sleep(1)
        return database.execute(IS_READ).fetchone()[0]

    wait_until(is_read, describe="the demo is read", timeout=1200)
    for path in PAGES * 2:
        ask(f"http://127.0.0.1:{up.port}{path}").raise_for_status()
    time.sleep(SETTLING)
    [before] = database.execute(TRANSACTIONS).fetchone()
    time.sleep(MEASURED)
    [after] = database.execute(TRANSACTIONS).fetchone()
    return memory_of(up), (after - before) * 60 / MEASURED


def browse(up, person):
    """Open every page twice, signed in, with a pause after each."""
    cookies = session_cookies(f"session-{person}", up.port)
    with open_client(base_url=f"http://127.0.0.1:{up.port}", cookies=cookies, timeout=120) as site:
        for number in range(2 * len(PAGES)):
            page = site.get(PAGES[(person + number) % len(PAGES)], follow_redirects=True)
            assert 'action="/logout"' in page.raise_for_status().text
            time.sleep(PAUSE)


def when_busy(up, database, run):
    """Return the memory by part at its peak, while a list is read and people browse."""
    database.execute(SIGN_IN, [PEOPLE])
    [before] = database.execute(TRANSCRIBED).fetchone()
    (up.folder / "list.txt").write_text("\n".join(LIST))
    assert run("import", "list.txt").wait() == 0
    samples = []

    def is_transcribing():
        samples.append(memory_of(up))
        time.sleep(0.5)
        return database.execute(TRANSCRIBED).fetchone()[0] > before

    wait_until(is_transcribing, describe="the list's pictures are read", timeout=300)
    with ThreadPoolExecutor(PEOPLE) as threads:
        people = [threads.submit(browse, up, person) for person in range(PEOPLE)]
        while wait(people, timeout=0.5).not_done:
            samples.append(memory_of(up))
    for person in people:
        person.result()
    assert not database.execute(IS_READ).fetchone()[0], "the list was too short"
    return max(samples, key=Counter.total)


def measure(name, checkout):
    """Print and return idle memory, idle transactions and peak memory of a checkout."""
    kept = {key: value for key, value in os.environ.items() if not key.startswith("PPCFETCH_")}
    environment, began = kept | {"PYTHONPATH": str(checkout)}, time.monotonic()
    with short_folder() as folder, (folder / "output").open("wb") as out:

        def run(*arguments):
            command = [sys.executable, "-m", "ppcfetch", *arguments]
            return subprocess.Popen(command, cwd=folder, env=environment, stdout=out, stderr=out)

        port = free_port()
        up = Up(folder, port, run("up", "--port", str(port)), folder / "output")
        try:
            up.wait_until_ready()
            assert [run("fetch", domain).wait() for domain in LARGE] == [0] * len(LARGE)
            address = libpq(running.find(folder / "var").database)
            with psycopg.connect(address, autocommit=True) as database:
                idle, transactions = when_idle(up, database)
                print(f"\n{name}: idle {told(idle)}, {transactions:.0f} transactions a minute")
                peak = when_busy(up, database, run)
        finally:
            up.stop()
    print(f"{name}: peak {told(peak)}; measured in {time.monotonic() - began:.0f} s")
    return idle.total(), transactions, peak.total()


def told(sizes):
    parts = ", ".join(f"{part} {size:.0f}" for part, size in sizes.most_common())
    return f"{sizes.total():.0f} MiB ({parts})"


def test_memory_and_transactions_against_the_baseline(tmp_path):
    *ours, peak = measure("this checkout", ROOT)
    *theirs, _ = measure(GUARDED_RELEASE, unpack_baseline(tmp_path))

    ratios = {name: new / old for name, new, old in zip(GOALS, ours, theirs, strict=True)}
    print(
        *(f"{name}: {ratio:.2f} times {GUARDED_RELEASE}" for name, ratio in ratios.items()),
        sep="\n",
    )
    assert {name: ratio for name, ratio in ratios.items() if ratio > GOALS[name]} == {}
    assert peak <= MAX_PEAK_MIB
