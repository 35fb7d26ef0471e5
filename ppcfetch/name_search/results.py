"""Read the cached results of name searches, and the progress of a user's search.

Given a name, Google's ad archive suggests matching advertisers and domains. `request` queues such a
search, `job` caches the response for all users, and the site and the API poll here.
"""

import re
import unicodedata
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from enum import StrEnum
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.archive.pace import RequestKind, read_pace
from ppcfetch.archive.suggestions import SuggestedAdvertiser
from ppcfetch.catalogue.words import public_error
from ppcfetch.checks.lifecycle.postgres.auto_pause import read_any_pause
from ppcfetch.checks.permits.forecast import read_forecast
from ppcfetch.checks.permits.shortage import describe_earliest_search
from ppcfetch.errors import InvalidDomain, WaitReason
from ppcfetch.formatting import _, rough_duration
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool

MIN_LENGTH, MAX_LENGTH = 2, 100
MIN_DISTINCTIVE_LENGTH = 6
"""The minimum length at which the first word of a name is worth a search of its own."""
FRESH_SECONDS = 86_400
"""How long a cached result is served to all users without another request."""


class InvalidName(InvalidDomain):
    """The text cannot be searched for in the archive; the message says why."""


@dataclass(frozen=True, slots=True)
class CachedSuggestions:
    """What the archive last suggested for a text, without advertisers whose names are hidden."""

    text: str
    read_at: datetime
    advertisers: tuple[SuggestedAdvertiser, ...]
    domains: tuple[str, ...]
    truncated: bool


class SearchState(StrEnum):
    """The progress of a search by name."""

    NOT_REQUESTED = "not_requested"
    WAITING = "waiting"
    DONE = "done"
    FAILED = "failed"


@dataclass(frozen=True, slots=True)
class NameSearch:
    """A search as one user sees it. If it is waiting or has failed, `answer` may be outdated."""

    text: str
    state: SearchState = SearchState.NOT_REQUESTED
    answer: CachedSuggestions | None = None
    is_fresh: bool = False
    reason: str = ""
    """Why the search is waiting longer than usual, or why it failed."""


def search_text(typed: str) -> str:
    """Normalise a name for searching and caching: lower case, with single spaces."""
    visible = "".join(char for char in typed if char.isprintable() or char.isspace())
    return " ".join(unicodedata.normalize("NFC", visible.lower()).split())


def validate_search_text(typed: str) -> str:
    """Normalise a name and validate its length. Raises: InvalidName."""
    # Input that is far too long is refused without being normalised.
    text = typed
    if len(typed) <= 10 * MAX_LENGTH:
        text = search_text(typed)
    if not MIN_LENGTH <= len(text) <= MAX_LENGTH:
        raise InvalidName(_("Enter a name of {} to {} characters.").format(MIN_LENGTH, MAX_LENGTH))
    return text


def spellings(text: str) -> Sequence[str]:
    """Return the variants of a name to search for, since text with spaces matches no domain.

    "oak tents" adds "oak-tents" and "oaktents". "tarnside ltd" adds "tarnside-ltd" and "tarnside":
    a long first word also finds the name run together, or with another legal form.
    """
    words = re.findall(r"[^\W_]+", re.sub("['\u2019]", "", text))
    if " " not in text or len(words) <= 1:
        return [text]
    broad = words[0]
    if len(broad) < MIN_DISTINCTIVE_LENGTH:
        broad = "".join(words)
    return [text, "-".join(words), broad]


def read_cached_suggestions(
    connection: Connection, texts: Iterable[str]
) -> dict[str, CachedSuggestions]:
    """Return the cached results by their `search_text`, whoever requested them."""
    normalised_texts = [search_text(text) for text in texts]
    query = t"""
        SELECT text, read_at, domains, truncated, advertisers FROM suggestions
        WHERE text = ANY(CAST({normalised_texts} AS text[])) AND read_at IS NOT NULL
    """
    return {
        row.text: CachedSuggestions(
            text=row.text,
            read_at=row.read_at,
            advertisers=tuple(SuggestedAdvertiser(**fields) for fields in row.advertisers),
            domains=tuple(row.domains),
            truncated=row.truncated,
        )
        for row in run_sql(connection, query)
    }


def read_search(connection: Connection, typed: str, user_id: int) -> NameSearch:
    """Return a user's search. A name that only other users searched for is `NOT_REQUESTED`.

    The results for all `spellings` are merged, the exact spelling first. Raises: InvalidName.
    """
    exact, *others = (
        _read_spelling(connection, text, user_id) for text in spellings(validate_search_text(typed))
    )
    if exact.state is SearchState.NOT_REQUESTED:
        return exact
    searches = [exact, *others]
    waiting = [search for search in searches if search.state is SearchState.WAITING]
    failed = [search for search in searches if search.state is SearchState.FAILED]
    # The merged search is waiting if any spelling is, and otherwise has failed if any has.
    decisive = exact
    if waiting:
        decisive = waiting[0]
    elif failed:
        decisive = failed[0]
    results = [search.answer for search in searches if search.answer]
    is_fresh = all(search.is_fresh for search in searches)
    merged = _merge_results(exact.text, results) if results else None
    return replace(decisive, text=exact.text, answer=merged, is_fresh=is_fresh)


def _merge_results(text: str, results: Sequence[CachedSuggestions]) -> CachedSuggestions:
    advertisers = {entry.advertiser_id: entry for result in results for entry in result.advertisers}
    return CachedSuggestions(
        text=text,
        read_at=min(result.read_at for result in results),
        advertisers=tuple(advertisers.values()),
        domains=tuple(dict.fromkeys(domain for result in results for domain in result.domains)),
        truncated=any(result.truncated for result in results),
    )


def _read_spelling(connection: Connection, text: str, user_id: int) -> NameSearch:
    query = t"""
        SELECT jobs.id, jobs.state, jobs.error, jobs.wait_reason, jobs.pool, jobs.needs_permit,
            read_at > clock_timestamp() - {FRESH_SECONDS} * interval '1 second' AS is_fresh
        FROM suggestions LEFT JOIN jobs ON jobs.id = job_id
        WHERE text = {text}
            AND EXISTS (SELECT FROM suggestion_requests WHERE user_id = {user_id} AND text = {text})
    """
    row = run_sql(connection, query).one_or_none()
    if row is None:
        return NameSearch(text)
    answer = read_cached_suggestions(connection, [text]).get(text)
    state, reason = SearchState.DONE, ""
    if row.state in {"queued", "running"}:
        state, reason = SearchState.WAITING, _why_waiting(connection, row)
    elif row.state == "dead":
        state = SearchState.FAILED
        reason = _("The search failed: {}.").format(public_error(row.error))
    elif row.state == "cancelled" or answer is None:
        state, reason = SearchState.FAILED, _("The search was stopped before the archive answered.")
    return NameSearch(text, state, answer, bool(row.is_fresh), reason)


def read_checked_ad_counts(connection: Connection, targets: Collection[str]) -> dict[str, int]:
    """Return the number of stored ads for those domains and advertisers that have been checked."""
    query = t"""
        SELECT domain, ads FROM domains
        WHERE domain = ANY(CAST({list(targets)} AS text[])) AND checked_at IS NOT NULL
    """
    return {row.domain: row.ads for row in run_sql(connection, query)}


def _why_waiting(connection: Connection, job: Row[Any]) -> str:
    pool, error = Pool(job.pool), job.error
    if read_any_pause(connection, pool):
        return _("An operator has paused this work. The search continues afterwards.")
    pace = read_pace(connection, RequestKind.SEARCHES, pool, is_automatic=pool is Pool.BULK)
    # A job that `needs_permit` queues for the rate limit. `continues_at` is set if all must wait.
    forecast = None
    if job.needs_permit and not pace.continues_at:
        forecast = read_forecast(connection, job.id)
    if forecast and forecast.shortage and forecast.next is None:
        if forecast.shortage.hourly_limit is None:
            return _("The search waits until the provider’s plan has more searches.")
        earliest = describe_earliest_search(forecast.shortage.earliest)
        return f"{_('The search waits until the hour has room.')} {earliest}".rstrip()
    if forecast and forecast.ahead and forecast.next is not None:
        return _("The archive is asked in about {}.").format(rough_duration(forecast.next))
    if pace.continues_at or pace.outage or not error or job.wait_reason == WaitReason.RATE_LIMIT:
        return pace.sentence
    return _("The last attempt failed: {}. It will be repeated.").format(public_error(error))
