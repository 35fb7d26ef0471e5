"""The year's chart works without scripts, on a phone and on paper."""

import re
from datetime import date, timedelta
from random import Random

import pytest
from flask import get_template_attribute
from playwright.sync_api import expect

from ppcfetch.archive.ad import AdFormat
from tests.browser.accessibility import load_axe, violations
from tests.browser.test_site_in_a_browser import OVERFLOW, sign_in
from tests.contract.web.test_competitor_report import FORM
from tests.contract.web.test_running_ads import LAUNCHER, store_rivals
from web.http.assets import FOLDER
from web.rendering.activity_chart import ActivityChart
from web.rendering.chart_marks import ChartMark
from web.rendering.time_axis import TimeAxis

pytestmark = pytest.mark.proof

CLASHES = """() => [...document.querySelectorAll(".chart")].flatMap(chart => {
  const frame = chart.parentElement.getBoundingClientRect()
  const boxes = [...chart.querySelectorAll("text, .pin circle")]
    .map(one => [one.textContent, one.getBoundingClientRect(), one.parentElement])
    .filter(([, box]) => box.width)
  const meet = (a, b) => a.left < b.right && b.left < a.right
    && a.top + 1 < b.bottom && b.top + 1 < a.bottom
  return boxes.filter(([words, a]) => words && (
    a.left < frame.left || a.right > frame.right + 4 || a.top < frame.top - 1
    || boxes.some(([, b]) => a !== b && meet(a, b))
  )).map(([words]) => words)
})"""


def test_a_mark_and_the_table_work_without_scripts(window, site, address):
    store_rivals(site)
    page = window(390, java_script_enabled=False)
    page.goto(f"{address}/domains/{LAUNCHER}")

    expect(page.locator(".levels")).to_be_in_viewport(ratio=1)
    page.get_by_text("The chart as a table").click()
    expect(page.get_by_role("row", name="inferred 53 28 25").first).to_be_visible()
    page.locator(".levels").get_by_role("link", name="25 video ads").click()

    expect(page.get_by_role("heading", level=1)).to_have_text("25 ads")


def test_charts_fit_a_phone_and_a_report_prints_without_controls(window, site, address):
    store_rivals(site)
    page = window(390)
    load_axe(page)
    sign_in(page, address)
    for path in (f"/domains/{LAUNCHER}", "/lists/5", FORM):
        page.goto(address + path)
        assert (page.evaluate(OVERFLOW) <= 0, violations(page)) == (True, []), path

    page.emulate_media(media="print")

    expect(page.locator(".levels:visible")).to_have_count(4)
    expect(page.locator(":is(button, input, summary):visible")).to_have_count(0)
    assert len(re.findall(rb"/Type /Page\b", page.pdf(format="A4"))) == 2


def crowded_chart(random):
    last, days = date(2026, 1, 1) + timedelta(random.randrange(365)), random.choice((30, 110, 365))
    axis, labels = TimeAxis(last - timedelta(days - 1), last), ("Stop", "New format", "Removal")
    marks = [
        ChartMark(last - timedelta(age), "", random.choice(labels), ads=random.randrange(99))
        for age in (0, days - 1, *random.choices(range(days), k=random.randrange(12)))
    ]
    levels = {AdFormat.TEXT: [random.choice((7, 7_000, 140_000))] * days}
    return ActivityChart(axis, axis.first, levels, last, events=marks)


def test_no_label_overlaps_or_is_cut_off_at_any_width(window, site):
    random, page = Random(1), window()
    with site.app.test_request_context():
        draw = get_template_attribute("parts/activity.html", "drawing")
        charts = [f"<div>{draw(crowded_chart(random), 'Oak', 64)}</div>" for _ in range(40)]
    page.set_content("".join(charts))
    for name in ("site.css", "chart.css"):
        page.add_style_tag(path=FOLDER / name)

    labels = []
    for plotted in (180, 260, 340, 460, 640):  # The narrowest at which each set of labels shows.
        page.set_viewport_size({"width": plotted + 48, "height": 900})
        assert page.evaluate(CLASHES) == [], plotted
        labels.append(page.locator(".act text:visible").count())

    # A label that would stand over another mark is left out, even if it is a chart's only one.
    assert 0.9 * len(charts) <= labels[0] < labels[-1]
