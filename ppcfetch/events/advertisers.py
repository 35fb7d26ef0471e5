"""Record which advertisers have arrived at a domain or gone quiet since its previous check.

Ada watches oak.example, and wants to hear when a stranger starts to advertise it, or when Oak's
agency stops. An advertiser is *active* if it has shown an ad in the last 30 days, and otherwise
*quiet*. An *arrival* is a new advertiser, or one that becomes active again.

`domain_advertisers.state` holds the state that earlier checks stored: 'active', 'quiet', 'removed'
(by a takedown), or NULL for a new advertiser.
"""

from datetime import date, datetime, timedelta
from typing import NamedTuple

from ppcfetch.days import ACTIVE_PERIOD, archive_day, start_of
from ppcfetch.events.check_context import CheckContext
from ppcfetch.news_kinds import Kind


class StateChange(NamedTuple):
    """An advertiser whose stored state is outdated."""

    advertiser_id: str
    stored_state: str | None
    first_shown: datetime | None
    last_shown: datetime | None
    away_since: datetime | None
    """Its last showing before it last went quiet. None if it has never been away."""
    has_arrived: bool
    """Whether it has become active since the previous check, even if it is quiet again."""
    was_active: bool
    """Whether it was active at the previous check, or at any time since."""
    is_active: bool


def read_state_changes(check: CheckContext) -> list[StateChange]:
    """Return the advertisers whose stored state is outdated."""
    # Any of the columns may be NULL. `IS true` and `IS NOT true` turn NULL into a definite answer.
    select_changes = t"""
        SELECT advertiser_id, state, first_shown, last_shown, away_since,
            has_arrived, was_active, is_active
        FROM domain_advertisers,
        LATERAL (
            SELECT (
                state IS DISTINCT FROM 'active'
                AND last_shown >= {_active_from(check.previous_day)}
                -- A quiet advertiser needs a new showing. Otherwise the clock was merely set back.
                AND (state = 'quiet' AND last_shown <= away_since) IS NOT true
            ) IS true AS has_arrived
        ) AS arrival,
        LATERAL (
            SELECT (has_arrived OR state = 'active') IS true AS was_active
        ) AS past,
        LATERAL (
            SELECT (was_active AND last_shown >= {_active_from(check.today)}) IS true AS is_active
        ) AS present
        WHERE domain = {check.domain}
            AND NOT is_removed
            AND (
                state IS DISTINCT FROM CASE WHEN is_active THEN 'active' ELSE 'quiet' END
                -- It is still quiet, but its last showing has changed.
                OR (NOT is_active AND away_since IS DISTINCT FROM last_shown)
            )
    """
    return [StateChange(*row) for row in check.run(select_changes).fetchall()]


def read_newcomers(check: CheckContext) -> list[StateChange]:
    """For a domain without a complete check, return the active advertisers that are new.

    They are compared with the last check that stopped at its spending limit (`needs_consent`).
    Without such a check, no advertiser is new.
    """
    select_newcomers = t"""
        SELECT advertiser_id, state, first_shown, last_shown, away_since,
            true AS has_arrived, true AS was_active, true AS is_active
        FROM domain_advertisers, (
            SELECT max(id) AS id
            FROM fetches
            WHERE domain = {check.domain} AND id < {check.id} AND needs_consent
        ) AS earlier_check
        WHERE domain = {check.domain}
            AND state IS NULL
            AND last_shown >= {_active_from(check.today)}
            AND earlier_check.id IS NOT NULL
            AND NOT EXISTS (
                SELECT FROM ads
                WHERE domain = domain_advertisers.domain
                    AND advertiser_id = domain_advertisers.advertiser_id
                    AND first_fetch_id <= earlier_check.id
            )
    """
    return [StateChange(*row) for row in check.run(select_newcomers).fetchall()]


def _active_from(day: date) -> datetime:
    """Return the earliest last showing with which an advertiser is active on a day."""
    return start_of(day - ACTIVE_PERIOD + timedelta(days=1))


def write_advertiser_events(check: CheckContext, changes: list[StateChange]) -> None:
    """Store the new states, and record who has arrived or gone quiet."""
    active = [change for change in changes if change.is_active]
    quiet = [change for change in changes if not change.is_active]
    if active:
        _set_state(check, active, "active")
    if quiet:
        _set_state(check, quiet, "quiet")

    arrivals = [change for change in changes if _is_arrival(check, change)]
    if arrivals:
        _insert_arrivals(check, arrivals)

    gone_quiet = [change for change in quiet if change.was_active and change.last_shown]
    if gone_quiet:
        _insert_quiet_events(check, gone_quiet)


def _set_state(check: CheckContext, changes: list[StateChange], state: str) -> None:
    advertiser_ids = [change.advertiser_id for change in changes]
    check.run(t"""
        UPDATE domain_advertisers
        SET state = {state},
            -- A quiet advertiser has been away since its last showing.
            away_since = CASE {state} WHEN 'active' THEN away_since ELSE last_shown END
        WHERE domain = {check.domain} AND advertiser_id = ANY(CAST({advertiser_ids} AS text[]))
    """)


def _is_arrival(check: CheckContext, change: StateChange) -> bool:
    if not change.has_arrived:
        return False
    if change.away_since is not None:
        return True  # It has returned.
    if change.advertiser_id == check.domain:
        return False  # The check is of this advertiser itself, and not of a domain.
    if not check.may_find_old:
        return True  # This check finds only ads that have just appeared.
    # A first check, or one that fills a gap, also finds advertisers that have long been there.
    # So the advertiser's first ad must be recent enough to count as new.
    return change.first_shown is not None and archive_day(change.first_shown) > check.old_until


def _arrived_on(check: CheckContext, change: StateChange) -> date:
    """Return the latest day on which an advertiser can have arrived."""
    finished_on = archive_day(check.finished_at)
    if change.away_since:
        shown_at = change.last_shown  # The archive does not say when an old ad resumed.
    else:
        shown_at = change.first_shown or change.last_shown
    if change.stored_state == "removed" or shown_at is None:
        return finished_on
    return min(archive_day(shown_at), finished_on)


def _insert_arrivals(check: CheckContext, arrivals: list[StateChange]) -> None:
    advertiser_ids = [change.advertiser_id for change in arrivals]
    days = [_arrived_on(check, change) for change in arrivals]
    away_days = [_day_or_none(change.away_since) for change in arrivals]
    # An arrival is not news if the advertiser has already gone quiet again.
    news_flags = [change.is_active for change in arrivals]
    quiet_until = check.today - ACTIVE_PERIOD
    check.run(t"""
        INSERT INTO events (
            domain, kind, fetch_id, known_at,
            advertiser_id, day, away_since, ads, is_news
        )
        SELECT {check.domain}, {Kind.ADVERTISER_ACTIVE}, {check.id}, {check.finished_at},
            arrived.advertiser_id, least(arrived.day, resumed.day), away_since, active_ads, is_news
        FROM unnest(
            CAST({advertiser_ids} AS text[]), CAST({days} AS date[]),
            CAST({away_days} AS date[]), CAST({news_flags} AS boolean[])
        ) AS arrived (advertiser_id, day, away_since, is_news)
        CROSS JOIN LATERAL (
            -- `ad_days` counts the ads that were first (`started`) and last (`ended`) shown by day.
            SELECT coalesce(sum(ended) FILTER (WHERE day > {quiet_until}), 0) AS active_ads,
                bool_or(day = '-infinity' AND started > 0) AS has_undated_ad
            FROM ad_days
            WHERE domain = {check.domain} AND advertiser_id = arrived.advertiser_id
        ) AS counted
        CROSS JOIN LATERAL (
            -- A returning advertiser was back when its first new ad started, if that is earlier.
            SELECT min(day) AS day
            FROM ad_days
            WHERE domain = {check.domain}
                AND advertiser_id = arrived.advertiser_id
                AND started > 0
                AND day > arrived.away_since
        ) AS resumed
        -- At a first check, an advertiser is new only if all its ads are known to be new.
        WHERE ({check.is_first} AND has_undated_ad) IS NOT true
        ORDER BY arrived.advertiser_id
    """)


def _insert_quiet_events(check: CheckContext, gone_quiet: list[StateChange]) -> None:
    advertiser_ids = [change.advertiser_id for change in gone_quiet]
    last_days = [_day_or_none(change.last_shown) for change in gone_quiet]
    # Going quiet is not news if the advertiser only arrived after the previous check.
    news_flags = [not change.has_arrived for change in gone_quiet]
    check.run(t"""
        INSERT INTO events (
            domain, kind, fetch_id, known_at,
            advertiser_id, day, away_since, is_news
        )
        SELECT {check.domain}, {Kind.ADVERTISER_QUIET}, {check.id}, {check.finished_at},
            advertiser_id, away_since + {ACTIVE_PERIOD.days:literal}, away_since, is_news
        FROM unnest(
            CAST({advertiser_ids} AS text[]), CAST({last_days} AS date[]),
            CAST({news_flags} AS boolean[])
        ) AS gone (advertiser_id, away_since, is_news)
        ORDER BY advertiser_id
    """)


def _day_or_none(time: datetime | None) -> date | None:
    return archive_day(time) if time else None
