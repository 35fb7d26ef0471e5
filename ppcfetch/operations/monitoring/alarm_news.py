"""How operators hear of an alarm: JSON that is posted to an address, and mail."""

import json
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from http import HTTPStatus
from urllib.parse import urlsplit

import structlog

from ppcfetch import http
from ppcfetch.errors import MessageNotSent, MessageRefused
from ppcfetch.mail import Mail, MailServer, send

Post = Callable[[Mapping[str, object]], bool]
"""Sends news of an alarm; returns whether it was received."""

POST_DEADLINE = timedelta(seconds=5)
MAIL_DEADLINE = timedelta(seconds=10)


def news_of(
    name: str, state: str, message: str, since: datetime | None = None
) -> Mapping[str, object]:
    """Return what is posted when an alarm begins or ends."""
    return {
        "text": f"ppcfetch alarm {state}: {message}",
        "alarm": name,
        "state": state,
        "since": (since or datetime.now(UTC)).isoformat(),
    }


def by_all(ways: Sequence[Post]) -> Post:
    """Return what sends news in each of these ways.

    If one has worked, the operators know: a broken one must not repeat the news in the others.
    """

    def send_all(news: Mapping[str, object]) -> bool:
        received = [way(news) for way in ways]  # all are tried
        return any(received)

    return send_all


def mail(server: MailServer, address: str, news: Mapping[str, object]) -> bool:
    """Mail news; return whether the server took it, and log why not."""
    text = str(news["text"])
    # The same news sent again has the same ID, so that most servers deliver it once.
    name = (
        f"{news['alarm']}.{news['state']}.{datetime.fromisoformat(str(news['since'])):%Y%m%d%H%M%S}"
    )
    body = (
        f"{text}.\n\nFirst seen: {news['since']}\n\n"
        "`ppcfetch status` lists all alarms, and `ppcfetch doctor` says what to do.\n"
    )
    message_id = f"<{name}@{server.sender.domain}>"
    try:
        send(server, Mail(address, text, body, message_id=message_id), within=MAIL_DEADLINE)
    except (MessageNotSent, MessageRefused) as error:
        structlog.get_logger().warning("alarm.not_posted", host=server.host, error=str(error))
        return False
    return True


def post(address: str, news: Mapping[str, object], *, within: timedelta = POST_DEADLINE) -> bool:
    """Post news as JSON; return whether it was received, and log why not.

    The deadline is for connecting, sending and the answer together. The address may contain
    credentials anywhere, so only its host is ever logged.
    """
    request = http.Request(address, {"content-type": "application/json"}, json.dumps(news).encode())
    error = ""
    try:
        status = http.send(request, within=within).status
        if not HTTPStatus.OK <= status < HTTPStatus.MULTIPLE_CHOICES:
            error = f"it answered with status {status}"
    except http.RequestFailed as failure:
        error = str(failure)
    if error:
        host = urlsplit(address).hostname
        structlog.get_logger().warning("alarm.not_posted", host=host, error=error)
    return not error
