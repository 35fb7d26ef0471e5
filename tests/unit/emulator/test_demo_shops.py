"""The demo's shops look alive on every date, and none ends in a fall that nobody has planned."""

from collections import Counter
from datetime import date, timedelta
from functools import cache
from itertools import accumulate, groupby

import pytest

from fixtures.emulator.archive import Archive
from fixtures.emulator.companies import COMPANIES
from fixtures.emulator.days import day_of
from fixtures.emulator.market.demo import SHOPS
from fixtures.emulator.market.lines import ROUND_DAYS
from fixtures.emulator.market.script import LAST_DAY
from ppcfetch.ad_volume.counts import TODAY_INDEX, Series
from ppcfetch.ad_volume.rules import find_volume_changes
from ppcfetch.ad_volume.thresholds import BIG_SHARE, LAG_DAYS
from ppcfetch.archive.ad import AdFormat
from ppcfetch.news_kinds import Kind
from ppcfetch.wiring.demo_shops import DEMO_CLIENT, DEMO_RIVALS, EXAMPLE_DOMAINS
from tests.support.archives.emulated import SEED, TODAY

BY_DOMAIN = {shop.company.domain: shop for shop in SHOPS}
ROUND = [TODAY + timedelta(days) for days in range(ROUND_DAYS)]
MONTH = 30


def year_of(spans, lag=0):
    """Return the ads on each day of a year, from their first and last days before its end."""
    steps = [0] * (TODAY_INDEX + 2)
    for first, last in spans:
        if last - lag <= TODAY_INDEX:
            steps[max(TODAY_INDEX - first, 0)] += 1
            steps[min(TODAY_INDEX - last + lag, TODAY_INDEX) + 1] -= 1
    return list(accumulate(steps))[:-1]


@cache
def spans_on(domain, today):
    [listed] = BY_DOMAIN[domain].whole_listing(today).days
    return [(LAST_DAY + 1 - ad.first_day, LAST_DAY + 1 - ad.last_day) for ad in listed]


def acts_on(domain, today):
    """Return the kind and date of what the product's rules find in a first check."""
    spans = spans_on(domain, today)
    began, levels = Counter(TODAY_INDEX - first for first, _ in spans), year_of(spans)
    series = Series([began[day] for day in range(TODAY_INDEX + 1)], *[levels] * 4)
    found = find_volume_changes({AdFormat.TEXT: series})
    return {(one.kind, today - timedelta(TODAY_INDEX - one.day)) for one in found}


@cache
def acts_of(domain):
    checks = (TODAY + timedelta(days) for days in (0, 200, 400, 600))
    return {act for today in checks for act in acts_on(domain, today)}


def ads_of(archive, domain):
    return {ad.creative: ad for ad in archive.all_ads(domain)}


def test_the_list_of_the_demo_has_the_emulators_shops():
    assert list(BY_DOMAIN) == [DEMO_CLIENT, *DEMO_RIVALS]


@pytest.mark.soak
@pytest.mark.parametrize("domain", BY_DOMAIN)
def test_on_every_date_a_big_fall_is_a_cutback_or_a_stop(domain):
    falls = [day for kind, day in acts_of(domain) if kind in {Kind.ADS_CUT_BACK, Kind.ADS_STOPPED}]
    assert bool(falls) == (domain in {"cobblecrow.example", "stout-welt.example"})

    for today in ROUND:
        *earlier, now = year_of(spans_on(domain, today), LAG_DAYS)[-MONTH - 1 :]
        if not any(0 < (today - day).days <= MONTH + 2 * LAG_DAYS for day in falls):
            assert now >= (1 - BIG_SHARE) * max(earlier[0], *earlier[-7:]), today


@pytest.mark.parametrize("domain", BY_DOMAIN)
def test_each_round_is_like_the_first(domain):
    first = year_of(spans_on(domain, TODAY))

    for rounds in (1, 2, 50):
        assert year_of(spans_on(domain, TODAY + timedelta(rounds * ROUND_DAYS))) == first


def test_every_year_has_launches_a_cutback_a_stop_and_a_return():
    acts = {act for domain in BY_DOMAIN for act in acts_of(domain)}

    for today in ROUND:
        kinds = Counter(kind for kind, day in acts if 0 < (today - day).days < TODAY_INDEX - MONTH)
        assert kinds[Kind.ADS_LAUNCHED] >= 4, today
        assert all(kinds[one] for one in (Kind.ADS_CUT_BACK, Kind.ADS_STOPPED, Kind.ADS_RESUMED))


@pytest.mark.parametrize("domain", BY_DOMAIN)
def test_a_curve_is_uneven_and_has_every_format(domain):
    counts = year_of(spans_on(domain, TODAY), LAG_DAYS)
    ads = ads_of(Archive(SEED, TODAY, is_demo=True), domain).values()

    assert len(list(groupby(counts))) > 60
    assert max(counts) > 1.5 * min(counts)
    assert len({ad.format for ad in ads}) == 3
    assert len({ad.advertiser for ad in ads}) == 1 + len(BY_DOMAIN[domain].payers)


@pytest.mark.proof
@pytest.mark.ci_cases("tarnside.example")
@pytest.mark.parametrize("domain", BY_DOMAIN)
def test_an_ad_keeps_its_id_words_and_first_day_as_the_days_pass(domain):
    archive, known = Archive(SEED, TODAY, is_demo=True), {}

    for today in ROUND[::72]:
        archive.move_to(today)
        ads = ads_of(archive, domain)

        assert len(ads) == archive.count(domain)
        for creative, ad in ads.items():
            facts = (ad.advertiser, ad.wording, ad.first_us)
            assert known.setdefault(creative, facts) == facts
        recent = today - timedelta(TODAY_INDEX)
        assert all(one in ads for one, facts in known.items() if day_of(facts[2]) >= recent)


@pytest.mark.soak
def test_no_computed_company_ends_in_a_fall():
    archive = Archive(SEED, TODAY, is_demo=True)

    for domain in {*EXAMPLE_DOMAINS, *(one.domain for one in COMPANIES)} - BY_DOMAIN.keys():
        dated = (ad for ad in archive.all_ads(domain) if ad.first_us and ad.last_us)
        spans = [[(TODAY - day_of(us)).days for us in (ad.first_us, ad.last_us)] for ad in dated]
        counts = year_of(spans, LAG_DAYS)

        assert counts[-1] >= 0.95 * max(counts[-MONTH:]), domain


@pytest.mark.proof
def test_the_demo_lists_every_ad_of_the_plain_emulator_with_its_words():
    archives = [Archive(SEED, date(2026, 12, 30), is_demo=is_demo) for is_demo in (False, True)]

    for domain in (*DEMO_RIVALS, "halfmoon-boots.example", "plum-socks.example"):
        plain, demo = (
            {(ad.advertiser, ad.creative, ad.wording, ad.sketch) for ad in one.all_ads(domain)}
            for one in archives
        )

        assert set() < plain <= demo
