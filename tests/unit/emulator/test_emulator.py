"""The emulator answers like the public archive: order, cursors, totals, rows and refusals."""

import json
import re
from datetime import UTC, date, datetime
from inspect import getdoc, getmodule
from itertools import pairwise
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest

from fixtures.emulator.answers import write_truth
from fixtures.emulator.archive import Archive
from fixtures.emulator.behaviour import Behaviour, Director
from fixtures.emulator.calls import KINDS, Calls
from fixtures.emulator.cursor import Position, decode, encode
from fixtures.emulator.faults import FAULTS
from fixtures.emulator.previews.attacks import ATTACKS
from fixtures.emulator.recording import recorded

FIXTURES = Path(__file__).parents[3] / "fixtures"
PUBLIC_CURSOR = "CgoAP7zn/42TJjHHEhA61AJshH+nzstEgjsAAAAAGgn8+NdY+B5FumE="
"""Quoted in a public bug report of 10 July 2023."""
IMAGE = (
    r'<img src="https://tpc\.googlesyndication\.com/archive/simgad/\d{1,20}"'
    r' height="\d+" width="\d+">'
)
SCRIPT = (
    r"https://displayads-formats\.googleusercontent\.com/ads/preview/content\.js"
    r"\?client=ads-integrity-transparency&obfuscatedCustomerId=\d{10}&creativeId=\d{12}"
    r"&uiFeatures=12,54(&adGroupId=\d{12})?(?:&overlay=%3DH4sI[\w-]+)?"
    r"&sig=ACiVB_x[\w-]{26}"
    r"&htmlParentId=fletch-render-(\d+)&responseCallback=fletchCallback\2"
)

type Json = dict[str, Any]


def emulator(seed: int = 7, **behaviour: Any) -> Calls:
    return Calls(Archive(seed, date(2026, 11, 30)), Director(Behaviour(**behaviour)))


def fields(domain: str, **changes: Any) -> Json:
    """Return a search; `k4="x"` sets key 4, and None leaves a key out."""
    whole: Json = {"2": 100, "3": {"12": {"1": domain, "2": True}}, "7": {"1": 1, "2": 0}}
    whole |= {key.removeprefix("k"): value for key, value in changes.items()}
    return {key: value for key, value in whole.items() if value is not None}


def ask(calls: Calls, request: Any) -> str:
    """Return the text of a good answer."""
    reply = calls.search(f"f.req={quote(json.dumps(request))}".encode())
    assert reply.status == 200
    return reply.body.decode("ascii")


def walk(calls: Calls, domain: str, size: int = 100) -> list[Json]:
    """Return every page of a domain."""
    pages = [json.loads(ask(calls, fields(domain, k2=size)))]
    while cursor := pages[-1].get("2"):
        pages.append(json.loads(ask(calls, fields(domain, k2=size, k4=cursor))))
    return pages


def ids(calls: Calls, domain: str) -> list[str]:
    """Return the creatives of a domain in the order of the truth."""
    return [json.loads(write_truth(ad))["creative"] for ad in calls.archive.all_ads(domain)]


def test_each_day_a_few_ads_are_new_and_all_others_stay() -> None:
    yesterday, today = (Archive(7, date(2026, 11, day)) for day in (29, 30))
    domain = "ads-2350.example"

    before = {ad.creative: ad for ad in yesterday.all_ads(domain)}
    after = {ad.creative: ad for ad in today.all_ads(domain)}

    new, gone = after.keys() - before.keys(), before.keys() - after.keys()
    assert (len(new), len(gone), len(after)) == (24, 24, 2350)
    assert all(ad.days == 1 for ad in map(after.__getitem__, new))
    assert all(today.find(after[one].advertiser, one) == after[one] for one in new)
    assert not any(today.find(before[one].advertiser, one) for one in gone)


@pytest.mark.proof
@pytest.mark.ci_cases("1-100")
@pytest.mark.parametrize("size", [40, 100])
@pytest.mark.parametrize("ads", [0, 1, 39, 40, 41, 80, 100, 101, 200, 2350])
def test_a_walk_returns_every_ad_once_without_an_empty_last_page(ads: int, size: int) -> None:
    calls = emulator()

    pages = walk(calls, f"ads-{ads}.example", size)

    rows = [row["2"] for page in pages for row in page.get("1", [])]
    assert rows == ids(calls, f"ads-{ads}.example")
    assert len(set(rows)) == ads
    assert len(pages) == max(1, -(-ads // size))


def test_the_seed_decides_which_ads_there_are() -> None:
    ours, same, other = (set(ids(emulator(seed), "ads-300.example")) for seed in (7, 7, 8))

    assert ours == same
    assert not ours & other


def test_a_cursor_of_the_real_archive_is_understood_to_the_second() -> None:
    place = decode(PUBLIC_CURSOR)

    assert place is not None
    shown = datetime.fromtimestamp(-place.older // 1_000_000, UTC)
    assert shown == datetime(2023, 7, 10, 7, 5, 23, tzinfo=UTC)


@pytest.mark.proof
def test_a_cursor_is_the_last_rows_time_and_a_tie_between_equal_times() -> None:
    pages = walk(emulator(), "ads-400.example", 1)[:-1]

    places = [decode(page["2"]) for page in pages]
    known = [place for place in places if place]
    assert known == places == sorted(known)
    assert len({place.older for place in known}) < len(known)
    for page, place in zip(pages, known, strict=True):
        if shown := page["1"][0].get("7"):
            assert -place.older == int(shown["1"]) * 10**6 + shown.get("2", 0) // 1000


@pytest.mark.parametrize("text", ["?", "AAAA", PUBLIC_CURSOR[:-8], "CgEBEgEBGgEB", "ä"])
def test_a_damaged_cursor_is_no_place(text: str) -> None:
    assert decode(text) is None
    assert decode(encode(Position(-1, 2**95))) == Position(-1, 2**95)


@pytest.mark.parametrize(
    ("ads", "lower", "upper"),
    [(1, "1", "1"), (99, "99", "99"), (100, "100", "200"), (999, "900", "1000"),
     (2350, "2000", "3000"), (2_000_000, "2000000", "3000000")],
)  # fmt: skip
def test_totals_are_exact_below_a_hundred_and_one_digit_from_there(
    ads: int, lower: str, upper: str
) -> None:
    page = json.loads(ask(emulator(), fields(f"ads-{ads}.example")))

    assert (page["4"], page["5"]) == (lower, upper)


def test_rows_have_the_archives_types_and_shapes() -> None:
    rows = [row for page in walk(emulator(), "ads-3000.example") for row in page["1"]]

    shapes = set()
    for row in rows:
        assert re.fullmatch(r"AR\d{20}", row["1"])
        assert re.fullmatch(r"CR\d{20}", row["2"])
        assert int(row["2"][2:]) & 0xFFFFFFFF == 1
        assert (row["4"] in {1, 2, 3}, row["14"]) == (True, "ads-3000.example")
        if "6" in row and "7" in row:
            first, last = int(row["6"]["1"]), int(row["7"]["1"])
            assert first <= last
            assert 1 <= row["13"] <= -(-(last - first) // 86400) + 1
        content = row.get("3", {})
        shapes.add("".join(content.keys() - {"5"}))
        assert re.fullmatch(IMAGE, content["3"]["2"]) if "3" in content else "5" not in content
        for script in (content[key]["4"] for key in ("1", "2") if key in content):
            assert re.fullmatch(SCRIPT, script)
    assert shapes == {"1", "2", "3", ""}
    for key in ("6", "7", "12"):
        assert 0 < sum(key not in row for row in rows) < len(rows) / 50
    assert {row["1"] for row in rows} == {row["1"] for row in rows if "12" in row}


def test_the_text_is_compact_ascii_without_characters_of_html() -> None:
    text = ask(emulator(), fields("odd-lots.example"))

    assert not set("<>&='") & set(text)
    assert text.startswith('{"1":[{"1":"AR')
    assert "<script>" in json.dumps(json.loads(text))


@pytest.mark.parametrize(
    "request_fields",
    [
        fields("never-heard-of.example"),
        fields("quiet-orchard.example"),
        fields("ads-2000001.example"),
        fields("ads-007.example"),
        fields("ads-50.example", k2=101),
        fields("ads-50.example", k7=None),
        fields("ads-50.example", k7={"1": 2}),
    ],
)
def test_an_empty_object_means_no_ads_or_a_request_that_was_not_understood(
    request_fields: Json,
) -> None:
    assert ask(emulator(), request_fields) == "{}"


def test_page_size_zero_returns_the_totals_alone() -> None:
    assert json.loads(ask(emulator(), fields("ads-50.example", k2=0))) == {"4": "50", "5": "50"}


def test_a_cursor_that_the_archive_did_not_write_is_an_error() -> None:
    reply = emulator().search(f"f.req={quote(json.dumps(fields('a.example', k4='x')))}".encode())

    assert (reply.status, json.loads(reply.body)["9"]) == (500, 13)


@pytest.mark.parametrize(
    "form",
    [
        "",
        "f.req=",
        "f.req=[]",
        "f.req=" + "[" * 5000,
        "x=1",
        *(
            f"f.req={quote(json.dumps(request))}"
            for request in (
                fields("a.example", k2="100"),
                fields("a.example", k3={"12": ["a"]}),
                fields("a.example", k3={"12": {"1": "a"}, "13": {"1": "AR"}}),
                fields("a.example", k3={"12": {"1": "a"}, "8": "2840"}),
                fields("a.example", k3={"12": {"1": "a"}, "6": 20261332, "7": 20261401}),
                fields("a.example", k7=1),
            )
        ),
    ],
)
def test_a_request_of_another_shape_is_refused(form: str) -> None:
    reply = emulator().search(form.encode())

    assert reply.status == 400
    assert "BadRequestException" in json.loads(reply.body)["2"]


@pytest.mark.soak
def test_ads_shown_again_during_a_walk_are_missed_and_then_come_first() -> None:
    domain, calls = "ads-1234.example", emulator(churn_per_page=5, churn_pages=2)
    before = ids(calls, domain)

    walked = [row["2"] for page in walk(calls, domain) for row in page["1"]]

    after = ids(calls, domain)
    assert set(after[:10]) == set(before) - set(walked)
    assert after[10:] == walked == [one for one in before if one not in after[:10]]
    assert [row["2"] for page in walk(calls, domain, 7) for row in page["1"]] == after
    calls.archive.forget()
    assert ids(calls, domain) == before


def test_ads_can_be_shown_again_without_end() -> None:
    calls, domain = emulator(), "ads-30.example"
    fronts = []
    for _ in range(20):
        calls.archive.show_again(domain, 7)
        now = ids(calls, domain)
        assert len(set(now)) == 30
        fronts.append(set(now[:7]))

    assert not any(one & other for one, other in pairwise(fronts))


def faults(director: Director, calls: int, domain: str = "a.example") -> str:
    """Return one character a call: x for a faulty one."""
    return "".join("x" if director.decide(domain)[0] else "." for _ in range(calls))


@pytest.mark.parametrize(
    ("behaviour", "expected"),
    [
        ({}, "xxxxxxx"),
        ({"after_calls": 2, "for_calls": 3}, "..xxx.."),
        ({"domain": "b.example"}, "......."),
        ({"domain": "a.example"}, "xxxxxxx"),
    ],
)
def test_a_fault_begins_and_ends_with_the_calls_that_are_set(
    behaviour: dict[str, Any], expected: str
) -> None:
    director = Director(Behaviour(fault="reset", **behaviour))

    assert faults(director, 7) == expected
    director.put(director.behaviour)
    assert faults(director, 7) == expected


def test_a_fault_for_some_seconds_begins_with_its_first_call() -> None:
    now = [50.0]
    director = Director(Behaviour(fault="reset", after_calls=1, for_seconds=10), lambda: now[0])

    found = ""
    for seconds in (0, 100, 9.9, 0.1):
        now[0] += seconds
        found += faults(director, 1)

    assert found == ".xx."


def test_every_behaviour_fault_and_recorded_answer_is_explained() -> None:
    modules = {getmodule(one) for one in (Behaviour, FAULTS["reset"], ATTACKS["svg_200"])}
    manual = (FIXTURES / "README.md").read_text(encoding="utf-8")
    manual += "".join(getdoc(module) or "" for module in modules)

    words = [*Behaviour.__struct_fields__, *FAULTS, *ATTACKS, *KINDS, *dict(recorded())]
    assert [word for word in words if f"`{word}`" not in manual] == []


def test_the_recorded_answers_are_up_to_date() -> None:
    kept = {path.name: path.read_bytes() for path in (FIXTURES / "answers").iterdir()}

    assert kept == dict(recorded())
