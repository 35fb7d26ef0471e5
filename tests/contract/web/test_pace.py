"""Pages say when work continues, and what the archive leaves out."""

from datetime import timedelta

import pytest

from ppcfetch.archive.egress import DIRECT
from ppcfetch.archive.pace import Lane, Plan, note_plan
from ppcfetch.archive.postgres.blocks import note_block
from ppcfetch.days import RECORDS_BEGIN
from ppcfetch.refresh.fetch import FetchState
from ppcfetch.words import moment
from tests.support.site import ADDRESS, a_fetch, an_ad, send

REST = timedelta(minutes=15)


@pytest.fixture
def blocked(site):
    """Return when the next request will be sent."""
    with site.engine.begin() as connection:
        note_plan(connection, Plan((DIRECT,), {Lane.SEARCHES: 0.2}, None, REST))
        note_block(connection, DIRECT, of_previews=False, first=REST, asked=REST, reason="403")
    return site.run("SELECT rest_until FROM blocks")[0][0]


def test_a_look_up_and_the_status_name_the_next_try(site, blocked):
    send(site.signed_in(), f"{ADDRESS}/refresh", ADDRESS)

    for path in (ADDRESS, "/status"):
        assert f"try again on {moment(blocked)}." in site.visitor().get(path).text


@pytest.mark.usefixtures("blocked")
def test_after_a_block_the_status_says_why_checks_are_slow(site):
    site.run("UPDATE blocks SET rest_until = now(), lifted_at = now()")

    assert "is read more slowly" in site.visitor().get("/status").text


def test_a_domain_without_ads_may_have_political_ones(site):
    site.store(a_fetch(FetchState.DONE), count=0)

    assert "Political ads are not included" in site.visitor().get(ADDRESS).text


def test_an_ad_from_before_the_records_is_not_given_a_first_day(site):
    site.store(a_fetch(FetchState.DONE), ads=[an_ad(1)], count=1)
    site.run("UPDATE domain_advertisers SET first_shown = :floor", floor=RECORDS_BEGIN)

    assert "25 Oct 2021 or earlier" in site.visitor().get(ADDRESS).text
