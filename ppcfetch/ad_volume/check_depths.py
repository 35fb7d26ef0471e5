"""Work out which of a domain's stored ads Google has since removed from its archive.

Google removes ads without notice, so we have to infer it. A check reads the ads from the most
recently shown one back to a certain time, which is the check's *depth*. Suppose that an ad was last
shown on 5 May, and that a later check read back to 1 May without finding it. Then the ad has been
removed. Otherwise we assume that it is still *listed*.
"""

from dataclasses import dataclass
from datetime import datetime
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.infrastructure.database.sql import run_sql


@dataclass(frozen=True, slots=True)
class CheckDepths:
    """How far back a domain's checks have read. The two lists have one item for each check."""

    check_ids: list[int]
    """In rising order."""
    read_back_to: list[datetime | None]
    """The earliest time that the check, or any later check, has reached."""

    def proves_removal_sql(self, last_found_in: Template) -> Template:
        """Return SQL for whether a check after `last_found_in` read back past a row's `last_shown`.

        The result is NULL if there is no later check. The row may be an ad or an advertiser. An
        advertiser whose latest ad was removed has *vanished* with all its ads, so even a short
        check notices the removal of old ads.
        """
        # `width_bucket` counts the IDs up to the given one, by binary search. Arrays start at 1.
        earlier_checks = t"width_bucket({last_found_in}, CAST({self.check_ids} AS bigint[]))"
        later_depth = t"(CAST({self.read_back_to} AS timestamptz[]))[{earlier_checks} + 1]"
        return t"last_shown >= {later_depth}"


def read_check_depths(connection: Connection, domain: str, year_start: datetime) -> CheckDepths:
    """Return the depths of the checks that can prove that an ad was removed."""
    select_depths = t"""
        WITH trusted_checks AS (
            SELECT id, kind, until, broke_off,
                -- The newest showing of any ad at the previous trusted check.
                lag(start_mark) OVER (ORDER BY id) AS previous_newest_showing
            FROM fetches
            WHERE domain = {domain}
                AND state = 'done'
                AND NOT shrunk AND NOT is_doubted  -- It did not find suspiciously few ads.
                AND NOT has_recent_gap  -- It missed no running ads.
        ), depths AS (
            -- A short check ('refresh') reads only recent ads, back to `until`.
            SELECT id, until AS read_back_to
            FROM trusted_checks
            WHERE kind = 'refresh' AND until IS NOT NULL

            UNION ALL
            -- The latest full check, whose ID is `domains.walked_in`.
            {_latest_full_check_sql(domain)}

            UNION ALL
            -- The full check before the latest one covers the whole year.
            SELECT max(id), {year_start}
            FROM trusted_checks
            WHERE kind = 'full'
                AND NOT broke_off
                AND id < (SELECT walked_in FROM domains WHERE domain = {domain})

            UNION ALL
            -- So does the last check that found almost all ads taken down.
            SELECT max(fetch_id), {year_start}
            FROM events
            WHERE domain = {domain} AND kind = 'taken_down' AND advertiser_id IS NULL
        )
        -- For each check, the earliest time that it or any later check has reached.
        SELECT id, min(read_back_to) OVER (ORDER BY id DESC) AS read_back_to
        FROM depths
        WHERE id IS NOT NULL
        ORDER BY id
    """
    rows = run_sql(connection, select_depths).all()
    return CheckDepths(
        check_ids=[row.id for row in rows], read_back_to=[row.read_back_to for row in rows]
    )


def _latest_full_check_sql(domain: str) -> Template:
    """Return a query for the ID and depth of the latest full check, which is `domains.walked_in`.

    That check may have ended early without any sign. So it is trusted only for the ads that were
    running at the previous check, and back to the oldest ad that it found.
    """
    # An ad counts as running for three days after its last showing. `trusted_checks` is defined
    # in the query of `read_check_depths`, of which this is a part.
    running_at_previous_check = t"""
        SELECT previous_newest_showing - interval '72 hours'
        FROM trusted_checks
        WHERE id = walked_in
    """
    oldest_showing_found = t"""
        SELECT min(last_shown)
        FROM unnest(CAST({sorted(FORMATS_BY_CODE)} AS smallint[])) AS wanted (format)
        CROSS JOIN LATERAL (
            SELECT last_shown
            FROM ads
            WHERE format = wanted.format
                AND domain = {domain}
                AND last_shown IS NOT NULL
                AND last_fetch_id >= walked_in
            ORDER BY last_shown NULLS FIRST
            LIMIT 1
        ) AS oldest_of_format
    """
    return t"""
        SELECT walked_in, least(({running_at_previous_check}), ({oldest_showing_found}))
        FROM domains
        WHERE domain = {domain}
            AND (SELECT has_recent_gap FROM fetches WHERE id = walked_in) IS NOT true
    """
