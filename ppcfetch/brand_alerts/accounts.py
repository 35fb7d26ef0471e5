"""The advertiser accounts that a user can tick as allowed to use a brand, in a brand alert's form.

Ticking an account stores a verdict: whether the advertiser is the domain's own account, a partner
or somebody else (see `ppcfetch.verdicts`). The first two are allowed, so the alert ignores them.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.catalogue.titles import read_disambiguated_names
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts import accounts as advertiser_accounts
from ppcfetch.verdicts.names import Likeness
from ppcfetch.verdicts.rule import AdvertiserAccount, Verdict, suggest_verdict
from ppcfetch.verdicts.store import read_own_verdicts

MAX_OFFERED_ACCOUNTS = 30
"""The form offers this many of the domain's largest advertisers, plus all that are allowed."""


@dataclass(frozen=True, slots=True)
class BrandAccount:
    """An advertiser of the brand's domain, or one that the user has allowed to use the brand."""

    advertiser_id: str
    name: str
    ads: int
    verdict: Verdict | None
    """The verdict that the user has given, if any."""
    effective_verdict: Verdict | None = None
    """The effective verdict for the user, which may also be an operator's or inferred."""
    verdict_if_allowed: Verdict = Verdict.PARTNER

    @property
    def is_allowed(self) -> bool:
        """Whether the user's verdict allows the advertiser to use the brand."""
        return self.verdict in {Verdict.OWN, Verdict.PARTNER}


def read_brand_accounts(
    connection: Connection, domain: DomainName, user_id: int
) -> Sequence[BrandAccount]:
    """Return the accounts to offer for a brand's domain, those with the most ads first."""
    dated_verdicts = read_own_verdicts(connection, domain, user_id)
    user_verdicts = {account_id: verdict for account_id, (verdict, _time) in dated_verdicts.items()}
    allowed_ids = [
        account_id for account_id, verdict in user_verdicts.items() if verdict is not Verdict.OTHER
    ]
    offered_accounts_query = t"""
        SELECT advertiser_id, name, max(ads) AS ads
        FROM (
            (
                SELECT advertiser_id, ads FROM domain_advertisers
                WHERE domain = {domain.name}
                ORDER BY ads DESC, advertiser_id
                LIMIT {MAX_OFFERED_ACCOUNTS:literal}
            )
            UNION ALL
            SELECT unnest(CAST({allowed_ids} AS text[])), 0
        ) offered
        LEFT JOIN advertisers USING (advertiser_id)
        GROUP BY advertiser_id, name
        ORDER BY ads DESC, advertiser_id
    """
    rows = run_sql(connection, offered_accounts_query).all()
    ids = [row.advertiser_id for row in rows]
    accounts = advertiser_accounts.read_accounts(
        connection, [(domain.name, account_id) for account_id in ids], user_id
    )
    unique_names = read_disambiguated_names(connection, ids)
    offered = []
    for account_id, name, ads in rows:
        account = accounts[domain.name, account_id]
        offered.append(
            BrandAccount(
                advertiser_id=account_id,
                name=unique_names.get(account_id) or sanitise_text(name) or account_id,
                ads=ads,
                verdict=user_verdicts.get(account_id),
                effective_verdict=account.verdict,
                verdict_if_allowed=_verdict_if_allowed(account),
            )
        )
    return offered


def _verdict_if_allowed(account: AdvertiserAccount) -> Verdict:
    """Return whether an account that the user ticks is stored as the brand's own or a partner."""
    likely_verdict = account.verdict or suggest_verdict(account.record, other_domains=0)
    if likely_verdict is Verdict.OWN:
        return Verdict.OWN
    # An account that is named like the domain is either an impostor or the brand itself. By ticking
    # it, the user rules out an impostor.
    if likely_verdict is Verdict.OTHER and account.record.likeness is Likeness.SAME:
        return Verdict.OWN
    return Verdict.PARTNER
