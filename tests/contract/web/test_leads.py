"""What a report, a list, *Latest* and an e-mail open with, and what is only listed."""

import re

import pytest

from ppcfetch.ad_volume.comparison_sentences import LATE_ADS_NOTE
from ppcfetch.archive.ad import AdFormat
from ppcfetch.days import archive_today
from ppcfetch.events.activity import count_queued
from ppcfetch.events.past import backfill_events
from ppcfetch.notifications.deferred_events import store_deferred_events
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import Subscriptions
from ppcfetch.notifications.writing import write_html, write_text
from tests.contract.ad_content.content_rig import Bell
from tests.contract.ad_volume.recount import DAY
from tests.contract.ad_volume.rival import days
from tests.contract.events.events_rig import SHOES
from tests.contract.pages_rig import fetched
from tests.contract.web import test_volume_changes
from tests.contract.web.test_every_kind import OAK, PLACES
from tests.contract.web.test_offers import texts
from tests.contract.web.test_running_ads import batch
from tests.contract.web.test_volume_changes import AGENCY, next_notice
from tests.support.domain_page import latest_news
from tests.support.site import ADA

pytestmark = pytest.mark.proof

ada, rival = test_volume_changes.ada, test_volume_changes.rival
PAGE = f"/domains/{SHOES}"


def subjects_after_checks(site, rival, first, *later):
    """Return the subject of the e-mail after each later check; an empty one if none is sent."""
    subjects = []
    for day in (first, *later):
        rival.checked(day)
        [subscription] = Subscriptions(site.engine, Bell(), window=8).of(ADA.id)
        prepared = prepare_notification(site.engine, subscription, is_test=False)
        with site.engine.begin() as connection:
            store_deferred_events(connection, subscription.id, prepared.deferred_ids)
        site.run("UPDATE subscriptions SET told_position = last_position(), told_until = now()")
        subjects.append(prepared.notice.subject if prepared.notice else "")
    return subjects[1:]


@pytest.mark.soak
@pytest.mark.parametrize(
    ("checks", "expected"),
    [((-29, -10), ["", "listed", "leads"]), ((-28, -10), ["", "leads", "listed"])],
    ids=["tracked", "before tracking"],
)
def test_a_cutback_leads_one_period_and_is_not_in_that_of_its_last_ads(
    ada, rival, checks, expected
):
    rival.runs(3, days(-500), by=OAK)
    rival.runs(15, days(-500, -30), by=OAK)
    rival.checked(*checks)

    for (first, last), place in zip(((-59, -30), (-29, -11), (-10, 0)), expected, strict=True):
        for page in ("/lists/5", "/lists/5/report"):
            address = f"{page}?from={rival.day(first)}&to={rival.day(last)}"
            whole, lead, *_others = texts(ada, address, "main, .lead")
            assert ("cut back" in lead, "cut back" in whole) == (place == "leads", bool(place))
            assert place or "Cutback" not in whole


def test_an_arrival_and_a_return_have_one_number_in_every_period(site, ada, rival):
    rival.runs(90, days(-500), by=OAK)
    for first in (-200, -170, -140):
        rival.runs(5, days(first, first + 29), **AGENCY)
    rival.runs(2, days(-20), **AGENCY)
    rival.runs(3, days(-10), **AGENCY)
    rival.checked(0)
    backfill_events(site.engine, DAY)

    for last in (-200, -100, 0):
        period = f"?from={rival.day(-210)}&to={rival.day(last)}"
        assert "began to run 5 ads" in texts(ada, f"/lists/5{period}", "#opening")[0]
        assert "Agency, 5 ads" in texts(ada, f"{PAGE}/history{period}", "main")[0]
    for first in (-360, -20):
        history = f"{PAGE}/history?from={rival.day(first)}"
        assert ", 2 ads after a pause" in texts(ada, history, "#pauses")[0]
    assert ", 2 ads after a pause" in texts(site.visitor(), history, "main > .events")[0]
    assert "3 new ads" in texts(ada, history, "main > .events")[0]


@pytest.mark.soak
@pytest.mark.parametrize("is_rival", [True, False])
def test_an_account_that_returns_is_minor_only_at_a_rival(site, ada, rival, is_rival):
    site.run("UPDATE list_domains SET is_rival = is_rival = :is_rival", is_rival=is_rival)
    rival.runs(30, days(-500), by=OAK)
    rival.runs(2, days(-200, -120), **AGENCY)
    rival.runs(2, days(-5), **AGENCY)

    [subject] = subjects_after_checks(site, rival, -7, 0)

    assert ("2 ads" in subject) is not is_rival
    assert (texts(ada, "/lists/5", "#opening") == [""]) is is_rival


@pytest.mark.soak
def test_the_launch_of_a_returning_account_leads_everywhere(site, ada, rival):
    rival.runs(20, days(-500), by=OAK)
    rival.runs(3, days(-500, -9), by=OAK)
    rival.runs(2, days(-200, -120), **AGENCY)
    rival.runs(70, days(-9), **AGENCY)
    rival.runs(1, days(-1), by="AR00000000000000000078", name="Small Resale")

    early, established = subjects_after_checks(site, rival, -12, -8, 0)

    said = f"started 70 ads for {SHOES} on {rival.date(-9)}, taking the site from 23 to 90 running"
    assert (early, "started 70 ads" in established) == ("", True)
    assert said in texts(ada, "/lists/5", "#opening")[0]
    assert all(said in latest_news(reader, PAGE)[0] for reader in (ada, site.visitor()))


@pytest.mark.ci_cases("-9-has run 10 ads")
@pytest.mark.usefixtures("ada")
@pytest.mark.parametrize(("last", "said"), [(0, "started 25 ads"), (-9, "has run 10 ads")])
def test_a_rivals_new_advertiser_waits_for_its_launch_but_not_for_ever(site, rival, last, said):
    rival.runs(8, days(-500), by=OAK)
    rival.runs(10, days(-10, last), **AGENCY)
    rival.runs(0 if last else 15, days(-8), **AGENCY)

    early, later, final = subjects_after_checks(site, rival, -12, -9, -2, 0)

    assert (early, final) == ("", "")
    assert said in later


@pytest.mark.usefixtures("ada")
def test_a_return_and_its_launch_head_one_mail(site, rival):
    rival.runs(8, days(-500, -100), by=OAK)
    rival.runs(15, days(-9), by=OAK)
    rival.runs(10, days(-7), by=OAK)

    early, later = subjects_after_checks(site, rival, -12, -8, 0)

    assert ("came back with 15 ads" in early, later) == (True, "")
    assert site.run("SELECT ads FROM events WHERE kind = 'ads_launched' AND is_news") == [(25,)]


def openings(site, ada, rival):
    """Return what the weekly e-mail, the list and the report say of a rival."""
    site.run("UPDATE subscriptions SET even_if_nothing = true")
    subjects_after_checks(site, rival, 0)
    site.run("UPDATE subscriptions SET told_until = now() - interval '7 days'")
    notice = next_notice(site)
    assert notice.subject == "Your week: 2 companies"
    [row] = [row for row in notice.running if row.domain.path == PAGE]
    in_table = f"{row.figure} running ads ({row.change})"
    report = texts(ada, "/lists/5/report", ".report .lead, .standing")
    said = [in_table, *texts(ada, "/lists/5", "#summary"), *report]
    assert not re.search(
        "(?i)no major|nothing|steady", " ".join(said + texts(ada, PAGE, "#latest"))
    )
    return said


@pytest.mark.soak
def test_a_fall_without_an_event_is_given_in_numbers_and_as_a_lower_bound(site, ada, rival):
    rival.runs(3, days(-500), by=OAK)
    rival.runs(15, days(-500, -6), by=OAK)

    for words in openings(site, ada, rival):
        assert "at least 3 running ads (about 18 before)" in words

    notice = next_notice(site)
    pages = [texts(ada, path, "main")[0] for path in (PAGE, "/lists/5", "/lists/5/report")]
    for page in (*pages, write_text(notice, PLACES), write_html(notice, PLACES)):
        assert "at least 3" in page
        assert " ".join(page.split()).count(LATE_ADS_NOTE) == 1


@pytest.mark.soak
def test_a_change_of_formats_is_given_in_numbers(site, ada, rival):
    rival.runs(1, days(-500), AdFormat.VIDEO, by=OAK)
    rival.runs(20, days(-500, -11), by=OAK)
    rival.runs(20, days(-10), AdFormat.VIDEO, by=OAK)

    for words in openings(site, ada, rival):
        assert "text ads went from 20 to 0 and video ads went from 1 to 21" in words


@pytest.mark.soak
@pytest.mark.parametrize(("small", "big"), [((2, 7), (100, 200)), ((3, 13), (60, 102))])
def test_a_big_rivals_launch_leads_a_small_rivals_larger_share(site, ada, small, big):
    site.run("INSERT INTO list_domains (list_id, domain, is_rival) VALUES (5, 'oak.example', true)")
    for domain, (before, after) in ((SHOES, small), ("oak.example", big)):
        ads = batch(domain, range(before), 400) + batch(domain, range(before, after), 9)
        fetched(site.engine, *ads, domain=domain)
    count_queued(site.engine, DAY)

    first, second = texts(ada, "/lists/5/report", ".report :is(.lead, .highlights li)")

    assert (f"{big[1]} " in first, f"{small[1]} " in second) == (True, True)


@pytest.mark.soak
def test_a_period_that_has_only_just_ended_does_not_say_now(site, ada, rival):
    rival.runs(3, days(-500), by=OAK)
    rival.runs(9, days(-9), by=OAK)
    rival.checked(0)

    for page in ("/lists/5", "/lists/5/report"):
        address = f"{page}?from={rival.day(-20)}&to={archive_today() - DAY}"
        assert "went from 3 to 12" in texts(ada, address, ".lead")[0]


@pytest.mark.soak
def test_ordinary_new_ads_lead_nothing(site, ada, rival):
    site.run("UPDATE subscriptions SET even_if_nothing = true")
    rival.runs(30, days(-500), by=OAK)
    rival.runs(2, days(-5), by=OAK)

    assert subjects_after_checks(site, rival, -7, 0) == ["Your week: 2 companies"]
    figures = "Shoes has 32 running ads (about 30 before)."
    assert texts(ada, "/lists/5", "#summary")[0].endswith(figures)
    opening = texts(ada, "/lists/5/report", ".report :is(.lead, .highlights li)")
    assert opening == [f"{figures} Our source is Google’s public archive."]
