"""Keep a domain that an operator has forgotten from being checked again by accident.

An operator deletes shop.example with `ppcfetch forget`. Ada still has a bookmark of its page, and
Bob's brand alert finds its name. Neither may start a check, which would collect all its ads again.

A domain is *forgotten* if the audit log records that command, and the domain has no row in
`domains`. Any explicit request adds that row, and so brings the domain back. No other table keeps
the name for this purpose, so the protection ends when the audit entry expires.
"""

from collections.abc import Sequence
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.infrastructure.audit import AuditAction
from ppcfetch.infrastructure.database.sql import run_sql

AUDIT_TARGET_PREFIX = "domain "
"""The target of the command's audit entry is this prefix, followed by the domain."""


def was_ever_forgotten_sql(domain: Template) -> Template:
    """Return the condition that a domain has been forgotten, even if it has come back since."""
    return t"""EXISTS (
        SELECT FROM audit
        -- Columns of domains have the collation "C", with which the index would not be used.
        WHERE audit.target = ({AUDIT_TARGET_PREFIX:literal} || {domain}) COLLATE "default"
            AND audit.action = {AuditAction.FORGET}
        OFFSET 0  -- Forces a look-up by target.
    )"""


def is_forgotten_sql(domain: Template) -> Template:
    """Return the condition that a domain is forgotten, and nobody has requested it since."""
    return t"""(
        NOT EXISTS (SELECT FROM domains stored WHERE stored.domain = {domain} OFFSET 0)
        AND {was_ever_forgotten_sql(domain)}
    )"""


def lock_against_forgetting(connection: Connection, domains: Sequence[str]) -> list[str]:
    """Keep `ppcfetch forget` from deleting the domains until the transaction ends.

    Call this before storing something that needs the domains, such as a watch. The command then
    either sees the watch and refuses, or has ended before this function returns.

    Return those of the domains that are stored.
    """
    lock_domains = t"""
        SELECT domain FROM domains WHERE domain = ANY(CAST({list(domains)} AS text[]))
        ORDER BY domain FOR KEY SHARE
    """
    return list(run_sql(connection, lock_domains).scalars())
