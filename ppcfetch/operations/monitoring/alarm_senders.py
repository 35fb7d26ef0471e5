"""Notify operators that an alarm has begun or ended, by log, webhook and e-mail."""

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from math import inf
from urllib.parse import urlsplit

import structlog

from ppcfetch.errors import MessageNotSent, MessageRefused
from ppcfetch.infrastructure.mail import Mail, MailServer, send
from ppcfetch.notifications.chat import ChatMessage, service_of, write_body
from ppcfetch.notifications.webhook import send_json
from ppcfetch.pool import Pool

type AlarmSender = Callable[[Mapping[str, object]], bool]
"""A channel that sends an alarm's payload, and returns whether it was accepted."""

POST_DEADLINE = timedelta(seconds=5)
MAIL_DEADLINE = timedelta(seconds=10)


def build_alarm_payload(
    name: str, state: str, message: str, since: datetime | None = None
) -> Mapping[str, object]:
    """Build the JSON payload of a notification. `state` is "began" or "ended"."""
    return {
        "text": f"ppcfetch alarm {state}: {message}",
        "alarm": name,
        "state": state,
        "since": (since or datetime.now(UTC)).isoformat(),
    }


def log_alarm(name: str, state: str, message: str, **fields: object) -> None:
    """Log `alarm.began` or `alarm.ended`, with the alarm's pool rather than this worker's."""
    alarm_pool = None
    for pool in Pool:
        if name.endswith(f"_{pool}"):
            alarm_pool = str(pool)
            break
    log = structlog.get_logger()
    write = log.error if state == "began" else log.info
    write(f"alarm.{state}", alarm=name, pool=alarm_pool, message=message, **fields)


def combine_senders(senders: Sequence[AlarmSender], url: str | None = None) -> AlarmSender:
    """Combine several channels into one, adding the operators' console `url` to each payload.

    One success is enough: retrying for a broken channel would repeat the notification on the
    others.
    """

    def send_all(payload: Mapping[str, object]) -> bool:
        if url:
            payload = {**payload, "url": url}
        # A list, not a generator, so that `any` does not stop at the first success.
        received = [post(payload) for post in senders]
        return any(received)

    return send_all


def mail_alarm(server: MailServer, address: str, payload: Mapping[str, object]) -> bool:
    """E-mail a notification; return whether the server accepted it, and log any failure."""
    text = str(payload["text"])
    # A resent notification has the same Message-ID, so that most servers deliver it only once.
    since = datetime.fromisoformat(str(payload["since"]))
    name = f"{payload['alarm']}.{payload['state']}.{since:%Y%m%d%H%M%S}"
    body = (
        f"{text}.\n\nFirst seen: {payload['since']}\n\n"
        "`ppcfetch status` lists all alarms, and `ppcfetch doctor` says what to do.\n"
    )
    if "url" in payload:
        body += f"\n{payload['url']}\n"
    message_id = f"<{name}@{server.sender.domain}>"
    try:
        send(server, Mail(address, text, body, message_id=message_id), within=MAIL_DEADLINE)
    except (MessageNotSent, MessageRefused) as error:
        structlog.get_logger().warning("alarm.not_posted", host=server.host, error=str(error))
        return False
    return True


@dataclass(slots=True)
class AlarmWebhook:
    """An `AlarmSender` to a webhook that honours Retry-After. `within` is the request timeout."""

    address: str = field(repr=False)
    within: timedelta = POST_DEADLINE
    now: Callable[[], float] = time.monotonic
    _quiet_until: float = -inf

    def __call__(self, payload: Mapping[str, object]) -> bool:
        """Post in the receiving service's format; return whether that worked, and log failures."""
        if self.now() < self._quiet_until:
            return False
        links = []
        if "url" in payload:
            links = [("Open the operators' page", str(payload["url"]))]
        message = ChatMessage(str(payload.get("text")), links=links)
        body = write_body(service_of(self.address), message, payload)
        try:
            send_json(self.address, body, within=self.within, allow=None)
        except (MessageNotSent, MessageRefused) as error:
            if isinstance(error, MessageNotSent) and error.retry_after:
                self._quiet_until = self.now() + error.retry_after.total_seconds()
            host = urlsplit(self.address).hostname
            structlog.get_logger().warning("alarm.not_posted", host=host, error=str(error))
            return False
        return True
