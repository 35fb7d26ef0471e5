"""Read a domain's third-party advertisers: those not known to be its owner or a partner.

Review pages and notifications show them, so that a user can give a verdict: own account, partner or
somebody else (see `ppcfetch.verdicts`). `viewer` is the ID of the user whose verdicts apply. An
advertiser is active if one of its ads was shown in the 30 days before the domain's last check.
"""

from collections.abc import Iterable, Sequence
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.figures import Figures
from ppcfetch.catalogue.payers import PayingAdvertiser, add_verdicts_and_names, other_domains_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.roles import read_roles
from ppcfetch.lists.summary import ACTIVE_ADS, IS_ACTIVE, NEWEST_FIRST
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import MARKED_OTHER, AdvertiserKey, viewer_verdicts_sql


def read_third_parties(
    connection: Connection, domains: Sequence[DomainName], viewer: int
) -> Sequence[tuple[DomainName, PayingAdvertiser]]:
    """Return active advertisers that are somebody else's or not reviewed, the newest first."""
    active = _read_active(connection, domains, viewer)
    return [
        (domain, advertiser)
        for domain, advertiser in active
        if advertiser.verdict in {Verdict.OTHER, None}
    ]


def read_unreviewed(
    connection: Connection, list_id: int, viewer: int, search: str = "", *, count_ads: bool = True
) -> Sequence[tuple[DomainName, PayingAdvertiser]]:
    """Return the advertisers to review for a list's clients, disputed own accounts first.

    `search` is either an exact domain of the list (even a rival), or part of a client's or
    advertiser's name. Without `count_ads`, active ads are given as 0; `read_advertisers_by_key` can
    then count them for just the rows that are shown.
    """
    roles = read_roles(connection, list_id)
    query = search.casefold()
    exact = [domain for domain in (*roles.clients, *roles.rivals) if domain.name == query]
    active = _read_active(connection, exact or roles.clients, viewer, count_ads=count_ads)
    to_review = [
        (domain, advertiser)
        for domain, advertiser in active
        if advertiser.account.is_for_review
        and (exact or query in f"{domain.unicode} {advertiser.label}".casefold())
    ]
    return sorted(to_review, key=lambda pair: pair[1].verdict is None)


def read_advertisers_by_key(
    connection: Connection, keys: Sequence[AdvertiserKey], viewer: int, *, with_quiet: bool = False
) -> Sequence[tuple[DomainName, PayingAdvertiser]]:
    """Return the advertisers for (domain, advertiser ID) keys, the newest first.

    Inactive advertisers are included only if `with_quiet` is set.
    """
    domains = [key[0] for key in keys]
    ids = [key[1] for key in keys]
    chosen = t"""
        (domain, advertiser_id)
            IN (SELECT * FROM unnest(CAST({domains} AS text[]), CAST({ids} AS text[])))
    """
    query = _advertisers_sql(chosen, count_ads=True, with_quiet=with_quiet)
    rows = run_sql(connection, query, plan_once=True) if keys else ()
    return _build_advertisers(connection, rows, viewer)


def has_disputed_account(connection: Connection, list_id: int, viewer: int) -> bool:
    """Return whether a client's own account needs review because another user disputes it."""
    is_client = (
        t"domain IN (SELECT domain FROM list_domains WHERE list_id = {list_id} AND NOT is_rival)"
    )
    # An account is disputed if it was recognised as a client's own (it is in `namesakes`), but some
    # user has marked it as somebody else. EXCEPT drops accounts that have a verdict for the viewer.
    query = t"""
        SELECT EXISTS (
            SELECT domain, marked.advertiser_id
            FROM ({MARKED_OTHER}) marked JOIN domain_summaries USING (domain)
            WHERE {is_client} AND marked.advertiser_id = ANY(namesakes)
            EXCEPT SELECT domain, advertiser_id FROM ({viewer_verdicts_sql(is_client, viewer)}) seen
        )
    """
    return bool(run_sql(connection, query).scalar())


def _read_active(
    connection: Connection, domains: Sequence[DomainName], viewer: int, *, count_ads: bool = True
) -> Sequence[tuple[DomainName, PayingAdvertiser]]:
    names = [domain.name for domain in domains if not domain.advertiser_id]
    chosen = t"domain = ANY(CAST({names} AS text[]))"
    rows = run_sql(connection, _advertisers_sql(chosen, count_ads=count_ads, with_quiet=False))
    return _build_advertisers(connection, rows, viewer)


def _advertisers_sql(chosen: Template, *, count_ads: bool, with_quiet: bool) -> Template:
    """Return a query with one row per domain and advertiser that match the condition `chosen`.

    It covers only domains that are checked at least in part. `elsewhere` lists the advertiser's
    other domains. `with_quiet` includes inactive advertisers.
    """
    return t"""
        SELECT domain, advertiser_id, advertiser.ads, first_shown, last_shown, advertisers.name,
            {other_domains_sql(t"advertiser")} AS elsewhere,
            CASE WHEN {count_ads} THEN {ACTIVE_ADS} ELSE 0 END AS active
        FROM domains
        JOIN domain_advertisers advertiser USING (domain)
        LEFT JOIN advertisers USING (advertiser_id)
        WHERE {chosen} AND coalesce(checked_at, partly_read_at) IS NOT NULL
            AND ({with_quiet} OR {IS_ACTIVE})
        ORDER BY {NEWEST_FIRST}, domain
    """


def _build_advertisers(
    connection: Connection, rows: Iterable[Row[Any]], viewer: int
) -> Sequence[tuple[DomainName, PayingAdvertiser]]:
    advertisers = [
        (
            DomainName(row.domain),
            PayingAdvertiser(
                row.advertiser_id,
                row.name,
                row.ads,
                Figures(held=row.ads, active=row.active),
                row.first_shown,
                row.last_shown,
                elsewhere=tuple(map(DomainName, row.elsewhere)),
            ),
        )
        for row in rows
    ]
    return add_verdicts_and_names(connection, advertisers, viewer)
