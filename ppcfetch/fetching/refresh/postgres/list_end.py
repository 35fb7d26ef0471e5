"""Queries that detect when the archive's listing of a domain's ads has broken off early.

They compare a check (one update of the ads) with earlier checks. `refresh.list_end` has the rules.
"""

from collections.abc import Collection, Mapping

from sqlalchemy import Connection, text

from ppcfetch.fetching.refresh.ending import EndedCheck
from ppcfetch.fetching.refresh.fetch import FetchKind
from ppcfetch.fetching.refresh.list_end import (
    ListEnd,
    ListingSize,
    classify_list_end,
    is_below_total,
)
from ppcfetch.infrastructure.database.driver import RawConnection, run_prepared

# One row. `had` is the ads that the domain had: the `walked_ads` of its last full check (ID
# `walked_in`) plus later growth, or else all previously stored ads. `broken_for` is how long its
# listings have been breaking off, and `stayed_short` whether the last complete check's did too.
_SELECT_EARLIER_CHECKS = b"""
SELECT greatest(coalesce(walked_ads + later.new, ads - %(new)s), later.found) AS had, (
    SELECT coalesce(clock_timestamp() - min(finished_at), interval '0') FROM fetches
    WHERE domain = domains.domain AND id > coalesce(complete_fetch_id, 0) AND broke_off
) AS broken_for,
    (SELECT broke_off FROM fetches WHERE id = complete_fetch_id) IS true AS stayed_short
FROM domains, LATERAL (
    SELECT CAST(coalesce(sum(new), 0) AS bigint) AS new, max(found) AS found FROM fetches
    WHERE domain = domains.domain AND id > walked_in AND id < %(fetch)s
) later
WHERE domain = %(domain)s
"""

# Uses the last full check's count, because new stored ads pile up while the old are still missing.
# Uses the smaller total, because later growth does not mean that this check was truncated.
_SELECT_LAST_FULL_LISTINGS = text("""
SELECT domain, coalesce(walked_ads, ads) AS ads,
    coalesce(least(total_lower, (SELECT total_lower FROM fetches WHERE id = walked_in)), 0) AS total
FROM domains WHERE domain = ANY(CAST(:domains AS text[])) AND checked_at IS NOT NULL
""")


def read_cut_lists(connection: Connection, domains: Collection[str]) -> Mapping[str, ListingSize]:
    """Return the listing size of each domain whose last full check ended far below the total."""
    rows = connection.execute(_SELECT_LAST_FULL_LISTINGS, {"domains": list(domains)})
    listings = {row.domain: ListingSize(row.ads, row.total) for row in rows}
    return {domain: listing for domain, listing in listings.items() if listing.is_cut}


def read_list_end(raw: RawConnection, check: EndedCheck) -> ListEnd:
    """Classify how the listing of a finished check ended. The caller must have locked its domain.

    Only full checks matter: a short check that reached the listing's end has become full by now.
    """
    if check.kind != FetchKind.FULL or not is_below_total(check.found, check.total_lower):
        return ListEnd.ORDINARY
    parameters = {"domain": check.domain, "fetch": check.id, "new": check.new}
    earlier = run_prepared(raw, _SELECT_EARLIER_CHECKS, parameters).fetchall()[0]
    return classify_list_end(
        check.found,
        check.total_lower,
        had=earlier.had,
        broken_for=earlier.broken_for,
        stayed_short=earlier.stayed_short,
    )
