"""The first day with a provider: one command, an empty folder, and the pace of a free plan."""

import pytest
from playwright.sync_api import expect

from fixtures.emulator.days import current_day
from ppcfetch.archive.sources import SOURCES
from ppcfetch.wiring.local_stack import free_port
from tests.e2e.test_up import up
from tests.support.archives.emulated import running_emulator
from tests.support.archives.sources import KEY, environment_for, set_plan
from tests.support.servers.embedded import short_folder
from tests.support.waiting import wait_until

pytestmark = pytest.mark.soak

DOMAIN, LARGE = "ads-130.example", "ads-450.example"
FREE_PLANS = {"serpapi": {"per_month": 250}, "searchapi": {"per_month": 100, "renews": False}}


@pytest.mark.parametrize("provider", FREE_PLANS)
def test_an_empty_folder_and_a_key_lead_to_a_page_with_ads_and_words(window, provider):
    port = free_port()
    with running_emulator(current_day()) as emulator, short_folder() as folder:
        set_plan(emulator, key=KEY, **FREE_PLANS[provider])
        # As deployment files do, it names another archive too. Nothing listens there.
        others = {"PPCFETCH_ARCHIVE_URL": "http://127.0.0.1:1", "PPCFETCH_TRANSCRIBE": "false"}
        others |= {"PPCFETCH_ASK_ABOVE_PAGES": "3", "PPCFETCH_SWEEP_SECONDS": "2"}
        with up(folder, port, environment_for(provider, emulator.url) | others) as started:
            started.wait_until_ready()
            email, password = (folder / "var/demo-login").read_text().split()
            page = window(base_url=f"http://127.0.0.1:{port}")
            page.goto("/login")
            page.get_by_label("E-mail address").fill(email)
            page.get_by_label("Password").fill(password)
            page.get_by_role("button", name="Sign in").click()
            expect(page.get_by_role("button", name="Sign out")).to_be_visible()

            page.goto(f"/domains/{DOMAIN}")
            expect(page.locator("#running")).to_contain_text("running ads")
            expect(page.locator("#shown")).to_contain_text("All ads (130)")
            expect(page.locator(".gallery img").first).not_to_have_js_property("naturalWidth", 0)
            page.goto(
                f"/domains/{DOMAIN}?all=wordings&shown=all"
            )  # The newest may all be pictures.
            headlines = {ad.wording.headline for ad in emulator.calls.archive.all_ads(DOMAIN)}
            wait_until(
                lambda: any(one in page.locator("main").inner_text() for one in headlines if one),
                describe="the words of an ad are shown",
                rest=0.5,
            )

            page.goto(f"/domains/{LARGE}")
            expect(page.locator("#watch-cost")).to_contain_text(
                "reads the rest of the ads, for about"
            )
            assert len(emulator.calls.requests(LARGE)["searches"]) == 3
            page.get_by_role("button", name="Watch as a rival").click()
            wait_until(
                lambda: "All ads (450)" in page.request.get(f"/domains/{LARGE}").text(),
                describe="the watch reads the rest",
                rest=0.5,
            )

            page.goto("/about/data")
            expect(page.locator("main")).to_contain_text(f"go through {SOURCES[provider].title}")
            assert "invented" not in page.content()

        plan = emulator.providers.billing.state()
        assert plan["refused"] == 0
        assert len(emulator.calls.requests(DOMAIN)["searches"]) == 2
        files = [path for path in folder.rglob("*") if path.is_file()]
        assert [path for path in files if KEY.encode() in path.read_bytes()] == []
