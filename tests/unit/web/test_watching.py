"""How open pages are kept up to date without a storm of questions."""

import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import pytest

from ppcfetch.catalogue.views import DomainPage
from ppcfetch.domains.domain_name import DomainName
from web.domain_page.polling import PROGRESS_TTL_SECONDS, SharedProgress, update_interval

SHOES, HATS = DomainName("shoes.example"), DomainName("hats.example")


def test_a_hundred_people_who_ask_at_once_cost_one_look() -> None:
    looks, together, now = list[DomainName](), threading.Barrier(100), [0.0]

    def read(domain: DomainName) -> DomainPage:
        looks.append(domain)
        return DomainPage(domain, datetime.now(UTC))

    def ask(_person: int) -> DomainPage:
        together.wait()
        return shared(SHOES)

    shared = SharedProgress(read, lambda: now[0])
    with ThreadPoolExecutor(100) as people:
        answers = set(map(id, people.map(ask, range(100))))
    shared(HATS)
    assert (len(answers), looks) == (1, [SHOES, HATS])

    now[0] += PROGRESS_TTL_SECONDS
    shared(SHOES)
    assert looks == [SHOES, HATS, SHOES]


@pytest.mark.parametrize("has_ads", [False, True])
def test_the_longer_a_check_runs_the_less_often_its_pages_ask(*, has_ads: bool) -> None:
    ages = [timedelta(seconds=age) for age in (0, 5, 30, 300, 3000)]

    intervals = [update_interval(age, has_ads=has_ads) for age in ages]

    assert intervals == sorted(intervals)
    assert intervals[0] < 1 + has_ads
    assert intervals[-1] >= 10
