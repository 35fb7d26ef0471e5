"""No rival stays blank on a small plan: agreeing starts its check, and it then gets its turns."""

import re

import pytest

from ppcfetch.watches.budget.outlook import read_waiting_reasons
from tests.contract.over_time.billed_rig import DAY, HOUR, RENEWAL
from tests.contract.over_time.small_plans import (
    ASH,
    BRANDS,
    ELM,
    NAMES,
    OAK,
    TEAK,
    YEW,
    gaps_since,
    live_days,
    question,
    watch_brands,
    watch_read_brands,
)
from tests.contract.over_time.test_watches import ASKS_AT_3

pytestmark = pytest.mark.proof


@pytest.fixture
def site(start):
    """A plan of 40, of which 32 are automatic, and look-ups of three searches."""
    return start("serpapi", ASKS_AT_3, per_month=40, per_hour=3000, renews_on=RENEWAL)


def read_whole(site):
    checked = "SELECT domain FROM domains WHERE checked_at IS NOT NULL ORDER BY walked_at"
    return [row.domain for row in site.postgres.run(checked)]


def reasons(site):
    return site.site.services.catalogue.read(read_waiting_reasons, site.ada.id, NAMES, DAY)


@pytest.mark.soak
def test_five_real_brands_are_read_whole_after_an_agreement_on_the_next_morning(start):
    site = start(per_month=250, renews_on=RENEWAL)
    watch_brands(site, BRANDS)
    site.passes(DAY, step=8 * HOUR)
    assert re.search(
        r"Agree to all Reading can start now\. .* renews on 1 Dec 2026", question(site)
    )

    site.agree()
    site.passes(6 * HOUR)

    assert read_whole(site)[3:] == [OAK, TEAK]
    assert [len(site.checks(name)) for name in (OAK, TEAK)] == [1, 1]


def test_the_form_says_what_starts_now_what_after_the_renewal_and_what_never(site):
    watch_brands(site, [(50, 40), (2450, 50), (950, 50), (3950, 50)])

    together = question(site).partition("Agree to all")[2]
    assert "once you agree" in reasons(site)[ELM]
    site.agree()
    site.passes(2 * HOUR)

    assert f"Reading {ELM} can start now." in together
    assert re.search(f"{ASH} does not fit [^.]* until the plan renews on 1 Dec 2026", together)
    assert f"Not even a whole month’s share is enough for the rest of {OAK}." in together
    assert read_whole(site) == [YEW, ELM]
    assert "renews on 1 Dec 2026" in reasons(site)[ASH]
    assert "a larger plan" in reasons(site)[OAK]
    site.passes(30 * DAY, step=15 * DAY)
    assert set(read_whole(site)) == {YEW, ELM, ASH}


@pytest.mark.soak
def test_a_client_keeps_its_weekly_check_when_a_rival_takes_the_rest(site):
    watch_brands(site, [(50, 40), (60, 40), (70, 40), (2150, 150)])
    since = site.now

    site.agree()
    told = live_days(site, 28, step=DAY)

    assert OAK in read_whole(site)
    assert max(gaps_since(site, since)[YEW]) <= 9
    assert "Not checked since" not in told
    assert "Operations" not in told + site.late()


def test_an_agreement_from_before_the_upgrade_is_asked_for_again(site):
    watch_brands(site, [(50, 40), (650, 50)])
    as_before = "INSERT INTO watch_agreements (user_id, domain) VALUES (:ada, :domain)"
    site.postgres.run(as_before, ada=site.ada.id, domain=ASH)

    site.passes(HOUR)

    assert (read_whole(site), list(site.agree())) == ([YEW], [ASH])
    site.passes(HOUR)
    assert read_whole(site) == [YEW, ASH]


@pytest.mark.soak
def test_a_dear_check_gets_its_turns_across_a_renewal_and_is_told_once_as_slowed(start):
    site = start("serpapi", ASKS_AT_3, per_month=1000)
    watch_read_brands(site, [(50, 40), (60, 40), (450, 350)], plan=40)
    since = site.now

    told = live_days(site, 42, step=DAY)

    assert max(gaps_since(site, since)[ELM]) <= 18
    assert len(re.findall(f"Now checked about every [^:]*: [^\n]*?{ELM}(, |. The w)", told)) == 1
    assert not re.search("Not checked since|have stopped", told)


@pytest.mark.soak
def test_a_frozen_order_keeps_to_the_share_and_all_go_on_after_the_thaw(start):
    site = start("serpapi", ASKS_AT_3, per_month=1000)
    watch_read_brands(site, [(50, 40), (650, 50), (3950, 150)], plan=60)

    site.emulator.is_frozen = True
    site.passes(11 * DAY, step=DAY)
    site.emulator.is_frozen, thaw = False, site.now
    assert site.postgres.run("SELECT FROM fetches WHERE NOT in_order")
    site.passes(17 * DAY, step=DAY)

    assert site.billed <= 48
    assert not site.postgres.run("SELECT FROM jobs WHERE searches > greatest(max_searches, 3)")
    assert all(len(gaps) > 1 for gaps in gaps_since(site, thaw).values())
    assert set(site.states().values()) == {"done"}


@pytest.mark.soak
def test_repeated_checks_do_not_keep_a_day_s_allowance_from_an_agreed_first_check(start):
    site = start("serpapi", ASKS_AT_3 | {"pages_per_day": 13, "schedule_hours": 18}, per_month=1000)
    watch_brands(site, [(150, 140), (150, 140), (150, 140), (950, 50)])
    assert "Reading can start now." in question(site)

    site.agree()
    site.passes(3 * DAY, step=6 * HOUR)

    assert OAK in read_whole(site)


def test_a_plan_that_has_not_been_read_is_not_called_too_small(site):
    watch_brands(site, [(50, 40), (650, 50)])
    site.postgres.run("DELETE FROM quota")  # as after a change of the key
    site.postgres.run("INSERT INTO quota (source) VALUES ('serpapi')")

    assert not re.search("larger plan|now 0 a month", question(site))


@pytest.mark.parametrize(("days_left", "is_told"), [(3, False), (5, True)])
def test_a_share_that_runs_out_just_before_the_renewal_is_no_stoppage(site, days_left, is_told):
    site.watch([YEW])
    spent = "UPDATE quota SET automatic = 32, ends_at = now() + :left"

    site.postgres.run(spent, left=days_left * DAY)

    inbox = site.ada.get("/").text
    assert ("Checks have stopped" in inbox, "a larger plan would help" in inbox) == (is_told,) * 2
