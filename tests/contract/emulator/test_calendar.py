"""The demo's emulator goes on to each new day."""

from datetime import timedelta
from threading import Thread

from fixtures.emulator.days import day_of
from fixtures.emulator.server import EmulatorServer
from ppcfetch.wiring.demo_shops import DEMO_CLIENT
from tests.e2e.loopback import ask
from tests.support.archives.emulated import SEED, TODAY


def test_a_server_with_a_calendar_lists_ads_up_to_the_day_before_each_request():
    dates = [TODAY]
    place = {"host": "127.0.0.1", "port": 0, "seed": SEED}
    with EmulatorServer(**place, today=TODAY, is_demo=True, calendar=lambda: dates[-1]) as server:
        for days in (0, 1, 40):
            dates.append(TODAY + timedelta(days))
            answering = Thread(target=server.handle_request)
            answering.start()
            ask(f"{server.url}/_emulator/healthz").raise_for_status()
            answering.join()

            for domain in (DEMO_CLIENT, "ads-250.example"):
                [newest] = server.calls.archive.page(domain, None, 1).ads
                assert day_of(newest.last_us) == dates[-1] - timedelta(1)
