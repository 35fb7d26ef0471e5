"""Attribute a volume change, such as a launch of ads, to the domain's owner or to a third party.

Users can give a verdict on whose an advertiser account is. But companies use several accounts,
often small ones, and nobody reviews those of a rival. So an account without a verdict is compared
with the domain's main account.
"""

from collections.abc import Mapping, Sequence

from ppcfetch.ad_volume.volume_changes import Contribution
from ppcfetch.verdicts.names import Likeness
from ppcfetch.verdicts.rule import LARGE_FRACTION, AccountRecord, Verdict


def is_owners_account(
    record: AccountRecord,
    main: AccountRecord,
    *,
    has_main_name: bool,
    usual_share: float,
    is_recent: bool,
) -> bool:
    """Return whether an account other than the `main` one seems to advertise for the owner.

    `usual_share` is its fraction of the domain's ads outside the volume change. Anybody can choose
    a name, so the name is ignored if the account is a newcomer and the volume change `is_recent`.
    """
    if is_recent and record.follows_established and not record.is_established:
        return False
    if has_main_name or record.likeness >= Likeness.BEGINS:
        return True
    # If the main account is named like the domain, a different name suggests a third party.
    return main.likeness < Likeness.BEGINS and (
        usual_share >= LARGE_FRACTION or bool(record.likeness)
    )


def main_third_party(
    shares: Sequence[Contribution], verdicts: Mapping[str, Verdict | None]
) -> str | None:
    """Return the largest third party's ID if third parties have most of the ads, else None."""

    def is_owners(account: Contribution) -> bool:
        verdict = verdicts.get(account.advertiser_id)
        return verdict is not Verdict.OTHER if verdict else account.is_owners

    third_parties = [account for account in shares if not is_owners(account)]
    if 2 * sum(account.ads for account in third_parties) <= sum(account.ads for account in shares):
        return None
    return max(third_parties, key=lambda account: account.ads).advertiser_id
