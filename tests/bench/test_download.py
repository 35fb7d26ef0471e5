"""The memory of the running site while a stranger downloads two million ads."""

from time import perf_counter

import httpx
import psutil

from tests.bench import huge
from tests.e2e.deployment import Deployment


def test_the_peak_over_two_million_ads_against_three_hundred(address, redis_url, tmp_path):
    deployment = Deployment(tmp_path, address, redis_url)
    try:
        deployment.start_archive()
        [site] = psutil.Process(deployment.start_site().popen.pid).children()
        for ending, header in (("csv", 1), ("jsonl", 0)):
            peaks = []
            for domain, ads in ((huge.SMALL, huge.FEW), (huge.HUGE, huge.ADS)):
                began, lines, size, peak = perf_counter(), 0, 0, 0
                link = f"{deployment.site}/domains/{domain}/ads.{ending}"
                with httpx.stream("GET", link, timeout=300) as response:
                    for part in response.iter_bytes(2**20):
                        lines, size = lines + part.count(b"\n"), size + len(part)
                        peak = max(peak, site.memory_info().rss)
                assert lines == ads + header
                peaks.append(peak / 2**20)
            print(
                f"\ndownload, {ending}: {peaks[1] / peaks[0]:.2f} times the memory"
                f" ({peaks[1]:.0f} against {peaks[0]:.0f} MiB)"
                f" for {size / 2**20:,.0f} MiB in {perf_counter() - began:.0f} s"
            )
            assert peaks[1] / peaks[0] < 1.25
    finally:
        deployment.stop()
