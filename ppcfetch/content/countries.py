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
from ppcfetch.queue.postgres.kinds import Steps
from ppcfetch.queue.worker_ports import Run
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
    """Search each country, one step for each, then store where the ads of the window are shown.

    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.decide` says what each means.
    """
    domain = DomainName(run.lease.job.task["domain"])
    found = run.lease.job.checkpoint or _ads_of(database, domain, window)
    for country in countries:
        if country in found["shown"]:
            continue
        shown = yield from _shown_in(run, Query(domain, country), found, access=access)
        found = {**found, "shown": {**found["shown"], country: shown}}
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


def _shown_in(
    run: Run, query: Query, found: Mapping[str, Any], *, access: ArchiveAccess
) -> Generator[None, None, Sequence[int]]:
    """Return which of the ads a search lists, by their places in the checkpoint."""
    oldest = found["oldest"] and datetime.fromisoformat(found["oldest"])
    listed: set[str] = set()
    cursor = None
    # One page more, for ads that were shown again since the window was read.
    for _page in range(len(found["ads"]) // PAGE + 2):
        page = yield from fetch_page(run, query, cursor, access=access)
        listed |= {ad.creative_id for ad in page.ads}
        cursor = page.next_cursor
        if cursor is None or listed.issuperset(creative for _, creative in found["ads"]):
            break
        if oldest and (back_to := reached(page.ads)) and back_to < oldest:
            break
    return [place for place, (_, creative) in enumerate(found["ads"]) if creative in listed]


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
