"""A Chromium, and what it opens: the site with workers and emulator, or the site alone."""

import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Page, ViewportSize, expect, sync_playwright
from werkzeug.serving import WSGIRequestHandler, make_server

from tests.e2e.deployment import Deployment
from tests.e2e.fork_server import ForkServer
from tests.support.servers.embedded import require
from tests.support.site import Site, open_test_site
from tests.support.waiting import PATIENCE

_HEADLESS_SHELL = Path("/usr/bin/chromium-headless-shell")
CHROMIUM = _HEADLESS_SHELL if _HEADLESS_SHELL.is_file() else Path("/usr/bin/chromium")
"""The shell is the same engine without the browser's windows, and takes half the CPU time."""
FLAGS = (
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    # Each window would start further processes for an address bar that nobody sees.
    (
        "--disable-features=InitialWebUI,PreloadTopChromeWebUI,WebUIOmniboxPopup,WebUIOmniboxAimPopup,"
        "WebUIOmniboxFullPopup,WebUIReloadButton,SpareRendererForSitePerProcess,"
        # This list replaces Playwright's own.
        "AutofillServerCommunication,HttpsUpgrades,MediaRouter,OptimizationHints,PaintHolding,"
        "RenderDocument,Translate"
    ),
)

expect.set_options(timeout=PATIENCE * 1000)

type Window = Callable[..., Page]


class SilentHandler(WSGIRequestHandler):
    """Answers requests without writing a line for each."""

    def log(self, type: str, message: str, *args: object) -> None:  # noqa: A002 - its name there
        """Write nothing."""


@pytest.fixture(scope="session")
def browser() -> Iterator[Browser]:
    """The browser of this test process. Each test opens its own window."""
    require("Debian's chromium or chromium-headless-shell", found=CHROMIUM.is_file())
    with sync_playwright() as playwright:
        started = playwright.chromium.launch(executable_path=CHROMIUM, args=list(FLAGS))
        yield started
        started.close()


@pytest.fixture
def deployment(
    database_url: str, redis_url: str, tmp_path: Path, fork_server: ForkServer
) -> Iterator[Deployment]:
    """Servers, emulator and site; a test starts the workers."""
    made = Deployment(tmp_path, database_url, redis_url, fork_server=fork_server)
    try:
        made.start_archive()
        made.start_site()
        yield made
    finally:
        made.stop()


@pytest.fixture
def window(browser: Browser) -> Iterator[Window]:
    """Open a window with these options; each has its own cookies."""
    with ExitStack() as stack:

        def open_window(width: int = 1200, **options: Any) -> Page:
            size: ViewportSize = {"width": width, "height": 900}
            context = browser.new_context(viewport=size, **options)
            stack.callback(context.close)
            context.set_default_timeout(PATIENCE * 1000)
            return context.new_page()

        yield open_window


@pytest.fixture
def site(database_url: str, redis_url: str) -> Iterator[Site]:
    """A site without workers, whose data the test stores itself."""
    with open_test_site(database_url, redis_url) as made:
        shown = made.variant(invented=True)  # with the notice, which takes room
        shown.clear()
        yield shown


@pytest.fixture
def address(site: Site) -> Iterator[str]:
    """Where that site can be opened."""
    server = make_server("localhost", 0, site.app, threaded=True, request_handler=SilentHandler)
    threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
    yield f"http://localhost:{server.server_port}"
    server.shutdown()
    server.server_close()
