"""What counts against a person's daily allowance, and what the site says when it is used up."""

from datetime import datetime, timedelta
from typing import Any

import pytest
from bs4 import BeautifulSoup

from ppcfetch.checks.billing.user_limits import (
    BudgetUsed,
    checks_left,
    describe_next_check,
    pages_read,
)
from ppcfetch.checks.lifecycle.check import CheckReason, CheckState
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import format_moment
from ppcfetch.name_search.request import request_suggestions
from ppcfetch.watches.watches import Watches
from tests.contract.web.test_lists import words
from tests.support.site import ADA, ADDRESS, BOB, DOMAIN, NOW, Site, a_fetch, an_ad, send

pytestmark = pytest.mark.proof

AT_A_PROVIDER = "INSERT INTO quota (source) VALUES ('serpapi')"
CHECK_FORMS = "form[action$=refresh], form[action$=checks], form[action$=check]"
LAST_WEEK = NOW - timedelta(days=6)


@pytest.fixture
def limited(site: Site) -> Site:
    return site.variant(pages_per_day=200)


def look_up(site: Site, hours_ago: int, pages: int = 251, **changes: Any) -> datetime:
    """Store a finished check of Ada's; return when she requested it."""
    domain, asked_at = DomainName(f"brand-{hours_ago}.example"), NOW - timedelta(hours=hours_ago)
    site.store(a_fetch(id=hours_ago, domain=domain, asked_at=asked_at, pages=pages, **changes))
    [(stored_at,)] = site.run("SELECT asked_at FROM fetches WHERE id = :id", id=hours_ago)
    assert isinstance(stored_at, datetime)
    return stored_at


def next_check(charged_at: datetime) -> str:
    return (
        f"The next check is possible on {format_moment(charged_at + timedelta(days=1, minutes=1))}."
    )


def request_by_api(site: Site, domain: str) -> tuple[int, str]:
    key = site.services.keys.create(ADA.id, "test", may_request=True)
    headers = {"Authorization": f"Bearer {key}"}
    response = site.visitor().post(f"/api/v1/domains/{domain}/checks", headers=headers)
    return response.status_code, response.text


@pytest.mark.parametrize(
    ("reason", "is_billed", "per_day", "pages", "counted"),
    [
        (CheckReason.PERSON, False, 200, 49, 49),
        (CheckReason.PERSON, False, 200, 51, 50),
        (CheckReason.PERSON, False, 203, 51, 50),
        (CheckReason.PERSON, False, 3, 51, 1),
        (CheckReason.PERSON, True, 200, 51, 51),
        (CheckReason.IMPORT, False, 200, 51, 51),
        (CheckReason.SCHEDULE, False, 200, 51, 51),
    ],
)
def test_only_an_unbilled_look_up_counts_with_at_most_a_quarter(
    site: Site, *, reason: CheckReason, is_billed: bool, per_day: int, pages: int, counted: int
) -> None:
    look_up(site, 2, pages, reason=reason)
    if is_billed:
        site.run(AT_A_PROVIDER)
        site.run(
            "INSERT INTO spending (sent_at, user_id, purpose, searches)"
            " VALUES (now(), :user, 'agreed', :pages)",
            user=ADA.id,
            pages=pages,
        )
    read = site.services.catalogue.read

    assert read(pages_read, ADA.id, per_day) == counted
    assert read(checks_left, ADA.id, per_day) == per_day - counted
    assert read(pages_read, ADA.id) == pages


def test_a_promoted_check_counts_with_no_more_than_a_look_up(site: Site) -> None:
    look_up(site, 2, reason=CheckReason.IMPORT)
    site.run("UPDATE fetches SET promoted_by = :user, promoted_at = now()", user=BOB.id)
    read = site.services.catalogue.read

    assert [read(pages_read, BOB.id, per_day) for per_day in (40, 200)] == [10, 20]


@pytest.mark.quick
def test_three_large_brands_leave_room_for_every_kind_of_check(limited: Site) -> None:
    look_up(limited, 4)
    look_up(limited, 3)
    look_up(limited, 2, state=CheckState.ACTIVE)
    ada, watches = limited.signed_in(), Watches(limited.engine, limited.engine)
    watches.add(ADA.id, DOMAIN)

    assert watches.due_for(timedelta(0), 5, pages=200) == {DOMAIN: ADA.id}
    assert "Check now" in ada.get(ADDRESS).text
    assert send(ada, f"{ADDRESS}/refresh", ADDRESS).status_code == 303
    assert request_by_api(limited, "other.example")[0] == 202
    assert "You have used 150 of your 200 pages" in ada.get("/").text


def test_every_refusal_names_the_time_when_enough_pages_have_expired(limited: Site) -> None:
    look_up(limited, 20, pages=1)  # Its expiry still leaves 200.
    oldest_brand = min(look_up(limited, hours) for hours in (2, 3, 4, 5))
    ada, sentence = limited.signed_in(), next_check(oldest_brand)

    pressed = send(ada, f"{ADDRESS}/refresh", "/account")
    status, answer = request_by_api(limited, DOMAIN.name)
    inbox = ada.get("/").text

    assert (pressed.status_code, status) == (409, 409)
    for text in (pressed.text, answer, inbox, ada.get(ADDRESS).text):
        assert sentence in text
        assert "again later" not in text
    assert "fewer domains" not in inbox

    limited.run("UPDATE fetches SET asked_at = asked_at - interval '18 hours'")
    assert request_by_api(limited, DOMAIN.name)[0] == 409
    limited.run("UPDATE fetches SET asked_at = asked_at - interval '1 hour'")
    assert request_by_api(limited, DOMAIN.name)[0] == 202


@pytest.mark.soak
@pytest.mark.parametrize(
    "latest",
    [{}, {"state": CheckState.FAILED}, {"state": CheckState.PARTIAL, "needs_consent": True}],
    ids=["outdated", "failed", "at its ceiling"],
)
def test_buttons_give_way_to_that_time_with_the_last_page(
    limited: Site, latest: dict[str, Any]
) -> None:
    limited.store(
        a_fetch(asked_at=LAST_WEEK, finished_at=LAST_WEEK, **latest), ads=[an_ad(7)], count=1
    )
    domains = [DOMAIN, DomainName("new.example")]
    list_id = limited.services.lists.create(ADA.id, "Shops", domains)
    for domain in domains:
        limited.services.watches.add(ADA.id, domain)
    ada, paths = limited.signed_in(), (ADDRESS, "/", f"/lists/{list_id}")

    def has_button(path: str) -> bool:
        return bool(BeautifulSoup(ada.get(path).text, "lxml").select(CHECK_FORMS))

    charged_at = look_up(limited, 2, pages=199, reason=CheckReason.IMPORT)
    assert [path for path in paths if not has_button(path)] == []

    limited.run("UPDATE fetches SET pages = 200 WHERE id = 2")
    assert [path for path in paths if has_button(path)] == []
    for path in (*paths, "/search?q=wren", f"{ADDRESS}?country=DE"):
        assert next_check(charged_at) in ada.get(path).text
    assert "follow fewer domains" in words(ada.get("/"), ".troubles")


@pytest.mark.parametrize(("pages", "is_due"), [(199, True), (200, False)])
def test_a_watched_domain_is_due_only_with_pages_left(
    limited: Site, *, pages: int, is_due: bool
) -> None:
    limited.store(a_fetch(asked_at=LAST_WEEK, finished_at=LAST_WEEK), ads=[an_ad(7)], count=1)
    look_up(limited, 2, pages, reason=CheckReason.IMPORT)
    limited.services.watches.add(ADA.id, DOMAIN)

    page = limited.signed_in().get(ADDRESS).text

    assert ("The next check is due" in page) == is_due
    assert ("The next check is possible" in page) != is_due


def test_billed_retries_postpone_the_next_check_too(site: Site) -> None:
    site.run(AT_A_PROVIDER)
    [(sent_at,)] = site.run(
        "INSERT INTO spending (sent_at, user_id, purpose, searches)"
        " VALUES (now(), :user, 'agreed', 5) RETURNING sent_at",
        user=ADA.id,
    )
    read = site.services.catalogue.read

    assert read(describe_next_check, ADA.id, 5) == next_check(sent_at)
    assert read(describe_next_check, ADA.id, 6) == ""


def test_a_waiting_name_search_reserves_the_last_page_without_using_it(site: Site) -> None:
    site.run(AT_A_PROVIDER)
    site.run(
        "INSERT INTO spending (sent_at, user_id, purpose, searches)"
        " VALUES (now(), :user, 'agreed', 199)",
        user=ADA.id,
    )

    with site.engine.begin() as connection:
        assert request_suggestions(connection, "oak", user_id=ADA.id, pages_per_day=200)
        with pytest.raises(BudgetUsed, match="waiting requests"):
            request_suggestions(connection, "fir", user_id=ADA.id, pages_per_day=200)
        assert pages_read(connection, ADA.id, 200) == 199
