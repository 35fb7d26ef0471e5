"""A forgotten domain comes back only if somebody asks for it, even while it is being forgotten."""

import pytest
from sqlalchemy import event

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.operations.forgetting.deletion import forget_domain
from tests.contract.web.test_lists import words
from tests.contract.web.test_promotion import post, submits, visit
from tests.support.site import ADA, ADDRESS, DOMAIN, OPERATOR, a_fetch, an_ad, send
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof


def store_outdated(site):
    site.store(a_fetch(), ads=[an_ad(1)])
    make_outdated(site)


def make_outdated(site):
    site.run("UPDATE fetches SET state = 'done', finished_at = now() WHERE state = 'active'")
    site.run("UPDATE domains SET checked_at = now() - interval '9 days', attempted_at = NULL")


def forget(site):
    forget_domain(site.engine, DOMAIN, OperatorAction("olga", AuditAction.FORGET))


def being_checked(site):
    return [row.domain for row in site.run("SELECT domain FROM fetches WHERE state = 'active'")]


@pytest.mark.quick
def test_a_visit_does_not_bring_a_forgotten_domain_back(site):
    store_outdated(site)
    forget(site)

    for user in (ADA, OPERATOR):
        visit(site, user)  # As a tab does that was opened before.
        assert site.run("SELECT domain FROM domains") == []
        assert not submits(site, user)
    assert submits(site, domain="other.example")


def test_the_page_reads_like_that_of_a_domain_that_was_never_checked(site):
    browsers = (site.visitor(), site.signed_in())

    def read_pages():
        pages = [browser.get(ADDRESS) for browser in browsers]
        return [(page.status_code, words(page, "html")) for page in pages]

    never_checked = read_pages()
    store_outdated(site)
    forget(site)

    assert read_pages() == never_checked
    assert "Check now" in never_checked[1][1]


def add_to_list(site):
    response = send(site.signed_in(), "/lists", "/privacy", name="Shops", domains=DOMAIN.name)
    assert response.status_code == 303


def watch(site):
    assert send(site.signed_in(), "/watch", "/privacy", domains=DOMAIN.name).status_code == 303


@pytest.mark.parametrize("request_check", [post, add_to_list, watch])
def test_an_explicit_request_brings_it_back_and_then_visits_work_again(site, request_check):
    forget(site)

    request_check(site)

    assert being_checked(site) == [DOMAIN.name]
    make_outdated(site)
    assert submits(site)
    visit(site)
    assert being_checked(site) == [DOMAIN.name]


def test_the_protection_ends_with_the_entry_in_the_audit_log(site):
    forget(site)
    site.run("DELETE FROM audit")

    assert submits(site)
    visit(site)
    assert being_checked(site) == [DOMAIN.name]


@pytest.fixture
def forget_during(site, threads):
    """Forget the domain, and run an action after the command's last test for obstacles."""

    def run(action):
        started = []

        def start_action(_connection, _cursor, statement, *_others):
            if statement.startswith('DELETE FROM "preview_backlog"') and not started:
                started.append(threads.submit(action, site))
                wait_until(
                    lambda: started[0].done() or site.run("SELECT FROM pg_locks WHERE NOT granted"),
                    describe="the action to end or to wait",
                )

        event.listen(site.engine, "before_cursor_execute", start_action)
        try:
            forget(site)
        finally:
            event.remove(site.engine, "before_cursor_execute", start_action)
        return started[0].result()

    return run


@pytest.mark.parametrize("is_stored", [True, False])
@pytest.mark.parametrize("request_check", [add_to_list, watch])
def test_a_domain_that_is_added_during_the_last_steps_gets_its_check(
    site, forget_during, request_check, is_stored
):
    if is_stored:
        site.store(a_fetch(), ads=[an_ad(1)])
        site.run("UPDATE domains SET checked_at = now()")

    forget_during(request_check)

    assert being_checked(site) == [DOMAIN.name]


def test_a_visit_during_the_last_steps_starts_nothing(site, forget_during):
    store_outdated(site)

    forget_during(visit)

    assert site.run("SELECT domain FROM domains") == []


def test_an_ad_cannot_be_saved_during_the_last_steps(site, forget_during):
    ad = an_ad(1)
    site.store(a_fetch(), ads=[ad])
    list_id = site.services.lists.create(ADA.id, "Ideas", [DomainName("other.example")])
    path = f"/ads/{ad.advertiser_id}/{ad.creative_id}/save"

    response = forget_during(lambda site: send(site.signed_in(), path, list=str(list_id), note=""))

    assert site.run("SELECT domain FROM saved_ads") == []
    assert response.status_code == 404


def test_an_alert_that_finds_the_domain_during_the_last_steps_does_not_check_it(
    site, forget_during
):
    store_outdated(site)
    brand = DomainName("bluebird.example")
    site.services.alerts.save(OPERATOR.id, brand, "Bluebird", {})

    def find_and_plan(site):
        site.run(
            "INSERT INTO brand_findings (alert_id, target, named, found_at)"
            " SELECT id, :domain, 'Bluebird', now() FROM brand_alerts",
            domain=DOMAIN.name,
        )
        site.services.alerts.save(OPERATOR.id, brand, "Bluebird", {})

    forget_during(find_and_plan)

    assert site.run("SELECT check_every FROM brand_findings") == [(None,)]
