"""Record that almost all of a domain's running ads have left Google's archive, or have come back.

Suppose that Oak ran 200 ads yesterday, and that the archive now lists none. That is a *takedown*.
It lasts until Oak's advertisers have ads again, or Oak starts ads in another account of its own.

The view `takedowns` has the ongoing ones. In `domain_advertisers`, `ads_left` is how many ads the
takedown left an advertiser, or NULL if it lost none. In column names, a *fetch* is a check. IDs of
checks rise over time, so comparing two IDs says which check came first.
"""

from datetime import date

from ppcfetch.days import ACTIVE_PERIOD, RECENT_PERIOD, archive_day_sql
from ppcfetch.events.check_context import CheckContext
from ppcfetch.news_kinds import Kind


def begin_takedown(check: CheckContext, lost_ads: int, first_missed_on: date) -> None:
    """Record a takedown that a check has confirmed."""
    # Mark the advertisers that this check missed. If they are seen again, they count as having
    # returned, however short their absence.
    check.run(t"""
        UPDATE domain_advertisers
        SET is_removed = true, state = 'removed', away_since = last_shown
        WHERE domain = {check.domain} AND seen_in IS DISTINCT FROM {check.id}
    """)
    check.insert_domain_event(Kind.TAKEN_DOWN, day=min(first_missed_on, check.today), ads=lost_ads)


def end_takedown_if_ads_are_back(check: CheckContext, taken_down_on: date) -> None:
    """End an ongoing takedown if ads have returned, or have moved to another account."""
    returned = _count_returned_ads(check)
    moved = _count_moved_ads(check)
    ads = returned + moved
    if not ads:
        return

    check.run(t"""
        UPDATE domain_advertisers
        SET ads_left = NULL
        WHERE domain = {check.domain} AND ads_left IS NOT NULL
    """)
    undo_removal_if_most_are_back(check)
    kind = Kind.ADS_BACK if returned else Kind.ADS_MOVED
    check.insert_domain_event(kind, day=check.today, ads=ads, away_since=taken_down_on)


def _count_returned_ads(check: CheckContext) -> int:
    """Count the ads that the affected advertisers have regained since the takedown."""
    count_ads = t"""
        SELECT CAST(coalesce(sum(listed.ads - domain_advertisers.ads_left), 0) AS bigint) AS ads
        FROM takedowns
        JOIN domain_advertisers USING (domain),
        LATERAL (
            SELECT count(*) AS ads
            FROM ads
            WHERE domain = domain_advertisers.domain
                AND advertiser_id = domain_advertisers.advertiser_id
                AND last_fetch_id >= takedowns.fetch_id  -- Found at the takedown, or since.
        ) AS listed
        WHERE takedowns.domain = {check.domain}
            AND ads_left IS NOT NULL  -- The advertiser lost ads,
            AND seen_in > takedowns.fetch_id  -- and a later check has found it.
    """
    return int(check.run(count_ads).fetchall()[0].ads)


def _count_moved_ads(check: CheckContext) -> int:
    """Count the ads that the domain's owner has started in another account."""
    last_check_before_takedown = t"""
        SELECT coalesce(max(id), 0)
        FROM complete_checks
        WHERE domain = {check.domain} AND id < takedowns.fetch_id AND NOT is_doubted
    """
    count_ads = t"""
        SELECT count(*) AS ads
        FROM takedowns
        JOIN owner_accounts USING (domain)
        JOIN domain_advertisers USING (domain, advertiser_id)
        JOIN ads USING (domain, advertiser_id)
        WHERE domain = {check.domain}
            AND ads_left IS NULL  -- The account lost no ads.
            AND last_fetch_id >= takedowns.fetch_id  -- The ad was found at the takedown, or since.
            -- It began at most a week before the takedown, and was unknown while the old ads ran.
            AND {archive_day_sql(t"ads.first_shown")}
                >= takedowns.day - {RECENT_PERIOD.days:literal}
            AND first_fetch_id > ({last_check_before_takedown})
    """
    return int(check.run(count_ads).fetchall()[0].ads)


def undo_removal_if_most_are_back(check: CheckContext) -> None:
    """Let a takedown's ads count again, once more have returned than active ads are still missing.

    This reads the large table `ads`, so it runs only in a full check, and when a takedown ends.
    """
    returned_ads = t"count(*) FILTER (WHERE last_fetch_id > takedown.fetch_id)"
    missing_active_ads = t"""
        count(*) FILTER (
            WHERE last_fetch_id < takedown.fetch_id
                AND last_shown > takedown.day - {ACTIVE_PERIOD.days:literal}
        )
    """
    check.run(t"""
        UPDATE events AS takedown
        SET is_undone = true
        WHERE domain = {check.domain}
            AND kind = {Kind.TAKEN_DOWN}
            AND advertiser_id IS NULL
            AND NOT is_undone
            AND (
                SELECT {returned_ads} > {missing_active_ads}
                FROM ads
                WHERE domain = takedown.domain
                    AND first_fetch_id < takedown.fetch_id  -- Known before the takedown.
            )
    """)
