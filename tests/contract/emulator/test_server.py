"""The emulator as a process, and its control API."""

import json
import signal
import subprocess
import sys
from pathlib import Path

import httpx
import pytest

from tests.support.archives.emulated import running_emulator

ROOT = Path(__file__).parents[3]
COMMAND = (sys.executable, "-m", "fixtures.emulator", "--port")


@pytest.mark.proof
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_the_process_says_where_it_listens_and_stops_cleanly(number: int) -> None:
    with subprocess.Popen([*COMMAND, "0"], cwd=ROOT, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        ready = json.loads(process.stdout.readline())
        health = httpx.get(f"{ready['url']}/_emulator/healthz", trust_env=False)
        process.send_signal(number)
        rest, _ = process.communicate(timeout=20)

    assert (ready["event"], health.json()) == ("emulator.ready", {"status": "ok"})
    assert (rest, process.returncode) == ("", 0)


@pytest.mark.proof
def test_a_port_in_use_is_reported_in_one_sentence() -> None:
    with running_emulator() as server:
        command = [*COMMAND, str(server.server_port)]
        done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)

    assert done.returncode == 1
    assert f"cannot listen on 127.0.0.1:{server.server_port}" in done.stderr


def test_the_control_api_sets_counts_and_resets() -> None:
    search = "/anji/_/rpc/SearchService/SearchCreatives?authuser="
    form = {"f.req": '{"3":{"12":{"1":"ads-3.example"}},"7":{}}'}
    with (
        running_emulator() as server,
        httpx.Client(base_url=server.url, trust_env=False) as client,
    ):
        control = "/_emulator"
        first = client.post(search, data=form).json()
        client.put(f"{control}/behaviour", json={"fault": "json_429", "retry_after": 7})
        throttled = client.post(search, data=form)
        client.delete(f"{control}/behaviour")
        client.post(f"{control}/churn", json={"domain": "ads-3.example", "ads": 1})
        second = client.post(search, data=form).json()
        client.delete(f"{control}/churn")
        third = client.post(search, data=form).json()
        asked = client.get(f"{control}/requests?domain=ads-3.example").json()
        client.delete(f"{control}/requests")
        cleared = client.get(f"{control}/requests").json()
        refused = [
            client.put(f"{control}/behaviour", json={"unheard_of": 1}).status_code,
            client.put(f"{control}/behaviour", json={"fault": "many_scans"}).status_code,
            client.post(f"{control}/churn", json={"ads": 1}).status_code,
            client.get(f"{control}/nothing").status_code,
            client.get("/").status_code,
            client.post(search, json={}).status_code,
        ]

    assert (throttled.status_code, throttled.headers["retry-after"]) == (429, "7")
    assert first == third != second
    assert [one["outcome"] for one in asked["searches"]] == ["ok", "json_429", "ok", "ok"]
    assert (asked["total"], asked["in_flight"], cleared["total"]) == (4, 0, 0)
    assert refused == [400, 400, 400, 404, 404, 400]


def test_each_kind_of_request_has_its_own_behaviour() -> None:
    with (
        running_emulator() as server,
        httpx.Client(base_url=server.url, trust_env=False) as client,
    ):
        content = client.get("/_emulator/content/tiny-teapot.example").text.splitlines()
        picture = json.loads(content[0])["picture"]["path"]
        usual = client.get(picture)
        client.put("/_emulator/behaviour/pictures", json={"fault": "endless_body"})
        with client.stream("GET", picture) as endless:
            parts = endless.iter_bytes(1_000_000)
            received = len(next(parts)) + len(next(parts))
        client.delete("/_emulator/behaviour")
        again = client.get(picture)
        others = client.get("/_emulator/requests").json()["others"]

    assert (usual.headers["content-type"], usual.content[:4]) == ("image/png", b"\x89PNG")
    assert received == 2_000_000
    assert again.content == usual.content
    assert [one["outcome"] for one in others] == ["ok", "endless_body", "ok"]
