"""Where a notification about findings leads."""

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.retired.messages import brand_notice
from ppcfetch.tracking.brands.findings import Review
from ppcfetch.tracking.brands.news import BrandNews
from tests.support.site import DOMAIN, NOW


def test_its_link_opens_what_is_still_to_review():
    marked, fresh = (
        BrandNews(DOMAIN, DomainName(f"{one}.example"), one, one, "Bluebird", NOW, 0, 0, None)
        for one in (Review.OTHER, Review.UNKNOWN)
    )

    assert brand_notice([marked, fresh]).links[0].path.endswith("?review=unknown")
    assert brand_notice([marked]).links[0].path.endswith("?review=other")
