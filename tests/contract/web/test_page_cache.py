"""A remembered domain page is never outdated, and never somebody else's."""

from dataclasses import replace
from datetime import timedelta

import pytest
from flask import template_rendered
from sqlalchemy import text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.verdicts import Verdict
from tests.contract.pages_rig import ad, fetched, lease_of, page, walk
from tests.support.site import ADA, ADDRESS, ADVERTISER, BOB, DOMAIN, NOW, OPERATOR, a_fetch, an_ad
from web.domain_page.cache import VersionedCache
from web.domain_page.render import render_page
from web.domain_page.selection import selection_from

OTHER = DomainName("other.example")
HOURS_AGO = a_fetch(finished_at=NOW - timedelta(hours=5))


@pytest.mark.proof
def test_every_change_shows_at_the_next_view(site):
    fetched(site.engine, ad(1), domain=DOMAIN.name)
    lease = lease_of(site.engine, DOMAIN.name)
    verdicts, browser = site.services.verdicts, site.visitor()
    changes = {
        "<bdi>Tents": lambda: site.say(ad(1), headline="Tents"),
        "<bdi>Boots": lambda: site.run("UPDATE ad_content SET headline = 'Boots'"),
        "2 ads</h2>": lambda: walk(site.engine, lease, [page(ad(2))]),
        "pays for other.example": lambda: fetched(site.engine, ad(9), domain=OTHER.name),
        "<bdi>AR01": lambda: site.run("UPDATE advertisers SET name = NULL, hidden = true"),
        "Somebody else": lambda: verdicts.set(DOMAIN, "AR01", Verdict.OTHER, OPERATOR.id),
        '<td class="dim"></td>': lambda: verdicts.remove(DOMAIN, "AR01", OPERATOR.id),
        "was stopped": lambda: site.services.checks.cancel(lease.job.task["fetch"]),
        "7 ads are still": lambda: site.run(
            "INSERT INTO preview_backlog VALUES (:domain, 7, 7, 0, 2)", domain=DOMAIN.name
        ),
    }

    for shown, change in changes.items():
        assert shown not in browser.get(f"{ADDRESS}?shown=all&all=payers").text
        change()
        assert shown in browser.get(f"{ADDRESS}?shown=all&all=payers").text


@pytest.mark.proof
def test_a_page_is_rendered_again_only_when_it_would_differ(site):
    site.store(HOURS_AGO, ads=[an_ad(1)], count=1)
    first, rendered = site.services.catalogue.state(DOMAIN), []
    site.say(an_ad(1), domain=OTHER.name, headline="Elsewhere")
    state = site.services.catalogue.state(DOMAIN)
    selection = selection_from(DOMAIN, {}, NOW.date())

    def note(*_app, **_context):
        rendered.append(True)

    with site.app.test_request_context(ADDRESS), template_rendered.connected_to(note):
        assert render_page(first, selection) == render_page(state, selection)
        assert len(rendered) == 1
        render_page(replace(state, now=state.now + timedelta(hours=1)), selection)
        assert len(rendered) == 2


@pytest.mark.proof
def test_nobody_gets_the_view_of_another(site):
    site.join_team(ADA)
    site.join_team(BOB)
    site = site.variant(public=False)
    for check in (HOURS_AGO, a_fetch(id=42, domain=OTHER)):
        site.store(check, ads=[an_ad(1)], count=1)
    site.services.verdicts.set(DOMAIN, ADVERTISER, Verdict.PARTNER, ADA.id)
    dark = site.visitor()
    dark.set_cookie("theme", "dark")
    marks = ("Set by you", OTHER.name, "csrf_token", "data-theme", "mine")
    views = [
        (site.signed_in(ADA), "", marks[:3]),
        (dark, "", ("data-theme",)),
        (site.visitor(), "&mine", ("mine",)),
        (site.visitor(), "", ()),
        (site.signed_in(BOB), "", marks[1:3]),
    ]

    for browser, query, own in views * 2:
        html = browser.get(f"{ADDRESS}?all=payers{query}").text
        assert tuple(mark for mark in marks if mark in html) == own


@pytest.mark.proof
def test_writers_do_not_wait_for_each_other_and_a_late_commit_counts(site):
    ads = [an_ad(1), replace(an_ad(2), advertiser_id="AR2")]
    site.store(HOURS_AGO, ads=ads, count=2)
    site.say(ads[0], headline="Tents")

    with site.engine.begin() as slow:
        slow.execute(text("UPDATE ad_content SET headline = 'Parkas'"))
        site.say(ads[1], headline="Boots")
        assert "Boots" in site.visitor().get(ADDRESS).text

    assert "Parkas" in site.visitor().get(ADDRESS).text
    site.run("UPDATE ad_content SET tries = 1")
    assert len(site.run("SELECT FROM revisions WHERE domain <> ''")) == 1


def test_the_cache_keeps_to_its_capacity():
    cache = VersionedCache(10)
    for key in "aab":
        cache.put(key, 1, key, 5)
    cache.get("a", 1)
    cache.put("c", 1, "c", 5)
    cache.put("d", 1, "d", 11)

    assert [cache.get(key, 1) for key in "abcd"] == ["a", None, "c", None]
    assert cache.get("a", 2) is None
