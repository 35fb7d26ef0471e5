"""Opening a stale page whose check waits in the bulk pool, and calling such checks off."""

from datetime import timedelta
from uuid import uuid4

import pytest

from ppcfetch.checks.billing.user_limits import pages_read
from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkRequest
from ppcfetch.checks.lifecycle.request import CheckRequest
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.lists.cancelling import cancel_list, list_requester
from ppcfetch.operations.imports import cancel_imported_checks, read_imported_checks
from tests.contract.web.test_lists import words
from tests.support.site import ADA, ADDRESS, BOB, DOMAIN, NOW, OPERATOR, a_fetch, an_ad, send

pytestmark = pytest.mark.proof

TERMS = "SELECT payer, task, max_searches, due_at, attempts, error FROM jobs"
AT_A_PROVIDER = "INSERT INTO quota (source) VALUES ('serpapi')"
SHOPS = [DomainName(f"shop-{number}.example") for number in range(6)]


def queue(site, domains=(DOMAIN,), reason=CheckReason.IMPORT, owner=None):
    requester = list_requester(owner) if owner else f"import:{uuid4().hex}"
    site.services.imports.request_checks(
        domains, BulkRequest(reason, timedelta(0), requester, asked_by=owner)
    )


def submits(site, user=ADA, domain=DOMAIN):
    return 'name="visit"' in site.signed_in(user).get(f"/domains/{domain}").text


def post(site, user=ADA, domain=DOMAIN, form="refresh", *, status=303, **fields):
    response = send(site.signed_in(user), f"/domains/{domain}/{form}", "/privacy", **fields)
    assert response.status_code == status


def visit(site, user=ADA, domain=DOMAIN):
    post(site, user, domain, read_all="no", visit="yes")


def pools(site):
    return [
        job.pool for job in site.run("SELECT pool FROM jobs WHERE state = 'queued' ORDER BY id")
    ]


def call_off_imports(site):
    *_, (_, count) = cancel_imported_checks(
        site.engine, site.services.catalogue.read(read_imported_checks)
    )
    return count


@pytest.mark.parametrize(
    ("user", "reason", "owner"),
    [
        (ADA, CheckReason.IMPORT, None),
        (OPERATOR, CheckReason.IMPORT, None),
        (ADA, CheckReason.IMPORT, ADA.id),
        (ADA, CheckReason.SCHEDULE, BOB.id),
    ],
)
def test_opening_the_page_promotes_its_check(site, user, reason, owner):
    queue(site, reason=reason, owner=owner)
    site.run("UPDATE fetches SET asked_at = now() - interval '5 hours'")
    site.run("UPDATE jobs SET due_at = now() - interval '5 hours'")
    assert "Sign in to check" in site.visitor().get(ADDRESS).text
    assert ("Stop for everyone" in site.signed_in(user).get(ADDRESS).text) is user.operator
    assert submits(site, user)

    visit(site, user)

    assert pools(site) == ["interactive"]
    assert site.run("SELECT asked_by FROM fetches") == [(owner,)]
    assert site.run("SELECT FROM jobs WHERE due_at > now() - interval '1 hour'")
    assert not submits(site, user)
    assert "every 15s" not in site.signed_in(user).get(ADDRESS).text


@pytest.mark.quick
def test_a_visit_keeps_payer_task_ceiling_and_backoff(site):
    queue(site, owner=BOB.id)
    site.run(AT_A_PROVIDER)
    site.run("""
        UPDATE jobs SET payer = '8', max_searches = 70, attempts = 2, error = 'status 503',
            task = task || '{"newest_page": true, "confirmed_by": ["8"]}',
            due_at = now() + interval '1 hour', admitted = false
    """)
    before = site.run(TERMS)

    visit(site)

    assert (pools(site), site.run(TERMS)) == (["interactive"], before)


@pytest.mark.ci_cases("at a limit")
@pytest.mark.parametrize(
    "change",
    [
        "UPDATE fetches SET pages = 1",
        "UPDATE fetches SET reason = 'person'",
        "UPDATE fetches SET promoted_at = now()",
        "UPDATE domains SET checked_at = now()",
        "UPDATE domains SET attempted_at = now()",
        "UPDATE jobs SET wait_reason = 'daily_allowance'",
        AT_A_PROVIDER,
    ],
    ids=["begun", "spilled", "spilled again", "fresh", "stopped", "at a limit", "billed"],
)
def test_other_checks_stay_in_the_bulk_pool(site, change):
    queue(site, reason=CheckReason.SCHEDULE, owner=BOB.id)
    site.run(change)
    assert not submits(site)

    visit(site)

    assert pools(site) == ["bulk"]


def test_a_page_that_was_sent_before_a_stop_does_not_undo_it(site):
    queue(site)
    post(site, OPERATOR, form="stop", end=str(site.run("SELECT id FROM fetches")[0].id))

    visit(site)
    assert pools(site) == []
    post(site)
    assert pools(site) == ["interactive"]


def test_two_who_open_a_page_at_once_both_want_its_check(site):
    visit(site)
    visit(site, BOB)

    post(site, form="stop")

    assert pools(site) == ["interactive"]


@pytest.mark.quick
def test_the_pages_of_a_long_check_of_others_use_up_no_allowance(site):
    queue(site, SHOPS[:2])
    visit(site, domain=SHOPS[0])
    site.run("UPDATE fetches SET pages = 500")

    post(site, domain=SHOPS[1])

    assert site.services.catalogue.read(pages_read, ADA.id) == 20


def test_the_pages_of_a_person_s_own_list_count_once_if_they_promote_its_check(site):
    queue(site, owner=ADA.id)
    visit(site)
    site.run("UPDATE fetches SET pages = 3")

    assert site.services.catalogue.read(pages_read, ADA.id) == 3


@pytest.mark.ci_cases("checks_at_once-visit")
@pytest.mark.parametrize("press", [visit, post])
@pytest.mark.parametrize("limit", ["checks_at_once", "pages_per_day"])
def test_beyond_a_limit_a_check_stays_in_bulk_and_its_page_says_why(site, limit, press):
    limited = site.variant(**{limit: 2})
    queue(site, SHOPS[:3])

    for domain in SHOPS[:2]:
        press(limited, domain=domain)
    post(limited, domain=SHOPS[0], form="stop")  # The check goes on, so this frees no place.
    visit(limited, domain=SHOPS[2])
    post(limited, domain=SHOPS[2], status=409)

    assert pools(site) == ["interactive", "interactive", "bulk"]
    assert len(site.run("SELECT FROM followers")) == 1
    assert "the maximum" in words(limited.signed_in().get(f"/domains/{SHOPS[2]}"), ".fresh")
    assert send(limited.signed_in(), f"{ADDRESS}/refresh", "/privacy").status_code == 409
    visit(limited, BOB, SHOPS[2])
    assert set(pools(site)) == {"interactive"}


@pytest.mark.quick_cases("visit-1")
@pytest.mark.parametrize(("press", "cancelled"), [(visit, 1), (post, 0)])
def test_only_a_button_keeps_a_list_from_stopping_its_check(site, press, cancelled):
    list_id = site.services.lists.create(ADA.id, "Shops", [DOMAIN])
    queue(site, owner=ADA.id)
    press(site, BOB)
    queue(site, owner=ADA.id)

    assert cancel_list(site.engine, list_id, ADA.id) == cancelled


def test_calling_off_a_repeated_import_spares_what_others_want(site):
    opened, listed, watched, fetched, left, unwanted = SHOPS
    queue(site, owner=BOB.id)
    for _ in range(2):
        queue(site, [DOMAIN, *SHOPS])
    visit(site, domain=opened)
    site.services.lists.create(BOB.id, "Shops", [listed])
    site.services.watches.add(BOB.id, watched)
    site.services.checks.request(CheckRequest(fetched, CheckReason.COMMAND))
    visit(site, domain=left)
    post(site, domain=left, form="stop")

    assert call_off_imports(site) == 2

    kept = [(domain.name,) for domain in (DOMAIN, opened, listed, watched, fetched)]
    assert site.run("SELECT subject FROM jobs WHERE state = 'queued' ORDER BY 1") == kept
    assert site.run("SELECT domain FROM domains ORDER BY 1") == kept
    assert submits(site, domain=unwanted)


@pytest.mark.parametrize("found", [0, 100])
def test_a_check_that_is_called_off_keeps_the_ads_and_is_no_stop(site, found):
    site.store(a_fetch(finished_at=NOW - timedelta(days=2)), ads=[an_ad(3)], count=1)
    queue(site)
    site.run("UPDATE fetches SET found = :found WHERE state = 'active'", found=found)

    assert call_off_imports(site) == 1

    assert ADDRESS in site.visitor().get("/sitemap.xml").text
    assert submits(site)
    visit(site)
    assert pools(site) == ["interactive"]
    for (job,) in site.run("SELECT id FROM jobs"):
        assert site.signed_in(OPERATOR).get(f"/ops/jobs/{job}").status_code == 200
