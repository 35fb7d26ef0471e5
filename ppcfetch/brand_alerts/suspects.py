"""Find advertisers and domains that are named like a brand, and choose which to check regularly.

Ada has an alert for "Oak". We search the ad archive's names for "oak", and it suggests the
advertiser Oak Deals Ltd and the domain `oak-outlet.example`. Both become *suspects*, whose ads are
then checked. Ada can *clear* a suspect as harmless, or *confirm* it as somebody else, which is
stored as the review 'other'. Workers call this module through `update_alerts`.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from sqlalchemy import Connection, Engine, Row

from ppcfetch.brand_alerts.findings import FINDINGS, UNCLEARED_SQL
from ppcfetch.brand_alerts.matching import brand_word_parts, domain_has_word, has_brand_word
from ppcfetch.checks.billing.user_limits import checks_left
from ppcfetch.checks.lifecycle.postgres.forgotten import is_forgotten_sql, lock_against_forgetting
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.errors import InvalidDomain
from ppcfetch.guests import may_browse_sql
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_for_each_row, run_sql
from ppcfetch.lists.cancelling import cancel_orphans
from ppcfetch.name_search.request import count_waiting, request_suggestions
from ppcfetch.name_search.results import (
    FRESH_SECONDS,
    CachedSuggestions,
    read_cached_suggestions,
    search_text,
)
from ppcfetch.pool import Pool
from ppcfetch.text.comparing.letters import normalised_forms
from ppcfetch.watches.budget.plan_share import read_billed_stretch
from ppcfetch.watches.domain_status import read_now

MAX_CHECKED_SUSPECTS = 50
"""At most this many suspects per alert are checked regularly."""
MAX_WAITING_BULK_SEARCHES = 100
"""Limits a user's queued name searches, since words can change faster than the archive responds."""
LARGE_SUSPECT_ADS = 10_000
"""A suspect with this many ads is checked only once the user confirms it. Otherwise one matching ad
from a marketplace would keep the workers busy for days."""


class _NameMatch(NamedTuple):
    """An advertiser or a domain with a brand word in its name."""

    target: str
    """The advertiser's ID, or the domain."""
    advertiser_name: str | None
    word: str


def searches_for(words: Sequence[str]) -> list[str]:
    """Return the name searches for brand words: each word as typed, and as domains spell it."""
    spellings = []
    for word in words:
        parts = brand_word_parts(word)
        spellings += [word, "".join(parts), "-".join(parts), _spelled_out(word)]
    return list(dict.fromkeys(map(search_text, spellings)))


def _spelled_out(word: str) -> str:
    """Join a word's parts and write out umlauts and "&": "Bär & Co" becomes "baerandco"."""
    forms = normalised_forms(word.replace("&", " and "))
    with_umlauts_written_out = forms[-1]
    return "".join(brand_word_parts(with_umlauts_written_out))


def plan_checks(connection: Connection, alert_id: int) -> None:
    """Choose which of an alert's suspects are checked, and how often. Needs the alert's lock."""
    # `ppcfetch forget` already refuses the suspects that are being checked.
    unchecked_suspects = t"""
        SELECT target FROM brand_findings WHERE alert_id = {alert_id} AND check_every IS NULL
    """
    lock_against_forgetting(connection, run_sql(connection, unchecked_suspects).scalars().all())

    # A cleared domain without a review of its own was cleared only through its advertisers. It is
    # still checked, because a new advertiser would make it a suspect again.
    is_cleared_by_advertisers = t"""target IN (
        SELECT target FROM brand_findings
        WHERE alert_id = {alert_id} AND review IS NULL AND {is_domain_sql(t"target")}
    )"""
    # `total_lower` is the archive's lower estimate of the number of ads.
    is_known_to_be_large = t"""(
        SELECT total_lower >= {LARGE_SUSPECT_ADS:literal} FROM domains WHERE domain = target
    )"""
    is_known_to_be_empty = t"""(
        SELECT ads = 0 AND checked_at IS NOT NULL FROM domains WHERE domain = target
    )"""
    # `FINDINGS` supplies each suspect's `target` and `review`, and `named`, the word in its name.
    suspects_to_check = t"""
        SELECT target,
            CASE WHEN is_empty OR is_cleared THEN interval '7 days' ELSE interval '1 day' END
                AS every
        FROM ({FINDINGS}) finding, LATERAL (
            SELECT {is_known_to_be_empty} IS true AS is_empty,
                review NOT IN {UNCLEARED_SQL} AS is_cleared,
                review = 'other' AS is_confirmed
        ) status
        WHERE alert_id = {alert_id}
            AND (NOT is_cleared OR {is_cleared_by_advertisers})
            AND (is_confirmed OR {is_known_to_be_large} IS NOT true)
            AND NOT {is_forgotten_sql(t"finding.target")}
        ORDER BY
            is_confirmed DESC,  -- Confirmed suspects come first,
            is_cleared, is_empty,  -- and cleared or empty ones last.
            named IS NULL,  -- Among equals, a brand word in the name wins,
            found_at DESC, target  -- and then the newer finding.
        LIMIT {MAX_CHECKED_SUSPECTS:literal}
    """
    # This is NULL for a suspect that was not chosen, which ends its checks.
    new_interval = t"(SELECT every FROM chosen WHERE chosen.target = brand_findings.target)"
    set_intervals = t"""
        WITH chosen AS MATERIALIZED ({suspects_to_check})
        UPDATE brand_findings SET check_every = {new_interval}
        WHERE alert_id = {alert_id} AND check_every IS DISTINCT FROM {new_interval}
    """
    run_sql(connection, set_intervals)


def cancel_oversized_checks(engine: Engine) -> None:
    """Cancel the checks of suspects that turn out too large, unless somebody still needs them."""
    with translate_db_errors(), engine.begin() as connection:
        # Selects scheduled checks that have shown a suspect to have too many ads. Includes checks
        # that have just stopped at their spending limit, which the schedule would continue.
        oversized_checks_query = t"""
            SELECT alert.id, alert.user_id, finding.target
            FROM fetches
            JOIN brand_alerts alert ON alert.user_id = fetches.asked_by
            JOIN brand_findings finding
                ON finding.alert_id = alert.id AND finding.target = fetches.domain
            WHERE fetches.reason = 'schedule' AND fetches.total_lower >= {LARGE_SUSPECT_ADS:literal}
                AND fetches.id IN (
                    SELECT id FROM fetches WHERE state = 'active'
                    UNION ALL
                    SELECT id FROM stopped_checks WHERE finished_at > now() - interval '1 hour'
                )
            ORDER BY alert.id FOR NO KEY UPDATE OF alert SKIP LOCKED
        """
        oversized = run_sql(connection, oversized_checks_query).all()
        for alert_id in {row.id for row in oversized}:
            plan_checks(connection, alert_id)
    for row in oversized:
        cancel_orphans(engine, row.user_id, [row.target])


def update_suspects(
    connection: Connection, pages_per_day: int | None, *, searches_names: bool = True
) -> int:
    """Store the suggested suspects of one due alert, and request newer suggestions.

    Return the number of alerts processed, which is 0 if none is due. Requests are made only with
    `searches_names`, and within `pages_per_day`, the user's daily allowance.
    """
    alert = _lock_due_alert(connection)
    if alert is None:
        return 0

    now = read_now(connection)
    suggestions = read_cached_suggestions(connection, alert.searches).values()
    upserts = []
    for match in _matching_suggestions(alert, suggestions):
        # The column `named` holds the brand word that was found in the name.
        upserts.append(t"""
            INSERT INTO brand_findings (alert_id, target, name, named, found_at)
            VALUES ({alert.id}, {match.target}, {match.advertiser_name}, {match.word}, {now})
            ON CONFLICT (alert_id, target) DO UPDATE
            SET name = excluded.name, named = excluded.named
            WHERE brand_findings.named IS NULL
        """)
    run_for_each_row(connection, upserts)
    plan_checks(connection, alert.id)

    mark_as_processed = t"""
        UPDATE brand_alerts
        SET planned_at = {now},
            news_at = greatest(  -- When the alert last found something.
                news_at, (SELECT max(found_at) FROM brand_findings WHERE alert_id = {alert.id})
            )
        WHERE id = {alert.id}
    """
    run_sql(connection, mark_as_processed)
    if searches_names:
        _request_searches(connection, alert, pages_per_day)
    return 1


def _lock_due_alert(connection: Connection) -> Row[Any] | None:
    """Lock the alert that is most overdue. `planned_at` is when it was last processed."""
    lock_due_alert = t"""
        SELECT alert.*
        FROM brand_alerts alert
        JOIN users ON users.id = user_id
        WHERE disabled_at IS NULL AND {may_browse_sql(t"alert.user_id")} AND (
            -- The alert has new words.
            planned_at IS NULL
            -- An hourly run picks up reviews from other pages, and suggestions committed late.
            OR planned_at < now() - interval '1 hour'
            -- The archive has answered one of its searches.
            OR EXISTS (SELECT FROM suggestions WHERE text = ANY(searches) AND read_at > planned_at)
        )
        ORDER BY planned_at NULLS FIRST, alert.id
        LIMIT 1
        FOR NO KEY UPDATE OF alert SKIP LOCKED
    """
    return run_sql(connection, lock_due_alert).one_or_none()


def _request_searches(connection: Connection, alert: Row[Any], pages_per_day: int | None) -> None:
    """Queue the alert's name searches whose cached results are too old."""
    free_slots = MAX_WAITING_BULK_SEARCHES - count_waiting(connection, alert.user_id, Pool.BULK)
    # If the user's budget of paid searches is too small, a factor above 1 spaces out the repeats.
    slowdown_factor = read_billed_stretch(connection, alert.user_id)
    max_age = FRESH_SECONDS * slowdown_factor
    for search in sorted(alert.searches):
        if free_slots <= 0:
            return
        is_allowance_used_up = checks_left(connection, alert.user_id, pages_per_day) == 0
        if is_allowance_used_up:
            continue
        was_queued = request_suggestions(
            connection, search, user_id=alert.user_id, pool=Pool.BULK, max_age_s=max_age
        )
        if was_queued:
            free_slots -= 1


def _matching_suggestions(
    alert: Row[Any], results: Iterable[CachedSuggestions]
) -> Iterator[_NameMatch]:
    """Yield the suggestions that contain a brand word; the archive also returns partial matches."""
    for result in results:
        for account in result.advertisers:
            words = [word for word in alert.words if has_brand_word(account.name or "", word)]
            if words:
                yield _NameMatch(account.advertiser_id, account.name, words[0])
        for suggested in result.domains:
            try:
                domain = DomainName.parse(suggested)
            except InvalidDomain:
                continue
            words = [word for word in alert.words if domain_has_word(domain, word)]
            if words and domain.name != alert.domain:
                yield _NameMatch(domain.name, None, words[0])
