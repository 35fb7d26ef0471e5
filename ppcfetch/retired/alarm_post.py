"""Retired names of `ppcfetch.operations.monitoring`."""

from collections.abc import Mapping
from datetime import timedelta

from ppcfetch.operations.monitoring.alarm_news import POST_DEADLINE, AlarmWebhook


def post(address: str, news: Mapping[str, object], *, within: timedelta = POST_DEADLINE) -> bool:
    """Post news as JSON; return whether it was received, and log why not.

    The deadline is for connecting, sending and the answer together. The address may contain
    credentials anywhere, so only its host is ever logged.
    """
    return AlarmWebhook(address, within=within)(news)
