"""The guides are all listed, their Markdown renders as on GitHub, and templates link to them."""

import re

import pytest
from lxml import html

from tests.support.source import ROOT
from web.help.contents import GUIDE_FOLDER, GUIDE_SUMMARIES, read_guide
from web.help.markdown import render_markdown


def select(markdown, xpath, prefix=""):
    return html.fromstring(render_markdown(markdown, prefix).html).xpath(xpath)


def test_every_guide_is_listed():
    assert {file.stem for file in GUIDE_FOLDER.glob("*.md")} == GUIDE_SUMMARIES.keys()


@pytest.mark.parametrize(
    ("markdown", "anchors"),
    [
        ("## Fill in the report's form", ["fill-in-the-reports-form"]),
        ("## *Read all*, `max_ads` and [e-mail](a.md)?", ["read-all-max_ads-and-e-mail"]),
        ("## Größe & “2,000”", ["größe--2000"]),
        ("# Ads\n## Ads\n### Ads\n## Ads 1", ["ads", "ads-1", "ads-2", "ads-1-1"]),
        ("```\n# A comment\n```", []),
    ],
)
def test_headings_have_githubs_anchors(markdown, anchors):
    assert select(markdown, "//@id") == anchors


def test_links_stay_under_the_sites_path():
    links = select("[a](look-up.md) [b](costs.md#plan) [c](/account) [d](#top)", "//@href", "/ppc")

    assert links == ["/ppc/help/look-up", "/ppc/help/costs#plan", "/ppc/account", "#top"]


def test_a_table_scrolls_and_is_aligned_without_inline_styles():
    table = "| Domain | Ads |\n| :-- | --: |\n| oak.example | 12 |"

    assert select(table, "//div[@class='scroll']/table//td[@class='num']/text()") == ["12"]
    assert not select(table, "//@style")


def test_raw_html_is_shown_as_text():
    assert select("<table><b>Bold</b>", "string()").strip() == "<table><b>Bold</b>"


def test_every_help_link_in_a_template_leads_to_a_heading():
    templates = "".join(file.read_text("utf-8") for file in ROOT.glob("web/templates/**/*.html"))
    links = re.findall(r'help_link\(\s*"(.+?)",\s*"(.+?)"', templates)

    assert len(links) == len(re.findall(r"(?<!macro )help_link\(", templates)) > 0
    for name, anchor in links:
        assert anchor in select(read_guide(name), "//@id"), name
