"""Read the state of a subscription's domains, for its next notification.

Suppose that a user follows 200 domains. Monday's e-mail needs to know that 12 have new events, that
2 were not checked, and that the checks of 1 are failing. The other domains need no closer look.

A user may also follow an advertiser, whose ID then takes the place of a domain.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.extent import MAY_LACK_RUNNING_ADS_SQL
from ppcfetch.catalogue.failing import IS_FAILING_SQL
from ppcfetch.checks.lifecycle.gaps import HAS_GAP_SQL
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.notifications.period import Period
from ppcfetch.notifications.scope import COVERED_DOMAINS, IS_NEWLY_COVERED
from ppcfetch.notifications.subscriptions import Subscription
from ppcfetch.watches.domain_status import read_domain_statuses


@dataclass(frozen=True, slots=True)
class FollowedDomains:
    """A subscription's domains, and what has happened to them in a notification's period."""

    names: Sequence[str]
    total: int
    advertisers: int
    """How many of `total` are advertisers."""
    added: Sequence[DomainName]
    """The user added them in the period. In a test notification, all count as added."""
    muted_until: Mapping[str, datetime]
    """By domain name: the time up to which its news is not sent; see `_read_muted_until`."""
    with_events: Sequence[DomainName]
    with_gap: Sequence[DomainName]
    """Their checks have missed some of their ads."""
    without_complete_check: Sequence[DomainName]
    with_unread_text: Sequence[DomainName]
    """They were checked, but some text of their ads is not read yet."""
    unchecked: Mapping[DomainName, datetime | None]
    """They were not checked in the period. The value is the time of their last check, if any."""
    failing_since: Mapping[DomainName, datetime]
    failing_known_until: Mapping[DomainName, date | None]
    """For each failing domain: the day until which its ads are known."""


def read_followed(
    connection: Connection, subscription: Subscription, period: Period
) -> FollowedDomains:
    """Return the state of the domains that a subscription covers."""
    summary = _read_summary(connection, subscription, period)
    muted_until = _read_muted_until(connection, subscription, period)
    statuses = read_domain_statuses(connection, _domains(summary.failing), period.since)
    return FollowedDomains(
        names=summary.names.split(),
        total=summary.total,
        advertisers=summary.advertisers,
        added=[domain for domain in _domains(summary.added) if domain.name not in muted_until],
        muted_until=muted_until,
        with_events=_domains(summary.with_events),
        with_gap=_domains(summary.with_gap),
        without_complete_check=_domains(summary.without_complete_check),
        with_unread_text=_domains(summary.checked_with_unread_text),
        unchecked=dict(zip(_domains(summary.unchecked), summary.last_checks or (), strict=True)),
        failing_since={
            status.domain: status.failing_since for status in statuses if status.failing_since
        },
        failing_known_until={status.domain: status.extent.known_until for status in statuses},
    )


def _read_summary(connection: Connection, subscription: Subscription, period: Period) -> Row[Any]:
    """Return one row, with the number of domains and an array of the domains in each state."""
    is_unchecked = t"last_check IS NULL OR last_check <= {period.since}"
    summary = t"""
        WITH followed AS MATERIALIZED ({_domain_states(subscription)}),
            with_unread_text AS ({_with_unread_text(t"followed")})
        SELECT count(*) AS total,
            coalesce(string_agg(domain, ' '), '') AS names,
            count(*) FILTER (WHERE NOT {is_domain_sql(t"domain")}) AS advertisers,
            array_agg(domain) FILTER (WHERE is_newly_covered OR {period.is_test}) AS added,
            array_agg(domain) FILTER (WHERE is_failing) AS failing,
            array_agg(domain) FILTER (WHERE has_gap) AS with_gap,
            array_agg(domain) FILTER (WHERE has_no_complete_check) AS without_complete_check,
            -- These two arrays are in the same order.
            array_agg(domain) FILTER (WHERE {is_unchecked}) AS unchecked,
            array_agg(last_check) FILTER (WHERE {is_unchecked}) AS last_checks,
            array_agg(domain) FILTER (
                WHERE last_check > {period.since}
                    AND domain IN (SELECT domain FROM with_unread_text)
            ) AS checked_with_unread_text,
            ARRAY(
                SELECT domain FROM followed
                WHERE EXISTS (
                    SELECT FROM events
                    WHERE domain = followed.domain AND position > {period.after_position}
                )
            ) AS with_events
        FROM followed
    """
    return run_sql(connection, summary).one()


def _domain_states(subscription: Subscription) -> Template:
    # The imported conditions refer to `subscriptions`, `wanted` and `domains` by these names.
    return t"""
        WITH asked_to_agree AS (
            -- A large domain's first check needs the user's agreement to its cost. If the check
            -- fails, the user is asked again and given the reason then, so the domain is not also
            -- listed as failing.
            SELECT domain FROM watch_agreements
            WHERE user_id = {subscription.user_id} AND fetch_id IS NOT NULL
            UNION ALL
            SELECT domain FROM watch_notices
            WHERE user_id = {subscription.user_id} AND kind = 'asking' AND reason IS NOT NULL
        )
        SELECT wanted.domain,
            coalesce(checked_at, partly_read_at) AS last_check,
            checked_at IS NULL AS has_no_complete_check,
            {HAS_GAP_SQL} AS has_gap,
            {MAY_LACK_RUNNING_ADS_SQL} AS may_lack_running_ads,
            {IS_NEWLY_COVERED} AS is_newly_covered,
            {IS_FAILING_SQL} AND wanted.domain NOT IN (SELECT domain FROM asked_to_agree)
                AS is_failing
        FROM subscriptions
        CROSS JOIN LATERAL ({COVERED_DOMAINS}) AS wanted
        LEFT JOIN domains ON domains.domain = wanted.domain
        WHERE subscriptions.id = {subscription.id}
    """


def _with_unread_text(followed: Template) -> Template:
    """Return a query of domains with unread ad text. `followed` names the `_domain_states`."""
    return t"""
        -- Ads wait to be downloaded.
        SELECT domain FROM preview_backlog WHERE ads > 0
        UNION (
            -- Text waits to be analysed.
            SELECT domain FROM wording_queue
            UNION SELECT domain FROM ad_versions WHERE pending IS NOT NULL
            -- If it waits for ads that the checks have missed, the notification says that instead.
            EXCEPT SELECT domain FROM {followed} WHERE may_lack_running_ads
        )
        UNION
        SELECT domain FROM {followed}
        WHERE has_no_complete_check
            -- Pictures wait for OCR, perhaps for ever.
            OR EXISTS (
                SELECT FROM ad_content
                WHERE domain = {followed}.domain AND to_transcribe AND picture IS NOT NULL
                OFFSET 0  -- Forces one index lookup per domain.
            )
            -- The operator has turned off the downloading of ads. The workers' settings are stored
            -- in `facts` as one JSON object.
            OR EXISTS (
                SELECT FROM facts
                WHERE name = 'settings of workers'
                    AND CAST(value AS json) ->> 'PPCFETCH_PREVIEWS' = '0'
            )
    """


def _read_muted_until(
    connection: Connection, subscription: Subscription, period: Period
) -> dict[str, datetime]:
    """Return the domains that an upgrade of ppcfetch has added to a subscription, and when.

    The user has not asked for their news from before that time, so it is not sent.
    """
    muted = t"""
        SELECT unnest(skipped_domains) AS domain, skipped_until AS muted_until
        FROM subscriptions
        WHERE id = {subscription.id} AND NOT {period.is_test}
            -- Nothing has been reported since the upgrade.
            AND told_until < skipped_until
            -- The user has chosen no other list since the upgrade.
            AND (chosen_at IS NULL OR chosen_at <= skipped_until)
    """
    return {row.domain: row.muted_until for row in run_sql(connection, muted)}


def _domains(names: Sequence[str] | None) -> list[DomainName]:
    return [DomainName(name) for name in names or ()]  # `array_agg` of no rows is NULL.
