"""The released ways to pair wordings and to build tables of offers."""

import pytest

from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.period import ReportPeriod
from ppcfetch.retired.offer_tables import read_offers_with, read_shops
from ppcfetch.retired.predecessors import predecessor
from tests.contract.tracking.events.events_rig import SHOES, Shop
from tests.unit.catalogue.test_wordings import DAY, NOW, stored


def wording(headline: str, started: int, ended: int, advertiser: str = "AR1") -> SameAds:
    """Return a wording that was shown from this until that many days ago."""
    first, last = NOW - started * DAY, NOW - ended * DAY
    one = stored(1, headline, advertiser_id=advertiser, first_shown=first, last_shown=last)
    return SameAds((one,))


NEW = wording("Jackets: 30% Off Until Christmas", 20, 1)
OLD = wording("Jackets: 25% Off Until Christmas", 80, 21)


@pytest.mark.parametrize(
    ("others", "replaced"),
    [
        ([OLD], OLD),
        ([NEW], None),
        ([wording("Jackets: 25% Off Until Christmas", 80, 2)], None),
        ([wording("Jackets: 25% Off Until Christmas", 200, 90)], None),
        ([wording("Jackets: 25% Off Until Christmas", 80, 21, "AR2")], None),
        ([wording("Rent a Tent for a Weekend", 80, 21)], None),
        ([wording("Tents: 25% Off Until Christmas", 80, 21), OLD], OLD),
    ],
    ids=["replaced", "itself", "still shown", "long ago", "not theirs", "different", "best"],
)
def test_a_wording_replaces_a_similar_one_that_ended_when_it_began(
    others: list[SameAds], replaced: SameAds | None
) -> None:
    assert predecessor(NEW, others) is replaced


def test_shops_are_still_built_from_offers(engine):
    shop = Shop(engine)
    shop.check(0, shop.ad(0, -90, 0), shop.ad(1, -90, 0), shop.ad(2, -90, -10))
    for number, said in enumerate(("Tents From $80", "Maps From $5", "Pegs From $2")):
        shop.says(said, number)
    shop.sweep()

    with engine.connect() as connection:
        asked = connection, [DomainName(SHOES)], ReportPeriod.until(shop.at(0).date())
        [found] = read_shops(*asked, read_offers_with(*asked, None, events=()))

    assert [(one.written, one.rank) for one in found.offers] == [("$5", 1), ("$80", 2)]
