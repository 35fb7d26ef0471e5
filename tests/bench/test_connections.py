"""Our gunicorn worker against gunicorn's own, beside connections that never finish a request."""

import socket
import subprocess
import sys
from contextlib import ExitStack, suppress
from select import select

import httpx
import pytest

from tests.e2e.loopback import ask

APPLICATIONS = """
def wsgi(environ, start):
    start("204 No Content", [])
    return []

async def asgi(scope, receive, send):
    await send({"type": "http.response.start", "status": 204, "headers": []})
    await send({"type": "http.response.body"})
"""
SLOW, REQUESTS, PATIENCE = 100, 5, 45


@pytest.mark.parametrize("worker", ["web.http.buffering_worker.BufferingWorker", "gthread", "asgi"])
def test_requests_beside_slow_connections(worker, tmp_path):
    (tmp_path / "empty.py").write_text(APPLICATIONS)
    with socket.create_server(("127.0.0.1", 0)) as listener, ExitStack() as stack:
        options = f"-k {worker} --threads 8 --no-control-socket --asgi-lifespan off"
        options += f" --log-level error --bind fd://{listener.fileno()}"
        options += " empty:asgi" if worker == "asgi" else " --keep-alive 0 empty:wsgi"
        command = [sys.executable, "-m", "gunicorn", *options.split()]
        server = subprocess.Popen(command, cwd=tmp_path, pass_fds=[listener.fileno()])
        stack.enter_context(server)
        stack.callback(server.terminate)
        place = listener.getsockname()
        address = "http://{}:{}".format(*place)
        assert ask(address, timeout=60).is_success
        slow = [stack.enter_context(socket.create_connection(place)) for _ in range(SLOW)]
        for connection in slow:
            connection.sendall(b"GET / HTTP/1.1\r\n")
        answered = 0
        for _ in range(REQUESTS):
            with suppress(httpx.TimeoutException):
                answered += ask(address, timeout=2).is_success
        select(slow[-1:], [], [], PATIENCE)
        dropped = len(select(slow, [], [], 0)[0])
    print(f"\n{worker}: {answered} of {REQUESTS} answered, {dropped} of {SLOW} slow ones dropped")
