"""Who pays for ads to domains and is not known to be their owner or a partner."""

from collections.abc import Iterable, Sequence
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.figures import Figures
from ppcfetch.catalogue.payers import Payer, identify, other_domains_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.lists.roles import read_roles
from ppcfetch.tracking.lists.summary import ACTIVE_ADS, IS_ACTIVE, NEWEST_FIRST
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import MARKED_OTHER, Key, seen_verdicts

_PAYERS = f"""
SELECT domain, advertiser_id, held.ads, first_shown, last_shown, advertisers.name,
    {other_domains_sql("held")} AS elsewhere,
    CASE WHEN :count_ads THEN {ACTIVE_ADS} ELSE 0 END AS active
FROM domains
JOIN domain_advertisers held USING (domain)
LEFT JOIN advertisers USING (advertiser_id)
WHERE {{chosen}} AND coalesce(checked_at, partly_read_at) IS NOT NULL
    AND (:with_quiet OR {IS_ACTIVE})
ORDER BY {NEWEST_FIRST}, domain
"""
_KEYS = "SELECT * FROM unnest(CAST(:domains AS text[]), CAST(:ids AS text[]))"
_ACTIVE = text(_PAYERS.format(chosen="domain = ANY(CAST(:domains AS text[]))"))
_CHOSEN = planned_once(_PAYERS.format(chosen=f"(domain, advertiser_id) IN ({_KEYS})"))

_LISTED = "domain IN (SELECT domain FROM list_domains WHERE list_id = :list AND NOT is_rival)"
_HAS_FLAGGED = text(f"""
SELECT EXISTS (
    SELECT domain, marked.advertiser_id
    FROM ({MARKED_OTHER}) marked JOIN domain_summaries USING (domain)
    WHERE {_LISTED} AND marked.advertiser_id = ANY(namesakes)
    EXCEPT SELECT domain, advertiser_id FROM ({seen_verdicts(_LISTED)}) seen
)
""")


def read_strangers(
    connection: Connection, domains: Sequence[DomainName], viewer: int
) -> Sequence[tuple[DomainName, Payer]]:
    """Return active advertisers that are somebody else's or not reviewed, the newest first."""
    active = _read_active(connection, domains, viewer)
    return [(domain, one) for domain, one in active if one.verdict in {Verdict.OTHER, None}]


def read_unreviewed(
    connection: Connection, list_id: int, viewer: int, part: str = "", *, count_ads: bool = True
) -> Sequence[tuple[DomainName, Payer]]:
    """Return the advertisers of a list's clients for review: first own accounts that others doubt.

    `part` is any of its domains, or part of the name of a client or an advertiser. Without
    `count_ads`, active ads are given as 0; `read_chosen_payers` counts them for the rows to show.
    """
    roles, wanted = read_roles(connection, list_id), part.casefold()
    domains = roles.clients
    named = [domain for domain in (*domains, *roles.rivals) if domain.name == wanted]
    found = [
        (domain, payer)
        for domain, payer in _read_active(connection, named or domains, viewer, count_ads=count_ads)
        if payer.account.is_for_review
        and (named or wanted in f"{domain.unicode} {payer.label}".casefold())
    ]
    return sorted(found, key=lambda one: one[1].verdict is None)


def read_chosen_payers(
    connection: Connection, keys: Sequence[Key], viewer: int, *, with_quiet: bool = False
) -> Sequence[tuple[DomainName, Payer]]:
    """Return the active ones among some advertisers of domains, or all; the newest first."""
    values = {"domains": [key[0] for key in keys], "ids": [key[1] for key in keys]}
    options = {"count_ads": True, "with_quiet": with_quiet}
    rows = connection.execute(_CHOSEN, {**values, **options}) if keys else ()
    return _identify(connection, rows, viewer)


def has_flagged(connection: Connection, list_id: int, viewer: int) -> bool:
    """Return whether another user's mark brings an own account in a list up for review."""
    return bool(connection.scalar(_HAS_FLAGGED, {"list": list_id, "viewer": viewer}))


def _read_active(
    connection: Connection, domains: Sequence[DomainName], viewer: int, *, count_ads: bool = True
) -> Sequence[tuple[DomainName, Payer]]:
    names = [domain.name for domain in domains if not domain.advertiser_id]
    rows = connection.execute(
        _ACTIVE, {"domains": names, "count_ads": count_ads, "with_quiet": False}
    )
    return _identify(connection, rows, viewer)


def _identify(
    connection: Connection, rows: Iterable[Row[Any]], viewer: int
) -> Sequence[tuple[DomainName, Payer]]:
    payers = [
        (
            DomainName(row.domain),
            Payer(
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
    return identify(connection, payers, viewer)
