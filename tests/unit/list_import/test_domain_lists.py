"""Lists of domains as people keep them."""

from io import BytesIO

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ppcfetch.list_import import DomainList, UnknownColumn
from ppcfetch.list_import.list_text import MAX_FILE_BYTES, NotText
from ppcfetch.list_import.text_scanner import TooManyCells


def understood(content: bytes | str, column: str | None = None) -> list[str]:
    """Return the domains of a list, and of each refused entry its line and the reason."""
    data = content if isinstance(content, bytes) else content.encode()
    return [
        f"{one.domain}" if one.domain else f"{one.line}: {one.reason}"
        for one in DomainList(BytesIO(data), column)
    ]


TABLE = (
    'Firma{0}Website\r\n"Blau{0} Söhne"{0}blau.example\r\nMüller{0}https://www.müller.example/a\r\n'
)
IN_TABLE = ["blau.example", "xn--mller-kva.example"]


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        ("a.example\r\n\n# old ones\nhttps://www.b.example/a?b#top\n", ["a.example", "b.example"]),
        ("a.example\rb.example", ["a.example", "b.example"]),
        ("a.example # ours, not old.example\n", ["a.example"]),
        (
            "a.example, b.example;c.example\td.example e.example\n",
            [f"{x}.example" for x in "abcde"],
        ),
        ("domain\na.example;b.example\n", ["a.example", "b.example"]),
        ("Shop # 1, a.example, since 2024\n", ["a.example"]),
        ("https://a.example/x,https://b.example/y\n", ["a.example", "b.example"]),
        ("sep=;\nname;url\nx;a.example\n", ["a.example"]),
        ("url,website\nprofiles.example/a,a.example\n", ["a.example"]),
        (
            'name,domain\n"two\nlines, one cell",a.example\nx,b.example\n',
            ["a.example", "b.example"],
        ),
        ('"a.example\nb.example",note\n', ["a.example", "b.example"]),
        (
            '5" pipes,a.example\n"open,b.example\nc.example\n',
            ["a.example", "b.example", "c.example"],
        ),
        (TABLE.format(","), IN_TABLE),
        (TABLE.format(";"), IN_TABLE),
        (TABLE.format("\t"), IN_TABLE),
        (TABLE.format(";").encode("utf-8-sig"), IN_TABLE),
        (TABLE.format("\t").encode("utf-16"), IN_TABLE),
        (("\N{BOM}" + TABLE.format("\t")).encode("utf-16-be"), IN_TABLE),
        (TABLE.format(";").encode("cp1252"), IN_TABLE),
    ],
)
def test_lists_are_read_as_programs_and_people_write_them(
    content: bytes | str, expected: list[str]
) -> None:
    assert understood(content) == expected


@pytest.mark.parametrize(
    ("content", "line", "reason"),
    [
        ("a.example\nnot a domain\n", 2, "not a domain"),
        ("a.example, 192.0.2.1.\nb.example, x..example\n", 2, "x..example"),
        ("a.example\nada@b.example\n", 2, "did you mean b.example?"),
        ("name,domain\nonly a name\nx,a.example\n", 2, "There is no domain"),
        ('name,domain\n"a\nb","c d\ne f"\nx,a.example\n', 2, "There is no domain in “c d e f”"),
    ],
)
def test_what_is_refused_has_its_line_and_the_reason(
    content: bytes | str, line: int, reason: str
) -> None:
    (refused,) = (one for one in understood(content) if ": " in one)

    assert refused.startswith(f"{line}: ")
    assert reason in refused


def test_a_column_can_be_named() -> None:
    table = "domain;Rival_domain\na.example;b.example\n"

    assert understood(table, "rival domain") == ["b.example"]
    with pytest.raises(UnknownColumn, match="no column 'url'; the first line has: domain, Rival"):
        understood(table, "url")


def test_a_list_says_what_it_was_taken_for() -> None:
    table, words = (DomainList(BytesIO(one)) for one in (b"\xfcber;URL\n", b"only words\nmore\n"))
    list(table), list(words)

    assert table.description == "Windows-1252 text with the column “URL”, separated by semicolons"
    assert words.beginning == "“only words” / “more”"


@pytest.mark.parametrize("beginning", [b"PK\x03\x04", b"%PDF-1.7", b"\x1f\x8b\x08\x00"])
def test_other_files_are_recognised(beginning: bytes) -> None:
    with pytest.raises(NotText):
        understood(beginning + b"\n")


@pytest.mark.proof
@pytest.mark.ci_cases("text1", "text3")
@pytest.mark.parametrize(
    "text",
    [
        "a." * 500_000 + "@",
        "a," * 100_000,
        " ".join(f"{n}.@" for n in range(100_000)),
        '\x0b","",\x0b","\n' * 20_000,
    ],
)
def test_no_text_takes_longer_than_its_length(text: str) -> None:
    """With a pattern that tries again from every letter, the first would take days."""
    assert understood(f"{text}\na.example")[-1] == "a.example"


def test_what_is_looked_at_can_be_limited() -> None:
    cells = b"1.2," * 8 + b"\n"

    assert [one.line for one in DomainList(BytesIO(cells), max_words=8)] == [1]
    with pytest.raises(TooManyCells):
        list(DomainList(BytesIO(cells * 2), max_words=8))


ANY_LINE = st.text(alphabet=st.characters(exclude_characters="\r\n", codec="utf-8"), max_size=40)


@given(st.lists(ANY_LINE | st.text(alphabet='",;\t #ab.', max_size=20)))
def test_no_text_ends_a_list_early(lines: list[str]) -> None:
    text = "\n".join(["first.example", *lines, "last.example"])

    assert understood(text)[-1:] == ["last.example"]


def test_a_file_beyond_the_size_limit_is_refused_whole() -> None:
    largest = (b"a.example\n" * 1000).ljust(MAX_FILE_BYTES, b"\n")

    assert next(iter(DomainList(BytesIO(largest)))).line == 1
    with pytest.raises(NotText, match="at most 32 MiB"):
        next(iter(DomainList(BytesIO(largest + b"\n"))))


@pytest.mark.parametrize("codec", ["utf-16-le", "utf-16-be"])
def test_utf16_without_a_byte_order_mark_is_refused_with_advice(codec: str) -> None:
    with pytest.raises(NotText, match="Save it as UTF-8"):
        understood("a.example".encode(codec))


def test_bytes_that_fit_no_usual_encoding_are_not_guessed_by_statistics() -> None:
    entries = DomainList(BytesIO(b"b\xfccherstube.example # \x81"))

    assert [str(entry.domain) for entry in entries] == ["xn--bcherstube-9db.example"]
    assert "ISO-8859-1 was guessed" in entries.notes[0]


@pytest.mark.parametrize("codec", ["utf-8", "utf-8-sig"])
def test_an_empty_file_logs_no_warning(codec: str, caplog: pytest.LogCaptureFixture) -> None:
    assert (understood("".encode(codec)), caplog.records) == ([], [])
