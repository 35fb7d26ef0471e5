"""Explain why a domain has no chart of its running ads, and what the user can do about it.

A chart needs a complete check. These explanations are the same for every viewer;
`web.rendering.uncharted` adds the ones that depend on the viewer.
"""

from collections.abc import Collection, Mapping
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.checks.billing.allowance import PAYER_LIMITS
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql


def read_missing_chart_reasons(
    connection: Connection, domains: Collection[DomainName]
) -> Mapping[str, str]:
    """Return an explanation by domain name. Pass only domains that have no chart."""
    names = list(map(str, domains))
    latest_checks = t"""
        SELECT given.domain, checked_at, latest.state, latest.needs_consent,
            (SELECT wait_reason FROM jobs WHERE id = latest.job_id AND due_at > now())
                AS wait_reason
        FROM unnest(CAST({names} AS text[])) AS given (domain)
        LEFT JOIN domains USING (domain)
        LEFT JOIN LATERAL (
            SELECT state, needs_consent, job_id FROM fetches
            WHERE domain = given.domain
            ORDER BY id DESC LIMIT 1
        ) latest ON true
    """
    return {row.domain: _explain(row) for row in run_sql(connection, latest_checks)}


def _explain(check: Row[Any]) -> str:
    if check.checked_at:
        return _("Its check is complete. The chart follows once a worker has counted the ads.")
    if check.state is None:
        return _("It has never been checked. Open its page to check it.")
    if check.state == CheckState.ACTIVE:
        if limit := PAYER_LIMITS.get(check.wait_reason):
            return _("Its first check waits. {}").format(limit)
        return _("Its first check has been requested. The chart follows when that is complete.")
    if check.needs_consent:
        return _("A chart needs its older ads too. “Read all” on its page reads them.")
    if check.state == CheckState.CANCELLED:
        return _("Its first check was stopped. Open its page to check it again.")
    return _("Its first check failed. Open its page to try again.")
