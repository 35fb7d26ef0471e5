"""Read, save and delete brand alerts, and store reviews of their findings, for the site.

A user has at most one alert per domain. It searches for brand words, such as "Oak" for
`oak.example`. Each advertiser or look-alike domain that uses a word becomes a finding, which the
user reviews as their own, a partner, somebody else or unrelated.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import product

from sqlalchemy import Connection, Engine, text

from ppcfetch.brand_alerts.ads import MAX_ADVERTISERS
from ppcfetch.brand_alerts.findings import Review, count_findings
from ppcfetch.brand_alerts.matching import brand_word_parts, parse_words
from ppcfetch.brand_alerts.suspects import plan_checks, searches_for
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.followed import user_alerts_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.cached_plans import planned_once
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.user_limits import lock_user_limits
from ppcfetch.lists.cancelling import cancel_orphans
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import change_own_verdicts

MAX_ALERTS = 50
"""A user can have at most this many alerts."""


@dataclass(frozen=True, slots=True)
class Alert:
    """A brand alert, with the progress of its search and the number of findings by review."""

    id: int
    domain: DomainName
    words: Sequence[str]
    searches: Sequence[str]
    """The spellings of the words that are sent to the ad archive's name search."""
    scanned: int | None
    """How many of the stored ads have been searched so far; None once all have."""
    is_full: bool
    """Whether it has reached `MAX_ADVERTISERS`, and ignores the ads of further advertisers."""
    counts: Mapping[Review, int]
    is_own: bool = True
    """False for a colleague's alert that is attached to a domain list which the user edits."""


IS_ALERT_FULL_SQL = f"""(
    SELECT count(said_at) >= {MAX_ADVERTISERS} FROM brand_findings WHERE alert_id = brand_alerts.id
)"""

_OWN_ALERT_SQL = "user_id = :user AND domain = :domain"
_SELECT_ALERTS = text(f"""
SELECT *, {IS_ALERT_FULL_SQL} AS is_full FROM brand_alerts
WHERE id IN ({user_alerts_sql(":user")}) AND domain = coalesce(:domain, domain) ORDER BY domain
""")
_LOCK_FOR_REVIEW = text(f"""
SELECT id FROM brand_alerts WHERE id IN ({user_alerts_sql(":user")}) AND domain = :domain
FOR NO KEY UPDATE
""")
_SELECT_FULL_ALERTS = planned_once(
    f"SELECT domain FROM brand_alerts WHERE user_id = :user AND {IS_ALERT_FULL_SQL} ORDER BY domain"
)
_LOCK_ALERT = text(f"SELECT id, words FROM brand_alerts WHERE {_OWN_ALERT_SQL} FOR NO KEY UPDATE")
_DELETE_ALERT = text(f"DELETE FROM brand_alerts WHERE {_OWN_ALERT_SQL}")
_SELECT_SCHEDULED_TARGETS = text(f"""
SELECT target FROM brand_alerts JOIN brand_findings ON alert_id = id
WHERE {_OWN_ALERT_SQL} AND check_every IS NOT NULL
""")
_INSERT_ALERT = text(f"""
INSERT INTO brand_alerts (user_id, domain, words, searches)
SELECT :user, :domain, :words, :searches
WHERE (SELECT count(*) FROM brand_alerts WHERE user_id = :user) < {MAX_ALERTS}
RETURNING id, words
""")

# Sets new words, restarts the scan of stored ads, and deletes what the removed words had found. A
# finding's `named` (the brand word in its name) is cleared if that word was removed, and its
# `said_at` (when its first ad with a brand word was found) if no such ad is left. A finding with
# neither is deleted, unless it has a review, which is kept in case the finding comes back.
_REPLACE_WORDS = (
    """
    UPDATE brand_alerts SET words = :words, searches = :searches, changed_at = DEFAULT,
        scan_after = DEFAULT, scanned = 0, planned_at = NULL
    WHERE id = :alert
    """,
    "DELETE FROM brand_ads WHERE alert_id = :alert AND word <> ALL(:words)",
    """
    UPDATE brand_findings SET named = CASE WHEN named = ANY(:words) THEN named END, said_at = (
        SELECT said_at FROM brand_ads WHERE alert_id = :alert AND advertiser_id = target LIMIT 1
    )
    WHERE alert_id = :alert
    """,
    "DELETE FROM brand_findings WHERE alert_id = :alert AND (named, said_at, review) IS NULL",
)
_RESPELL_WORD = text("""
WITH ads AS (UPDATE brand_ads SET word = :new WHERE alert_id = :alert AND word = :old)
UPDATE brand_findings SET named = :new WHERE alert_id = :alert AND named = :old
""")
_SET_REVIEW = text("""
UPDATE brand_findings SET review = :review WHERE alert_id = :alert AND target = :target
""")


def read_alerts(
    connection: Connection, user_id: int, domain: DomainName | None = None
) -> Sequence[Alert]:
    """Return a user's alerts and those attached to their lists, optionally for one domain only."""
    rows = connection.execute(
        _SELECT_ALERTS, {"user": user_id, "domain": domain and domain.name}
    ).all()
    return [
        Alert(
            id=row.id,
            domain=DomainName(row.domain),
            words=row.words,
            searches=row.searches,
            scanned=row.scanned if row.scan_after else None,
            is_full=row.is_full,
            counts=count_findings(connection, row.id),
            is_own=row.user_id == user_id,
        )
        for row in rows
    ]


def read_full_alerts(connection: Connection, user_id: int) -> Sequence[DomainName]:
    """Return the domains of a user's alerts that have reached `MAX_ADVERTISERS`."""
    return list(map(DomainName, connection.scalars(_SELECT_FULL_ALERTS, {"user": user_id})))


class Alerts:
    """Stores users' changes to brand alerts. Workers do the searching in the background."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def save(
        self, user_id: int, domain: DomainName, typed: str, accounts: Mapping[str, Verdict | None]
    ) -> None:
        """Create or update the user's alert for a domain. Raises: NotAllowedNow.

        `typed` is the comma-separated brand words. `accounts` maps advertiser IDs to the user's new
        verdict on them (own account, partner or somebody else); None removes a verdict.
        """
        words = parse_words(typed)
        params = {
            "user": user_id,
            "domain": domain.name,
            "words": words,
            "searches": searches_for(words),
        }
        with self._transaction(user_id, domain) as connection:
            lock_user_limits(connection, user_id)  # Locks the user, so that `MAX_ALERTS` holds.
            alert = connection.execute(_LOCK_ALERT, params).first()
            alert = alert or connection.execute(_INSERT_ALERT, params).first()
            if alert is None:
                message = _("You already have {} brand alerts, the maximum.")
                raise NotAllowedNow(message.format(MAX_ALERTS))
            if set(alert.words) != set(words):
                _respell_findings(connection, alert.id, alert.words, words)
                for statement in _REPLACE_WORDS:
                    connection.execute(text(statement), params | {"alert": alert.id})
            change_own_verdicts(connection, domain, accounts, user_id)
            plan_checks(connection, alert.id)

    def review(
        self, user_id: int, domain: DomainName, targets: Collection[DomainName], review: Review
    ) -> None:
        """Give several findings the same review, atomically. Raises: NotFound."""
        verdict = review.verdict
        with self._transaction(user_id, domain) as connection:
            alert_id = connection.scalar(_LOCK_FOR_REVIEW, {"user": user_id, "domain": domain.name})
            for target in targets:
                # The finding's row stores a domain's review, or "unrelated". Any other review of an
                # advertiser is stored as a verdict, after the loop.
                is_verdict = target.advertiser_id and verdict
                finding_review = None if is_verdict or review is Review.UNKNOWN else review.value
                params = {"alert": alert_id, "target": target.name, "review": finding_review}
                if not connection.execute(_SET_REVIEW, params).rowcount:
                    raise NotFound(f"{target} is no finding of this alert")
            verdicts = {target.name: verdict for target in targets if target.advertiser_id}
            change_own_verdicts(connection, domain, verdicts, user_id)
            plan_checks(connection, alert_id)

    def delete(self, user_id: int, domain: DomainName) -> None:
        """Delete an alert with its findings. Verdicts stay."""
        with self._transaction(user_id, domain) as connection:
            connection.execute(_DELETE_ALERT, {"user": user_id, "domain": domain.name})

    @contextmanager
    def _transaction(self, user_id: int, domain: DomainName) -> Iterator[Connection]:
        """Yield a transaction; after it, cancel the alert's checks that are no longer needed."""
        with translate_db_errors(), self._engine.begin() as connection:
            targets = connection.scalars(
                _SELECT_SCHEDULED_TARGETS, {"user": user_id, "domain": domain.name}
            ).all()
            yield connection
        cancel_orphans(self._engine, user_id, [domain.name, *targets])


def _respell_findings(
    connection: Connection, alert_id: int, old_words: Sequence[str], new_words: Sequence[str]
) -> None:
    """Let a word keep its findings if only case or accents have changed."""
    for old, new in product(old_words, new_words):
        if old != new and brand_word_parts(old) == brand_word_parts(new):
            connection.execute(_RESPELL_WORD, {"alert": alert_id, "old": old, "new": new})
