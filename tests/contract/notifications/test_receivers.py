"""Messages and alarms at receivers that take them, put them off or refuse them."""

from contextlib import contextmanager
from datetime import timedelta
from ipaddress import ip_network

import pytest

from ppcfetch.notifications.subscriptions import SubscriptionOptions
from ppcfetch.operations.monitoring.alarm_senders import (
    AlarmWebhook,
    build_alarm_payload,
    combine_senders,
)
from ppcfetch.queue.outcome import ATTEMPTS_IN_OUTAGE
from tests.contract.notifications.messages_rig import new_ad
from tests.support.chats import CHATS
from tests.support.servers.raw_server import serving

LOOPBACK = [ip_network("127.0.0.0/8")]
OPS = "https://ads.example/ops"
ALARM = build_alarm_payload("disk_full", "began", "the disk is full")


@contextmanager
def receiver(status="200 OK", body=""):
    """Yield an address, and the bodies that it gets by their request lines."""
    received = []

    def receive(connection):
        head, _, sent = connection.request().partition(b"\r\n\r\n")
        received.append((head.split()[1].decode(), sent))
        connection.send(f"HTTP/1.1 {status}\r\nconnection: close\r\n\r\n{body}".encode())

    with serving(receive) as server:
        yield server.address, received


def queue(reader, *addresses):
    reader.checked("shop.example", 9, new_ad(1, "Shop"))
    reader.checked("shop.example", 1, new_ad(1, "Shop"), new_ad(2, "Deals"))
    for address in addresses:
        reader.subscribed(SubscriptionOptions(), address)
    reader.comes_due()


def states(reader):
    return [
        job.state for job in reader.postgres.run("SELECT state FROM jobs WHERE kind = 'message'")
    ]


@pytest.mark.proof
def test_a_dead_message_needs_a_decision_until_a_later_one_has_said_the_same(reader):
    run = reader.postgres.run
    queue(reader, "https://hooks.example/news")
    run(
        "UPDATE jobs SET state = 'dead', finished_at = now(),"
        " checkpoint = jsonb_build_object('until', now()) WHERE kind = 'message'"
    )
    before = run("SELECT id FROM undecided_jobs")
    run("UPDATE subscriptions SET told_until = now()")

    assert (len(before), len(run("SELECT id FROM undecided_jobs"))) == (1, 0)


@pytest.mark.proof
def test_every_chat_shows_messages_and_alarms(reader):
    with receiver() as (address, received):
        queue(reader, *(address + path for path in CHATS))
        assert reader.works(networks=LOOPBACK) == []
        assert combine_senders([AlarmWebhook(address + path) for path in CHATS], OPS)(ALARM)

    for path, show in CHATS.items():
        message, alarm = (show(body) for at, body in received if at.startswith(path.split("#")[0]))
        assert "Deals" in message
        assert alarm.startswith("ppcfetch alarm began: the disk is full\n")
        assert OPS in alarm
    assert sum(at.endswith("?wait=true") for at, _ in received) == 2


@pytest.mark.proof
@pytest.mark.parametrize(
    ("path", "status", "body", "reason"),
    [
        ("/x", "410 Gone", "channel_is_archived", "410: “channel_is_archived”"),
        ("/x#discord", "404 No", '{"message": "Unknown Webhook"}', "404: “Unknown Webhook”"),
        ("/x?key=canary", "400 No", '{"error": {"message": "Bad canary\\u0000"}}', "400: “Bad …”"),
    ],
)
def test_a_refusal_pauses_with_its_reason_and_no_job_dies(reader, *, path, status, body, reason):
    with receiver(status, body) as (address, _):
        queue(reader, address + path)
        before = reader.subscription.notified_until
        reader.works(networks=LOOPBACK)

    after = reader.subscription
    assert after.problem == f"127.0.0.1 answered with status {reason}"
    assert (after.next_at, after.notified_until) == (None, before)
    assert (reader.comes_due(), states(reader)) == (0, ["done"])


@pytest.mark.soak
@pytest.mark.parametrize(
    ("refusal", "state"), [(None, "done"), ("452 4.2.2 full", "done"), ("451 broken", "dead")]
)
def test_after_the_last_attempt_only_our_own_server_concerns_operators(reader, box, refusal, state):
    box.refusal = refusal
    with receiver("503 Away") as (address, _):
        queue(reader, None if refusal else address)
        reader.works(networks=LOOPBACK)
        reader.postgres.run("UPDATE jobs SET attempts = :last", last=ATTEMPTS_IN_OUTAGE - 1)
        reader.works(networks=LOOPBACK)

    assert states(reader) == [state]
    assert (reader.subscription.next_at is None) is (state == "done")


@pytest.mark.proof
@pytest.mark.ci_cases("7200-2")
@pytest.mark.parametrize(("asked", "hours"), [("7200", 2), ("Fri, 01 Jan 2900 00:00:00 GMT", 24)])
def test_a_message_waits_as_long_as_the_receiver_asks(reader, asked, hours):
    with receiver(f"429 Slow\r\nRetry-After: {asked}") as (address, _):
        queue(reader, address)
        reader.works(networks=LOOPBACK)

    (job,) = reader.postgres.run("SELECT due_at - now() AS wait FROM jobs WHERE kind = 'message'")
    assert hours <= job.wait / timedelta(hours=1) <= hours * 1.25


def test_an_alarm_waits_as_long_as_the_receiver_asks():
    clock, requests = [], []
    with receiver("429 Slow\r\nRetry-After: 90") as (address, received):
        post = AlarmWebhook(address, now=lambda: clock[-1])
        for second in (0, 89, 90):
            clock.append(second)
            assert not post(ALARM)
            requests.append(len(received))

    assert requests == [1, 1, 2]
