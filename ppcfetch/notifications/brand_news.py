"""Read a subscription's unreported news about others who use the name of one of its brands."""

from collections.abc import Sequence
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.brand_alerts.alerts import IS_ALERT_FULL_SQL
from ppcfetch.brand_alerts.news import read_alert_events, read_mention_events
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.notifications.period import Period
from ppcfetch.notifications.scope import COVERED_ALERTS
from ppcfetch.notifications.subscriptions import Subscription


class UnreportedBrandNews(NamedTuple):
    """The findings of a subscription's brand alerts, and the mentions of its brands in ads."""

    events: Sequence[Event]
    has_alerts: bool
    full_alerts: Sequence[str]  # The domains whose alerts can take no more findings.


def read_brand_news(
    connection: Connection, subscription: Subscription, period: Period
) -> UnreportedBrandNews:
    """Return the brand news for a notification. A test notification gets all findings."""
    user_id, list_id = subscription.user_id, subscription.choice.list_id
    # `told_position` is the serial number up to which an alert's findings were reported. It is NULL
    # if the alert is new to the subscription, so that all its findings are sent.
    query = t"""
        SELECT covered.id, covered.told_position, domain, {IS_ALERT_FULL_SQL} AS is_full
        FROM subscriptions CROSS JOIN LATERAL ({COVERED_ALERTS}) covered
        JOIN brand_alerts ON brand_alerts.id = covered.id
        WHERE subscriptions.id = {subscription.id} ORDER BY covered.id
    """
    alerts = run_sql(connection, query).all()
    filters_by_alert = {
        alert.id: EventFilter(after=None if period.is_test else alert.told_position)
        for alert in alerts
    }
    findings = read_alert_events(connection, user_id, filters_by_alert, list_id)
    mentions = read_mention_events(connection, user_id, period.event_filter, list_id)
    full_alerts = [alert.domain for alert in alerts if alert.is_full]
    return UnreportedBrandNews([*findings, *mentions], bool(alerts), full_alerts)
