"""An emulated archive with shops whose running ads are shown every day, as a retailer's are."""

from dataclasses import dataclass
from datetime import date

from fixtures.emulator.archive import Archive
from fixtures.emulator.days import midnight_us
from fixtures.emulator.portfolio import DAY_US, EVERYTHING, Portfolio

LONG_AGO = date(2026, 3, 1)
_OLD_ONES_ENDED = midnight_us(date(2026, 9, 1))


@dataclass(frozen=True)
class Account:
    """One advertiser of a shop. Accounts with the same number of ads are the same advertiser."""

    ads: int
    running: int
    since: date = LONG_AGO
    spacing_us: int = 10**6
    """The microseconds between the last showings of two neighbouring ads."""


class _Ads(Portfolio):
    def __init__(self, account, directory, base_us):
        self._account = account
        super().__init__(directory.company(f"solo-{account.ads}.example"), directory, base_us)
        self._of_today = 0

    def last_us(self, index):
        end = self.base_us if index < self._account.running else _OLD_ONES_ENDED
        return end - 1 - index * self._account.spacing_us

    def _first_us(self, index, last_us, wording):
        return min(midnight_us(self._account.since) - DAY_US // 2, last_us)


class ShopArchive(Archive):
    """`shops` has the accounts of some domains, and may change at any time."""

    def __init__(self, seed, today, shops):
        self._shops, self._accounts = shops, {}
        super().__init__(seed, today)

    def _show_first_markets(self):
        """Leave out the demo, which would take longer to build than a simulated step to play."""

    def _sources(self, domain, wanted=EVERYTHING):
        if domain not in self._shops:
            return super()._sources(domain, wanted)
        for account in self._shops[domain]:
            if account not in self._accounts:
                self._accounts[account] = _Ads(account, self.directory, self._base_us)
        return [(self._accounts[account], wanted) for account in self._shops[domain]]
