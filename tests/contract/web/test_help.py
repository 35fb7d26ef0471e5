"""The site serves the guides to everybody, and all their links work."""

from urllib.parse import urldefrag

import pytest
from lxml import html

from tests.support.routes import store_examples
from web.help.contents import GUIDE_SUMMARIES, guide_titles


def open_page(browser, path):
    response = browser.get(path)
    assert response.status_code == 200, path
    return html.fromstring(response.text)


@pytest.mark.proof
def test_a_visitor_of_a_closed_site_can_read_every_guide(site):
    visitor = site.variant(signed_in_only=True, public=False).visitor()
    paths = [f"/help/{name}" for name in GUIDE_SUMMARIES]

    assert open_page(visitor, "/login").xpath("//a[.='Help']/@href") == ["/help"]
    assert open_page(visitor, "/help").xpath("//main//@href") == paths
    for name, title in guide_titles().items():
        page = open_page(visitor, f"/help/{name}")
        assert page.xpath("//h1/text()") == page.xpath("//a[@aria-current]/text()") == [title]
        assert page.xpath("//main/nav/ul/li/a/@href") == paths
        assert len(page.xpath("//@id")) == len(set(page.xpath("//@id"))), name
        assert not page.xpath("//@style | //article//img"), name


@pytest.mark.proof
@pytest.mark.parametrize("prefix", ["", "/ppc"])
def test_every_link_in_the_guides_leads_to_a_page_and_section_of_the_site(site, prefix):
    visitor, user = site.variant(address=f"http://localhost{prefix}").visitor(), site.signed_in()
    anchors_by_path = {}
    for name in GUIDE_SUMMARIES:
        guide_path = f"{prefix}/help/{name}"
        for link in open_page(visitor, guide_path).xpath("//main//@href"):
            path, anchor = urldefrag(link)
            anchors_by_path.setdefault(path or guide_path, set()).add(anchor)

    for path, anchors in anchors_by_path.items():
        assert path.startswith(f"{prefix}/")
        page = open_page(user, path.removeprefix(prefix))
        assert not anchors - {"", *page.xpath("//@id")}, path


def test_an_unknown_guide_is_not_found(site):
    assert site.visitor().get("/help/nothing").status_code == 404


@pytest.mark.proof
def test_a_reports_form_links_to_the_help_but_the_clients_page_does_not(site):
    store_examples(site)

    assert "/help/reports#" in site.signed_in().get("/lists/5/report").text
    assert not open_page(site.visitor(), "/reports/secret").xpath("//a[contains(@href, '/help')]")
