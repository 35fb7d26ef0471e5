"""One odd value that only describes an ad costs that value and a warning, with every source."""

import json
from copy import deepcopy
from dataclasses import fields
from datetime import UTC, datetime
from functools import reduce
from operator import getitem

import pytest

from ppcfetch.archive.sources.searchapi import responses as searchapi
from ppcfetch.archive.sources.serpapi import responses as serpapi
from ppcfetch.archive.wire import details as google_details
from ppcfetch.archive.wire import page as google
from ppcfetch.errors import ArchiveUnreadable
from tests.support.archives.answers import PICTURE, SCRIPT

NOW = datetime(2026, 6, 1, tzinfo=UTC)
ADVERTISER, AD, TIME, DAY = f"AR{1:020}", f"CR{1:020}", 1_770_000_000, "2026-02-02T00:00:00Z"
CONTENT = {"1": {"4": SCRIPT}, "3": {"2": f'<img src="{PICTURE}" height="80" width="300">'}}
ROWS = {
    google: {
        "1": ADVERTISER, "2": AD, "3": CONTENT, "4": 1, "6": {"1": str(TIME)},
        "7": {"1": str(TIME)}, "12": "Oak", "13": 1, "14": "oak.example",
    },
    serpapi: {
        "advertiser_id": ADVERTISER, "ad_creative_id": AD, "advertiser": "Oak", "format": "text",
        "first_shown": TIME, "last_shown": TIME, "total_days_shown": 1, "image": PICTURE,
        "target_domain": "oak.example", "width": 300, "height": 80, "link": SCRIPT,
    },
    searchapi: {
        "id": AD, "advertiser": {"id": ADVERTISER, "name": "Oak"}, "format": "text",
        "first_shown_datetime": DAY, "last_shown_datetime": DAY, "total_days_shown": 1,
        "target_domain": "oak.example", "details_script_link": SCRIPT,
        "image": {"link": PICTURE, "width": 300, "height": 80},
    },
}  # fmt: skip
ESSENTIAL = {
    google: "1 2 6 6.1 7 7.1 14",
    serpapi: "advertiser_id ad_creative_id first_shown last_shown target_domain",
    searchapi: "id advertiser advertiser.id first_shown_datetime last_shown_datetime target_domain",
}
SHOWN = {"1": 2276, "2": "1000", "3": "2000", "4": 20260101, "5": 20260202, "8": [{"1": 3}]}
REGION = {"region": 2276, "first_shown": 20260101, "last_shown": 20260202, "times_shown": "1-2"}
DETAILS = {
    google_details: {
        "5": [CONTENT], "13": {"4": {"1": {"1": True, "2": True}}}, "16": {"1": {"1": 10021}},
        "17": [SHOWN, {"1": 2250}], "19": deepcopy(SHOWN), "22": {"1": "Oak"},
    },
    serpapi: {"format": "text", "ad_funded_by": "Oak", "regions": [REGION, {"region": 2250}]},
}  # fmt: skip


def paths_in(value):
    if isinstance(value, dict | list):
        for key in value if isinstance(value, dict) else range(len(value)):
            yield (key,)
            yield from ((key, *path) for path in paths_in(value[key]))


def changed(whole, path, value):
    copy = deepcopy(whole)
    reduce(getitem, path[:-1], copy)[path[-1]] = value
    return copy


def differences(first, second):
    names = [field.name for field in fields(first) if field.compare]
    return sum(getattr(first, name) != getattr(second, name) for name in names)


def read_row(source, row):
    body = {"ad_creatives": [row], "search_information": {"total_results": 1}}
    body = {"1": [row], "4": "1", "5": "1"} if source is google else body
    return source.read_page(json.dumps(body).encode(), now=NOW)


def read_details(source, details, **beside):
    key = "search_information" if source is serpapi else "1"
    return source.read_details(json.dumps({key: details, **beside}).encode())


@pytest.mark.parametrize("odd", [77.5, [[]]], ids=str)
@pytest.mark.parametrize("source", ROWS)
def test_an_odd_value_in_a_row_costs_only_itself(source, odd):
    usual = read_row(source, ROWS[source])
    assert not usual.warnings

    for path in paths_in(ROWS[source]):
        if ".".join(path) not in ESSENTIAL[source].split():
            page = read_row(source, changed(ROWS[source], path, odd))
            assert differences(page.ads[0], usual.ads[0]) <= 1, path
            assert page.warnings, path


@pytest.mark.parametrize("source", ROWS)
def test_odd_ids_dates_and_domains_make_the_page_unreadable(source):
    for path in ESSENTIAL[source].split():
        with pytest.raises(ArchiveUnreadable):
            read_row(source, changed(ROWS[source], path.split("."), [[]]))


def test_a_picture_outlasts_its_odd_height():
    [ad] = read_row(searchapi, changed(ROWS[searchapi], ("image", "height"), 77.5)).ads

    assert (ad.preview.url, ad.preview.width, ad.preview.height) == (PICTURE, 300, None)


@pytest.mark.parametrize("odd", [77.5, [[]]], ids=str)
@pytest.mark.parametrize("source", DETAILS)
def test_an_odd_value_in_details_costs_only_itself(source, odd):
    usual = read_details(source, DETAILS[source])
    assert not usual.warnings

    for path in paths_in(DETAILS[source]):
        details = read_details(source, changed(DETAILS[source], path, odd))
        assert differences(details, usual) <= 1, path
        assert details.warnings, path
        if len(path) > 1:
            assert len(details.countries) == 2 - details.lacks_country, path


@pytest.mark.parametrize(
    "beside",
    [{"error": "It hasn't returned any results."}, {"ad_creatives": [{"last_shown": []}]}],
)
def test_countries_outlast_missing_or_odd_variants(beside):
    assert set(read_details(serpapi, DETAILS[serpapi], **beside).countries) == {"DE", "FR"}
