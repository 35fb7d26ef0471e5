"""Store users' verdicts on whether an advertiser is a domain's owner, partner or somebody else.

Ada says that "Best Deals" is a partner of oak.example, and Bob says that it is somebody else. Users
can disagree, so each has a row per domain and advertiser, and never overwrites another's. The
verdict that applies for a user is the first of these that exists:

1. The latest *own* verdict. Operators and colleagues form a team, whose members count each other's
   shared verdicts (`by_team`) as their own, but only on domains in the team's lists.
2. The latest verdict from an operator (`by_operator`).

A *mark* is the verdict "somebody else", which is stored as 'other'. An unrelated user's mark does
not change what applies for Ada, but it *flags* the advertiser for her to review.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import datetime
from string.templatelib import Template

from sqlalchemy import Connection, Engine

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction, record_audit
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.snapshot import once_per_snapshot
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.rule import UserVerdict, Verdict
from ppcfetch.verdicts.team import is_in_team, is_team_domain

type AdvertiserKey = tuple[str, str]
"""A domain and the ID of an advertiser."""

MARKED_OTHER = t"""
SELECT domain, advertiser_id, set_by, set_at, by_operator FROM verdicts WHERE verdict = 'other'
"""
"""Selects all "somebody else" verdicts, whoever gave them."""

_VERDICT_BY_VALUE = {verdict.value: verdict for verdict in Verdict}
_TEAM_AUTHOR = 0
"""The placeholder author of a verdict that the team has kept from a former member."""


def _user_or_team_sql(user: int | Template) -> Template:
    """Return SQL that tests whether a verdict is the user's, or their team's on a team domain."""
    return t"""(
        set_by = {user}
        OR (by_team AND {is_in_team(user)} AND {is_team_domain(t"verdicts.domain")})
    )"""


def viewer_verdicts_sql(condition: Template, viewer: int | None) -> Template:
    """Return SQL that selects the verdict that applies for a viewer, per domain and advertiser.

    That is the latest from the viewer or their team, else an operator's. A viewer of None is an
    anonymous visitor.
    """
    is_theirs = _user_or_team_sql(t"CAST({viewer} AS bigint)")
    return t"""
    SELECT DISTINCT ON (domain, advertiser_id) domain, advertiser_id, verdict, set_by, set_at,
        by_operator
    FROM verdicts WHERE ({condition}) AND (by_operator OR {is_theirs})
    ORDER BY domain, advertiser_id, {is_theirs} DESC, set_at DESC
    """


@once_per_snapshot
def _read_verdicts_by_domain(
    connection: Connection, domains: Collection[str], viewer: int | None
) -> Mapping[str, Mapping[str, UserVerdict]]:
    query = viewer_verdicts_sql(t"domain = ANY(CAST({domains} AS text[]))", viewer)
    verdicts: dict[str, dict[str, UserVerdict]] = {domain: {} for domain in domains}
    for domain, advertiser, verdict, *origin in run_sql(connection, query, plan_once=True).all():
        verdicts[domain][advertiser] = UserVerdict(_VERDICT_BY_VALUE[verdict], *origin)
    return verdicts


def read_user_verdicts(
    connection: Connection, domains: Collection[str], viewer: int | None
) -> Mapping[AdvertiserKey, UserVerdict]:
    """Return the verdicts that the viewer sees (own, else an operator's), with author and time."""
    return {
        (domain, advertiser): verdict
        for domain, verdicts in _read_verdicts_by_domain(connection, domains, viewer).items()
        for advertiser, verdict in verdicts.items()
    }


def read_given_verdicts(
    connection: Connection, keys: Collection[AdvertiserKey], viewer: int | None
) -> dict[AdvertiserKey, Verdict | None]:
    """Like `read_user_verdicts`, but only for `keys`, and without author and time."""
    verdicts = _read_verdicts_by_domain(connection, {domain for domain, _id in keys}, viewer)
    return {
        (domain, advertiser): verdicts[domain][advertiser].verdict
        for domain, advertiser in keys
        if advertiser in verdicts[domain]
    }


def read_flagged(
    connection: Connection, domains: Collection[str], viewer: int
) -> frozenset[AdvertiserKey]:
    """Return the domains' advertisers that other users have marked as "somebody else"."""
    query = t"""
        SELECT DISTINCT domain, advertiser_id FROM verdicts
        WHERE domain = ANY(CAST({list(domains)} AS text[]))
            AND verdict = 'other' AND set_by <> {viewer}
    """
    rows = run_sql(connection, query, plan_once=True)
    return frozenset((domain, advertiser) for domain, advertiser in rows.all())


def read_own_verdicts(
    connection: Connection, domain: DomainName, user_id: int
) -> Mapping[str, tuple[Verdict, datetime]]:
    """Map advertiser IDs to the latest (verdict, time) from a user or their team.

    Unlike `read_user_verdicts`, this does not fall back to an operator's verdict.
    """
    query = t"""
        SELECT DISTINCT ON (advertiser_id) * FROM verdicts
        WHERE domain = {domain.name} AND {_user_or_team_sql(user_id)}
        ORDER BY advertiser_id, set_at DESC
    """
    rows = run_sql(connection, query)
    return {row.advertiser_id: (Verdict(row.verdict), row.set_at) for row in rows}


def personal_verdicts_sql(user_id: int) -> Template:
    """Return a query of the verdicts that a user gave personally, without those of their team."""
    return t"""
    SELECT domain, advertiser_id, verdict, set_at FROM verdicts
    WHERE set_by = {user_id} ORDER BY domain, advertiser_id
    """


def own_verdict_sql(domain: Template, advertiser: Template, user: int | Template) -> Template:
    """Return SQL for the latest verdict on an advertiser from a user or their team, or null."""
    return t"""(
        SELECT verdict FROM verdicts
        WHERE (verdicts.domain, verdicts.advertiser_id) = ({domain}, {advertiser})
            AND {_user_or_team_sql(user)}
        ORDER BY set_at DESC LIMIT 1
    )"""


def has_verdict_sql(domain: Template, advertiser: Template, user: int | Template) -> Template:
    """Return SQL that tests whether any verdict on an advertiser applies for a user."""
    return t"""EXISTS (
        SELECT FROM verdicts
        WHERE (verdicts.domain, verdicts.advertiser_id) = ({domain}, {advertiser})
            AND (by_operator OR {_user_or_team_sql(user)})
    )"""


def change_own_verdicts(
    connection: Connection, domain: DomainName, changes: Mapping[str, Verdict | None], user_id: int
) -> None:
    """Store several of a user's verdicts, even for advertisers without ads on the domain.

    `changes` maps advertiser IDs to their new verdicts, where None deletes the verdict.
    """
    stored = read_own_verdicts(connection, domain, user_id)
    current = {advertiser_id: verdict for advertiser_id, (verdict, _set_at) in stored.items()}
    for advertiser_id, verdict in sorted(changes.items()):
        if verdict is not current.get(advertiser_id):
            _write_verdict(connection, domain, advertiser_id, verdict=verdict, user_id=user_id)


def remove_marks(connection: Connection, advertiser_id: str, action: OperatorAction) -> int:
    """Delete and audit all "somebody else" verdicts on an advertiser. Return how many, maybe 0."""
    query = t"""
        DELETE FROM verdicts WHERE advertiser_id = {advertiser_id} AND verdict = 'other'
        RETURNING domain, set_by
    """
    removed = run_sql(connection, query).all()
    for row in removed:
        audit_removed_mark(connection, action, (row.domain, advertiser_id), row.set_by)
    return len(removed)


def audit_removed_mark(
    connection: Connection, action: OperatorAction, key: AdvertiserKey, set_by: int
) -> None:
    """Write to the audit log that an operator removed a user's "somebody else" verdict."""
    domain, advertiser_id = key
    reason = f"{advertiser_id}: other, set by user {set_by}"
    if action.reason:
        reason += f"; {action.reason}"
    record_audit(connection, replace(action, reason=reason), verdicts_target(DomainName(domain)))


def share_verdicts_with_team(connection: Connection, user_id: int) -> None:
    """Share a team member's existing verdicts with the team."""
    query = t"UPDATE verdicts SET by_team = true WHERE set_by = {user_id} AND NOT by_team"
    run_sql(connection, query)


def overruled_verdicts_sql(user: int | Template) -> Template:
    """Return a query for an operator's public verdicts that a verdict of their team overrules."""
    return t"""
    SELECT domain, advertiser_id FROM verdicts given
    WHERE set_by = {user} AND by_operator
        AND verdict <> {own_verdict_sql(t"given.domain", t"given.advertiser_id", user)}
    """


def copy_team_verdicts(connection: Connection, pairs: Collection[tuple[int, str]]) -> None:
    """Make the team's verdicts on a domain a user's own, for each (user ID, domain) pair."""
    if not pairs:
        return
    users = [user_id for user_id, _domain in pairs]
    domains = [domain for _user_id, domain in pairs]
    # Gives each user a private copy of the team's latest verdict on each advertiser of a domain.
    query = t"""
        INSERT INTO verdicts (domain, advertiser_id, verdict, set_by, set_at)
        SELECT DISTINCT ON (domain, advertiser_id, user_id)
            domain, advertiser_id, verdict, user_id, set_at
        FROM unnest(CAST({users} AS bigint[]), CAST({domains} AS text[])) AS kept (user_id, domain)
        JOIN verdicts USING (domain)
        WHERE by_team ORDER BY domain, advertiser_id, user_id, set_at DESC
        ON CONFLICT (domain, advertiser_id, set_by) DO UPDATE SET
            verdict = excluded.verdict, set_at = excluded.set_at
        WHERE verdicts.set_at < excluded.set_at AND verdicts.verdict <> excluded.verdict
            -- Everybody relies on an operator's verdict, so only its author may change it.
            AND NOT verdicts.by_operator
    """
    run_sql(connection, query)


def verdicts_target(domain: DomainName) -> str:
    """Return the audit log's target name for a domain's verdicts."""
    return f"verdicts {domain.name}"


def verdicts_version_sql(domain: Template) -> Template:
    """Return SQL for a string that changes with the verdicts that anonymous visitors see."""
    return t"""(
        SELECT concat(count(*), ' ', sum(extract(epoch FROM set_at)))
        FROM verdicts WHERE verdicts.domain = {domain} AND by_operator
    )"""


class Verdicts:
    """Writes verdicts, in one transaction per call, and records each change in the audit log."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def set(self, domain: DomainName, advertiser_id: str, verdict: Verdict, user_id: int) -> None:
        """Store or replace a user's verdict on one of a domain's advertisers. Raises: NotFound."""
        self.set_all([(domain, advertiser_id)], verdict, user_id)

    def remove(self, domain: DomainName, advertiser_id: str, user_id: int | None = None) -> None:
        """Delete a user's verdict on an advertiser, or everybody's if `user_id` is None."""
        with translate_db_errors(), self._engine.begin() as connection:
            _write_verdict(connection, domain, advertiser_id, verdict=None, user_id=user_id)

    def change(
        self, domain: DomainName, advertiser_id: str, verdict: Verdict | None, user_id: int
    ) -> None:
        """Like `set`, but the advertiser needs no ads for the domain, and None deletes."""
        with translate_db_errors(), self._engine.begin() as connection:
            _write_verdict(connection, domain, advertiser_id, verdict=verdict, user_id=user_id)

    def set_all(
        self, advertisers: Collection[tuple[DomainName, str]], verdict: Verdict, user_id: int
    ) -> None:
        """Store a verdict for all (domain, advertiser ID) pairs atomically. Raises: NotFound."""
        with translate_db_errors(), self._engine.begin() as connection:
            for domain, advertiser_id in sorted(advertisers, key=lambda key: (key[0].name, key[1])):
                query = t"""
                    SELECT true FROM domain_advertisers
                    WHERE domain = {domain.name} AND advertiser_id = {advertiser_id}
                """
                if not run_sql(connection, query).scalar():
                    raise NotFound(f"{advertiser_id} has no ads for {domain} here")
                _write_verdict(connection, domain, advertiser_id, verdict=verdict, user_id=user_id)


def _write_verdict(
    connection: Connection,
    domain: DomainName,
    advertiser_id: str,
    *,
    verdict: Verdict | None,
    user_id: int | None,
) -> None:
    """Replace a user's verdict, and audit each change.

    A `verdict` of None deletes the user's verdict, or everybody's if `user_id` is None too.
    """
    select_is_operator = t"SELECT operator FROM users WHERE id = {user_id}"
    is_operator = bool(run_sql(connection, select_is_operator).scalar())
    is_member_sql = is_in_team(t"{user_id}")

    _copy_to_former_team(connection, (domain.name, advertiser_id), verdict, user_id)

    delete_differing = t"""
        DELETE FROM verdicts
        WHERE domain = {domain.name} AND advertiser_id = {advertiser_id}
            AND verdict IS DISTINCT FROM {verdict}  -- NULL matches every verdict.
            AND set_by = coalesce(CAST({user_id} AS bigint), set_by)  -- NULL matches every author.
        RETURNING set_by, verdict
    """
    changes = []
    for deleted in run_sql(connection, delete_differing):
        detail = f"{deleted.verdict}, set by user {deleted.set_by}"
        changes.append((AuditAction.REMOVE_VERDICT, detail))

    upsert = t"""
        INSERT INTO verdicts (domain, advertiser_id, verdict, set_by, set_at, by_operator, by_team)
        VALUES (
            {domain.name}, {advertiser_id}, {verdict}, {user_id}, clock_timestamp(), {is_operator},
            {is_member_sql}
        )
        ON CONFLICT (domain, advertiser_id, set_by) DO UPDATE SET
            verdict = excluded.verdict, set_at = excluded.set_at,
            by_operator = excluded.by_operator, by_team = excluded.by_team
        -- The verdict is new, or its author has become or ceased to be an operator.
        WHERE (verdicts.verdict, verdicts.by_operator) <> (excluded.verdict, excluded.by_operator)
            -- The latest verdict in a team wins, so repeating one renews its time.
            OR excluded.by_team
    """
    if verdict and run_sql(connection, upsert).rowcount:
        changes.append((AuditAction.SET_VERDICT, verdict.value))

    actor = "a program" if user_id is None else f"user {user_id}"
    for action, detail in changes:
        entry = OperatorAction(actor, action, f"{advertiser_id}: {detail}")
        record_audit(connection, entry, verdicts_target(domain))


def _copy_to_former_team(
    connection: Connection, key: AdvertiserKey, verdict: Verdict | None, user_id: int | None
) -> None:
    """Give the team a copy of a former member's shared verdict, before `verdict` replaces it.

    A user who has left the team must not change the verdicts that the team relies on.
    """
    domain, advertiser_id = key
    copy_to_team = t"""
        INSERT INTO verdicts (domain, advertiser_id, verdict, set_by, set_at, by_team)
        SELECT domain, advertiser_id, verdict, {_TEAM_AUTHOR:literal}, set_at, true
        FROM verdicts
        WHERE domain = {domain} AND advertiser_id = {advertiser_id} AND set_by = {user_id}
            -- The user shared the verdict, and has left the team since.
            AND by_team AND NOT {is_in_team(t"{user_id}")}
            AND {is_team_domain(t"verdicts.domain")}
            -- The row will be rewritten, with another verdict or without an operator's authority.
            AND (verdict IS DISTINCT FROM {verdict} OR by_operator)
        ON CONFLICT (domain, advertiser_id, set_by) DO UPDATE SET
            verdict = excluded.verdict, set_at = excluded.set_at
        WHERE verdicts.set_at < excluded.set_at  -- A newer copy is never replaced.
    """
    run_sql(connection, copy_to_team)
