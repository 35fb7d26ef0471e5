"""The accounts that the form of an alert offers as allowed to use the brand."""

from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Connection, text

from ppcfetch.catalogue.titles import read_twins
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.verdicts import accounts as whose
from ppcfetch.verdicts.names import Likeness
from ppcfetch.verdicts.rule import Verdict, suggest
from ppcfetch.verdicts.store import own_verdicts
from ppcfetch.words import plain

MAX_OFFERED = 30
"""The largest advertisers of the domain. Those with a verdict are offered as well."""

_ACCOUNTS = text(f"""
SELECT advertiser_id, name, max(ads) AS ads FROM (
    (
        SELECT advertiser_id, ads FROM domain_advertisers WHERE domain = :domain
        ORDER BY ads DESC, advertiser_id LIMIT {MAX_OFFERED}
    ) UNION ALL SELECT unnest(CAST(:allowed AS text[])), 0
) offered LEFT JOIN advertisers USING (advertiser_id)
GROUP BY advertiser_id, name ORDER BY ads DESC, advertiser_id
""")


@dataclass(frozen=True, slots=True)
class Account:
    """An advertiser of the brand's domain, or one that a person has allowed."""

    advertiser_id: str
    name: str
    ads: int
    verdict: Verdict | None
    """The person's own."""
    has_name: bool
    """Whether it is named like the domain, which an impostor can be too."""
    seen_as: Verdict | None = None
    """Whose account it is for the person, also without a verdict of their own."""
    if_allowed: Verdict = Verdict.PARTNER
    """The verdict that allowing it stands for."""

    @property
    def is_allowed(self) -> bool:
        """Whether the person has said that it may use the brand."""
        return self.verdict in {Verdict.OWN, Verdict.PARTNER}


def read_accounts(connection: Connection, domain: DomainName, user_id: int) -> Sequence[Account]:
    """Return the accounts, those with the most ads first."""
    said = {key: one[0] for key, one in own_verdicts(connection, domain, user_id).items()}
    allowed = [key for key, verdict in said.items() if verdict is not Verdict.OTHER]
    rows = connection.execute(_ACCOUNTS, {"domain": domain.name, "allowed": allowed}).all()
    ids = [row.advertiser_id for row in rows]
    seen = whose.read_accounts(connection, [(domain.name, key) for key in ids], user_id)
    twins = read_twins(connection, ids)
    offered = []
    for key, name, ads in rows:
        account = seen[domain.name, key]
        has_name = account.record.likeness is Likeness.SAME
        likely = account.verdict or suggest(account.record, 0)
        is_own = likely is Verdict.OWN or (likely is Verdict.OTHER and has_name)
        offered.append(
            Account(
                advertiser_id=key,
                name=twins.get(key) or plain(name) or key,
                ads=ads,
                verdict=said.get(key),
                has_name=has_name,
                seen_as=account.verdict,
                if_allowed=Verdict.OWN if is_own else Verdict.PARTNER,
            )
        )
    return offered
