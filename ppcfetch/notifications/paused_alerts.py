"""Tell each subscription once that a brand alert whose findings it has sent is paused.

Ada leaves the team and becomes a guest, which pauses her alert for Oak. She could take the silence
for good news, and so could a colleague who got the alert's findings through a team list. An alert
is also paused while its author's account is disabled.

`subscriptions.alert_ids` has the alerts that a subscription *relies on*. `due` keeps that column up
to date. A paused alert stays in it until `delivery` has sent the notice. If the alert resumes, it
returns to the column, so that its next pause is reported too.
"""

from collections.abc import Sequence
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import user_alerts_sql
from ppcfetch.formatting import _, isolate_bidi, number
from ppcfetch.guests import may_browse_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.notifications.scope import is_in_scope_sql

UNREPORTED_PAUSES_SQL = t"""
SELECT paused.id, paused.domain, paused.user_id = subscriptions.user_id AS is_own
FROM brand_alerts paused
JOIN users author ON author.id = paused.user_id
WHERE paused.id = ANY(subscriptions.alert_ids)
    AND (author.disabled_at IS NOT NULL OR NOT {may_browse_sql(t"author.id")})
    AND {is_in_scope_sql(t"paused.domain")}
    -- The user gets no other alert's findings for the same brand instead.
    AND paused.domain NOT IN (
        SELECT domain FROM brand_alerts
        WHERE id IN ({user_alerts_sql(t"subscriptions.user_id")})
    )
"""
"""A query of the paused alerts that the enclosing row of `subscriptions` has yet to report."""


class PauseNotes(NamedTuple):
    """What a subscription's next notification says about paused alerts."""

    alert_ids: tuple[int, ...] = ()
    sentences: Sequence[str] = ()
    subject: str = ""
    """The subject line to use if the notification has no other news."""


def record_alerts_relied_on(connection: Connection) -> None:
    """Update `alert_ids` of all subscriptions. A locked subscription waits for the next call."""
    relied_on = t"""ARRAY(
        SELECT id FROM brand_alerts
        WHERE id IN ({user_alerts_sql(t"subscriptions.user_id")})
            AND {is_in_scope_sql(t"brand_alerts.domain")}
        UNION
        SELECT id FROM ({UNREPORTED_PAUSES_SQL}) unreported
        ORDER BY id
    )"""
    update = t"""
        UPDATE subscriptions SET alert_ids = {relied_on}
        WHERE id IN (
            SELECT id FROM subscriptions
            WHERE EXISTS (SELECT FROM brand_alerts) AND alert_ids <> {relied_on}
            FOR UPDATE SKIP LOCKED
        )
    """
    run_sql(connection, update)


def read_pause_notes(
    connection: Connection, subscription_id: int, *, may_reach_client: bool
) -> PauseNotes:
    """Return the unreported pauses. A chat that `may_reach_client` gets no brand and no reason."""
    query = t"""
        SELECT unreported.* FROM subscriptions, LATERAL ({UNREPORTED_PAUSES_SQL}) unreported
        WHERE subscriptions.id = {subscription_id}
        ORDER BY unreported.domain
    """
    alerts = run_sql(connection, query).all()
    if not alerts:
        return PauseNotes()
    alert_ids = tuple(alert.id for alert in alerts)
    if len(alerts) == 1:
        subject = _("A brand alert is paused")
        without_names = _("{}, so its findings no longer arrive here.").format(subject)
    else:
        subject = _("{} brand alerts are paused").format(number(len(alerts)))
        without_names = _("{}, so their findings no longer arrive here.").format(subject)
    if may_reach_client:
        return PauseNotes(alert_ids, [without_names], subject)

    own_alert = _(
        "Your brand alert for {} is paused, because only the team can use brand alerts. It resumes"
        " if an operator makes you a colleague."
    )
    colleagues_alert = _(
        "A colleague’s brand alert for {} is paused, so you no longer get its findings. To keep"
        " guarding the brand, create an alert of your own."
    )
    sentences = []
    for alert in alerts:
        template = own_alert if alert.is_own else colleagues_alert
        sentences.append(template.format(isolate_bidi(DomainName(alert.domain).unicode)))
    return PauseNotes(alert_ids, sentences, subject)


def mark_pauses_reported(
    connection: Connection, subscription_id: int, alert_ids: Sequence[int]
) -> None:
    """Record that a notification has said that these alerts are paused."""
    if not alert_ids:
        return
    update = t"""
        UPDATE subscriptions
        SET alert_ids = ARRAY(
            SELECT unnest(alert_ids) EXCEPT SELECT unnest(CAST({list(alert_ids)} AS bigint[]))
        )
        WHERE id = {subscription_id}
    """
    run_sql(connection, update)
