"""Earlier ways to price a check and to count a search: see `refresh.price` and `permits.meter`."""

from dataclasses import replace
from typing import Any

from sqlalchemy import Connection, Engine, text

from ppcfetch.archive.postgres.quota import count_searches
from ppcfetch.fetching.permits.line import PermitQueue, is_automatic
from ppcfetch.fetching.permits.rule import PermitRequest
from ppcfetch.fetching.refresh.fetch import Fetch, FetchKind, WalkScope
from ppcfetch.fetching.refresh.price import DomainSize, price_check
from ppcfetch.words import _, plural

_NOTE_PURPOSE = text("""
UPDATE quota SET was_automatic = :is_automatic, automatic = automatic + CAST(:is_automatic AS int)
""")


def cost_sql(domain: str) -> str:
    """Return SQL for the requests that a domain's last complete check took."""
    return _size_sql("previous_requests", domain)


def refresh_cost_sql(domain: str) -> str:
    """Return SQL for the requests that a domain's next short check will take."""
    return _size_sql("short_requests", domain)


def _size_sql(column: str, domain: str) -> str:
    return f"coalesce((SELECT {column} FROM check_sizes known WHERE known.domain = {domain}), 1)"


def searches_for_rest(fetch: Fetch) -> int | None:
    """Return about how many searches a first check still needs; None if its size is unknown."""
    if fetch.total is None or not fetch.total.upper:
        return None
    whole = replace(fetch, kind=FetchKind.FULL)
    return price_check(DomainSize(fetch.asked_at), WalkScope(), whole).estimate


def describe_rest(fetch: Fetch) -> str:
    """Return the same as a sentence."""
    if searches := searches_for_rest(fetch):
        return _("The rest costs about {}.").format(plural(searches, "{} search", "{} searches"))
    return _("The rest costs one search for every 100 ads; their number is unknown.")


def with_cost(bar: Any, page: Any, ask_above: int | None) -> Any:
    """Return a domain's bar with the cost of a large check, which then waits for a click."""
    searches = price_check(DomainSize(page.now, ads=page.ads), WalkScope()).estimate
    is_active = page.latest is not None and page.latest.state == "active"
    if ask_above is None or searches <= ask_above or is_active or bar.action != "check":
        return bar
    cost = _("A check can cost about {}.").format(plural(searches, "{} search", "{} searches"))
    return replace(bar, detail=(bar.detail + " " + cost).strip(), submits=False)


def spend_search(connection: Connection) -> bool:
    """Subtract a search, unless none is left; return whether it was subtracted."""
    return count_searches(connection, 1, is_automatic=False)


def spend_extra_search(connection: Connection) -> None:
    """Subtract a search that followed another at once. It counts like the last one allowed."""
    was_automatic = bool(connection.scalar(text("SELECT was_automatic FROM quota")))
    count_searches(connection, 1, is_automatic=was_automatic)


def note_purpose(connection: Connection, *, is_automatic: bool) -> None:
    """Store whether the search that was just allowed counts against the automatic share."""
    connection.execute(_NOTE_PURPOSE, {"is_automatic": is_automatic})


def note_search(database: Engine, line: PermitQueue, claim: PermitRequest) -> None:
    """Store whether a claim's search counts against the automatic share of a provider's plan."""
    job = line.jobs.get(claim.job)
    with database.begin() as connection:
        note_purpose(connection, is_automatic=job is not None and is_automatic(job))
