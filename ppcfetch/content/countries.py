"""Find out in which countries a domain's active ads are shown.

A search can be limited to a country, and lists the most recently shown ads first, as all searches
do. So it has every ad of the window that is shown there, once it is back at the window's oldest ad.
"""

import json
from collections.abc import Generator, Iterator, Mapping, Sequence
from datetime import datetime
from functools import partial
from typing import Any

from sqlalchemy import Connection, Engine, text

from ppcfetch.archive.ad import Query
from ppcfetch.archive.order import reached
from ppcfetch.content.window import CURRENT, AdKey, lock_content, window_of
from ppcfetch.database.engine import translated
from ppcfetch.domain_name import DomainName
from ppcfetch.errors import ArchiveRejected
from ppcfetch.queue.postgres.kinds import Steps
from ppcfetch.queue.worker_ports import Run
from ppcfetch.walk.checkpoint import MAX_RESTARTS
from ppcfetch.walk.fetch_page import ArchiveAccess, fetch_page

PAGE = 100
"""Ads on a full page of the archive."""

_WINDOW = text(f"""
SELECT advertiser_id, creative_id, last_shown FROM ({CURRENT}) newest
""")  # noqa: S608 -- our own names

# The preview of an ad may not have been read yet. Where it was once shown, it stays shown.
_STORE = text("""
INSERT INTO ad_content (domain, advertiser_id, creative_id, countries)
SELECT :domain, advertiser_id, creative_id, countries
FROM json_populate_recordset(NULL::ad_content, CAST(:ads AS json))
ORDER BY advertiser_id, creative_id
ON CONFLICT (domain, advertiser_id, creative_id) DO UPDATE
SET countries = excluded.countries || ARRAY(
    SELECT code FROM unnest(ad_content.countries) code WHERE code <> ALL(excluded.countries)
)
""")


def read_countries(
    run: Run,
    *,
    access: ArchiveAccess,
    database: Engine,
    steps: Steps,
    window: int,
    countries: Sequence[str],
) -> Iterator[None]:
    """Search each country, one step a page, then store where the ads of the window are shown.

    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.decide` says what each means.
    """
    domain = DomainName(run.lease.job.task["domain"])
    found = run.lease.job.checkpoint or _ads_of(database, domain, window)
    for country in countries:
        while country not in found["shown"]:
            found = yield from _search_on(run, Query(domain, country), found, access=access)
            steps.save(run, found)
            yield
    write = partial(_store, domain=domain, found=found, countries=countries)
    steps.save(run, {}, write=write, ended=True)


def _ads_of(database: Engine, domain: DomainName, window: int) -> Mapping[str, Any]:
    """Return the first checkpoint: the ads, the oldest of their dates, and nothing found yet."""
    with translated(), database.connect() as connection:
        rows = connection.execute(_WINDOW, window_of(domain.name, window)).all()
    dates = [row.last_shown for row in rows]
    oldest = min(dates).isoformat() if dates and None not in dates else None
    ads = [[row.advertiser_id, row.creative_id] for row in rows]
    return {"ads": ads, "oldest": oldest, "shown": {}}


def _search_on(
    run: Run, query: Query, found: Mapping[str, Any], *, access: ArchiveAccess
) -> Generator[None, None, Mapping[str, Any]]:
    """Return the checkpoint after the next page of a search; it names ads by their places."""
    search = found.get("search")
    if not search or search["country"] != query.region:
        search = {"country": query.region, "cursor": None, "pages": 0, "listed": []}
    try:
        page = yield from fetch_page(run, query, search["cursor"], access=access)
    except ArchiveRejected:
        rejected = search.get("rejected_after", [])
        if search["cursor"] is None or search["pages"] in rejected or len(rejected) >= MAX_RESTARTS:
            raise
        # A cursor may not outlast a long rest.
        again = {"cursor": None, "pages": 0, "rejected_after": [*rejected, search["pages"]]}
        return {**found, "search": {**search, **again}}
    ads, on_page = found["ads"], {ad.creative_id for ad in page.ads}
    places = (place for place, (_, creative) in enumerate(ads) if creative in on_page)
    listed, pages = sorted({*search["listed"], *places}), search["pages"] + 1
    oldest, back_to = found["oldest"], reached(page.ads)
    if (
        page.next_cursor is None
        or len(listed) == len(ads)
        or (oldest and back_to and back_to < datetime.fromisoformat(oldest))
        # One page more, for ads that were shown again since the window was read.
        or pages >= len(ads) // PAGE + 2
    ):
        return {**found, "search": None, "shown": {**found["shown"], query.region: listed}}
    search = {**search, "cursor": page.next_cursor, "pages": pages, "listed": listed}
    return {**found, "search": search}


def add_countries(connection: Connection, domain: str, ads: Mapping[AdKey, Sequence[str]]) -> None:
    """Add countries to those in which some ads of a domain are known to have been shown."""
    rows = [
        {"advertiser_id": advertiser, "creative_id": creative, "countries": codes}
        for (advertiser, creative), codes in ads.items()
    ]
    lock_content(connection, domain)
    connection.execute(_STORE, {"domain": domain, "ads": json.dumps(rows)})


def _store(
    connection: Connection, domain: DomainName, found: Mapping[str, Any], countries: Sequence[str]
) -> None:
    shown = {country: set(places) for country, places in found["shown"].items()}
    ads = {
        (advertiser, creative): [country for country in countries if place in shown[country]]
        for place, (advertiser, creative) in enumerate(found["ads"])
    }
    add_countries(connection, domain.name, ads)
