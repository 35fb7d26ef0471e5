"""What an answer as a whole means: a page, nothing, or an error that names the field."""

import json
from dataclasses import replace
from typing import Any
from urllib.parse import parse_qs

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.wire.page import is_empty_response, read_page, request_body
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import (
    ArchiveChanged,
    ArchiveRejected,
    ArchiveThrottled,
    ArchiveUnavailable,
    PpcFetchError,
)
from tests.support.archives.answers import NOW, answer, creative, row
from tests.support.archives.answers import written as wire

"""Slow machines must not fail."""

ASKED = Query(DomainName("bluebird.example"))


def read(body: bytes) -> ArchivePage:
    return read_page(body, query=ASKED, now=NOW)


@pytest.mark.parametrize(("cursor", "more"), [(None, {}), ("a+b/c==", {"4": "a+b/c=="})])
def test_a_request_is_one_form_field_with_numbered_keys(
    cursor: str | None, more: dict[str, str]
) -> None:
    form = parse_qs(request_body(ASKED, cursor).decode("ascii"), strict_parsing=True)

    (text,) = form.pop("f.req")
    search = {"12": {"1": "bluebird.example", "2": True}}
    assert json.loads(text) == {"2": 100, "3": search, "7": {"1": 1, "2": 0, "3": 2840}} | more
    assert not form


@pytest.mark.parametrize(
    "body", [b"{}", b")]}'\n{}", b'{"1":[]}', b'{"1":null,"2":""}', b'{"77":[1,{}]}']
)
def test_an_answer_without_rows_cursor_and_total_says_nothing(body: bytes) -> None:
    page = read(body)

    assert is_empty_response(page)


@pytest.mark.parametrize("body", [b"", b" \n", b")]}'\n", b"\xef\xbb\xbf"])
def test_an_empty_body_can_be_tried_again(body: bytes) -> None:
    with pytest.raises(ArchiveUnavailable, match="answer is empty"):
        read(body)


@pytest.mark.parametrize(
    "body", [wire(answer(row())), b'{"4":"0","5":"0"}', b'{"2":"next"}', b")]}'" + wire(answer())]
)
def test_an_answer_with_rows_cursor_or_total_says_something(body: bytes) -> None:
    page = read(body)

    assert not is_empty_response(page)


def test_more_rows_than_requested_are_kept_with_a_warning() -> None:
    page = read(wire(answer(*(row(number) for number in range(101)))))

    assert len(page.ads) == 101
    assert page.warnings == ("1 × page of more than 100 rows",)


@pytest.mark.parametrize(
    ("value", "field"),
    [
        ([], "body"),
        ("text", "body"),
        (None, "body"),
        ({"1": {}}, "1"),
        ({"1": [1, "x", []]}, "1[0]"),
        ({"1": [None]}, "1[0]"),
        ({"1": [{}]}, "1[0].1"),
        ({"1": [row(k1="AR1"), row(k2="CR1")]}, "1[0].1"),
        ({"1": [row(k2="CR1")]}, "1[0].2"),
        (answer(row(), [], row(k1=[7])), "1[2].1"),
        (answer(row(), row(), row(), row(k6={"1": [1780391316]})), "1[3].6.1"),
        (answer(row(k6="2026-06-02")), "1[0].6"),
        (answer(row(k7={"1": "1780391316", "2": "five"})), "1[0].7.2"),
        (answer(row(), k2=[5]), "2"),
        (answer(row(), k2="x" * 5000), "2"),
        (answer(row(), k2="two\nlines"), "2"),
        (answer(row(), k4=[1]), "4"),
        (answer(row(), k5=[1]), "5"),
        ({"5": 400}, "5"),
        ({"5": "400"}, "5"),
        (answer(*(row(number) for number in range(1001))), "1"),
    ],
)
def test_another_structure_is_an_error_that_names_the_field(value: Any, field: str) -> None:
    with pytest.raises(ArchiveChanged) as changed:
        read(wire(value))

    assert changed.value.field == field
    assert len(str(changed.value)) < 200


NUMBER = "1 × number where text was expected"
TEXT = "1 × text where a number was expected"
FLAG = "1 × true or false where a number was expected"


@pytest.mark.parametrize(
    ("odd", "usual", "warnings"),
    [
        (answer(row(k6={"1": 1780391316})), answer(row(k6={"1": "1780391316"})), (NUMBER,)),
        (answer(row(k7={"1": 178e7})), answer(row(k7={"1": "1780000000"})), (NUMBER,)),
        (answer(row(k7={"1": "1780391316", "2": "5000"})),
         answer(row(k7={"1": "1780391316", "2": 5000})), (TEXT,)),
        (answer(row(k4="3")), answer(row(k4=3)), (TEXT,)),
        (answer(row(k4=True)), answer(row(k4=1)), (FLAG,)),
        (answer(row(k12=4711)), answer(row(k12="4711")), (NUMBER,)),
        (answer(row(k13="31")), answer(row(k13=31)), (TEXT,)),
        (answer(row(k13=True)), answer(row(k13=1)), (FLAG,)),
        (answer(row(), k2=5), answer(row(), k2="5"), (NUMBER,)),
        (answer(row(), k4=1), answer(row()), (NUMBER,)),
        (answer(row(), k5=1), answer(row()), (NUMBER,)),
        (answer(row(), k4=True, k5=True), answer(row()), (FLAG.replace("1", "2", 1),)),
        ({"4": 0, "5": 0}, {"4": "0", "5": "0"}, (NUMBER.replace("1", "2", 1),)),
    ],
)  # fmt: skip
def test_numbers_as_text_and_text_as_numbers_are_repaired_and_counted(
    odd: Any, usual: Any, warnings: tuple[str, ...]
) -> None:
    page = read(wire(odd))

    assert page == replace(read(wire(usual)), warnings=page.warnings)
    assert set(page.warnings) == {*read(wire(usual)).warnings, *warnings}


def test_a_number_as_an_id_costs_only_its_row() -> None:
    page = read(wire(answer(row(1), row(2, k1=7))))

    assert [ad.creative_id for ad in page.ads] == [creative(1)]
    assert page.warnings == (NUMBER, "1 × row without a well-formed id")


@pytest.mark.parametrize("before", [b"", b" \n"])
@pytest.mark.parametrize("after", [b"", b"\n", b")]}'\n"])
def test_a_byte_order_mark_is_skipped_and_counted(before: bytes, after: bytes) -> None:
    page = read(before + b"\xef\xbb\xbf" + after + wire(answer(row())))

    assert len(page.ads) == 1
    assert page.warnings == ("1 × byte order mark before the answer",)


@pytest.mark.parametrize("nested", [b"[" * 100_000, b'{"1":' * 100_000])
@pytest.mark.parametrize("key", [b"1", b"99"])
def test_an_answer_that_is_nested_too_deeply_is_refused(key: bytes, nested: bytes) -> None:
    with pytest.raises(ArchiveChanged) as changed:
        read(b'{"' + key + b'":' + nested)

    assert changed.value.field == "body"


@pytest.mark.parametrize(
    "body",
    [
        wire(answer(row(1), row(2)))[:-1],
        wire(answer(row(1), row(2)))[:200],
        b"{",
        b"{}{}",
        b'{"1":NaN}',
        b'{"2":"\xff"}',
        b"\x00",
        b"not json",
    ],
)
def test_half_an_answer_can_be_tried_again(body: bytes) -> None:
    with pytest.raises(ArchiveUnavailable, match="cut or damaged"):
        read(body)


@pytest.mark.parametrize(
    ("body", "kind"),
    [
        (b'{"2":"com.x.BadRequestException: no","5":400,"9":3}', ArchiveRejected),
        (b'{"2":"java.lang.IllegalStateException"}', ArchiveRejected),
        (b'{"5":400,"9":3}', ArchiveRejected),
        (b'{"5":429,"9":8}', ArchiveThrottled),
        (b'{"5":500,"9":13}', ArchiveUnavailable),
        (b'{"5":"429","9":"8"}', ArchiveThrottled),
        (b'{"4":"1","5":429,"9":8}', ArchiveThrottled),
    ],
)
def test_an_error_with_status_200_is_still_an_error(body: bytes, kind: type[PpcFetchError]) -> None:
    with pytest.raises(kind):
        read(body)


def test_messages_of_the_archive_are_repeated_short_and_on_one_line() -> None:
    with pytest.raises(ArchiveRejected) as rejected:
        read(wire({"2": "Exception:\x1b[31m\n\u202e" + "x" * 5000}))

    message = str(rejected.value)
    assert message.startswith("the archive rejects the request: Exception: [31m x")
    assert message.isprintable()
    assert len(message) < 250


KEYS = st.sampled_from([*map(str, range(1, 17)), "x"])
NUMBERS = st.integers() | st.floats(allow_nan=False, allow_infinity=False)
ODD = st.none() | st.booleans() | NUMBERS | st.text(max_size=8)
SHAPES = st.recursive(
    ODD | st.builds(row) | st.just("1780391316"),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(KEYS, inner, max_size=6),
    max_leaves=20,
)


@pytest.mark.proof
@given(SHAPES.map(wire) | st.binary(max_size=64))
def test_any_body_is_a_page_or_a_known_error(body: bytes) -> None:
    outcome = outcome_of(body)

    if isinstance(outcome, ArchivePage):
        assert outcome.total is None or outcome.total.lower <= outcome.total.upper
        assert len(outcome.warnings) < 30
    else:
        assert len(str(outcome)) < 300


@pytest.mark.soak
@given(st.dictionaries(KEYS, SHAPES, max_size=6))
def test_a_strange_row_costs_only_itself_or_is_named(odd: dict[str, Any]) -> None:
    outcome = outcome_of(wire(answer(row(1), odd)))

    if isinstance(outcome, ArchivePage):
        assert outcome.ads
    else:
        assert isinstance(outcome, ArchiveChanged)
        assert outcome.field.startswith("1[1].")


@pytest.mark.proof
@given(st.text() | st.from_regex(r"[a-zß-ỿ.@:/\\\[\]0-9-]*", fullmatch=True))
def test_a_strange_domain_costs_only_its_row(named: str) -> None:
    page = read(wire(answer(row(1), row(2, k14=named))))

    assert len(page.ads) in {1, 2}


def outcome_of(body: bytes) -> ArchivePage | PpcFetchError:
    try:
        return read(body)
    except (ArchiveChanged, ArchiveRejected, ArchiveThrottled, ArchiveUnavailable) as refused:
        return refused
