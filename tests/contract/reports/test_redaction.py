"""What a report to oak.example about elm.example leaves out, to keep other domains hidden."""

from dataclasses import replace

import pytest

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_volume.volume_changes import VolumeChange
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news.event import Event
from ppcfetch.news_kinds import CopyChangeKind, Kind
from ppcfetch.reports.brand_use import BrandUse
from ppcfetch.reports.hidden_domains import HiddenDomains
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.redaction import (
    redact_brand_uses,
    redact_events,
    redact_saved_ads,
    redact_stored_page,
)
from ppcfetch.reports.report import ReportOptions
from ppcfetch.reports.saved_ads import SavedAd
from tests.support.builders import NOON
from tests.support.rows import insert, insert_verdict

OAK, ELM, ASH, FIR = (DomainName(f"{name}.example") for name in ("oak", "elm", "ash", "fir-hill"))
OAK_DE = DomainName("oak.de")
OPTIONS = ReportOptions(1, 1, OAK, ReportPeriod.until(NOON.date()), rivals=[ELM], sender="Ash Ltd")
ADVERTISERS = {
    "Ash Ltd": {ASH: None, ELM: None, OAK: "other"},
    "Agency": {ASH: None, ELM: "partner"},
    "Coupons": {ASH: "other", ELM: "other"},
    "Elm Ltd": {ELM: "own"},
    "Oak GmbH": {OAK_DE: None, OAK: None},
}
"""The domains to which each advertiser has ads, with the verdict there. Its name is its ID."""


@pytest.fixture(scope="module")
def connection(postgres_rig):
    """Store a list of Oak, Elm, Ash and oak.de, from which Fir Hill was removed."""
    rig = postgres_rig
    rig.run("INSERT INTO lists (id, user_id, name) VALUES (1, :user, 'L')", user=rig.person(1))
    for domain in (OAK, ELM, ASH, OAK_DE):
        insert(rig, "list_domains", list_id=1, domain=domain.name, added_at=None)
    insert(rig, "removed_list_domains", list_id=1, domain=FIR.name)
    for name, verdicts in ADVERTISERS.items():
        insert(rig, "advertisers", advertiser_id=name, name=name)
        for domain, verdict in verdicts.items():
            insert(rig, "domain_advertisers", domain=domain.name, advertiser_id=name)
            if verdict:
                insert_verdict(rig, domain.name, name, verdict)
    with rig.engine.connect() as opened:
        yield opened


@pytest.fixture
def hidden(connection):
    return HiddenDomains(connection, OPTIONS)


@pytest.mark.parametrize(
    ("rivals", "link_created_at", "expected"),
    [
        pytest.param([ELM], None, {ASH, FIR, OAK_DE}, id="unticked or removed"),
        pytest.param([ELM, ASH], None, {FIR, OAK_DE}, id="a ticked rival is shown"),
        pytest.param([ELM], NOON, set(), id="a link stays as it was sent"),
        pytest.param([ELM, FIR], NOON, {FIR}, id="until one of its rivals is removed"),
        pytest.param(None, NOON, set(), id="the oldest links record no rivals"),
    ],
)
def test_which_domains_are_hidden(connection, rivals, link_created_at, expected):
    options = replace(OPTIONS, rivals=rivals, sent_at=link_created_at)

    assert set(map(DomainName, HiddenDomains(connection, options).domains)) == expected


def test_an_advertiser_reveals_a_domain_unless_it_is_somebody_else_there(hidden):
    assert set(hidden.revealing_advertisers(ADVERTISERS)) == {"Ash Ltd", "Agency", "Oak GmbH"}


@pytest.mark.parametrize(
    ("advertiser", "reveals"),
    [("Ash Ltd", True), ("Agency", False), ("Coupons", False), ("Elm Ltd", False)],
)
def test_a_saved_ad_reveals_nothing_if_its_advertiser_works_for_both(hidden, advertiser, reveals):
    saved = SavedAd(7, ELM, advertiser, "CR1", "", NOON, None)

    assert redact_saved_ads(hidden, [saved]) == ([] if reveals else [saved])


@pytest.mark.parametrize(
    ("target", "name", "quote", "stays"),
    [
        ("Coupons", "Coupons", "Oak vouchers", True),
        ("Agency", "Agency", "Oak boots", False),
        ("Coupons", "Coupons", "Oak or ASH?", False),
        ("Coupons", "Fir Hill Deals", "", False),
        ("Coupons", "Coupons", "Cash for Oak", True),
    ],
)
def test_a_use_of_the_brand(hidden, *, target, name, quote, stays):
    use = BrandUse(target, name, is_other=True, quote=quote)

    assert redact_brand_uses(hidden, [use]) == ([use] if stays else [])


def test_a_sent_link_keeps_a_use_that_only_mentions_a_removed_rival(connection):
    hidden = HiddenDomains(connection, replace(OPTIONS, rivals=[ELM, FIR], sent_at=NOON))
    use = BrandUse("Coupons", "Coupons", is_other=True, quote="Oak tables, made on Fir Hill")
    use_by_rival = BrandUse(FIR.name, FIR.name, is_other=True, quote="")

    assert redact_brand_uses(hidden, [use, use_by_rival]) == [use]


VOLUME = {"volume_change": VolumeChange(1, 9)}
PRICE_CUT = {"copy_change": CopyChange(CopyChangeKind.PRICE_CUT, 1, 1)}


@pytest.mark.parametrize(
    ("advertiser", "kind", "details", "advertiser_and_payer"),
    [
        ("Coupons", Kind.ADS_LAUNCHED, VOLUME | {"is_by_owner": False}, ("Coupons", "Coupons")),
        ("Ash Ltd", Kind.ADS_LAUNCHED, VOLUME | {"is_by_owner": False}, None),
        ("Ash Ltd", Kind.ADS_STOPPED, VOLUME | {"is_by_owner": False}, (None, "")),
        ("Agency", Kind.ADS_LAUNCHED, VOLUME, ("Agency", "")),
        ("Agency", Kind.WORDING_CHANGED, PRICE_CUT, ("Agency", "")),
        ("Ash Ltd", Kind.WORDING_CHANGED, PRICE_CUT | {"is_by_owner": False}, None),
        ("Agency", Kind.ADVERTISER_ACTIVE, {}, None),
    ],
)
def test_news(hidden, *, advertiser, kind, details, advertiser_and_payer):
    event = Event(kind, ELM, NOON.date(), NOON, advertiser_id=advertiser, payer=advertiser)

    kept = redact_events(hidden, [replace(event, **details)])

    assert next(((news.advertiser_id, news.payer) for news in kept), None) == advertiser_and_payer


@pytest.mark.quick_cases("a revealing name")
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param("paid for by Ash Ltd.", "paid for by […].", id="a revealing name"),
        pytest.param("Cash Ltd, Ash Ltds", "Cash Ltd, Ash Ltds", id="only as whole words"),
        pytest.param("by Coupons", "by Coupons", id="another advertiser"),
        pytest.param("by Oak GmbH", "by Oak GmbH", id="the name of a shown domain"),
        pytest.param("Ash Ltd", "Ash Ltd", id="the author's own text"),
    ],
)
def test_the_text_of_a_stored_page(hidden, text, expected):
    assert redact_stored_page(hidden, [text]) == [expected]
