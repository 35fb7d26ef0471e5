"""Every page, file, message and tool agrees on whether a domain is failing.

Each case brings a rival into one state with real checks, and then asks all readers.
"""

import json
from dataclasses import dataclass

import pytest

from ppcfetch.days import archive_day
from ppcfetch.watches.lateness.lateness import WatchConcern, read_late_watches
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.steady_shop import SHOP, SteadyShop, shop_ad
from tests.contract.over_time.test_known_days import Rival
from tests.contract.over_time.test_partial_readers import NO_CURSOR, PAGE, Readers
from tests.support.archives.sources import behave_as_provider
from tests.support.assistant import Assistant
from tests.support.site import send

pytestmark = pytest.mark.proof

BRAND = "/brands/oak-shoes.example"
NAME = "could not be checked completely"
CAUSE = "our later attempts to read the ads in google’s archive have failed"


def completes(checker):
    checker.check()


def fails(checker):
    behave_as_provider(checker.site.emulator, fault="quoted_request")
    assert checker.check().state == "failed"


def breaks_off(checker):
    assert checker.check(full=True, **NO_CURSOR).state == "partial"


def finds_one_ad(checker):
    checker.show([shop_ad(1)])
    checker.check()


def finds_no_ad(checker):
    checker.show([])
    checker.check()


def reaches_its_ceiling(checker):
    checker.site.look_up(SHOP)
    assert checker.site.postgres.run("SELECT FROM stopped_checks")


def is_requested(checker):
    checker.site.ada.post(f"{PAGE}/refresh")
    assert checker.site.states()[SHOP] == "active"


def is_cancelled(checker):
    is_requested(checker)
    checker.site.ada.post(f"{PAGE}/stop")
    assert checker.site.states()[SHOP] == "cancelled"


@dataclass(frozen=True)
class History:
    """A domain's checks on consecutive days, and whether they leave it failing."""

    checks: tuple
    is_failing: bool
    ads: int = 40
    ceiling: int = 1000

    def __str__(self):
        return ", ".join(check.__name__.replace("_", " ") for check in self.checks)

    def play(self, checker):
        for check in self.checks:
            checker.passes(DAY + HOUR)
            check(checker)


HISTORIES = [
    History((fails,), is_failing=True),
    History((completes, fails), is_failing=True),
    History((completes, breaks_off), is_failing=True, ads=450),
    History((completes, finds_one_ad), is_failing=True),
    History((completes, finds_no_ad), is_failing=True, ads=5),
    History((completes, fails, is_cancelled), is_failing=True),
    History((fails, is_cancelled), is_failing=True),
    History((completes, fails, is_requested), is_failing=True),
    History((completes, is_cancelled), is_failing=False),
    History((completes, fails, completes), is_failing=False),
    History((completes, finds_one_ad, finds_one_ad), is_failing=False),
    History((reaches_its_ceiling,), is_failing=False, ads=650, ceiling=3),
    History((fails, reaches_its_ceiling), is_failing=False, ads=650, ceiling=3),
]


def find_shop(records):
    return next((record for record in records if record["domain"] == SHOP), {})


def suspect_shop(site):
    """Give Ada a brand alert that has found the shop."""
    send(site.ada.browser, f"{BRAND}/settings", "/account", words="oak")
    site.postgres.run(
        "INSERT INTO brand_findings (alert_id, target, name, named, found_at)"
        " SELECT id, :shop, :shop, 'oak', now() FROM brand_alerts ON CONFLICT DO NOTHING",
        shop=SHOP,
    )


def ask_about_state(readers):
    """Return by place whether it says that the shop is failing."""
    messages, webhook_entries = Rival(readers).weekly_notifications()
    texts = {
        **messages,
        "inbox": readers.text("/", "//section[h2='Not working']"),
        "list's row": readers.text(readers.list, f"//tr[th/a='{SHOP}']"),
        "brand alert": readers.text(BRAND),
    }
    return {place: NAME in text.lower() for place, text in texts.items()} | {
        "list's tab": SHOP in readers.text(f"{readers.list}?show=failed", "//tr/th"),
        "list's file": find_shop(readers.csv(f"{readers.list}/domains.csv"))["state"] == "failed",
        "list in the API": find_shop(readers.json(readers.list)["rows"])["state"] == "failed",
        "inbox's file": bool(find_shop(readers.csv("/watch.csv"))["not_read_completely_since"]),
        "webhook's key": bool(find_shop(webhook_entries).get("unreadable_since")),
    }


def ask_about_news(readers):
    """Return by place whether it blames failed checks for news that may be missing."""
    site, today = readers.site, archive_day(readers.site.now)
    period = {"from": str(today - 7 * DAY), "to": str(today)}
    assistant = Assistant(site.site, site.ada.key)
    texts = Rival(readers).texts(today - 7 * DAY) | {
        "get_domain": assistant.ask("get_domain", domain=SHOP),
        "get_news": assistant.ask("get_news"),
        "get_list": assistant.ask("get_list", list_id=int(readers.list.split("/")[2]), **period),
    }
    return {place: CAUSE in text.lower() for place, text in texts.items()}


def ask_about_last_check(readers):
    """Return the same for the places that stop saying so while another check runs."""
    site = readers.site
    says_failing = {"list's bar": "1 failed: try again" in readers.text(readers.list)}
    # A watch that its share only slows counts as stopped if its checks fail.
    site.postgres.run(
        "INSERT INTO facts (name, value) VALUES ('stretch', :factors)"
        " ON CONFLICT (name) DO UPDATE SET value = excluded.value",
        factors=json.dumps({site.ada.id: 50}),
    )
    site.postgres.run("UPDATE quota SET began_at = now() - interval '100 days'")
    site.postgres.passes(3 * DAY)
    late = site.site.services.catalogue.read(read_late_watches, site.ada.id, DAY)
    [watch] = [watch for watch in late if watch.domain.name == SHOP]
    return says_failing | {"late watch": watch.kind is WatchConcern.STOPPED}


@pytest.mark.ci_cases("completes, finds one ad", "completes, finds no ad")
@pytest.mark.parametrize("history", HISTORIES, ids=str)
def test_all_readers_agree_on_whether_a_domain_is_failing(start, history):
    readers = Readers(start, history.play, SteadyShop(history.ads, 0), ceiling=history.ceiling)
    last_check = history.checks[-1]
    suspect_shop(readers.site)

    answers = ask_about_state(readers)
    if completes in history.checks:  # Otherwise the cause is that no check is complete yet.
        answers |= ask_about_news(readers)
    if history.is_failing and last_check is not is_requested:
        # The domain's page says how the last check has ended.
        answers["domain's page"] = bool(readers.text(PAGE, "//*[contains(@class, 'fresh care')]"))
    if last_check is is_requested:
        assert not any(ask_about_last_check(readers).values())
    else:
        answers |= ask_about_last_check(readers)

    assert [place for place in answers if answers[place] != history.is_failing] == []


@pytest.mark.soak
@pytest.mark.parametrize("place", ["inbox", "list"])
def test_a_domain_whose_ads_have_vanished_can_be_checked_again_at_once(start, place):
    history = History((completes, finds_no_ad), is_failing=True)
    readers = Readers(start, history.play, SteadyShop(5, 0))

    if place == "inbox":
        readers.site.ada.post("/watch/checks", domains=SHOP)
    else:
        readers.site.ada.post(f"{readers.list}/check", what="failed")

    assert readers.site.states()[SHOP] == "active"
