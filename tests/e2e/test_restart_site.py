"""Restarting the site as systemd does, with an address that stays open, breaks no request."""

import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from threading import Event

import pytest

from tests.e2e.deployment import Deployment
from tests.e2e.loopback import ask
from tests.support.tiers import sample

pytestmark = pytest.mark.soak

# As systemd starts a service with a socket: it is file 3, and named in these variables.
AS_SYSTEMD = "exec 3<&0 </dev/null; LISTEN_FDS=1 LISTEN_PID=$$ exec {} -m ppcfetch web"


def test_every_request_during_a_restart_is_answered(deployment: Deployment) -> None:
    with (
        socket.create_server(("127.0.0.1", 0), backlog=100) as address,
        ThreadPoolExecutor(2) as pool,
    ):
        page = f"http://127.0.0.1:{address.getsockname()[1]}/livez"

        def start() -> subprocess.Popen[bytes]:
            command = AS_SYSTEMD.format(sys.executable)
            return subprocess.Popen(
                ["/bin/sh", "-c", command], env=deployment.environment(), stdin=address.fileno()
            )

        def visit() -> int:
            answers = 0
            while not restarted.wait(sample(0.02, soak=0)):
                ask(page).raise_for_status()
                answers += 1
            return answers

        site = start()
        ask(page).raise_for_status()
        restarted = Event()
        visits = [pool.submit(visit) for _ in range(2)]
        try:
            for _ in range(2):
                site.terminate()
                assert site.wait(60) == 0
                site = start()
                ask(page).raise_for_status()
        finally:
            restarted.set()

        try:
            assert all(visit.result() for visit in visits)
        finally:
            site.terminate()
            site.wait(60)
