"""What a provider bills for a first check and a daily refresh of 200 domains."""

from datetime import timedelta
from random import Random
from time import time

import pytest

from fixtures.emulator.behaviour import Behaviour
from fixtures.emulator.providers.billing import Plan
from ppcfetch.checks.billing.domain_size import read_sizes
from ppcfetch.checks.billing.price import price_check
from ppcfetch.checks.lifecycle.check import CheckDepth, CheckReason
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest, ReadAll
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from tests.bench.test_requests import DOMAINS, fewest_pages
from tests.contract.archive.paced_rig import PacedWorker
from tests.contract.database_rig import RealRig
from tests.support.archives.emulated import InProcess
from tests.support.archives.sources import settings_for

DAY = timedelta(days=1)
CHECKS = (("first check", DAY, 1.05), ("daily refresh", timedelta(0), 1.10))
"""How long ago each is, and the most that it may be billed, as a ratio to the fewest searches."""
DOMAINS_WITHOUT_ADS = sum(domain.startswith("none-") for domain in DOMAINS)
SMALLEST_HOURLY_LIMIT = 50
FULL = CheckDepth(full=True)
ACTIVE = """
SELECT subject, false AS needs_consent FROM jobs WHERE state = 'queued'
UNION ALL SELECT domain, true FROM stopped_checks
"""


@pytest.mark.parametrize(
    ("source", "per_hour", "moving"),
    [("serpapi", 3000, 0), ("serpapi", 3000, 2), ("searchapi", SMALLEST_HOURLY_LIMIT, 0)],
)
def test_searches_billed_for_200_domains(database_url, redis_url, source, *, per_hour, moving):
    """After each page, `moving` ads that are still to come move to the top.

    The emulator of another day would not know that they have moved, so then the refresh reads the
    same one.
    """
    postgres, marks = RealRig(database_url), {}
    worker = PacedWorker(postgres, redis_url)
    worker.stack.callback(postgres.close)
    began = time()
    print(f"\n{source}, {per_hour:,} searches an hour, {moving} ads moving after each page")
    with worker.stack:
        for name, ago, most in CHECKS:
            if ago or not moving:
                emulator = worker.emulator = InProcess(archive_today() - ago)
            billing = emulator.providers.billing
            billing.clock = lambda: began + worker.now
            billing.put(Plan(per_hour=per_hour))
            emulator.calls.behave("searches", Behaviour(churn_per_page=moving))
            settings = settings_for(source, "http://127.0.0.1:1")
            depth = worker.start(**settings, previews=0).read_account().settings.depth
            fewest = sum(fewest_pages(emulator, one, marks, depth.overlap) for one in DOMAINS)
            if ago:
                # A first check believes "no ads" only after a second search.
                fewest += DOMAINS_WITHOUT_ADS
            listed = ads_in(emulator)
            with worker.engine.connect() as connection:
                sizes = read_sizes(connection, DOMAINS)
            prices = {domain: price_check(size, depth) for domain, size in sizes.items()}

            for domain in Random(1).sample(DOMAINS, len(DOMAINS)):
                asked = CheckRequest(
                    DomainName(domain),
                    CheckReason.IMPORT,
                    force=True,
                    limits=CheckLimits(depth=depth),
                )
                postgres.checks.request(asked)
            read_all(worker)

            billed = billing.state()["billed"]
            missing = listed - set(map(tuple, postgres.run("SELECT domain, creative_id FROM ads")))
            ratio = f"{billed} searches against {fewest}, {billed / fewest:.3f} of the fewest"
            print(f"  {name}: {ratio}; {len(missing)} of {len(listed):,} ads missing", flush=True)
            # If 6 of 306 ads move, the listing ends on a full page, which counts as a gap.
            states = {state for (state,) in postgres.run("SELECT state FROM fetches")}
            assert states <= ({"done", "partial"} if moving else {"done"})
            assert billed <= fewest * most
            if not ago:
                assert misestimated(postgres, prices) == {}
            worker.passes(DAY)
        assert missing == set()
        with worker.engine.connect() as connection:
            sizes = read_sizes(connection, DOMAINS[::5])
        for domain in sizes:
            asked = CheckRequest(
                DomainName(domain), CheckReason.IMPORT, force=True, limits=CheckLimits(depth=FULL)
            )
            postgres.checks.request(asked)
        read_all(worker)
        prices = {domain: price_check(size, FULL) for domain, size in sizes.items()}
        assert misestimated(postgres, prices) == {}


def read_all(worker):
    """Work until all checks have ended, and agree to every price."""
    worker.work()
    while rows := worker.postgres.run(ACTIVE):
        for domain in (row.subject for row in rows if row.needs_consent):
            agreed = CheckRequest(DomainName(domain), CheckReason.COMMAND, read_all=ReadAll.YES)
            worker.postgres.checks.request(agreed)
        worker.passes(min(max(worker.work() or timedelta(0), timedelta(0)), DAY / 24))


def misestimated(postgres, prices):
    """Return the estimates and bills that differ by more than a fifth, and two searches."""
    bills = dict(postgres.run("SELECT subject, searches FROM jobs WHERE kind = 'walk' ORDER BY id"))
    pairs = {domain: (price.estimate, bills[domain]) for domain, price in prices.items()}
    estimated, billed = map(sum, zip(*pairs.values(), strict=True))
    print(f"  estimated {estimated} searches for {len(pairs)} known domains, sent {billed}")
    return {name: (a, b) for name, (a, b) in pairs.items() if abs(a - b) > max(b / 5, 2)}


def ads_in(emulator):
    archive = emulator.calls.archive
    return {(domain, ad.creative) for domain in DOMAINS for ad in archive.all_ads(domain)}
