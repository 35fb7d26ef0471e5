"""The archive's client and the emulator, which share no code, agree on every ad and every fault."""

from collections.abc import Iterator
from datetime import datetime, timedelta

import pytest

from fixtures.emulator.behaviour import Behaviour
from fixtures.emulator.calls import PICTURES, SCRIPTS
from fixtures.emulator.companies import COMPANIES
from fixtures.emulator.faults import FAULTS
from fixtures.emulator.previews.attacks import ATTACKS
from fixtures.emulator.server import EmulatorServer
from ppcfetch.archive.ad import Ad, ArchivePage, PreviewKind, Query, TotalRange
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.content import AdContent
from ppcfetch.archive.egress import DIRECT
from ppcfetch.archive.preview.client import PreviewClient
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveRejected,
    ArchiveThrottled,
    ArchiveUnavailable,
    ArchiveUnreadable,
    PpcFetchError,
    PreviewUnreadable,
    Retryable,
)
from ppcfetch.settings import Settings
from tests.support.archives.emulated import NOW, behave, running_emulator, truth

BUSY = Query(DomainName("ads-2350.example"))
CONTROL = DomainName.parse(Settings.model_fields["archive_control_domain"].default)

ENDS = {
    "captcha_redirect": ArchiveBlocked,
    "json_429": ArchiveThrottled,
    "html_429": ArchiveThrottled,
    "html_200": ArchiveBlocked,
    "forbidden_403": ArchiveBlocked,
    "missing_404": ArchiveUnavailable,
    "unavailable_503": ArchiveUnavailable,
    "bad_request_400": ArchiveRejected,
    "empty_body": ArchiveBlocked,
    "empty_object": ArchiveBlocked,
    "truncated_json": ArchiveUnavailable,
    "cut_gzip": ArchiveUnavailable,
    "slow_drip": ArchiveUnavailable,
    "reset": ArchiveUnavailable,
    "wrong_shape": ArchiveUnreadable,
    "deep_json": ArchiveUnreadable,
    "huge_json": ArchiveUnreadable,
    "unknown_encoding": ArchiveUnreadable,
    "refused_cursor": ArchiveRejected,
}
EVERY, NONE = slice(None), slice(0)
GOES_ON = {
    "repeat_page": ("", EVERY),
    "reversed_page": ("row out of order", slice(None, None, -1)),
    "empty_page": ("page without rows before the last one", NONE),
    "endless_pages": ("page without rows before the last one", NONE),
    "byte_order_mark": ("byte order mark before the answer", EVERY),
    "exchanged_types": ("text where a number was expected", EVERY),
    "hidden_pictures": ("inline content without a picture", EVERY),
    "foreign_previews": ("preview outside the archive's own hosts", EVERY),
    "foreign_rows": ("50 × row of another domain", slice(None, None, 2)),
}
"""Faults after which a page can be read, its warning, and which of its ads are left."""
UNNOTICED = {
    "empty_region",
    "ignored_page_size", "ignored_region", "opaque_cursor", "wrong_total", "missing_dates",
    "missing_names", "repeat_cursor", "utc_days", "damaged_overlay", "moved_bundles", "stray_row",
    "stray_last_row", "floor_dates", "late_ads", "political", "ignored_platform",
    "empty_for_nothing", "list_without_cursor", "list_without_results",
}  # fmt: skip
"""Faults that a single page does not show."""
ATTACKED = {
    "endless_quotes": (SCRIPTS, "in an unknown format"),
    "half_emoji": (SCRIPTS, ""),
    "long_protobuf": (SCRIPTS, "in an unknown format"),
    "deep_protobuf": (SCRIPTS, "in an unknown format"),
    "many_scans": (PICTURES, "picture is too large"),
    "large_png": (PICTURES, "picture is too large"),
    "svg_200": (PICTURES, "not a picture"),
    "endless_body": (PICTURES, "too large or damaged"),
}
"""What is attacked, and why its preview cannot be read; empty if it can."""
PREVIEWS = {SCRIPTS: PreviewKind.SCRIPT, PICTURES: PreviewKind.IMAGE}


@pytest.fixture(scope="module")
def running() -> Iterator[EmulatorServer]:
    with running_emulator() as server:
        yield server


@pytest.fixture
def emulator(running: EmulatorServer) -> EmulatorServer:
    running.calls.behave_well()
    return running


@pytest.fixture
def archive(emulator: EmulatorServer) -> Iterator[ArchiveClient]:
    with client(emulator) as made:
        yield made


def client(server: EmulatorServer, deadline: timedelta = timedelta(seconds=30)) -> ArchiveClient:
    return ArchiveClient(server.url, timeout=deadline, control=CONTROL, now=lambda: NOW)


def walk(archive: ArchiveClient, query: Query) -> list[ArchivePage]:
    pages = [archive.page(query, None)]
    while pages[-1].next_cursor:
        pages.append(archive.page(query, pages[-1].next_cursor))
    return pages


def as_truth(ad: Ad) -> dict[str, str | None]:
    """Return an ad as the emulator's truth lists it."""
    return {
        "advertiser": ad.advertiser_id,
        "creative": ad.creative_id,
        "format": ad.format.value,
        "first_shown": written(ad.first_shown),
        "last_shown": written(ad.last_shown),
        "name": ad.advertiser_name,
    }


def written(moment: datetime | None) -> str | None:
    return moment.isoformat(timespec="microseconds") if moment else None


@pytest.mark.proof
@pytest.mark.ci_cases("ads-2350.example", "bluebird-bakery.example")
@pytest.mark.parametrize("domain", [BUSY.domain.name, *(company.domain for company in COMPANIES)])
def test_a_check_finds_every_ad_as_it_is(
    emulator: EmulatorServer, archive: ArchiveClient, domain: str
) -> None:
    pages = walk(archive, Query(DomainName(domain)))

    assert [as_truth(ad) for page in pages for ad in page.ads] == truth(emulator, domain)
    assert not [text for page in pages for text in page.warnings if "order" in text]


def test_a_domain_that_the_archive_does_not_know_has_no_ads(archive: ArchiveClient) -> None:
    page = archive.page(Query(DomainName("never-heard-of.example")), None)

    assert page == ArchivePage((), None, TotalRange(0, 0))


def test_every_fault_of_the_emulator_has_its_end_here() -> None:
    assert ENDS.keys() | GOES_ON.keys() | UNNOTICED == FAULTS.keys()
    assert ATTACKED.keys() == ATTACKS.keys()


@pytest.mark.proof
@pytest.mark.ci_cases("captcha_redirect-ArchiveBlocked")
@pytest.mark.parametrize(("fault", "kind"), ENDS.items())
def test_each_fault_causes_the_right_error_and_the_client_still_works(
    emulator: EmulatorServer, fault: str, kind: type[PpcFetchError]
) -> None:
    soon = timedelta(seconds=1 if fault == "slow_drip" else 30)
    with client(emulator, soon) as archive:
        cursor = archive.page(BUSY, None).next_cursor
        behave(emulator, fault=fault, retry_after=17)

        with pytest.raises(PpcFetchError) as ended:
            archive.page(BUSY, cursor)
        behave(emulator)

        assert type(ended.value) is kind
        assert len(str(ended.value)) < 300
        if isinstance(ended.value, Retryable) and "429" in fault:
            assert ended.value.retry_after == timedelta(seconds=17)
        assert len(archive.page(BUSY, cursor).ads) == 100


@pytest.mark.quick_cases("exchanged_types-effect5", "hidden_pictures-effect6")
@pytest.mark.parametrize(("fault", "effect"), GOES_ON.items())
def test_other_faults_cost_only_what_they_spoil(
    emulator: EmulatorServer, archive: ArchiveClient, fault: str, effect: tuple[str, slice]
) -> None:
    usual = archive.page(BUSY, None)
    behave(emulator, fault=fault)

    odd = archive.page(BUSY, None)

    warning, left = effect
    assert [as_truth(ad) for ad in odd.ads] == [as_truth(ad) for ad in usual.ads[left]]
    assert odd.next_cursor
    assert warning in " ".join(odd.warnings)
    if "picture" in warning or "preview" in warning:
        assert PreviewKind.IMAGE in {ad.preview.kind for ad in usual.ads}
        assert PreviewKind.IMAGE not in {ad.preview.kind for ad in odd.ads}


@pytest.mark.proof
@pytest.mark.ci_cases("half_emoji-effect1")
@pytest.mark.parametrize(("attack", "effect"), ATTACKED.items())
def test_attacks_on_previews_cost_only_the_preview(
    emulator: EmulatorServer, archive: ArchiveClient, attack: str, effect: tuple[str, str]
) -> None:
    attacked, says = effect
    ads = archive.page(Query(CONTROL), None).ads
    preview = next(ad.preview for ad in ads if ad.preview.kind is PREVIEWS[attacked])
    emulator.calls.behave(attacked, Behaviour(fault=attack))

    with PreviewClient(emulator.url) as previews:
        if says:
            with pytest.raises(PreviewUnreadable, match=says):
                previews.read(preview, via=DIRECT)
        else:
            assert previews.read(preview, via=DIRECT).words
        emulator.calls.behave_well()

        assert previews.read(preview, via=DIRECT) != AdContent()


def test_a_repeated_page_leads_back_to_a_known_cursor(
    emulator: EmulatorServer, archive: ArchiveClient
) -> None:
    first = archive.page(BUSY, None)
    second = archive.page(BUSY, first.next_cursor)
    behave(emulator, fault="repeat_page")

    assert archive.page(BUSY, second.next_cursor) == first
