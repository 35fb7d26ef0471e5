"""The memory of the running site while it sends evidence, each ad with a picture of its own."""

import re
from pathlib import Path
from time import perf_counter

import psutil

from tests.e2e.deployment import Deployment
from tests.e2e.visitor import Visitor
from tests.support.evidence import unpack
from tests.support.site import ADA, PASSWORD, open_test_site

_LOAD = """
WITH made AS MATERIALIZED (
    SELECT CAST(:id AS text) AS id, 'CR' || lpad(n::text, 20, '0') AS creative,
        now() - n * interval '1 minute' AS shown, md5(:id || n) AS words
    FROM generate_series(1, :ads) n
), named AS (
    INSERT INTO advertisers (advertiser_id, name) VALUES (:id, 'Reseller')
), counted AS (
    INSERT INTO domain_advertisers (domain, advertiser_id, ads) VALUES (:id, :id, :ads)
), listed AS (
    INSERT INTO ads (domain, advertiser_id, creative_id, format, first_shown, last_shown,
        preview_kind, first_fetch_id, last_fetch_id)
    SELECT id, id, creative, 2, shown, shown, 2, 1, 1 FROM made
), drawn AS (
    INSERT INTO pictures (hash, body, width, height)
    SELECT sha256(words::bytea), repeat(words, 640)::bytea, 300, 250 FROM made
)
INSERT INTO ad_content (domain, advertiser_id, creative_id, state, read_at, source, headline,
    description, display_url, picture)
SELECT id, id, creative, 'read', now(), 'script', words, repeat(words || ' ', 3), 'shop.example',
    sha256(words::bytea)
FROM made
"""
SIZES = (1_000, 10_000)


def test_the_peak_for_ten_thousand_ads_against_one_thousand(database_url, redis_url, tmp_path):
    with open_test_site(database_url, redis_url) as stored:
        stored.clear()
        for ads in SIZES:
            stored.run(_LOAD, id=f"AR{ads:020}", ads=ads)
    deployment, peaks = Deployment(tmp_path, database_url, redis_url), []
    try:
        deployment.start_archive()
        [site] = psutil.Process(deployment.start_site().popen.pid).children()
        visitor = Visitor(deployment.site)
        visitor.log_in(ADA.email, PASSWORD)
        for ads in SIZES:
            # Resets the kernel's peak, which hashing the password has raised.
            Path(f"/proc/{site.pid}/clear_refs").write_text("5")
            began, file = perf_counter(), tmp_path / f"{ads}.zip"
            file.write_bytes(visitor.client.get(f"/advertisers/AR{ads:020}/evidence.zip").content)
            took, status = perf_counter() - began, Path(f"/proc/{site.pid}/status").read_text()
            peaks.append(int(re.search(r"VmHWM:\s+(\d+)", status)[1]) / 1024)
            assert len(list(unpack(file, tmp_path / str(ads)).glob("pictures/*"))) == ads
        visitor.close()
    finally:
        deployment.stop()
    print(
        f"\nevidence: {peaks[1] / peaks[0]:.2f} times the memory ({peaks[1]:.0f} against"
        f" {peaks[0]:.0f} MiB) for {file.stat().st_size / 2**20:,.0f} MiB in {took:.1f} s"
    )
    assert peaks[1] / peaks[0] < 1.25
