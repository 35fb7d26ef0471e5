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
    search = search.casefold()
    domains = roles.clients
    name_part = search
    for domain in (*roles.clients, *roles.rivals):
        if domain.name == search:
            domains = [domain]
            name_part = ""
            break

    disputed, unreviewed = [], []
    for domain, advertiser in _read_active(connection, domains, viewer, count_ads=count_ads):
        if not advertiser.account.is_for_review:
            continue
        if name_part and name_part not in f"{domain.unicode} {advertiser.label}".casefold():
            continue
        if advertiser.verdict is None:
            unreviewed.append((domain, advertiser))
        else:
            disputed.append((domain, advertiser))
    return disputed + unreviewed


def read_advertisers_by_key(
    connection: Connection, keys: Sequence[AdvertiserKey], viewer: int, *, with_quiet: bool = False
) -> Sequence[tuple[DomainName, PayingAdvertiser]]:
    """Return the advertisers for (domain, advertiser ID) keys, the newest first.

    Inactive advertisers are included only if `with_quiet` is set.
    """
    domains = [domain for domain, _advertiser_id in keys]
    ids = [advertiser_id for _domain, advertiser_id in keys]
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
    has_dispute = t"""
        SELECT EXISTS (
            -- The advertisers that some user has marked as somebody else,
            SELECT domain, marked_as_other.advertiser_id
            FROM ({MARKED_OTHER}) marked_as_other
            JOIN domain_summaries USING (domain)
            WHERE {is_client}
                -- although they were recognised as the client's own accounts,
                AND marked_as_other.advertiser_id = ANY(domain_summaries.namesakes)
            -- unless a verdict that applies to the viewer has settled the matter.
            EXCEPT
            SELECT domain, advertiser_id
            FROM ({viewer_verdicts_sql(is_client, viewer)}) viewer_verdicts
        )
    """
    return bool(run_sql(connection, has_dispute).scalar())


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
    advertisers = []
    for row in rows:
        advertiser = PayingAdvertiser(
            row.advertiser_id,
            row.name,
            row.ads,
            Figures(total=row.ads, active=row.active),
            row.first_shown,
            row.last_shown,
            elsewhere=tuple(map(DomainName, row.elsewhere)),
        )
        advertisers.append((DomainName(row.domain), advertiser))
    return add_verdicts_and_names(connection, advertisers, viewer)
