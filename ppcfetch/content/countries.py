"""Find out in which countries and on which platforms a domain's newest ads are shown.

A search can be limited to such a placement, and lists the most recently shown ads first, as all
searches do. So an ad that it has passed without listing it was not shown there.
An ad that the archive has dropped usually looks the same. Such lists have been seen out of order,
and then only their end shows that an ad is not among them.
"""

import json
from collections.abc import Collection, Generator, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from functools import partial
from math import inf
from typing import Any

from sqlalchemy import Connection, Engine, text

from ppcfetch.archive.order import reached, times_of, without_strays
from ppcfetch.archive.placements import PLATFORMS_BEGIN, is_platform, search_in
from ppcfetch.content.placements import most_pages
from ppcfetch.content.window import CURRENT, NEWEST, AdKey, lock_advertisers, window_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveRejected
from ppcfetch.fetching.walk.checkpoint import MAX_RESTARTS
from ppcfetch.fetching.walk.fetch_page import ArchiveAccess, fetch_page
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.queue.postgres.kinds import Steps
from ppcfetch.queue.worker_ports import Run

_CURRENT = text(f"""
SELECT advertiser_id, creative_id, last_shown FROM ({CURRENT}) newest
""")  # noqa: S608 -- our own names

_NEWEST = text(NEWEST)

# After a takedown no search lists their ads, wherever those were shown.
_REMOVED = text("""
SELECT advertiser_id FROM domain_advertisers WHERE domain = :domain AND is_removed
""")

# The preview of an ad may not have been read yet. Where it was once shown, it stays shown.
_STORE = text("""
INSERT INTO ad_content AS held (
    domain, advertiser_id, creative_id, countries, platforms, looked_up, looked_up_at
)
SELECT :domain, advertiser_id, creative_id, countries, platforms, looked_up,
    (SELECT coalesce(jsonb_object_agg(placement, now()), '{}') FROM unnest(looked_up) placement)
FROM json_populate_recordset(NULL::ad_content, CAST(:ads AS json))
ORDER BY advertiser_id, creative_id
ON CONFLICT (domain, advertiser_id, creative_id) DO UPDATE
SET countries = united(excluded.countries, held.countries),
    platforms = united(excluded.platforms, held.platforms),
    looked_up = united(excluded.looked_up, held.looked_up),
    looked_up_at = held.looked_up_at || excluded.looked_up_at
""")


@dataclass(frozen=True, slots=True)
class Placements:
    """Where an ad was found to be shown; None says nothing."""

    countries: Sequence[str] | None = None
    platforms: Sequence[str] | None = None
    looked_up: Sequence[str] = ()
    """The placements of which it is now known whether the ad was shown there."""


def read_countries(
    run: Run,
    *,
    access: ArchiveAccess,
    database: Engine,
    steps: Steps,
    window: int,
    countries: Sequence[str],
) -> Iterator[None]:
    """Search each placement, one step a page, then store where the ads are shown.

    A job that a person asked for names its placements and its number of ads. Any other looks up
    the active ads of the `window` in `countries`, among which there may be platforms.
    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.decide` says what each means.
    """
    task, found = run.lease.job.task, run.lease.job.checkpoint
    domain, placements = DomainName(task["domain"]), task.get("placements", countries)
    if "times" not in found:  # also the checkpoint of an earlier release
        found = _ads_of(database, domain, window, task.get("ads"))
    left = [placement for placement in placements if placement not in found["shown"]]
    while left:
        found = yield from _search_on(run, domain, left[0], found, access=access)
        left = [placement for placement in left if placement not in found["shown"]]
        if left:
            steps.save(run, found)
            yield
    write = partial(_store, domain=domain, found=found, placements=placements)
    steps.save(run, {}, write=write, ended=True)


def _ads_of(
    database: Engine, domain: DomainName, window: int, asked: int | None
) -> Mapping[str, Any]:
    """Return the first checkpoint: the ads, when each was last shown, and nothing found yet."""
    statement = _CURRENT if asked is None else _NEWEST
    with translated(), database.connect() as connection:
        rows = connection.execute(statement, window_of(domain.name, asked or window)).all()
    return {
        "ads": [[row.advertiser_id, row.creative_id] for row in rows],
        "times": [row.last_shown and row.last_shown.timestamp() for row in rows],
        "shown": {},
        "reached": {},
    }


def _search_on(
    run: Run, domain: DomainName, placement: str, found: Mapping[str, Any], *, access: ArchiveAccess
) -> Generator[None, None, Mapping[str, Any]]:
    """Return the checkpoint after the next page of a search; it names ads by their places."""
    search = found.get("search")
    if not search or search["placement"] != placement:
        search = {"placement": placement, "cursor": None, "pages": 0, "listed": []}
    query = search_in(domain, placement)
    try:
        page = yield from fetch_page(run, query, search["cursor"], access=access)
    except ArchiveRejected:
        rejected = search.get("rejected_after", [])
        if search["cursor"] is None or search["pages"] in rejected or len(rejected) >= MAX_RESTARTS:
            raise
        # A cursor may not outlast a long rest.
        again = {
            "cursor": None,
            "pages": 0,
            "passed": None,
            "rejected_after": [*rejected, search["pages"]],
        }
        return {**found, "search": {**search, **again}}
    ads, on_page = found["ads"], {ad.creative_id for ad in page.ads}
    places = (place for place, (_, creative) in enumerate(ads) if creative in on_page)
    listed, pages = sorted({*search["listed"], *places}), search["pages"] + 1
    ceiling = search.get("passed") and datetime.fromtimestamp(search["passed"], UTC)
    is_unordered = search.get("is_unordered") or without_strays(times_of(page.ads), ceiling) is None
    back_to = None if is_unordered else reached(page.ads)
    # Seconds since 1970. An ad without a date is only passed at the end.
    passed = -1 if page.next_cursor is None else back_to.timestamp() if back_to else None
    if (
        len(listed) == len(ads)
        or (passed is not None and all((time or 0) > passed for time in found["times"]))
        or pages >= most_pages(len(ads))
    ):
        return {
            **found,
            "search": None,
            "shown": {**found["shown"], placement: listed},
            "reached": {**found["reached"], placement: passed},
        }
    search = {**search, "cursor": page.next_cursor, "pages": pages, "listed": listed}
    return {**found, "search": {**search, "passed": passed, "is_unordered": is_unordered}}


def add_placements(connection: Connection, domain: str, ads: Mapping[AdKey, Placements]) -> None:
    """Add to what is known about where some ads of a domain were shown."""
    rows = [
        {"advertiser_id": advertiser, "creative_id": creative, **asdict(placements)}
        for (advertiser, creative), placements in ads.items()
    ]
    lock_advertisers(connection, (advertiser for advertiser, _creative in ads))
    connection.execute(_STORE, {"domain": domain, "ads": json.dumps(rows)})


def _store(
    connection: Connection, domain: DomainName, found: Mapping[str, Any], placements: Sequence[str]
) -> None:
    shown = {placement: set(found["shown"][placement]) for placement in placements}
    removed = set(connection.scalars(_REMOVED, {"domain": domain.name}))
    ads = {}
    for place, (advertiser, creative) in enumerate(found["ads"]):
        answers = {
            placement: place in listed
            for placement, listed in shown.items()
            if place in listed
            or (
                advertiser not in removed
                and _would_list(placement, found["reached"][placement], found["times"][place])
            )
        }
        if answers:
            ads[advertiser, creative] = _placements(answers)
    add_placements(connection, domain.name, ads)


def _would_list(placement: str, passed: float | None, last_shown: float | None) -> bool:
    """Return whether a search would have listed an ad, had it been shown in the placement."""
    if is_platform(placement) and (last_shown or inf) < PLATFORMS_BEGIN.timestamp():
        return False
    return passed is not None and (last_shown or 0) > passed


def _placements(answers: Mapping[str, bool]) -> Placements:
    """Return what follows from whether an ad was shown in each of some placements."""

    def shown_among(asked: Collection[str]) -> Sequence[str] | None:
        return [one for one in asked if answers[one]] if asked else None

    return Placements(
        countries=shown_among([one for one in answers if not is_platform(one)]),
        platforms=shown_among([one for one in answers if is_platform(one)]),
        looked_up=list(answers),
    )
