"""What people say about advertisers. Each person has their own verdict, and overwrites no other."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import datetime

from sqlalchemy import Connection, Engine, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.audit import Action, OperatorAction, note
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.verdicts.rule import Said, Verdict
from ppcfetch.verdicts.team import is_in_team, is_team_domain

Key = tuple[str, str]
"""A domain and the ID of an advertiser."""

MARKED_OTHER = """
SELECT domain, advertiser_id, set_by, set_at, by_operator FROM verdicts WHERE verdict = 'other'
"""
"""The advertisers that anybody has marked as somebody else, and for which domains."""
OWN_VERDICTS = """
SELECT domain, advertiser_id, verdict, set_at FROM verdicts
WHERE set_by = :user ORDER BY domain, advertiser_id
"""
"""All that a person has said."""

_IS_OPERATOR = text("SELECT operator FROM users WHERE id = :user")
_ABOUT = "domain = :domain AND advertiser_id = :advertiser"
_ADVERTISES = text(f"SELECT true FROM domain_advertisers WHERE {_ABOUT}")
_REMOVE = text(f"""
DELETE FROM verdicts WHERE {_ABOUT} AND verdict IS DISTINCT FROM :verdict
    AND set_by = coalesce(CAST(:user AS bigint), set_by)
RETURNING set_by, verdict
""")
# In the team the latest counts, so saying the same again matters there.
_SET = text(f"""
INSERT INTO verdicts (domain, advertiser_id, verdict, set_by, set_at, by_operator, by_team)
VALUES (:domain, :advertiser, :verdict, :user, clock_timestamp(), :operator, {is_in_team(":user")})
ON CONFLICT (domain, advertiser_id, set_by) DO UPDATE SET
    verdict = excluded.verdict, set_at = excluded.set_at, by_operator = excluded.by_operator,
    by_team = excluded.by_team
WHERE (verdicts.verdict, verdicts.by_operator) <> (excluded.verdict, excluded.by_operator)
    OR excluded.by_team
""")
# Before somebody who has left the team changes a verdict, the team gets a copy, whose author is 0.
_LEAVE_TO_TEAM = text(f"""
INSERT INTO verdicts (domain, advertiser_id, verdict, set_by, set_at, by_team)
SELECT domain, advertiser_id, verdict, 0, set_at, true FROM verdicts
WHERE {_ABOUT} AND set_by = :user AND by_team AND NOT {is_in_team(":user")}
    AND {is_team_domain("verdicts.domain")}
    AND (verdict IS DISTINCT FROM :verdict OR by_operator)
ON CONFLICT (domain, advertiser_id, set_by) DO UPDATE SET
    verdict = excluded.verdict, set_at = excluded.set_at
WHERE verdicts.set_at < excluded.set_at
""")
_UNMARK = text("""
DELETE FROM verdicts WHERE advertiser_id = :advertiser AND verdict = 'other'
RETURNING domain, set_by
""")
_JOIN_TEAM = text("UPDATE verdicts SET by_team = true WHERE set_by = :user AND NOT by_team")


def _speaks_for(person: str) -> str:
    """Return the condition that a verdict is a person's own, or their team's on a team's domain."""
    return f"""(
        set_by = {person}
        OR by_team AND {is_in_team(person)} AND {is_team_domain("verdicts.domain")}
    )"""


_OWN = text(f"""
SELECT DISTINCT ON (advertiser_id) * FROM verdicts
WHERE domain = :domain AND {_speaks_for(":user")} ORDER BY advertiser_id, set_at DESC
""")


def seen_verdicts(condition: str) -> str:
    """Return a query of the verdicts that count for `:viewer`.

    That is the latest of their own and their team's, else an operator's. A null viewer is a
    visitor. `is_trusted` is always true.
    """
    is_theirs = _speaks_for("CAST(:viewer AS bigint)")
    return f"""
    SELECT DISTINCT ON (domain, advertiser_id) domain, advertiser_id, verdict, set_by, set_at,
        by_operator, true AS is_trusted
    FROM verdicts WHERE ({condition}) AND (by_operator OR {is_theirs})
    ORDER BY domain, advertiser_id, {is_theirs} DESC, set_at DESC
    """


_OF_DOMAINS = seen_verdicts("domain = ANY(CAST(:domains AS text[]))")
_SAID = planned_once(_OF_DOMAINS)
_GIVEN = planned_once(f"""
SELECT domain, advertiser_id, verdict FROM ({_OF_DOMAINS}) seen
""")
_VERDICTS = {verdict.value: verdict for verdict in Verdict}
_FLAGGED = planned_once("""
SELECT DISTINCT domain, advertiser_id FROM verdicts
WHERE domain = ANY(CAST(:domains AS text[])) AND verdict = 'other' AND set_by <> :viewer
""")


def read_said(
    connection: Connection, domains: Collection[str], viewer: int | None
) -> Mapping[Key, Said]:
    """Return the verdicts that count for a person on the advertisers of some domains."""
    rows = connection.execute(_SAID, {"domains": list(domains), "viewer": viewer}).all()
    return {
        (domain, advertiser): Said(_VERDICTS[verdict], set_by, set_at, by_operator)
        for domain, advertiser, verdict, set_by, set_at, by_operator, _is_trusted in rows
    }


def read_given_verdicts(
    connection: Connection, keys: Collection[Key], viewer: int | None
) -> dict[Key, Verdict | None]:
    """Return the verdicts that count for a person on these advertisers, where there is one."""
    wanted = set(keys)
    values = {"domains": list({domain for domain, _advertiser in wanted}), "viewer": viewer}
    rows = connection.execute(_GIVEN, values).all() if wanted else ()
    return {(one, payer): _VERDICTS[said] for one, payer, said in rows if (one, payer) in wanted}


def read_flagged(connection: Connection, domains: Collection[str], viewer: int) -> frozenset[Key]:
    """Return the advertisers of some domains that other people have marked as somebody else."""
    rows = connection.execute(_FLAGGED, {"domains": list(domains), "viewer": viewer})
    return frozenset((domain, advertiser) for domain, advertiser in rows.all())


def own_verdicts(
    connection: Connection, domain: DomainName, user_id: int
) -> Mapping[str, tuple[Verdict, datetime]]:
    """Return what a person or their team has said about the advertisers of a domain, and when."""
    rows = connection.execute(_OWN, {"domain": domain.name, "user": user_id})
    return {row.advertiser_id: (Verdict(row.verdict), row.set_at) for row in rows}


def own_verdict_sql(domain: str, advertiser: str, person: str) -> str:
    """Return SQL for what a person or their team has last said about one advertiser, or null."""
    return f"""(
        SELECT verdict FROM verdicts
        WHERE (verdicts.domain, verdicts.advertiser_id) = ({domain}, {advertiser})
            AND {_speaks_for(person)}
        ORDER BY set_at DESC LIMIT 1
    )"""


def has_verdict_sql(domain: str, advertiser: str, person: str) -> str:
    """Return the condition that a verdict on an advertiser counts for a person."""
    return f"""EXISTS (
        SELECT FROM verdicts
        WHERE (verdicts.domain, verdicts.advertiser_id) = ({domain}, {advertiser})
            AND (by_operator OR {_speaks_for(person)})
    )"""


def change_own_verdicts(
    connection: Connection, domain: DomainName, said: Mapping[str, Verdict | None], user_id: int
) -> None:
    """Store verdicts on advertisers, who need no ads to the domain; None removes one."""
    before = {key: one[0] for key, one in own_verdicts(connection, domain, user_id).items()}
    for advertiser_id, verdict in sorted(said.items()):
        if verdict is not before.get(advertiser_id):
            _store(connection, domain, advertiser_id, verdict=verdict, user_id=user_id)


def remove_marks(connection: Connection, advertiser_id: str, action: OperatorAction) -> int:
    """Do what `unmark_advertiser` does inside a transaction; none to remove is no error."""
    removed = connection.execute(_UNMARK, {"advertiser": advertiser_id}).all()
    for row in removed:
        note_removed_mark(connection, action, (row.domain, advertiser_id), row.set_by)
    return len(removed)


def note_removed_mark(
    connection: Connection, action: OperatorAction, key: Key, set_by: int
) -> None:
    """Write to the audit log that an operator removed a user's "somebody else"."""
    domain, marked = key
    what = f"{marked}: other, set by user {set_by}"
    done = replace(action, reason="; ".join(filter(None, (what, action.reason))))
    note(connection, done, verdicts_target(DomainName(domain)))


def count_for_team(connection: Connection, user_id: int) -> None:
    """Let the verdicts that a person has given so far count for the team, which they are in."""
    connection.execute(_JOIN_TEAM, {"user": user_id})


def verdicts_target(domain: DomainName) -> str:
    """Name the verdicts of a domain as the target of an audited action."""
    return f"verdicts {domain.name}"


def version_of(domain: str) -> str:
    """Return SQL for a text that changes with the verdicts that a visitor sees on a domain."""
    return f"""(
        SELECT concat(count(*), ' ', sum(extract(epoch FROM set_at)))
        FROM verdicts WHERE verdicts.domain = {domain} AND by_operator
    )"""


class PostgresVerdicts:
    """Changes of verdicts. Each is audited."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def set(self, domain: DomainName, advertiser_id: str, verdict: Verdict, user_id: int) -> None:
        """Store what a person says, in place of what they said before. Raises: NotFound."""
        self.set_all([(domain, advertiser_id)], verdict, user_id)

    def remove(self, domain: DomainName, advertiser_id: str, user_id: int | None = None) -> None:
        """Forget what a person said. Without a person, forget what anybody said."""
        with translated(), self._engine.begin() as connection:
            _store(connection, domain, advertiser_id, verdict=None, user_id=user_id)

    def change(
        self, domain: DomainName, advertiser_id: str, verdict: Verdict | None, user_id: int
    ) -> None:
        """Store a verdict on an advertiser, which needs no ads to the domain; None removes it."""
        with translated(), self._engine.begin() as connection:
            _store(connection, domain, advertiser_id, verdict=verdict, user_id=user_id)

    def set_all(
        self, advertisers: Collection[tuple[DomainName, str]], verdict: Verdict, user_id: int
    ) -> None:
        """Store one verdict on advertisers of domains, all or none. Raises: NotFound."""
        with translated(), self._engine.begin() as connection:
            for domain, advertiser_id in sorted(advertisers, key=lambda one: (one[0].name, one[1])):
                about = {"domain": domain.name, "advertiser": advertiser_id}
                if not connection.scalar(_ADVERTISES, about):
                    raise NotFound(f"{advertiser_id} has no ads for {domain} here")
                _store(connection, domain, advertiser_id, verdict=verdict, user_id=user_id)


def _store(
    connection: Connection,
    domain: DomainName,
    advertiser_id: str,
    *,
    verdict: Verdict | None,
    user_id: int | None,
) -> None:
    values = {
        "domain": domain.name,
        "advertiser": advertiser_id,
        "verdict": verdict and verdict.value,
        "user": user_id,
        "operator": bool(connection.scalar(_IS_OPERATOR, {"user": user_id})),
    }
    connection.execute(_LEAVE_TO_TEAM, values)
    changes = [
        (Action.REMOVE_VERDICT, f"{row.verdict}, set by user {row.set_by}")
        for row in connection.execute(_REMOVE, values)
    ]
    if verdict and connection.execute(_SET, values).rowcount:
        changes.append((Action.SET_VERDICT, verdict.value))
    who = "a program" if user_id is None else f"user {user_id}"
    for action, what in changes:
        done = OperatorAction(who, action, f"{advertiser_id}: {what}")
        note(connection, done, verdicts_target(domain))
