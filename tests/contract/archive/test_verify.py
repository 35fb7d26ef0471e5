"""Verifying the archive's answers: each fault of the emulator breaks exactly the line it should."""

from collections.abc import Iterator

import pytest

from fixtures.emulator.behaviour import Behaviour
from fixtures.emulator.calls import PICTURES, QUESTIONS, SCRIPTS, SEARCHES
from fixtures.emulator.server import EmulatorServer
from ppcfetch.archive.client import DEFAULT_CONTROL_DOMAIN, ArchiveClient
from ppcfetch.archive.egress import DIRECT
from ppcfetch.archive.preview.client import PreviewClient
from ppcfetch.archive.probes import DOMAIN_WITHOUT_ADS, ProbeContext
from ppcfetch.archive.recording.journal import MAX_REQUESTS, Journal
from ppcfetch.archive.verify import (
    ARCHIVE_PROBES,
    ProbeResult,
    verify,
)
from ppcfetch.archive.wire.names import read_suggestions
from tests.support.archives.emulated import NOW, running_emulator

pytestmark = pytest.mark.proof

BROKEN = [
    (SEARCHES, "empty_page", "answer"),
    (SEARCHES, "wrong_shape", "answer"),
    (SEARCHES, "exchanged_types", "types"),
    (SEARCHES, "missing_names", "facts"),
    (SEARCHES, "missing_dates", "dates"),
    (SEARCHES, "hidden_pictures", "previews"),
    (SEARCHES, "foreign_previews", "previews"),
    (SEARCHES, "foreign_rows", "domain"),
    (SEARCHES, "reversed_page", "order"),
    (SEARCHES, "ignored_page_size", "page size"),
    (SEARCHES, "wrong_total", "total"),
    (SEARCHES, "opaque_cursor", "cursor"),
    (SEARCHES, "repeat_cursor", "next page"),
    (SEARCHES, "repeat_page", "next page"),
    (SEARCHES, "missing_404", "nothing"),
    (SEARCHES, "ignored_region", "country"),
    (SEARCHES, "ignored_platform", "platform"),
    (SEARCHES, "utc_days", "days"),
    (SEARCHES, "damaged_overlay", "overlay"),
    (SEARCHES, "moved_bundles", "iframe"),
    (QUESTIONS, "empty_object", "details"),
    (SCRIPTS, "truncated_json", "script"),
    (PICTURES, "svg_200", "picture"),
    (SEARCHES, "foreign_rows", "by advertiser"),
    (QUESTIONS, "empty_object", "advertiser"),
    (QUESTIONS, "wrong_shape", "names"),
    (QUESTIONS, "empty_object", "domains"),
]
AIMED = {
    "nothing": {"domain": DOMAIN_WITHOUT_ADS.name},
    "domain": {"domain": DEFAULT_CONTROL_DOMAIN.name},
    "details": {"for_calls": 2},
    "by advertiser": {"after_calls": 6},
    "advertiser": {"after_calls": 1, "for_calls": 1},
    "names": {"after_calls": 2, "for_calls": 1},
    "domains": {"after_calls": 3},
}
"""Keeps a fault from the requests of other lines."""


@pytest.fixture(scope="module")
def emulator() -> Iterator[EmulatorServer]:
    with running_emulator() as server:
        yield server


def verified(server: EmulatorServer) -> tuple[list[ProbeResult], Journal]:
    journal = Journal()
    with (
        ArchiveClient(server.url, connect=journal.connect, now=lambda: NOW) as archive,
        PreviewClient(server.url, connect=journal.connect) as previews,
    ):
        session = ProbeContext(archive, previews, DEFAULT_CONTROL_DOMAIN, lambda: DIRECT)
        return verify(session), journal


@pytest.mark.ci_cases("floor_dates", "stray_row")
@pytest.mark.parametrize("oddity", [None, "stray_row", "stray_last_row", "floor_dates"])
def test_everything_holds_for_the_emulator(emulator: EmulatorServer, oddity) -> None:
    emulator.calls.behave_well()
    emulator.calls.behave(SEARCHES, Behaviour(fault=oddity))

    checks, journal = verified(emulator)

    assert [check for check in checks if not check.holds] == []
    assert journal.requests <= MAX_REQUESTS - 5  # some are left for ads that are gone


@pytest.mark.quick
def test_every_line_has_a_fault_that_breaks_it() -> None:
    assert {line.name for line in ARCHIVE_PROBES} == {name for _, _, name in BROKEN}


@pytest.mark.ci_cases(
    "questions-empty_object-advertiser",
    "searches-exchanged_types-types",
    "searches-foreign_previews-previews",
    "searches-foreign_rows-domain",
    "searches-ignored_region-country",
    "searches-missing_dates-dates",
    "searches-missing_names-facts",
    "searches-opaque_cursor-cursor",
    "searches-repeat_page-next page",
    "searches-utc_days-days",
    "searches-wrong_shape-answer",
)
@pytest.mark.parametrize("case", BROKEN, ids="-".join)
def test_a_fault_breaks_exactly_one_line(emulator: EmulatorServer, case) -> None:
    kind, fault, name = case
    emulator.calls.behave_well()
    emulator.calls.behave(kind, Behaviour(fault=fault, **AIMED.get(name, {})))

    checks, journal = verified(emulator)

    assert [check.name for check in checks if check.holds is False] == [name]
    assert journal.requests <= MAX_REQUESTS


def test_once_the_archive_refuses_us_it_is_left_alone(emulator: EmulatorServer) -> None:
    emulator.calls.behave_well()
    emulator.calls.behave(SEARCHES, Behaviour(fault="json_429", after_calls=1))

    checks, journal = verified(emulator)

    refused = next(place for place, check in enumerate(checks) if not check.holds)
    assert checks[refused].name == "next page"
    assert {check.holds for check in checks[refused:]} == {None}
    assert journal.requests == 2


@pytest.mark.quick
def test_no_kept_answer_names_an_advertiser(emulator):
    emulator.calls.behave_well()

    answers = verified(emulator)[1].bodies

    kept = b"".join(body for name, body in answers.items() if name.endswith(".json"))
    assert b"Lantern" not in kept
    assert b"Wick" not in kept
    assert read_suggestions(answers["13-SearchSuggestions.json"]).advertisers[0].ads_max
