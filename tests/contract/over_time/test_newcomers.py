"""Whatever accounts call themselves: no newcomer passes as the owner, and each is told once."""

from datetime import timedelta
from itertools import count

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from ppcfetch.catalogue.figures import read_as_of
from ppcfetch.catalogue.payers import read_domain_advertisers
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.lists.summary import summarise
from ppcfetch.lists.third_parties import read_third_parties
from ppcfetch.verdicts import Verdict
from ppcfetch.watches.domain_status import read_now
from tests.contract.pages_rig import ad, fetched
from tests.support.told import read_told

pytestmark = pytest.mark.proof

DAY = timedelta(days=1)
SAME = ("{}", "{} Ltd", "The {} Company", "UAB {} Lietuva", "{} (UK) S.p.A.", "株式会社{}")
BEGINS = ("{} Refund Helpline LLC", "{} Diabetes Care, Inc.")
names = st.sampled_from((*SAME, *BEGINS, "Official {}", "Harbor Media"))
sizes = st.sampled_from((1, 2, 15))
numbers = count(1)


class Domain:
    """An invented domain, whose accounts are told apart by their IDs."""

    def __init__(self, engine, brand):
        self.engine, self.brand = engine, f"{brand}{next(numbers)}".title()
        self.name, self.ads = DomainName(f"{self.brand.lower()}.example"), []

    def pays(self, name, size, days, account=None):
        """Add ads that have run for some days; return their account."""
        account, now = account or f"AR{next(numbers):020}", self.read(read_now)
        who = {"advertiser_id": account, "advertiser_name": name.format(self.brand)}
        shown = {"first_shown": now - days * DAY, "last_shown": now}
        self.ads += [ad(next(numbers), **who, **shown) for _ in range(size)]
        return account

    def read(self, reader, *arguments, **more):
        with self.engine.connect() as connection:
            return reader(connection, *arguments, **more)

    def check(self):
        """Check it; return the accounts that are told as new."""
        since = self.read(read_now)
        fetched(self.engine, *self.ads, domain=self.name.name)
        lines = self.read(read_told, self.name, since).lines
        return [line.advertiser_id for line in lines if line.advertiser_id]

    def suggested(self):
        payers = self.read(
            read_domain_advertisers, self.name, self.read(read_as_of, self.name), count=99
        )
        return [one.suggested for one in payers if one.suggested]

    def own(self):
        """Return the own accounts, on which pages, lists and notifications must agree."""
        payers = self.read(
            read_domain_advertisers, self.name, self.read(read_as_of, self.name), count=99
        )
        own = {one.advertiser_id for one in payers if one.verdict is Verdict.OWN}
        others = {one.advertiser_id for _, one in self.read(read_third_parties, [self.name], 1)}
        assert others == {one.advertiser_id for one in payers if one.suggested}
        assert set(self.read(summarise, [self.name.name])[0].own_account_ids) == own
        return own


@pytest.mark.soak
@settings(max_examples=25, derandomize=True, deadline=None, suppress_health_check=list(HealthCheck))
@given(
    brand=st.sampled_from(("fir", "tandem", "copperkettle")),
    first=st.tuples(names, sizes, st.integers(45, 1500)),
    waves=st.lists(st.lists(st.tuples(names, sizes, st.integers(0, 5)), max_size=2), max_size=3),
    later=st.integers(0, 300),
)
@example(brand="fir", first=("{} Ltd", 1, 400), waves=[[("{} Ltd", 15, 2)], []], later=300)
def test_no_newcomer_is_the_own_account_and_each_is_told_once(
    product, *, brand, first, waves, later
):
    domain = Domain(product.postgres.engine, brand)
    established = domain.pays(*first)
    domain.check()
    came = []
    for wave in waves:
        product.wait(1)
        new = [domain.pays(*one) for one in wave]

        assert sorted(domain.check()) == new
        assert domain.own() <= {established}
        came += zip(wave, new, strict=True)

    product.wait(later)
    for (name, size, _days), account in [*came, (first, established)]:
        domain.pays(name, size, 0, account)
    assert domain.check() == []
    assert domain.own() <= {established}
    assert first[0] not in SAME or domain.own() == {established}


def test_a_longer_name_counts_only_for_the_main_payer_of_a_year(product):
    def is_own(size, days, *, flood=0):
        domain = Domain(product.postgres.engine, "tandem")
        domain.pays("Harbor Media", 3, 500)
        account = domain.pays(BEGINS[1], size, days)
        domain.pays(BEGINS[1], flood, 3, account)
        domain.check()
        return domain.own() == {account}

    assert is_own(4, 365)
    assert is_own(4, 365, flood=20)
    assert not is_own(3, 365)
    assert not is_own(20, 200)
    assert not is_own(1, 365, flood=20)


def test_a_payer_without_dates_is_taken_for_established(product):
    domain = Domain(product.postgres.engine, "tandem")
    domain.pays("{} Ltd", 1, 2)
    domain.ads.append(ad(next(numbers), first_shown=None, last_shown=domain.read(read_now)))
    domain.check()

    assert domain.own() == set()


@pytest.mark.parametrize("name", ["{} Global Ltd", "{} Refund Helpline", "Xq Media 88"])
def test_the_first_payer_after_a_check_without_ads_is_a_newcomer(product, name):
    domain = Domain(product.postgres.engine, "harbor")
    domain.check()
    product.wait(2)
    account = domain.pays(name, 1, 1)

    assert domain.check() == [account]
    assert (domain.own(), domain.suggested()) == (set(), [Verdict.OTHER])

    product.wait(60)
    domain.ads.clear()
    domain.pays(name, 1, 0, account)
    domain.check()

    assert (domain.own(), domain.suggested()) == (set(), [Verdict.OTHER])


def test_an_account_that_the_first_check_missed_is_not_suggested_as_the_owner(product):
    domain = Domain(product.postgres.engine, "harbor")
    domain.check()
    domain.pays("{} Global Ltd", 1, 2)
    domain.check()

    assert (domain.own(), domain.suggested()) == (set(), [Verdict.OTHER])


@pytest.mark.parametrize(
    ("name", "days", "is_own", "suggested"),
    [
        ("{} Ltd", 29, False, [Verdict.OWN]),
        ("{} Ltd", 30, True, []),
        ("{} Refund Helpline", 29, False, [Verdict.OTHER]),
        ("Xq Media 88", 29, False, [Verdict.OTHER]),
        ("Xq Media 88", 30, False, [Verdict.OWN]),
    ],
)
def test_the_only_payer_at_a_first_check_needs_thirty_days(
    product, *, name, days, is_own, suggested
):
    domain = Domain(product.postgres.engine, "harbor")
    domain.pays(name, 3, days)
    domain.check()

    assert (bool(domain.own()), domain.suggested()) == (is_own, suggested)
