"""Which ads the archive's rows become, and which anomalies are counted."""

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from ppcfetch.archive.ad import Ad, AdFormat, ArchivePage, Preview, PreviewKind, Query, TotalRange
from ppcfetch.archive.wire.page import read_page
from ppcfetch.domains.domain_name import DomainName
from tests.support.archives.answers import (
    ADVERTISER,
    NOW,
    PICTURE,
    SCRIPT,
    answer,
    creative,
    row,
    seconds,
)
from tests.support.archives.answers import written as wire

ASKED = Query(DomainName("bluebird.example"))


def read(*rows: Any, **changes: Any) -> ArchivePage:
    return read_page(wire(answer(*rows, **changes)), query=ASKED, now=NOW)


def test_a_complete_row_becomes_an_ad_without_warnings() -> None:
    page = read(row(7), k2="next", k4="2000", k5="3000")

    assert page == ArchivePage(
        ads=(
            Ad(
                advertiser_id=ADVERTISER,
                creative_id=creative(7),
                advertiser_name="Bluebird Shoes Ltd",
                format=AdFormat.TEXT,
                first_shown=datetime(2026, 6, 2, 9, 8, 36, 63081, tzinfo=UTC),
                last_shown=datetime(2026, 9, 21, 14, 13, 13, 839899, tzinfo=UTC),
                days_shown=31,
                preview=Preview(PreviewKind.IMAGE, PICTURE, width=348, height=209),
            ),
        ),
        next_cursor="next",
        total=TotalRange(2000, 3000),
    )


@pytest.mark.parametrize(
    ("content", "preview"),
    [
        ({"1": {"4": SCRIPT}}, Preview(PreviewKind.SCRIPT, SCRIPT)),
        ({"2": {"4": SCRIPT}}, Preview(PreviewKind.SCRIPT, SCRIPT)),
        (
            {"3": {"2": f"<IMG width=348px alt='' src='{PICTURE}'>"}},
            Preview(PreviewKind.IMAGE, PICTURE, width=348),
        ),
    ],
)
def test_each_kind_of_content_becomes_a_preview(content: Any, preview: Preview) -> None:
    page = read(row(k3=content))

    assert page.ads[0].preview == preview
    assert page.warnings == ()


@pytest.mark.parametrize(
    ("content", "warning"),
    [
        (None, "1 × row without content"),
        ({}, "1 × row without content"),
        ({"1": {}}, "1 × row without content"),
        ({"1": {"4": "javascript:alert(1)"}}, "1 × preview that is not a web link"),
        ({"1": {"4": "https://a@b.example/"}}, "1 × preview that is not a web link"),
        ({"1": {"4": "https://b.example/\n"}}, "1 × preview that is not a web link"),
        ({"1": {"4": 'https://b.example/">'}}, "1 × preview that is not a web link"),
        ({"1": {"4": "https://b.example/" + "x" * 9000}}, "1 × preview that is not a web link"),
        ({"3": {"2": "<p>text</p>"}}, "1 × inline content without a picture"),
        ({"3": {"2": "<img alt=x>"}}, "1 × inline content without a picture"),
        ({"3": {"2": "<img src='data:image/png;base64,x'>"}}, "1 × preview that is not a web link"),
    ],
)
def test_content_without_a_usable_link_is_left_out_and_counted(content: Any, warning: str) -> None:
    page = read(row(k3=content))

    assert page.ads[0].preview == Preview(PreviewKind.NONE)
    assert page.warnings == (warning,)


@pytest.mark.parametrize(
    "content",
    [
        {"1": {"4": SCRIPT.replace("https:", "http:")}},
        {"1": {"4": "https://127.0.0.1/ads/preview/content.js"}},
        {"1": {"4": "https://displayads-formats.googleusercontent.com.b.example/"}},
        {"1": {"4": "https://displayads-formats.googleusercontent.com:8443/"}},
        {"1": {"4": "https://displayads-formats.googleusercontent.com"}},
        {"1": {"4": PICTURE}},
        {"2": {"4": "https://localhost/"}},
        {"3": {"2": f"<img src='{SCRIPT}'>"}},
        {"3": {"2": "<img src='https://pictures.example/1'>"}},
        {"3": {"2": '<img src="http://tpc.googlesyndication.com/1" height="1" width="1">'}},
    ],
)
def test_a_preview_on_another_host_is_left_out_and_counted(content: Any) -> None:
    page = read(row(k3=content))

    assert page.ads[0].preview == Preview(PreviewKind.NONE)
    assert page.warnings == ("1 × preview outside the archive's own hosts",)


@pytest.mark.parametrize(("code", "kept"), [(1, "text"), (2, "image"), (3, "video")])
def test_the_format_comes_from_its_code_and_not_from_the_content(code: int, kept: str) -> None:
    page = read(row(k4=code))

    assert page.ads[0].format == AdFormat(kept)


IN_TWO_DAYS = seconds(NOW + timedelta(days=2))


@pytest.mark.parametrize(
    ("change", "left", "warning"),
    [
        ({"k12": None}, {"advertiser_name": None}, "1 × row without a name"),
        ({"k12": ""}, {"advertiser_name": None}, "1 × row without a name"),
        ({"k4": None}, {"format": AdFormat.UNKNOWN}, "1 × row without a known format"),
        ({"k4": 14}, {"format": AdFormat.UNKNOWN}, "1 × row without a known format"),
        ({"k6": None}, {"first_shown": None}, "1 × row without first-shown date"),
        ({"k7": None}, {"last_shown": None}, "1 × row without last-shown date"),
        ({"k7": {"2": 5}}, {"last_shown": None}, "1 × row without last-shown date"),
        ({"k6": {"1": "0"}}, {"first_shown": None}, "1 × impossible first-shown date"),
        ({"k6": {"1": "-1"}}, {"first_shown": None}, "1 × impossible first-shown date"),
        ({"k6": {"1": "soon"}}, {"first_shown": None}, "1 × impossible first-shown date"),
        ({"k6": {"1": "1780391316", "2": 10**9}}, {"first_shown": None},
         "1 × impossible first-shown date"),
        ({"k6": {"1": "\u0661780391316"}}, {"first_shown": None},
         "1 × impossible first-shown date"),
        ({"k7": {"1": IN_TWO_DAYS}}, {"last_shown": None}, "1 × impossible last-shown date"),
        ({"k7": {"1": "9" * 19}}, {"last_shown": None}, "1 × impossible last-shown date"),
        ({"k7": {"1": "9" * 5000}}, {"last_shown": None}, "1 × impossible last-shown date"),
        ({"k13": None}, {"days_shown": None}, "1 × row without days shown"),
        ({"k13": -1}, {"days_shown": None}, "1 × impossible number of days"),
        ({"k13": 10**30}, {"days_shown": None}, "1 × impossible number of days"),
        ({"k12": "Blue\x00bird"}, {"advertiser_name": "Bluebird"},
         "1 × name with characters that cannot be stored"),
        ({"k12": "Blue\ud800bird"}, {"advertiser_name": "Bluebird"},
         "1 × name with characters that cannot be stored"),
        ({"k12": "\x00"}, {"advertiser_name": None},
         "1 × name with characters that cannot be stored"),
        ({"k12": "x" * 501}, {"advertiser_name": "x" * 500}, "1 × name cut to 500 characters"),
    ],
)  # fmt: skip
def test_missing_and_impossible_values_are_left_out_and_counted(
    change: dict[str, Any], left: dict[str, Any], warning: str
) -> None:
    page = read(row(**change))

    assert {name: getattr(page.ads[0], name) for name in left} == left
    assert page.warnings == (warning,)


@pytest.mark.parametrize(
    "change",
    [
        {"k12": "  Straße \u202eover\u202c \x07 \U0001f600"},  # cleaned where it is shown
        {"k14": None},
        {"k14": ""},
        {"k14": " "},
        {"k14": "shop.bluebird.example"},
        {"k14": "_dmarc.bluebird.example"},
        {"k14": "WWW.Bluebird.example."},
        {"k14": "https://www.bluebird.example/shoes"},
        {"k7": {"1": seconds(NOW + timedelta(hours=23))}},
        {"k16": True, "k99": {"a": [1]}},
    ],
)
def test_unusual_but_possible_values_are_kept(change: dict[str, Any]) -> None:
    page = read(row(**change))

    assert page.warnings == ()
    assert page.ads[0].advertiser_name == change.get("k12", "Bluebird Shoes Ltd")
    assert page.ads[0].last_shown


@pytest.mark.parametrize(
    "named",
    ["other.example", "notbluebird.example", "bluebird.example.other.example", "example", "?",
     "me@bluebird.example", "x" * 5000],
)  # fmt: skip
def test_a_row_of_another_domain_is_left_out_and_counted(named: str) -> None:
    page = read(row(1), row(2, k14=named), row(3))

    assert [ad.creative_id for ad in page.ads] == [creative(1), creative(3)]
    assert page.total == TotalRange(2, 2)
    assert page.warnings == ("1 × row of another domain",)


def test_a_domain_matches_in_its_own_script_as_well() -> None:
    searched = Query(DomainName("xn--bcher-kva.example"))

    page = read_page(
        wire(answer(row(1, k14="bücher.example"), row(2, k14="shop.BÜCHER.example"))),
        query=searched,
        now=NOW,
    )

    assert len(page.ads) == 2


def test_a_site_on_a_shared_domain_does_not_get_the_ads_of_the_others() -> None:
    page = read_page(
        wire(answer(row(1, k14="github.io"), row(2, k14="two.github.io"), row(3))),
        query=Query(DomainName("one.github.io")),
        now=NOW,
    )

    assert page.ads == ()


def test_a_page_with_only_rows_of_other_domains_has_no_ads() -> None:
    page = read(row(1, k14="other.example"), row(2, k14="other.example"))

    assert (page.ads, page.total) == ((), TotalRange(0, 0))


def test_rows_of_other_domains_lower_only_the_lower_end_of_a_rounded_total() -> None:
    page = read(row(1), row(2, k14="other.example"), k2="next", k4="2000", k5="3000")

    assert page.total == TotalRange(1999, 3000)


def test_first_and_last_shown_in_the_wrong_order_are_swapped() -> None:
    page = read(row(k6={"1": "1790000000"}, k7={"1": "1780000000"}))

    ad = page.ads[0]
    assert ad.first_shown == datetime.fromtimestamp(1780000000, UTC)
    assert ad.last_shown == datetime.fromtimestamp(1790000000, UTC)
    assert page.warnings == ("1 × row first shown after it was last shown",)


def test_malformed_rows_are_left_out() -> None:
    page = read(
        5, row(1), None, [], row(2, k1="AR123"), row(3, k2=None),
        row(4, k2="CR" + "\u0661" * 20), row(5),
    )  # fmt: skip

    assert [ad.creative_id for ad in page.ads] == [creative(1), creative(5)]
    assert page.warnings == ("3 × row that is not an object", "3 × row without a well-formed id")


def test_an_ad_listed_twice_is_merged() -> None:
    first = row(1, k6={"1": "1780000000"}, k7={"1": "1790000001"}, k13=4)
    again = row(1, k6={"1": "1770000000"}, k7={"1": "1790000000"}, k13=9)

    page = read(first, again, row(2))

    assert [ad.creative_id for ad in page.ads] == [creative(1), creative(2)]
    assert page.ads[0].first_shown == datetime.fromtimestamp(1770000000, UTC)
    assert page.ads[0].last_shown == datetime.fromtimestamp(1790000001, UTC)
    assert page.ads[0].days_shown == 9
    assert page.warnings == ("1 × ad listed twice",)


def test_the_same_creative_of_two_advertisers_is_two_ads() -> None:
    page = read(row(1), row(1, k1="AR99999999999999999999"))

    assert len(page.ads) == 2


def test_rows_out_of_order_are_counted() -> None:
    page = read(
        row(1, k7={"1": "1790000000"}),
        row(2, k7={"1": "1790000001"}),
        row(3, k7={"1": "1790000001"}),
        row(4, k7={"1": "1780500000"}),
        row(5, k7={"1": "1780500001"}),
    )

    assert page.warnings == ("2 × row out of order",)


@pytest.mark.parametrize(
    ("totals", "total", "warnings"),
    [
        ({"k4": "0", "k5": "0"}, TotalRange(0, 0), ()),
        ({"k4": "99", "k5": "99"}, TotalRange(99, 99), ()),
        ({"k4": None, "k5": None}, None, ("1 × page without a total",)),
        ({"k4": "3", "k5": "2"}, None, ("1 × impossible total",)),
        ({"k4": "-1", "k5": "2"}, None, ("1 × impossible total",)),
        ({"k4": "1"}, TotalRange(1, 1), ()),
        ({"k4": None}, None, ("1 × impossible total",)),
        ({"k4": "1", "k5": "9" * 19}, None, ("1 × impossible total",)),
    ],
)
def test_the_total_is_a_range_or_nothing(
    totals: dict[str, Any], total: TotalRange | None, warnings: tuple[str, ...]
) -> None:
    page = read(row(), **totals)

    assert (page.total, page.warnings) == (total, warnings)
