"""Read `known_until`: the last day on which a trusted check has read all of a domain's running ads.

Suppose that Oak is checked on 11 January, and that its later checks fail or break off. Oak is then
known until 11 January, and no statement that something did *not* happen may reach further. What the
later checks did see, such as an edited price, still counts.

Even a known day is not final. A morning's check does not see the evening, and Google lists some ads
weeks late. So say what Google had listed by that day, and not what happened.

Ads have dates, but their words have none. If Oak's checks recover on 1 February, that tells which
ads ran in the meantime, but not what they said. So a past period's words stay known only until the
last trusted check in or before it; see `period_known_until_sql`.

`events.activity` stores the day with each count of running ads, so that it always agrees with the
chart. Python reads it as `Activity.known_until` or `Extent.known_until`, and SQL with the fragments
below. `watches.known_days` decides when the day lies so far back that readers need a warning.
"""

from datetime import date
from string.templatelib import Template

from ppcfetch.days import ARCHIVE_LAG, ARCHIVE_RETENTION, archive_day_sql, start_of_sql

KNOWN_UNTIL_SQL = t"""CASE
    -- Only a minimum can have a gap, so most rows are spared the parsing of their series.
    WHEN domain_activity.rules >= 2 AND NOT domain_activity.is_minimum
        THEN domain_activity.checked_on
    ELSE nullif(
        least(
            domain_activity.checked_on,
            CAST(domain_activity.series -> 'completeness' ->> 2 AS date)  -- `last_day`
        ),
        {date.min:literal}
    )
END"""
"""`Activity.known_until` for a row of `domain_activity`."""


def known_until_sql(domain: Template) -> Template:
    """Return SQL for the `known_until` of a domain, whose name is given as SQL."""
    return (
        t"(SELECT {KNOWN_UNTIL_SQL} FROM domain_activity WHERE domain_activity.domain = {domain})"
    )


def earliest_covering_day(first_day: date, last_day: date) -> date:
    """Return the earliest day of a check with which a period counts as read to its end.

    That is the first of the period's last four days, which ads' dates cannot tell apart either.
    """
    return last_day - min(last_day - first_day, ARCHIVE_LAG)


def predates_archive_sql(last_day: date) -> Template:
    """Return whether the archive had dropped a day's ads when a `domain_activity` row began."""
    return t"(domain_activity.tracked_from - {ARCHIVE_RETENTION.days:literal} > {last_day})"


def last_check_day_sql(domain: Template, last_day: date, condition: Template = t"true") -> Template:
    """Return SQL for the day of a domain's last complete check up to a day, or null."""
    day_after = t"CAST({last_day} AS date) + 1"
    return t"""(
        SELECT {archive_day_sql(t"earlier.checked_at")} FROM complete_checks earlier
        WHERE earlier.domain = {domain} AND earlier.checked_at < {start_of_sql(day_after)}
            AND {condition}
        ORDER BY earlier.id DESC LIMIT 1
    )"""


def period_known_until_sql(first_day: date, last_day: date) -> Template:
    """Return SQL for the day until which a period was read, for a row of `domain_activity`.

    It is null if no trusted check tells anything about the period. For a period that counts as read
    to its end, it is the domain's `known_until`.
    """
    domain = t"domain_activity.domain"
    is_trusted = t"NOT (earlier.has_recent_gap OR earlier.is_doubted)"
    return t"""CASE
        -- No trusted check has followed the period.
        WHEN ({KNOWN_UNTIL_SQL} > {last_day}) IS NOT true THEN {KNOWN_UNTIL_SQL}
        WHEN {predates_archive_sql(last_day)} THEN NULL
        ELSE (
            SELECT CASE
                WHEN trusted_on >= {earliest_covering_day(first_day, last_day)}
                    THEN {KNOWN_UNTIL_SQL}
                WHEN trusted_on IS NOT NULL THEN trusted_on
                -- The words before the oldest check that we keep are inferred from later checks.
                WHEN {last_check_day_sql(domain, last_day)} IS NULL THEN {KNOWN_UNTIL_SQL}
            END
            FROM (
                SELECT {last_check_day_sql(domain, last_day, is_trusted)} AS trusted_on
                OFFSET 0  -- Makes PostgreSQL look the check up once.
            ) last_trusted_check
        )
    END"""
