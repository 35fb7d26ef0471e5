"""Whether an act is the owner's, or mostly a stranger's or a reseller's.

Companies use several accounts, often small ones, and nobody reviews those of a rival. So an account
without a verdict is compared with the domain's main account.
"""

from collections.abc import Mapping, Sequence

from ppcfetch.activity.acts import Share
from ppcfetch.verdicts.names import Likeness
from ppcfetch.verdicts.rule import LARGE, Record, Verdict


def is_owners_account(
    record: Record, main: Record, *, has_main_name: bool, other_share: float, is_recent: bool
) -> bool:
    """Return whether an account beside the main one seems to advertise for the owner.

    `other_share` is its share of the domain's ads without those of the act. Anybody can choose a
    name, so a name does not count for an account that has only begun with a recent act.
    """
    if is_recent and record.follows_established and not record.is_established:
        return False
    if has_main_name or record.likeness >= Likeness.BEGINS:
        return True
    # Beside an account that is named like the domain, another name is somebody else's.
    return main.likeness < Likeness.BEGINS and (other_share >= LARGE or bool(record.likeness))


def is_owners_act(shares: Sequence[Share], verdicts: Mapping[str, Verdict | None]) -> bool:
    """Return whether half or more of an act's ads are the owner's. Verdicts go before evidence."""
    return other_payer(shares, verdicts) is None


def other_payer(shares: Sequence[Share], verdicts: Mapping[str, Verdict | None]) -> str | None:
    """Return the largest of the accounts that are not the owner's, if those have most of an act."""

    def is_owners(share: Share) -> bool:
        verdict = verdicts.get(share.advertiser_id)
        return verdict is not Verdict.OTHER if verdict else share.is_owners

    others = [one for one in shares if not is_owners(one)]
    if 2 * sum(one.ads for one in others) <= sum(one.ads for one in shares):
        return None
    return max(others, key=lambda one: one.ads).advertiser_id
