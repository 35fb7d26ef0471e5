"""The pictures in the README and the walk-throughs, taken on a new site with default settings.

`make screenshots` writes them again after the pages have changed.
"""

import io
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import psycopg
from PIL import Image
from playwright.sync_api import Locator, Page, sync_playwright

from ppcfetch.cli.up import DEMO_DOMAIN, DEMO_LOGIN
from ppcfetch.infrastructure.local_servers import running
from ppcfetch.wiring.local_stack import free_port
from tests.browser import walk_throughs as steps
from tests.browser.conftest import CHROMIUM, FLAGS
from tests.support.servers.embedded import libpq, short_folder
from tests.support.source import ROOT
from tests.support.waiting import PATIENCE, wait_until

READING_SECONDS = 900
QUALITY = 70
WIDTH, MARGIN = 1200, 20
_IDLE = f"""
SELECT NOT EXISTS (
    {steps.BUSY} UNION ALL SELECT FROM ad_content WHERE to_transcribe AND picture IS NOT NULL
    UNION ALL SELECT FROM ad_versions WHERE pending IS NOT NULL
)
"""  # noqa: S608 - our own statement


@contextmanager
def running_site(**settings: str) -> Iterator[tuple[str, Path]]:
    """Start everything as `make run` does, and yield the site's address and its data folder."""
    port = free_port()
    own = {name: value for name, value in os.environ.items() if not name.startswith("PPCFETCH_")}
    with short_folder() as folder:
        command = [sys.executable, "-m", "ppcfetch", "up", "--port", str(port)]
        process = subprocess.Popen(
            command, cwd=folder, env=own | settings, stdout=subprocess.PIPE, text=True
        )
        try:
            assert process.stdout is not None
            if not any("ppcfetch is running at" in line for line in process.stdout):
                sys.exit("ppcfetch did not start; its messages are above.")
            yield f"http://127.0.0.1:{port}", Path(folder, "var")
        finally:
            process.terminate()
            process.communicate()


def settle(data: Path) -> None:
    """Wait until everything is checked and read, including the words in pictures."""
    addresses = running.find(data)
    assert addresses is not None
    with psycopg.connect(libpq(addresses.database), autocommit=True) as connection:
        wait_until(
            lambda: connection.execute(_IDLE.encode()).fetchone() == (True,),
            describe="all work is done",
            timeout=READING_SECONDS,
        )


def save(page: Page, name: str, top: Locator, height: int) -> None:
    """Write the page from the element `top` downwards into a small file."""
    if page.locator("#progress").count():  # a page that has filled in place is not yet sorted
        page.reload()
    page.wait_for_load_state("networkidle")
    start = top.evaluate("element => element.getBoundingClientRect().top + scrollY")
    clip = {"x": 0, "y": max(start - MARGIN, 0), "width": WIDTH, "height": height}
    with Image.open(io.BytesIO(page.screenshot(full_page=True, clip=clip))) as picture:
        picture.save(ROOT / "docs" / "pictures" / f"{name}.webp", quality=QUALITY, method=6)


def take_pictures(site: str, data: Path) -> None:
    """Open the demo, and follow the walk-throughs."""
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=list(FLAGS))
        page = browser.new_page(viewport={"width": WIDTH, "height": 900}, color_scheme="light")
        page.set_default_timeout(PATIENCE * 1000)
        reader = steps.Reader(page, partial(settle, data), save)
        reader.settle()
        _, password = (data / DEMO_LOGIN).read_text("utf-8").split()
        steps.browse(reader, site)
        steps.open_the_demo(reader, f"{site}/#demo={password}")
        assert reader.has_missed("Open the demo") == set()
        steps.watch_rivals(reader, steps.RIVALS, studied=DEMO_DOMAIN)
        steps.create_alert(reader)
        steps.review_findings(reader)
        steps.download_evidence(reader)
        steps.report_to_a_client(reader)
        browser.close()


if __name__ == "__main__":
    with running_site() as started:
        take_pictures(*started)
