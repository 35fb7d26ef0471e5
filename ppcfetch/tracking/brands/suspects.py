"""Find suspects among the archive's suggestions, and choose those that the schedule checks."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.errors import InvalidDomain
from ppcfetch.fetching.refresh.postgres.budget import checks_left
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.pool import Pool
from ppcfetch.text.comparing.letters import readings
from ppcfetch.tracking.brands.findings import FINDINGS, SUSPECT
from ppcfetch.tracking.brands.matching import is_named, parts_of, says
from ppcfetch.tracking.lists.cancelling import cancel_orphans
from ppcfetch.tracking.shares.plan_share import read_billed_stretch
from ppcfetch.tracking.suggestions.answers import FRESH_SECONDS, Answer, read_answers, search_text
from ppcfetch.tracking.suggestions.request import count_waiting, request_suggestions
from ppcfetch.tracking.watches.news import read_now

MAX_CHECKED = 50
"""Suspects of one alert."""
MAX_WAITING = 100
"""Searches of one person. Words can be changed faster than the archive answers."""
GIANT = 10_000
"""From this many ads on, a suspect is only checked once it is marked as somebody else. Otherwise
one ad of a marketplace would keep the workers busy for days."""

# The hourly turn also notices verdicts from other pages, and answers that were committed late.
_NEXT = text("""
SELECT alert.* FROM brand_alerts alert JOIN users ON users.id = user_id
WHERE disabled_at IS NULL AND (
    planned_at IS NULL OR planned_at < now() - interval '1 hour' OR EXISTS (
        SELECT FROM suggestions WHERE text = ANY(searches) AND read_at > planned_at
    )
)
ORDER BY planned_at NULLS FIRST, alert.id LIMIT 1
FOR NO KEY UPDATE OF alert SKIP LOCKED
""")

_NAMED = text("""
INSERT INTO brand_findings (alert_id, target, name, named, found_at)
VALUES (:alert, :target, :name, :word, :now)
ON CONFLICT (alert_id, target) DO UPDATE SET name = excluded.name, named = excluded.named
WHERE brand_findings.named IS NULL
""")

_PLANNED = text("""
UPDATE brand_alerts SET planned_at = :now,
    news_at = greatest(news_at, (SELECT max(found_at) FROM brand_findings WHERE alert_id = :alert))
WHERE id = :alert
""")

# A domain that is cleared only by who pays for it stays checked, since a new payer reopens it.
_PLAN = text(f"""
WITH chosen AS MATERIALIZED (
    SELECT target,
        CASE WHEN is_empty OR is_cleared THEN interval '7 days' ELSE interval '1 day' END AS every
    FROM ({FINDINGS}) finding, LATERAL (
        SELECT (SELECT ads = 0 AND checked_at IS NOT NULL FROM domains WHERE domain = target)
            IS true AS is_empty, review NOT IN {SUSPECT} AS is_cleared
    ) checked
    WHERE alert_id = :alert AND (NOT is_cleared OR target IN (
        SELECT target FROM brand_findings
        WHERE alert_id = :alert AND review IS NULL AND {is_domain_sql("target")}
    )) AND (
        review = 'other'
        OR (SELECT total_lower >= {GIANT} FROM domains WHERE domain = target) IS NOT true
    )
    ORDER BY review = 'other' DESC, is_cleared, is_empty, named IS NULL, found_at DESC, target
    LIMIT {MAX_CHECKED}
)
UPDATE brand_findings found SET check_every = (SELECT every FROM chosen WHERE target = found.target)
WHERE alert_id = :alert
    AND check_every IS DISTINCT FROM (SELECT every FROM chosen WHERE target = found.target)
""")

# With those that have just stopped at their ceiling, which the schedule would continue.
_GIANTS = text(f"""
SELECT alert.id, user_id, target FROM fetches
JOIN brand_alerts alert ON user_id = asked_by
JOIN brand_findings ON alert_id = alert.id AND target = fetches.domain
WHERE reason = 'schedule' AND total_lower >= {GIANT} AND fetches.id IN (
    SELECT id FROM fetches WHERE state = 'active'
    UNION ALL SELECT id FROM stopped_checks WHERE finished_at > now() - interval '1 hour'
)
ORDER BY alert.id FOR NO KEY UPDATE OF alert SKIP LOCKED
""")


def searches_for(words: Sequence[str]) -> list[str]:
    """Return what to ask the archive: each word as it is, and as domains spell it."""
    spellings = (
        spelling
        for word in words
        for spelling in (
            word,
            "".join(parts_of(word)),
            "-".join(parts_of(word)),
            _spelled_out(word),
        )
    )
    return list(dict.fromkeys(map(search_text, spellings)))


def _spelled_out(word: str) -> str:
    """Return a word in one piece, with its umlauts and its & written out."""
    return "".join(parts_of(readings(word.replace("&", " and "))[-1]))


def plan_checks(connection: Connection, alert_id: int) -> None:
    """Choose which findings of a locked alert are checked, and how often."""
    connection.execute(_PLAN, {"alert": alert_id})


def stop_giants(engine: Engine) -> None:
    """Cancel checks whose first page has shown a suspect to be too large, unless wanted."""
    with translated(), engine.begin() as connection:
        giants = connection.execute(_GIANTS).all()
        for alert_id in {row.id for row in giants}:
            plan_checks(connection, alert_id)
    for row in giants:
        cancel_orphans(engine, row.user_id, [row.target])


def update_suspects(
    connection: Connection, pages_per_day: int | None, *, searches_names: bool = True
) -> int:
    """Take in the suggestions of one alert and ask for newer ones; return 0 if none is due."""
    alert = connection.execute(_NEXT).one_or_none()
    if alert is None:
        return 0
    values = {"alert": alert.id, "now": read_now(connection)}
    answers = read_answers(connection, alert.searches).values()
    if named := [values | one for one in _named(alert, answers)]:
        connection.execute(_NAMED, named)
    plan_checks(connection, alert.id)
    connection.execute(_PLANNED, values)
    room = MAX_WAITING - count_waiting(connection, alert.user_id, Pool.BULK)
    max_age = FRESH_SECONDS * read_billed_stretch(connection, alert.user_id)
    for search in sorted(alert.searches) if searches_names else ():
        if room > 0 and checks_left(connection, alert.user_id, pages_per_day) != 0:
            room -= request_suggestions(
                connection, search, user_id=alert.user_id, pool=Pool.BULK, max_age_s=max_age
            )
    return 1


def _named(alert: Row[Any], answers: Iterable[Answer]) -> Iterator[dict[str, str | None]]:
    """Yield the suggestions that have a brand word. The archive also suggests parts of words."""
    for answer in answers:
        for one in answer.advertisers:
            if words := [word for word in alert.words if says(one.name or "", word)]:
                yield {"target": one.advertiser_id, "name": one.name, "word": words[0]}
        for suggested in answer.domains:
            with suppress(InvalidDomain):
                domain = DomainName.parse(suggested)
                words = [word for word in alert.words if is_named(domain, word)]
                if words and domain.name != alert.domain:
                    yield {"target": domain.name, "name": None, "word": words[0]}
