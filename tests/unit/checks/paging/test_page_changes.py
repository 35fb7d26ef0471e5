"""What a page changes: how an ad is merged, what counts as new or changed, and the counters."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import date, timedelta
from typing import Any

import pytest

from ppcfetch.archive.ad import Ad, AdFormat, Preview, PreviewKind
from ppcfetch.checks.paging.page_changes import (
    ALL_ADVERTISERS,
    DayChange,
    PageChanges,
    StoredPageData,
    compute_changes,
    merge_ad,
)
from tests.support.builders import NOON, an_ad

DAY = timedelta(days=1)
PICTURE = Preview(PreviewKind.IMAGE, "https://pictures.example/1", 300, 200)
UNSIZED = Preview(PICTURE.kind, PICTURE.url)
SCRIPT = Preview(PreviewKind.SCRIPT, "https://scripts.example/?sig=1")
KNOWN = an_ad(first_shown=NOON - 10 * DAY, last_shown=NOON, days_shown=5, preview=PICTURE)
OWNER = KNOWN.advertiser_id
EARLIER_FETCH, FETCH = 1, 2


def seen_again(known: Ad, *ads: Ad, first_fetch: int = EARLIER_FETCH) -> PageChanges:
    """Return what a page changes in a domain that has one ad so far."""
    (stored,) = compute_changes([known], StoredPageData(), first_fetch).ads
    names = {known.advertiser_id: known.advertiser_name}
    ads_by_key = {(known.advertiser_id, known.creative_id): stored}
    return compute_changes(ads, StoredPageData(ads_by_key, names, names.keys()), FETCH)


def counts(page: PageChanges) -> tuple[int, int, int]:
    """Return how many ads were found, are new and have changed."""
    return page.found, page.new, page.changed


@pytest.mark.parametrize(
    ("later", "stored"),
    [
        pytest.param({"first_shown": NOON - 9 * DAY}, {}, id="later first day"),
        pytest.param({"last_shown": NOON - DAY, "days_shown": 3}, {}, id="earlier last day"),
        pytest.param({"first_shown": None, "last_shown": None, "days_shown": None}, {}, id="none"),
        pytest.param({"advertiser_name": None}, {}, id="no name"),
        pytest.param({"format": AdFormat.UNKNOWN}, {}, id="no format"),
        pytest.param({"preview": Preview(PreviewKind.NONE)}, {}, id="no preview"),
        pytest.param({"preview": UNSIZED}, {}, id="no size"),
        *(
            pytest.param(change, change, id=next(iter(change)))
            for change in (
                {"first_shown": NOON - 11 * DAY},
                {"last_shown": NOON + DAY},
                {"days_shown": 6},
                {"advertiser_name": "Shoes & Sons"},
                {"format": AdFormat.VIDEO},
                {"preview": SCRIPT},
            )
        ),
    ],
)
def test_dates_widen_and_what_a_later_row_leaves_out_is_kept(
    later: Mapping[str, Any], stored: Mapping[str, Any]
) -> None:
    assert merge_ad(KNOWN, replace(KNOWN, **later)) == replace(KNOWN, **stored)


@pytest.mark.parametrize(
    ("before", "after", "changed"),
    [
        pytest.param({}, {}, 0, id="the same again"),
        pytest.param({}, {"last_shown": NOON + DAY, "days_shown": 6}, 0, id="shown since"),
        pytest.param({}, {"advertiser_name": "Shoes & Sons"}, 0, id="advertiser renamed"),
        pytest.param(
            {"preview": SCRIPT},
            {"preview": replace(SCRIPT, url="https://scripts.example/?sig=2")},
            0,
            id="script signed again",
        ),
        pytest.param({}, {"format": AdFormat.VIDEO}, 1, id="another format"),
        pytest.param({}, {"preview": SCRIPT}, 1, id="another kind of preview"),
        pytest.param({}, {"preview": replace(PICTURE, width=200)}, 1, id="another picture"),
        pytest.param({}, {"first_shown": NOON - 11 * DAY}, 1, id="an earlier first day"),
        pytest.param({}, {"first_shown": NOON - 9 * DAY}, 0, id="a later first day"),
        pytest.param({"first_shown": NOON + DAY / 10**6}, {"first_shown": NOON}, 0, id="a second"),
        pytest.param({}, {"preview": UNSIZED}, 0, id="no size"),
        pytest.param({"preview": UNSIZED}, {}, 0, id="a size at last"),
        pytest.param({"first_shown": None}, {}, 1, id="a first day at last"),
    ],
)
def test_an_ad_counts_as_changed_when_it_looks_different(
    before: Mapping[str, Any], after: Mapping[str, Any], changed: int
) -> None:
    page = seen_again(replace(KNOWN, **before), replace(KNOWN, **after))

    assert counts(page) == (1, 0, changed)
    assert page.ads[0].changed_check_id == (FETCH if changed else None)


def test_a_check_counts_an_ad_once_however_often_it_sees_it() -> None:
    other = replace(KNOWN, format=AdFormat.VIDEO)

    assert counts(compute_changes([KNOWN, other], StoredPageData(), FETCH)) == (1, 1, 0)
    assert counts(seen_again(KNOWN, other, first_fetch=FETCH)) == (0, 0, 0)


def test_counters_follow_formats_and_days() -> None:
    moved = replace(KNOWN, format=AdFormat.IMAGE, last_shown=NOON + DAY)
    undated = an_ad(2, first_shown=None)

    page = seen_again(KNOWN, moved, undated)

    assert dict(page.formats) == {AdFormat.TEXT: 0, AdFormat.IMAGE: 1}
    first, last = date(2026, 11, 20), date(2026, 11, 30)
    assert page.days == {
        (whose, *key): change
        for whose in (OWNER, ALL_ADVERTISERS)
        for key, change in {
            (AdFormat.TEXT, first): DayChange(started=-1),
            (AdFormat.TEXT, last): DayChange(ended=-1 + 1),
            (AdFormat.TEXT, None): DayChange(started=1),
            (AdFormat.IMAGE, first): DayChange(started=1),
            (AdFormat.IMAGE, last + DAY): DayChange(ended=1),
        }.items()
    }


@pytest.mark.parametrize(
    ("name", "known", "stored"),
    [
        ("Shoes Ltd", {}, {OWNER: "Shoes Ltd"}),
        (None, {}, {OWNER: None}),
        ("Shoes Ltd", {OWNER: "Shoes Ltd"}, {}),
        (None, {OWNER: "Shoes Ltd"}, {}),
        ("Shoes & Sons", {OWNER: "Shoes Ltd"}, {OWNER: "Shoes & Sons"}),
        ("Shoes Ltd", {OWNER: None}, {OWNER: "Shoes Ltd"}),
    ],
)
def test_only_new_and_renamed_advertisers_are_written(
    name: str | None, known: dict[str, str | None], stored: dict[str, str | None]
) -> None:
    page = compute_changes(
        [replace(KNOWN, advertiser_name=name)], StoredPageData(names=known), FETCH
    )

    assert page.names == stored


def test_an_advertiser_is_new_to_a_domain_once() -> None:
    ads = [an_ad(1), an_ad(2), an_ad(3, advertiser_id="AR2")]

    page = compute_changes(ads, StoredPageData(in_domain={"AR2"}), FETCH)

    assert page.new_advertisers == 1
    assert {each: change.ads for each, change in page.advertisers.items()} == {OWNER: 2, "AR2": 1}
