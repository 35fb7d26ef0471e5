"""Who pays for ads to domains and is not known to be their owner or a partner."""

from collections.abc import Mapping, Sequence

from sqlalchemy import Connection, text

from ppcfetch.catalogue.figures import Figures
from ppcfetch.catalogue.payers import Payer, has_name_of
from ppcfetch.domain_name import DomainName
from ppcfetch.following.rows import domains_of_list
from ppcfetch.following.summary import ACTIVE_ADS, IS_ACTIVE, NEWEST_FIRST
from ppcfetch.following.verdicts import Verdict, seen_verdicts

_ASKED = "domain = ANY(CAST(:domains AS text[]))"
_STRANGERS = text(f"""
SELECT held.*, advertisers.name, verdict, {ACTIVE_ADS} AS active
FROM domains
JOIN domain_advertisers held USING (domain)
LEFT JOIN advertisers USING (advertiser_id)
LEFT JOIN (SELECT * FROM ({seen_verdicts(_ASKED)}) seen WHERE is_trusted) said
    USING (domain, advertiser_id)
WHERE {_ASKED} AND checked_at IS NOT NULL AND {IS_ACTIVE} AND coalesce(verdict = 'other', true)
ORDER BY {NEWEST_FIRST}, domain
""")


def read_strangers(
    connection: Connection, domains: Sequence[DomainName], viewer: int
) -> Sequence[tuple[DomainName, Payer]]:
    """Return active advertisers that are somebody else's or not reviewed, the newest first."""
    names: Mapping[str, DomainName] = {
        domain.name: domain for domain in domains if not domain.advertiser_id
    }
    return [
        (
            names[row.domain],
            Payer(
                row.advertiser_id,
                row.name,
                row.ads,
                Figures(held=row.ads, active=row.active),
                row.first_shown,
                row.last_shown,
                verdict=row.verdict and Verdict.OTHER,
            ),
        )
        for row in connection.execute(_STRANGERS, {"domains": list(names), "viewer": viewer})
        if row.verdict or not has_name_of(row.name, names[row.domain])
    ]


def read_unreviewed(
    connection: Connection, list_id: int, viewer: int, part: str = ""
) -> Sequence[tuple[DomainName, Payer]]:
    """Return a list's advertisers that are not reviewed.

    `part` is one of its domains, or part of the name of a domain or an advertiser.
    """
    domains, wanted = domains_of_list(connection, list_id), part.casefold()
    named = [domain for domain in domains if domain.name == wanted]
    return [
        (domain, payer)
        for domain, payer in read_strangers(connection, named or domains, viewer)
        if payer.verdict is None
        and (named or wanted in f"{domain.unicode} {payer.name or ''}".casefold())
    ]
