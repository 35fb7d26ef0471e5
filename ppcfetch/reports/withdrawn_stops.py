"""Find the statements in a shared report that wrongly say that a rival stopped or cut its ads.

The ad archive lists some ads late, so "Elm stopped advertising" may prove false after the link was
sent. Three statements can then be wrong, each stored in the page under its own dependency key:

- The news of the stop or cutback itself: `event:12`.
- A remark beside Elm's figures, such as "down from 40": `fall:elm.example`.
- The remark "no ads since 22 September", made on 1 October:
  `idle:elm.example/2026-09-22/2026-10-01`.

`withdrawals` calls this module.
"""

from collections.abc import Collection, Iterator, Sequence
from datetime import date, datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, MONTH, SHORTEST_STOP
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.days import ARCHIVE_LAG, RECENT_PERIOD, archive_day, archive_day_sql, start_of
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import Kind
from ppcfetch.reports.claims import ReportedClaim
from ppcfetch.reports.dependencies import FALL, IDLE, keys_of_kind
from ppcfetch.reports.report import ReportOptions


def read_withdrawn_stops(
    connection: Connection, options: ReportOptions, dependencies: Collection[str]
) -> Iterator[tuple[str, ReportedClaim]]:
    """Yield (dependency, claim) for each statement of these three kinds that has proved false."""
    # One row per stop or cutback that was withdrawn after the link was created.
    query = t"""
        SELECT claim, domain, kind, day, revised_at,
            -- The stop was no stop, but the domain did cut back its ads at about that time.
            kind = {Kind.ADS_STOPPED} AND EXISTS (
                SELECT FROM events cutback
                WHERE domain = events.domain AND kind = {Kind.ADS_CUT_BACK} AND NOT is_withdrawn
                    AND day BETWEEN events.day - {MONTH:literal}
                        AND events.day + {CONFIRM_DAYS:literal}
            ) AS is_cutback
        FROM events
        JOIN revised_claims USING (domain)
        -- The page's domains are among its dependencies. The other keys match nothing here.
        WHERE domain = ANY(CAST({list(dependencies)} AS text[]))
            AND claim = 'event:' || events.id
            AND is_withdrawn AND kind IN ({Kind.ADS_STOPPED}, {Kind.ADS_CUT_BACK})
            AND day < {options.period.last}
            AND revised_at > {options.sent_at}
        ORDER BY revised_at DESC
    """
    withdrawn_events = run_sql(connection, query).all()
    for event in withdrawn_events:
        day = archive_day(event.revised_at)
        claim = ReportedClaim(
            event.domain, event.kind, withdrawn_on=day, is_cutback=event.is_cutback
        )
        yield event.claim, claim
        # A remark such as "down from 40" is still true if the stop has proved to be a cutback.
        remark_dependency = f"{FALL}:{event.domain}"
        if remark_dependency in dependencies and not event.is_cutback:
            yield remark_dependency, ReportedClaim(event.domain, FALL, withdrawn_on=day)

    for key in keys_of_kind(IDLE, dependencies):
        if disproved_claim := _disprove_no_ads_since(connection, options, key, withdrawn_events):
            yield f"{IDLE}:{key}", disproved_claim


def _disprove_no_ads_since(
    connection: Connection, options: ReportOptions, key: str, withdrawn_events: Sequence[Row[Any]]
) -> ReportedClaim | None:
    """Return a "no ads since" claim as withdrawn if ads listed later disprove it, else None."""
    domain, since_text, counted_on_text = key.split("/")
    since = date.fromisoformat(since_text)
    counted_on = date.fromisoformat(counted_on_text)

    for event in withdrawn_events:
        is_stop_of_domain = event.domain == domain and event.kind == Kind.ADS_STOPPED
        if is_stop_of_domain and event.day >= since - RECENT_PERIOD:
            return ReportedClaim(domain, IDLE, withdrawn_on=archive_day(event.revised_at))

    found_at = _read_late_ad_time(connection, options, domain, since=since, counted_on=counted_on)
    if found_at is None:
        return None
    return ReportedClaim(domain, IDLE, withdrawn_on=archive_day(found_at))


def _read_late_ad_time(
    connection: Connection, options: ReportOptions, domain: str, *, since: date, counted_on: date
) -> datetime | None:
    """Return when a check after the sharing first found an ad that was running on `counted_on`."""
    formats = sorted(FORMATS_BY_CODE)
    # The archive's dates lag, so an ad that was last shown a little earlier counts as running.
    # It must have been shown after `since`, though, or the claim would still be true.
    first_idle_day = since + timedelta(days=1)
    shown_from = start_of(max(first_idle_day, counted_on - ARCHIVE_LAG))
    found_at = t"coalesce(fetches.finished_at, fetch_times.finished_at)"
    query = t"""
        SELECT min({found_at})
        FROM ads
        LEFT JOIN fetches ON fetches.id = ads.first_fetch_id
        -- This table keeps the times of checks that have been deleted.
        LEFT JOIN fetch_times ON fetch_times.fetch_id = ads.first_fetch_id
        WHERE ads.format = ANY(CAST({formats} AS smallint[])) AND ads.domain = {domain}
            AND ads.last_shown >= {shown_from} AND ads.first_shown < {start_of(counted_on)}
            AND {found_at} > {options.sent_at}
            -- Skip ads that merely shift the date of a stop.
            AND NOT EXISTS (
                SELECT FROM events
                WHERE domain = {domain} AND kind = {Kind.ADS_STOPPED} AND NOT is_withdrawn
                    AND day >= {since} AND fetch_id < ads.first_fetch_id
                    AND {archive_day_sql(t"ads.first_shown")} <= day + {SHORTEST_STOP:literal}
            )
    """
    return run_sql(connection, query).scalar()
