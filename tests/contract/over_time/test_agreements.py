"""Agreeing buys one attempt at a shown maximum, in turn with other people's agreements."""

import re

import pytest

from fixtures.emulator.faults import Reply
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveUnavailable
from ppcfetch.notifications.watch_notes import read_watch_notes
from tests.contract.over_time.billed_rig import DAY, HOUR, RENEWAL
from tests.contract.over_time.shops import Account
from tests.contract.over_time.small_plans import (
    ASH,
    ELM,
    OAK,
    TEAK,
    inbox_row,
    live_days,
    question,
    watch_brands,
)
from tests.contract.over_time.test_small_plans import read_whole
from tests.contract.over_time.test_watches import ASKS_AT_3
from tests.contract.over_time.year.installation import Person

pytestmark = pytest.mark.proof


def small_site(start, plan=250, **settings):
    """Look-ups take three searches, so that a large domain needs only hundreds of ads."""
    return start("serpapi", ASKS_AT_3 | settings, per_month=plan, per_hour=3000, renews_on=RENEWAL)


def watch_rival(site, domain, account, person=None):
    """Return the estimate and the maximum that the watcher is then shown."""
    site.shops[domain] = [account]
    site.subscribe(person)
    (person or site.ada).post("/watch", domains=domain, role="rival")
    site.passes(HOUR / 2)
    site.notifications()
    return shown_price(site, person)


def shown_price(site, person=None):
    price = re.search(r"about (\d+) searches, at most (\d+)", question(site, person))
    return int(price[1]), int(price[2])


def reject_cursors_beyond(site, pages):
    answer = site.emulator.answer
    depth = "SELECT checkpoint -> 'lap_pages' FROM jobs WHERE state = 'running'"

    def reject(request):
        if "next_page_token" in request.url and site.postgres.run(depth)[-1][0] >= pages:
            return Reply(400, b'{"error": "Invalid next_page_token."}')
        return answer(request)

    site.emulator.answer = reject
    return answer


def test_a_check_that_fails_for_good_is_paid_once_and_its_watcher_is_asked_anew(start):
    site = small_site(start)
    _, maximum = watch_rival(site, OAK, Account(850, 50))
    healthy = reject_cursors_beyond(site, 5)

    site.agree()
    site.passes(2 * HOUR)

    assert "The check that you agreed to failed: " in question(site)
    assert site.billed <= 3 + maximum
    billed, checks = site.billed, len(site.checks(OAK))
    told = live_days(site, 2, DAY)
    assert told.count(f"{OAK}: The check that you agreed to failed") == 1
    assert "We keep trying" not in told
    site.passes(30 * DAY, step=15 * DAY)
    assert site.billed - billed == len(site.checks(OAK)) - checks, "only the newest page"
    site.emulator.answer = healthy
    site.agree()
    site.passes(HOUR)
    assert read_whole(site) == [OAK]


@pytest.mark.soak
@pytest.mark.parametrize(("running", "days"), [(50, 0), (250, 3), (1995, 1)])
def test_a_clean_check_at_the_top_of_its_range_stays_below_the_maximum(start, running, days):
    site = small_site(start)
    watch_rival(site, OAK, Account(1995, running))
    site.passes(days * DAY, step=DAY)
    before, (estimate, maximum) = site.billed, shown_price(site)

    site.agree()
    site.passes(HOUR, step=HOUR / 2)

    assert read_whole(site) == [OAK]
    assert estimate < site.billed - before < maximum


@pytest.mark.ci_cases("True")
@pytest.mark.parametrize("by_program", [False, True])
def test_the_maximum_counts_across_continuations(start, by_program):
    site = small_site(start, pages_per_day=13)
    _, maximum = watch_rival(site, OAK, Account(850, 50))
    answer = site.emulator.answer

    def lose_two_of_three(request):
        site.emulator.losses = [ArchiveUnavailable("no answer in time")] * (site.billed % 3 > 0)
        return answer(request)

    site.emulator.answer = lose_two_of_three
    site.worker.passes(DAY)
    if by_program:  # It stores no maximum, and neither did release 0.12.0.
        site.site.services.watches.agree(site.ada.id, {DomainName(OAK): None})
    else:
        site.agree()
    site.passes(2 * HOUR)
    site.ada.post("/watch/agree", agreed=f"{OAK}:9/{maximum}")
    told = live_days(site, 2)

    searches = site.postgres.run("SELECT searches FROM jobs WHERE fetch_id = 1 ORDER BY id")
    assert searches == [(3,), (3 + 12,), (3 + maximum,)]
    for text in (told, question(site)):
        assert text.count("The maximum that you agreed to was not enough.") == 1


def test_a_maximum_that_has_risen_agrees_to_nothing(start):
    site = small_site(start)
    estimate, maximum = watch_rival(site, OAK, Account(850, 50))

    for shown in (maximum - 1, "", "9" * 10):
        assert site.ada.post("/watch/agree", agreed=f"{OAK}:{estimate}/{shown}").status_code == 409

    assert site.agree() == {OAK: estimate}


@pytest.mark.parametrize("begun_by", ["look-up", "schedule"])
def test_the_watcher_s_stop_holds_until_a_new_agreement(start, begun_by):
    site = small_site(start)
    if begun_by == "look-up":
        site.shops[OAK] = [Account(850, 50)]
        site.look_up(OAK)
    watch_rival(site, OAK, Account(850, 50))
    site.agree()
    if begun_by == "schedule":
        site.schedule()

    site.press(OAK)
    site.ada.post(f"/domains/{OAK}/stop")
    site.passes(HOUR)

    assert site.billed == 3
    assert "Somebody stopped the check that you agreed to." in question(site)
    site.agree()
    site.passes(HOUR)
    assert read_whole(site) == [OAK]


def test_the_watcher_s_stop_holds_although_a_colleague_has_chosen_read_all_too(start):
    site = small_site(start)
    watch_rival(site, OAK, Account(850, 50))
    ben = Person(site.site, "ben", operator=False)
    site.agree()
    site.press(OAK)
    ben.post(f"/domains/{OAK}/refresh", read_all="yes")

    site.ada.post(f"/domains/{OAK}/stop")
    payers = site.postgres.run("SELECT payer FROM jobs WHERE kind = 'walk' AND state = 'queued'")
    assert payers == [(str(ben.id),)]
    ben.post(f"/domains/{OAK}/stop")
    site.passes(HOUR)

    assert site.billed == 3
    assert "Somebody stopped the check that you agreed to." in question(site)


def test_a_colleague_s_stop_ends_no_agreement(start):
    site = small_site(start)
    watch_rival(site, OAK, Account(850, 50))
    ben = Person(site.site, "ben", operator=False)
    site.agree()
    site.schedule()

    [exported] = site.ada.get("/account/data.json").json["watch_agreements"]
    assert exported["searches_left"] > 0

    site.press(OAK, ben)
    ben.post(f"/domains/{OAK}/stop")
    assert site.checks(OAK) == [("full", "partial")]
    site.passes(HOUR)

    assert read_whole(site) == [OAK]


@pytest.mark.soak
def test_an_outage_ends_no_agreement(start):
    site = small_site(start)
    watch_rival(site, OAK, Account(850, 50))
    answer = site.emulator.answer
    site.emulator.answer = lambda sent: Reply(503, b"{}") if "engine=" in sent.url else answer(sent)

    site.agree()
    site.passes(12 * HOUR)
    site.emulator.answer = answer
    site.passes(3 * HOUR)

    assert read_whole(site) == [OAK]


@pytest.mark.soak
def test_a_check_that_outgrows_the_share_goes_on_after_the_renewal(start):
    site = small_site(start, plan=20)
    estimate, maximum = watch_rival(site, OAK, Account(1995, 50))
    assert estimate < site.quota.automatic_left < maximum

    site.agree()
    told = live_days(site, 2, DAY)
    assert (read_whole(site), told.count("is postponed")) == ([], 1)
    assert "waits at least until the plan renews" in inbox_row(site, OAK)
    site.passes(30 * DAY, step=5 * DAY)

    assert site.checks(OAK)[0] == ("full", "done")


def test_a_check_that_has_lost_its_place_is_not_repeated_in_vain(start):
    site = small_site(start, plan=37)
    watch_rival(site, OAK, Account(1995, 50))
    Person(site.site, "ben", operator=False).post("/watch", domains=OAK, role="rival")

    site.agree()
    told = live_days(site, 4, DAY)

    assert read_whole(site) == []
    for text in (told, question(site)):
        assert text.count("had to wait, and must begin again at the top") == 1


@pytest.mark.soak
@pytest.mark.parametrize(
    ("running", "forecast"), [(50, "waits at least until"), (150, "Not even a whole month")]
)
def test_the_form_allows_for_the_later_checks_of_an_older_agreement(start, running, forecast):
    site = small_site(start, plan=80)
    ben = Person(site.site, "ben", operator=False)
    watch_rival(site, TEAK, Account(3150, running), ben)
    watch_rival(site, OAK, Account(3550, 50))
    # Ben's check stopped almost exactly an hour ago. After an hour, continuing it costs more.
    site.worker.passes(HOUR / 6)

    site.agree(ben)
    assert forecast in question(site)
    site.passes(HOUR)

    assert read_whole(site) == [TEAK]
    assert forecast in question(site)


def test_a_monthly_full_check_that_an_earlier_release_has_postponed_is_not_sent(start):
    site = small_site(start)
    watch_brands(site, [(50, 40), (50, 40)])
    site.notifications()
    [(subscription,)] = site.postgres.run("SELECT id FROM subscriptions")
    site.postgres.run(
        "INSERT INTO watch_notices (user_id, domain, kind, payer, since, position)"
        " VALUES (:user, :domain, 'postponed', :user, now(), next_position())",
        user=site.ada.id,
        domain=ASH,
    )

    with site.worker.engine.connect() as connection:
        assert not read_watch_notes(connection, subscription, site.ada.id).sentences


@pytest.mark.soak
def test_an_unanswered_question_reserves_nothing_and_a_later_answer_may_wait(start):
    site = small_site(start, plan=80)
    ben = Person(site.site, "ben", operator=False)
    watch_rival(site, TEAK, Account(3450, 50), ben)
    estimate, _ = watch_rival(site, OAK, Account(3550, 50))
    site.passes(2 * DAY, step=DAY)
    assert shown_price(site)[0] > estimate >= 64 / 2
    assert "Reading can start now." in question(site)

    site.agree()
    site.passes(HOUR)

    assert read_whole(site) == [OAK]
    assert "waits at least until the plan renews" in question(site, ben)


@pytest.mark.soak
def test_two_people_who_each_agree_to_110_of_250_searches_get_their_charts_in_turn(start):
    site = start(per_month=250, renews_on=RENEWAL)
    ben = Person(site.site, "ben", operator=False)
    watch_rival(site, OAK, Account(12_950, 50))
    watch_rival(site, TEAK, Account(12_960, 50), ben)
    site.postgres.run(  # The archive's wider range would give another price.
        "UPDATE fetches SET total_lower = 12900, total_upper = 13000, finished_at = now()"
    )

    assert site.agree(ben) == {TEAK: 110}
    assert "waits at least until the plan renews" in question(site)
    assert site.agree() == {OAK: 110}
    site.passes(6 * HOUR)

    assert read_whole(site) == [TEAK]
    site.passes(30 * DAY, step=10 * DAY)
    site.passes(6 * HOUR)
    assert set(read_whole(site)) == {TEAK, OAK}


@pytest.mark.soak
def test_the_form_forecasts_only_this_period_and_slowed_watches_are_told_once(start):
    site = small_site(start, plan=40)
    path = watch_brands(site, [(50, 40), (2450, 50), (950, 50)])
    together = question(site).partition("Agree to all")[2]

    site.agree()
    told = live_days(site, 14, DAY)

    assert re.search(
        r"then checked about every [\d to]+ days until the plan renews on 1 Dec 2026\."
        r" A check that waits will slow your watches in the next period\.$",
        together,
    )
    assert len(re.findall(f"Now checked about every [^:]*: [^\n]*?{ELM}(, |. The w)", told)) == 1
    [(subscription,)] = site.postgres.run("UPDATE subscriptions SET told_notice = 0 RETURNING id")
    with site.worker.engine.connect() as connection:
        notes = read_watch_notes(connection, subscription, site.ada.id)
    assert (notes.subject, notes.is_warning) == ("3 watches have a new interval", False)
    assert not re.search("not checked|less often", told, re.IGNORECASE)
    assert (told.count("full check of"), site.late()) == (1, "")
    assert "waits at least until the plan renews" in inbox_row(site, ASH)
    for name in (ASH, ELM):
        assert re.search(r"about every \d+ days", inbox_row(site, name))[0] in site.page(name)
    assert "only about every" in site.ada.get(path).text


def test_no_daily_check_is_promised_while_the_agreed_one_runs(start):
    site = small_site(start)
    watch_rival(site, OAK, Account(850, 50))
    site.postgres.run("UPDATE fetches SET state = 'active', needs_consent = false")

    page = site.page(OAK)

    assert "A check has been requested" in page
    assert "once a day" not in page
