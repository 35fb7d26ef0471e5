"""A year with a hundred domains and whatever has made news go missing, judged at every door."""

import pytest

from ppcfetch.operations.retention import Pruner, RetentionPolicy
from tests.contract.over_time.year.crowd import BUSY, DOMAINS, IMPOSTOR, TAKEDOWN, Crowd
from tests.contract.over_time.year.installation import DAY

pytestmark = pytest.mark.proof


def an_impostor_hides_among_thousands_of_new_ads(crowd):
    crowd.start(BUSY, IMPOSTOR)
    crowd.start(BUSY, "Owner", 2_100)
    for domain in DOMAINS[:35]:
        crowd.start(domain, "Owner", 2)
    crowd.check([BUSY, *DOMAINS[:35]])
    crowd.judge_week(first=IMPOSTOR)
    del crowd.ads[BUSY][-1_900:]  # fewer to write in later checks


def the_machine_sleeps_while_strangers_come(crowd):
    for number, domain in enumerate(DOMAINS[:60]):
        crowd.start(domain, f"Stranger{number}")
    crowd.start(BUSY, IMPOSTOR)
    crowd.wait(7)
    while True:  # the steps of a sweep, then the workers
        crowd.product.schedule()
        crowd.notify()
        if not crowd.run_checks():
            break
    crowd.judge_pages(IMPOSTOR)
    for who in crowd.people:
        assert "Not checked" not in crowd.judge_notification(who, IMPOSTOR)["text"]
    crowd.forget()


def the_clock_runs_ahead_and_is_set_back(crowd):
    crowd.wait(3)
    crowd.check(DOMAINS[:3])
    crowd.notify()
    crowd.wait(-3)
    crowd.first_day += 1  # History goes by days, and today has had its events.
    crowd.notify()
    crowd.wait(1)
    crowd.start(DOMAINS[0], "Stranger100")
    crowd.product.schedule()
    assert DOMAINS[0] in crowd.run_checks()
    crowd.judge_week()


def a_picture_is_pruned_before_it_is_read(crowd):
    product, domain = crowd.product, DOMAINS[70]
    product.read_words(domain, crowd.ads[domain][0])
    assert product.run("SELECT FROM ad_content WHERE to_transcribe")
    crowd.wait(7)
    Pruner(product.engine, RetentionPolicy(*[60 * DAY] * 3, picture_bytes=0)).prune(DAY)
    assert product.run("SELECT FROM pictures") == []
    new = crowd.start(domain, "Owner")
    crowd.check([domain])
    product.read_words(domain, new, headline="Sale today")
    crowd.planted["Sale today"] = domain
    product.judge_wordings()
    crowd.judge_week()


def a_backup_is_restored_between_news(crowd):
    for domain in DOMAINS[:5]:
        crowd.end_strangers(domain)
    crowd.check(DOMAINS[:5])
    crowd.wait(365 - crowd.today)
    crowd.check(DOMAINS[:5])
    crowd.product.back_up_and_restore()
    for person in crowd.people.values():
        person.sign_in()
    crowd.ads[BUSY].clear()
    crowd.planted[TAKEDOWN] = BUSY
    for _ in range(2):
        crowd.check([BUSY])
    crowd.judge_week(first=TAKEDOWN)


def test_every_door_names_each_event_once_and_a_warning_first(product):
    crowd = Crowd(product)

    an_impostor_hides_among_thousands_of_new_ads(crowd)
    the_machine_sleeps_while_strangers_come(crowd)
    the_clock_runs_ahead_and_is_set_back(crowd)
    a_picture_is_pruned_before_it_is_read(crowd)
    a_backup_is_restored_between_news(crowd)
