"""Requests for a first check and a daily refresh of 200 domains, against the fewest possible.

The fewest are the pages that list the wanted ads, and each preview once. The extra searches reread
the top of a list for ads that moved, and tell "no ads" from a block. The refresh needs few
previews, because the emulator's new ads reuse known ones. The clock is virtual.

A preview that was missing or unreadable is still needed on the next day, so one retry counts among
the fewest. Lest that hide a broken reader, at most one preview in a hundred may stay unread.
"""

import re
from collections import Counter
from dataclasses import replace
from datetime import timedelta
from io import BytesIO
from math import ceil
from random import Random
from urllib.parse import parse_qs, urlsplit

import pytest
from PIL import Image

from fixtures.emulator.faults import Reply
from ppcfetch.archive.pace import RequestKind
from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest
from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.settings import Settings
from ppcfetch.wiring.pacing import build_pace_limits
from tests.contract.archive.paced_rig import PacedWorker
from tests.contract.database_rig import RealRig
from tests.support.archives.emulated import InProcess

DAY = timedelta(days=1)
SIZES = [*range(1, 100), *(round(105 * 1.055**step) for step in range(51))]
DOMAINS = [*(f"ads-{size}.example" for size in SIZES), *(f"none-{n}.example" for n in range(50))]
"""A quarter has no ads, half have one page, and the others up to 1,500 ads."""
UNREAD_PREVIEWS = """
SELECT preview_url FROM ad_content JOIN ads USING (domain, advertiser_id, creative_id)
WHERE state IN ('failed', 'gone')
"""


class Undrawn(InProcess):
    """Saves time with a dot for every picture, and scripts without library and styles."""

    def answer(self, request):
        if lane_of(request) is not RequestKind.PICTURES:
            reply = super().answer(request)
            call = reply.body[max(reply.body.rfind(b"previewservice.insertPreview"), 0) :]
            return replace(reply, body=re.sub(rb"\.r0\{margin[^\\]*+", b"", call))
        dot = BytesIO()
        Image.new("RGB", (8, 8), len(self.requests)).save(dot, "PNG")
        return Reply(200, dot.getvalue(), "image/png")


@pytest.mark.parametrize("previews", [24, 2000])
def test_requests_for_200_domains(database_url, redis_url, previews):
    postgres, seen, marks = RealRig(database_url), set(), {}
    worker = PacedWorker(postgres, redis_url)
    worker.stack.callback(postgres.close)
    with worker.stack:
        for name, day in (("first check", archive_today() - DAY), ("refresh", archive_today())):
            worker.emulator = Undrawn(day)
            # Searches keep their pace on the virtual clock, since control queries depend on it.
            depth = worker.start(previews=previews, previews_per_second=10_000).settings.depth
            for domain in Random(1).sample(DOMAINS, len(DOMAINS)):
                postgres.checks.request(
                    CheckRequest(
                        DomainName(domain),
                        CheckReason.IMPORT,
                        force=True,
                        limits=CheckLimits(depth=depth),
                    )
                )
            worker.finish()
            assert postgres.run("SELECT DISTINCT state FROM jobs") == [("done",)]
            pages = [fewest_pages(worker.emulator, one, marks, depth.overlap) for one in DOMAINS]
            report(f"{name}, {previews} previews", worker, pages, seen)
            unread = {address_of(url) for (url,) in postgres.run(UNREAD_PREVIEWS)}
            print(f"  {len(unread)} of {len(seen):,} previews are missing or unreadable")
            assert len(unread) <= len(seen) / 100
            seen -= unread
            worker.passes(DAY)


def fewest_pages(emulator, domain, marks, overlap):
    """Return the pages that list all ads, or those since the last check and one older ad."""
    portfolio = emulator.calls.archive.portfolio(domain)
    if portfolio is None:
        return 1
    times = [portfolio.last_us(index) for index in range(portfolio.company.ads)]
    until = marks.get(domain, 0) - overlap // timedelta(microseconds=1)
    marks[domain] = times[0]
    return ceil(min(sum(time >= until for time in times) + 1, len(times)) / 100)


def report(name, worker, pages, seen):
    requests = worker.emulator.requests
    sent, fewest, again = (
        Counter(map(lane_of, requests)),
        Counter({RequestKind.SEARCHES: sum(pages)}),
        [],
    )
    for request in requests:
        if not request.form:
            address = address_of(request.url)
            fewest[lane_of(request)] += address not in seen
            again += [request] * (address in seen)
            seen.add(address)
    rates = build_pace_limits(Settings(archive_url=worker.settings.archive_url)).rates
    print(f"\n{name}: {sent.total():,} requests, {sent.total() / fewest.total():.3f} of the fewest")
    for kind in RequestKind:
        hours = sent[kind] / rates[kind] / 3600
        print(f"  {kind}: {sent[kind]:,} against {fewest[kind]:,}, {hours:.2f} h by default")
    controls = sum(b"google.com" in (request.form or b"") for request in requests)
    print(f"  {controls} control queries, {sum(n > 1 for n in pages)} second looks at the top")
    twice = sum(worker.emulator.answer(request).status == 200 for request in again)
    print(f"  previews requested again: {twice} that were delivered, {len(again) - twice} missing")
    for request in again[:3]:
        print(f"    such as {request.url}", flush=True)
    assert sent.total() / fewest.total() < 1.3


def address_of(url):
    """Return what identifies a preview. Ads that share a script have URLs of their own."""
    [address] = parse_qs(urlsplit(url).query).get("creativeId", [url])
    return address


def lane_of(request):
    if request.form:
        return RequestKind.SEARCHES
    return RequestKind.SCRIPTS if "/content.js" in request.url else RequestKind.PICTURES
