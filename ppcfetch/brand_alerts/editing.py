"""Save and delete a user's brand alerts, and store the user's reviews of their findings.

An alert searches for a domain's brand words. A finding is an advertiser or a look-alike domain that
uses one. The user *reviews* it as their own, a partner, somebody else or unrelated. For an
advertiser, the first three are *verdicts*, which apply on the whole site and are stored separately.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import product

from sqlalchemy import Connection, Engine, text

from ppcfetch.brand_alerts.findings import Review
from ppcfetch.brand_alerts.matching import brand_word_parts, parse_words
from ppcfetch.brand_alerts.suspects import plan_checks, searches_for
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.followed import user_alerts_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.user_limits import lock_user_limits
from ppcfetch.lists.cancelling import cancel_orphans
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import change_own_verdicts

MAX_ALERTS = 50

_LOCK_OWN_ALERT = text("""
SELECT id, words FROM brand_alerts WHERE user_id = :user AND domain = :domain FOR NO KEY UPDATE
""")
_LOCK_OWN_OR_SHARED_ALERT = text(f"""
SELECT id FROM brand_alerts WHERE id IN ({user_alerts_sql(":user")}) AND domain = :domain
FOR NO KEY UPDATE
""")
_INSERT_ALERT_WITHIN_LIMIT = text(f"""
INSERT INTO brand_alerts (user_id, domain, words, searches) SELECT :user, :domain, :words, :searches
WHERE (SELECT count(*) FROM brand_alerts WHERE user_id = :user) < {MAX_ALERTS} RETURNING id, words
""")
_DELETE_ALERT = text("DELETE FROM brand_alerts WHERE user_id = :user AND domain = :domain")
_SELECT_MONITORED_FINDINGS = text("""
SELECT target FROM brand_alerts JOIN brand_findings ON alert_id = id
WHERE user_id = :user AND domain = :domain AND check_every IS NOT NULL  -- Its ads are monitored.
""")
_SET_REVIEW = text("""
UPDATE brand_findings SET review = :review WHERE alert_id = :alert AND target = :target
""")

_RESPELL_WORD = text("""
WITH ads AS (UPDATE brand_ads SET word = :new WHERE alert_id = :alert AND word = :old)
UPDATE brand_findings SET named = :new WHERE alert_id = :alert AND named = :old
""")
_RESTART_SEARCH = text("""
UPDATE brand_alerts SET words = :words, searches = :searches, changed_at = DEFAULT,
    scan_after = DEFAULT, scanned = 0,  -- Search the stored ads from the beginning.
    planned_at = NULL  -- Search the names of advertisers and domains at once.
WHERE id = :alert
""")
_DELETE_STALE_ADS = text("DELETE FROM brand_ads WHERE alert_id = :alert AND word <> ALL(:words)")
_CLEAR_STALE_MATCHES = text("""
UPDATE brand_findings SET
    -- `named` is the brand word in the finding's name.
    named = CASE WHEN named = ANY(:words) THEN named END,
    -- `said_at` is when its first ad with a brand word was found.
    said_at = CASE WHEN target IN (SELECT advertiser_id FROM brand_ads WHERE alert_id = :alert)
        THEN said_at END
WHERE alert_id = :alert
""")
_DELETE_UNMATCHED_FINDINGS = text("""
DELETE FROM brand_findings WHERE alert_id = :alert AND named IS NULL AND said_at IS NULL
    AND review IS NULL  -- A review is kept in case the finding comes back.
""")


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
        key = {"user": user_id, "domain": domain.name}
        with self._editing(user_id, domain) as connection:
            lock_user_limits(connection, user_id)  # Concurrent saves must not exceed `MAX_ALERTS`.
            alert = connection.execute(_LOCK_OWN_ALERT, key).first()
            if alert is None:
                parameters = {**key, "words": words, "searches": searches_for(words)}
                alert = connection.execute(_INSERT_ALERT_WITHIN_LIMIT, parameters).first()
            if alert is None:
                message = _("You already have {} brand alerts, the maximum.")
                raise NotAllowedNow(message.format(MAX_ALERTS))
            if set(alert.words) != set(words):
                _replace_words(connection, alert.id, alert.words, words)
            change_own_verdicts(connection, domain, verdicts, user_id)
            plan_checks(connection, alert.id)

    def review(
        self, user_id: int, domain: DomainName, targets: Collection[DomainName], review: Review
    ) -> None:
        """Review the findings `targets`. Raises: NotFound, if one of them or the alert is gone."""
        key = {"user": user_id, "domain": domain.name}
        with self._editing(user_id, domain) as connection:
            alert_id = connection.scalar(_LOCK_OWN_OR_SHARED_ALERT, key)
            verdicts = {target.name: review.verdict for target in targets if target.advertiser_id}
            for target in targets:
                is_verdict = verdicts.get(target.name) is not None
                stored = None if is_verdict or review is Review.UNKNOWN else review.value
                parameters = {"alert": alert_id, "target": target.name, "review": stored}
                if not connection.execute(_SET_REVIEW, parameters).rowcount:
                    raise NotFound(f"{target} is no finding of this alert")
            change_own_verdicts(connection, domain, verdicts, user_id)
            plan_checks(connection, alert_id)

    def delete(self, user_id: int, domain: DomainName) -> None:
        """Delete an alert with its findings. Verdicts stay."""
        with self._editing(user_id, domain) as connection:
            connection.execute(_DELETE_ALERT, {"user": user_id, "domain": domain.name})

    @contextmanager
    def _editing(self, user_id: int, domain: DomainName) -> Iterator[Connection]:
        """Yield a transaction; after it, cancel the alert's checks that are no longer needed."""
        key = {"user": user_id, "domain": domain.name}
        with translate_db_errors(), self._engine.begin() as connection:
            monitored = connection.scalars(_SELECT_MONITORED_FINDINGS, key).all()
            yield connection
        cancel_orphans(self._engine, user_id, [domain.name, *monitored])


def _replace_words(
    connection: Connection, alert_id: int, old_words: Sequence[str], new_words: Sequence[str]
) -> None:
    """Restart the alert's search, and forget what only the removed words had found."""
    for old, new in product(old_words, new_words):
        if old != new and brand_word_parts(old) == brand_word_parts(new):  # "Cafe" became "café".
            connection.execute(_RESPELL_WORD, {"alert": alert_id, "old": old, "new": new})
    parameters = {"alert": alert_id, "words": new_words, "searches": searches_for(new_words)}
    connection.execute(_RESTART_SEARCH, parameters)
    connection.execute(_DELETE_STALE_ADS, parameters)
    connection.execute(_CLEAR_STALE_MATCHES, parameters)
    connection.execute(_DELETE_UNMATCHED_FINDINGS, parameters)
