"""A person's alerts, one for each domain: saving them, and reviewing what they find."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import product

from sqlalchemy import Connection, Engine, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.database.places import count_alone
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.brands.ads import MAX_ADVERTISERS
from ppcfetch.tracking.brands.findings import Review, count_findings
from ppcfetch.tracking.brands.matching import parse_words, parts_of
from ppcfetch.tracking.brands.suspects import plan_checks, searches_for
from ppcfetch.tracking.lists.cancelling import cancel_orphans
from ppcfetch.tracking.scope import alerts_of
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import change_own_verdicts
from ppcfetch.words import _

MAX_ALERTS = 50
"""Of one person."""


@dataclass(frozen=True, slots=True)
class Alert:
    """An alert, as its owner sees it."""

    id: int
    domain: DomainName
    words: Sequence[str]
    searches: Sequence[str]
    """What the archive is asked to suggest names for."""
    scanned: int | None
    """How many of the stored ads have been searched so far; None once all have."""
    is_full: bool
    """Whether the ads of further advertisers are ignored."""
    counts: Mapping[Review, int]
    is_own: bool = True
    """If not, a colleague has attached it to a list that the person edits."""


IS_FULL = f"""(
    SELECT count(said_at) >= {MAX_ADVERTISERS} FROM brand_findings WHERE alert_id = brand_alerts.id
)"""

_OWN = "user_id = :user AND domain = :domain"
_READ = text(f"""
SELECT *, {IS_FULL} AS is_full FROM brand_alerts
WHERE id IN ({alerts_of(":user")}) AND domain = coalesce(:domain, domain) ORDER BY domain
""")
_LOCK_FOR_REVIEW = text(f"""
SELECT id FROM brand_alerts WHERE id IN ({alerts_of(":user")}) AND domain = :domain
FOR NO KEY UPDATE
""")
_FULL = planned_once(
    f"SELECT domain FROM brand_alerts WHERE user_id = :user AND {IS_FULL} ORDER BY domain"
)
_LOCK = text(f"SELECT id, words FROM brand_alerts WHERE {_OWN} FOR NO KEY UPDATE")
_DELETE = text(f"DELETE FROM brand_alerts WHERE {_OWN}")
_CHECKED = text(f"""
SELECT target FROM brand_alerts JOIN brand_findings ON alert_id = id
WHERE {_OWN} AND check_every IS NOT NULL
""")
_ADD = text(f"""
INSERT INTO brand_alerts (user_id, domain, words, searches)
SELECT :user, :domain, :words, :searches
WHERE (SELECT count(*) FROM brand_alerts WHERE user_id = :user) < {MAX_ALERTS}
RETURNING id, words
""")

# What a dropped word has found goes with it. Reviews stay, in case it is found again.
_REWORD = (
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
_RESPELL = text("""
WITH ads AS (UPDATE brand_ads SET word = :new WHERE alert_id = :alert AND word = :old)
UPDATE brand_findings SET named = :new WHERE alert_id = :alert AND named = :old
""")
_REVIEW = text("""
UPDATE brand_findings SET review = :review WHERE alert_id = :alert AND target = :target
""")


def read_alerts(
    connection: Connection, user_id: int, domain: DomainName | None = None
) -> Sequence[Alert]:
    """Return a person's own and attached alerts, or the one for a domain."""
    rows = connection.execute(_READ, {"user": user_id, "domain": domain and domain.name}).all()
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
    """Return the domains of a person's alerts that ignore the ads of further advertisers."""
    return list(map(DomainName, connection.scalars(_FULL, {"user": user_id})))


class Alerts:
    """Changes that people make to their own alerts. The next sweep acts on them."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def save(
        self, user_id: int, domain: DomainName, typed: str, accounts: Mapping[str, Verdict | None]
    ) -> None:
        """Create or change an alert, with verdicts on some accounts. Raises: NotAllowedNow."""
        words = parse_words(typed)
        values = {
            "user": user_id,
            "domain": domain.name,
            "words": words,
            "searches": searches_for(words),
        }
        with self._changing(user_id, domain) as connection:
            count_alone(connection, user_id)
            alert = connection.execute(_LOCK, values).first()
            alert = alert or connection.execute(_ADD, values).first()
            if alert is None:
                sentence = _("You already have {} brand alerts, the maximum.")
                raise NotAllowedNow(sentence.format(MAX_ALERTS))
            if set(alert.words) != set(words):
                _respell(connection, alert.id, alert.words, words)
                for statement in _REWORD:
                    connection.execute(text(statement), values | {"alert": alert.id})
            change_own_verdicts(connection, domain, accounts, user_id)
            plan_checks(connection, alert.id)

    def review(
        self, user_id: int, domain: DomainName, targets: Collection[DomainName], review: Review
    ) -> None:
        """Store one review of some findings, all or none. Raises: NotFound."""
        verdict = review.verdict
        with self._changing(user_id, domain) as connection:
            alert = connection.scalar(_LOCK_FOR_REVIEW, {"user": user_id, "domain": domain.name})
            for target in targets:
                is_kept = review is not Review.UNKNOWN and not (target.advertiser_id and verdict)
                kept = review.value if is_kept else None
                values = {"alert": alert, "target": target.name, "review": kept}
                if not connection.execute(_REVIEW, values).rowcount:
                    raise NotFound(f"{target} is no finding of this alert")
            verdicts = {target.name: verdict for target in targets if target.advertiser_id}
            change_own_verdicts(connection, domain, verdicts, user_id)
            plan_checks(connection, alert)

    def delete(self, user_id: int, domain: DomainName) -> None:
        """Delete an alert with its findings. Verdicts stay."""
        with self._changing(user_id, domain) as connection:
            connection.execute(_DELETE, {"user": user_id, "domain": domain.name})

    @contextmanager
    def _changing(self, user_id: int, domain: DomainName) -> Iterator[Connection]:
        """Lend a transaction, then cancel the alert's checks that nobody wants any more."""
        with translated(), self._engine.begin() as connection:
            checked = connection.scalars(_CHECKED, {"user": user_id, "domain": domain.name}).all()
            yield connection
        cancel_orphans(self._engine, user_id, [domain.name, *checked])


def _respell(connection: Connection, alert: int, before: Sequence[str], now: Sequence[str]) -> None:
    """Let a word keep its findings if only case or accents have changed."""
    for old, new in product(before, now):
        if old != new and parts_of(old) == parts_of(new):
            connection.execute(_RESPELL, {"alert": alert, "old": old, "new": new})
