"""Memory and transactions of `ppcfetch up` when it has read the demo and has nothing to do.

`BEFORE=/path/to/checkout` measures another release in turn, with the same libraries.
"""

import os
import subprocess
import sys
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path

import httpx
import psutil
import psycopg

from ppcfetch.embedded import running
from ppcfetch.wiring.local_stack import free_port
from tests.e2e.test_up import Up
from tests.support.servers.embedded import libpq, short_folder
from tests.support.source import ROOT
from tests.support.waiting import wait_until

MIB = 2**20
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


def measure(up):
    """Return the idle memory by part, the most while it read, and idle transactions a minute."""
    up.wait_until_ready()
    address, peaks = libpq(running.find(up.folder / "var").database), []
    with psycopg.connect(address, autocommit=True) as database:

        def is_read():
            time.sleep(1)
            peaks.append(memory_of(up).total())
            return database.execute(IS_READ).fetchone()[0]

        wait_until(is_read, describe="the demo is read", timeout=1200)
        for path in ("/", "/domains/bluebird-outdoor.example", "/search?q=tents") * 4:
            httpx.get(f"http://127.0.0.1:{up.port}{path}", trust_env=False).raise_for_status()
        time.sleep(SETTLING)
        [before] = database.execute(TRANSACTIONS).fetchone()
        time.sleep(MEASURED)
        [after] = database.execute(TRANSACTIONS).fetchone()
    return memory_of(up), max(peaks), (after - before) * 60 / MEASURED


def run(checkout):
    kept = {name: value for name, value in os.environ.items() if not name.startswith("PPCFETCH_")}
    with short_folder() as folder, (folder / "output").open("wb") as out:
        port = free_port()
        command = [sys.executable, "-m", "ppcfetch", "up", "--port", str(port)]
        environment = kept | {"PYTHONPATH": str(checkout)}
        popen = subprocess.Popen(command, cwd=folder, env=environment, stdout=out, stderr=out)
        up = Up(folder, port, popen, folder / "output")
        try:
            sizes, peak, transactions = measure(up)
        finally:
            up.stop()
    parts = ", ".join(f"{part} {size:.0f}" for part, size in sizes.most_common())
    print(f"\n{checkout}: idle {sizes.total():.0f} MiB ({parts}), {peak:.0f} while reading")
    print(f"  {transactions:.0f} idle transactions a minute")
    return sizes.total(), transactions


def test_memory_and_transactions_when_idle():
    memory, transactions = run(ROOT)
    if before := os.environ.get("BEFORE"):
        old_memory, old_transactions = run(Path(before))
        print(f"\nmemory: {memory / old_memory:.2f} of before")
        print(f"transactions: {transactions / old_transactions:.2f} of before")
