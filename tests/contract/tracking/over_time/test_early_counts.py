"""A partly read domain has a count of its running ads, and says why it has no chart."""

import pytest
from lxml import html

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.early_count import EarlyCount
from ppcfetch.fetching.refresh.postgres.early_counts import read_early_counts
from tests.contract.tracking.over_time.billed_rig import START
from tests.contract.tracking.over_time.shops import Account
from tests.contract.tracking.over_time.test_watches import ASKS_AT_3, SHOP

pytestmark = pytest.mark.proof

PAGE = f"/domains/{SHOP}"


@pytest.fixture
def site(start):
    site = start("serpapi", ASKS_AT_3, per_month=250, per_hour=3000)
    site.shops[SHOP] = [Account(850, 230)]
    return site


def read(person, address, path="//main"):
    parts = html.fromstring(person.get(address).text).xpath(path)
    return " ".join(word for part in parts for word in part.text_content().split())


def count_of(site):
    domain = DomainName(SHOP)
    return site.site.services.catalogue.read(read_early_counts, [domain]).get(domain)


@pytest.mark.quick
def test_the_price_of_watching_is_nearly_that_after_the_complete_check(site):
    site.look_up(SHOP)
    assert count_of(site) == EarlyCount(230, START.date(), is_exact=True)
    assert "Watching costs about 86 searches" in read(site.ada, PAGE)

    site.press(SHOP)
    site.worker.work()

    assert count_of(site) is None
    assert "Watching costs about 87 searches" in read(site.ada, PAGE)
