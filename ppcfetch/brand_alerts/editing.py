"""Save and delete a user's brand alerts, and store the user's reviews of their findings.

An alert searches for a domain's brand words. A finding is an advertiser or a look-alike domain that
uses one. The user *reviews* it as their own, a partner, somebody else or unrelated. For an
advertiser, the first three are *verdicts*, which apply on the whole site and are stored separately.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import product
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.brand_alerts.findings import Review
from ppcfetch.brand_alerts.matching import brand_word_parts, parse_words
from ppcfetch.brand_alerts.suspects import plan_checks, searches_for
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.followed import user_alerts_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.database.user_limits import lock_user_limits
from ppcfetch.lists.cancelling import cancel_orphans
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import change_own_verdicts

MAX_ALERTS = 50


class AlertEditor:
    """Makes each change in one transaction. A user has at most one alert per domain."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def save(
        self, user_id: int, domain: DomainName, entry: str, verdicts: Mapping[str, Verdict | None]
    ) -> None:
        """Create or update an alert with comma-separated words in `entry`. Raises: NotAllowedNow.

        `verdicts` says whose account each advertiser ID is. None removes the user's verdict.
        """
        words = parse_words(entry)
        with self._editing(user_id, domain) as connection:
            lock_user_limits(connection, user_id)  # Concurrent saves must not exceed `MAX_ALERTS`.
            lock_own_alert = t"""
                SELECT id, words FROM brand_alerts
                WHERE user_id = {user_id} AND domain = {domain.name} FOR NO KEY UPDATE
            """
            alert = run_sql(connection, lock_own_alert).first()
            if alert is None:
                alert = _create_alert(connection, user_id, domain, words)
            if set(alert.words) != set(words):
                _replace_words(connection, alert.id, alert.words, words)
            change_own_verdicts(connection, domain, verdicts, user_id)
            plan_checks(connection, alert.id)

    def review(
        self, user_id: int, domain: DomainName, targets: Collection[DomainName], review: Review
    ) -> None:
        """Review the findings `targets`. Raises: NotFound, if one of them or the alert is gone."""
        with self._editing(user_id, domain) as connection:
            lock_own_or_shared_alert = t"""
                SELECT id FROM brand_alerts
                WHERE id IN ({user_alerts_sql(user_id)}) AND domain = {domain.name}
                FOR NO KEY UPDATE
            """
            alert_id = run_sql(connection, lock_own_or_shared_alert).scalar()
            verdicts = {}
            for target in targets:
                stored_review: str | None = review.value
                if review is Review.UNKNOWN:
                    stored_review = None
                if target.advertiser_id:
                    verdicts[target.name] = review.verdict
                    if review.verdict is not None:
                        stored_review = None  # The verdict takes the place of the review.
                set_review = t"""
                    UPDATE brand_findings SET review = {stored_review}
                    WHERE alert_id = {alert_id} AND target = {target.name}
                """
                # If the alert is gone, `alert_id` is None and no row matches.
                if not run_sql(connection, set_review).rowcount:
                    raise NotFound(f"{target} is no finding of this alert")
            change_own_verdicts(connection, domain, verdicts, user_id)
            if alert_id is not None:
                plan_checks(connection, alert_id)

    def delete(self, user_id: int, domain: DomainName) -> None:
        """Delete an alert with its findings. Verdicts stay."""
        with self._editing(user_id, domain) as connection:
            delete_alert = t"""
                DELETE FROM brand_alerts WHERE user_id = {user_id} AND domain = {domain.name}
            """
            run_sql(connection, delete_alert)

    @contextmanager
    def _editing(self, user_id: int, domain: DomainName) -> Iterator[Connection]:
        """Yield a transaction; after it, cancel the alert's checks that are no longer needed."""
        with translate_db_errors(), self._engine.begin() as connection:
            monitored_findings_query = t"""
                SELECT target FROM brand_alerts JOIN brand_findings ON alert_id = id
                WHERE user_id = {user_id} AND domain = {domain.name}
                    AND check_every IS NOT NULL  -- Its ads are monitored.
            """
            monitored = run_sql(connection, monitored_findings_query).scalars().all()
            yield connection
        cancel_orphans(self._engine, user_id, [domain.name, *monitored])


def _create_alert(
    connection: Connection, user_id: int, domain: DomainName, words: list[str]
) -> Row[Any]:
    """Insert an alert, and return its ID and words. Raises: NotAllowedNow beyond `MAX_ALERTS`."""
    searches = searches_for(words)
    insert_alert_within_limit = t"""
        INSERT INTO brand_alerts (user_id, domain, words, searches)
        SELECT {user_id}, {domain.name}, {words}, {searches}
        WHERE (SELECT count(*) FROM brand_alerts WHERE user_id = {user_id}) < {MAX_ALERTS:literal}
        RETURNING id, words
    """
    alert = run_sql(connection, insert_alert_within_limit).first()
    if alert is None:
        message = _("You already have {} brand alerts, the maximum.")
        raise NotAllowedNow(message.format(MAX_ALERTS))
    return alert


def _replace_words(
    connection: Connection, alert_id: int, old_words: Sequence[str], new_words: Sequence[str]
) -> None:
    """Restart the alert's search, and forget what only the removed words had found."""
    for old, new in product(old_words, new_words):
        if old != new and brand_word_parts(old) == brand_word_parts(new):  # "Cafe" became "café".
            respell_word = t"""
                WITH ads AS (
                    UPDATE brand_ads SET word = {new} WHERE alert_id = {alert_id} AND word = {old}
                )
                UPDATE brand_findings SET named = {new}
                WHERE alert_id = {alert_id} AND named = {old}
            """
            run_sql(connection, respell_word)
    searches = searches_for(new_words)
    restart_search = t"""
        UPDATE brand_alerts SET words = {new_words}, searches = {searches}, changed_at = DEFAULT,
            scan_after = DEFAULT, scanned = 0,  -- Search the stored ads from the beginning.
            planned_at = NULL  -- Search the names of advertisers and domains at once.
        WHERE id = {alert_id}
    """
    run_sql(connection, restart_search)
    delete_stale_ads = t"""
        DELETE FROM brand_ads WHERE alert_id = {alert_id} AND word <> ALL({new_words})
    """
    run_sql(connection, delete_stale_ads)
    clear_stale_matches = t"""
        UPDATE brand_findings SET
            -- `named` is the brand word in the finding's name.
            named = CASE WHEN named = ANY({new_words}) THEN named END,
            -- `said_at` is when its first ad with a brand word was found.
            said_at = CASE
                WHEN target IN (SELECT advertiser_id FROM brand_ads WHERE alert_id = {alert_id})
                THEN said_at
            END
        WHERE alert_id = {alert_id}
    """
    run_sql(connection, clear_stale_matches)
    delete_unmatched_findings = t"""
        DELETE FROM brand_findings WHERE alert_id = {alert_id} AND named IS NULL AND said_at IS NULL
            AND review IS NULL  -- A review is kept in case the finding comes back.
    """
    run_sql(connection, delete_unmatched_findings)
