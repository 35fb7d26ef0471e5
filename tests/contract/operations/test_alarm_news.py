"""How the news of an alarm is posted to a receiver."""

import json
from collections.abc import Callable, Mapping
from datetime import timedelta

import pytest
from structlog.testing import capture_logs

from ppcfetch.operations.monitoring.alarm_senders import AlarmWebhook, combine_senders
from tests.support.servers.raw_server import Connection, serving


def test_news_that_was_received_in_one_way_is_not_repeated_because_of_another() -> None:
    received = []

    def hear(news: Mapping[str, object]) -> bool:
        received.append(news["alarm"])
        return True

    broken_first = combine_senders([lambda _: False, hear])

    assert broken_first({"alarm": "cause"})
    assert not combine_senders([lambda _: False])({})
    assert received == ["cause"]


def reply(status: str) -> bytes:
    return f"HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n".encode()


def test_news_is_posted_as_json() -> None:
    requests = []

    def script(connection: Connection) -> None:
        requests.append(connection.request())
        connection.send(reply("204 No Content"))

    with serving(script) as server:
        address = server.address.replace("//", "//user:secret@") + "/hook?token=secret"
        received = AlarmWebhook(address)({"alarm": "cause"})

    head, _, body = requests[0].partition(b"\r\n\r\n")
    assert received
    assert head.startswith(b"POST /hook?token=secret HTTP/1.1")
    assert b"Authorization: Basic" in head
    assert json.loads(body) == {"alarm": "cause"}


@pytest.mark.parametrize(
    ("act", "error"),
    [
        pytest.param(lambda c: c.send(reply("500 Broken")), "status 500", id="refused"),
        pytest.param(lambda c: c.send(reply("302 Found\r\nLocation: /")), "status 302", id="moved"),
        pytest.param(lambda c: c.reset(), "", id="cut"),
        pytest.param(lambda c: c.drip(reply("200 OK") * 9), "", id="endless"),
    ],
)
def test_a_failure_is_logged_without_credentials(
    act: Callable[[Connection], None], error: str
) -> None:
    def script(connection: Connection) -> None:
        connection.request()
        act(connection)

    with serving(script) as server, capture_logs() as logged:
        address = server.address.replace("//", "//user:secret@") + "/secret?token=secret"
        received = AlarmWebhook(address, within=timedelta(seconds=30 if error else 0.2))({})

    assert not received
    assert [one["event"] for one in logged] == ["alarm.not_posted"]
    assert error in logged[0]["error"]
    assert "secret" not in str(logged)
