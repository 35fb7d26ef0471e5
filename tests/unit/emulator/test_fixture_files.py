"""A mistake in a company's file names the file, the key and what to write."""

import pytest

from fixtures.emulator.companies import COMPANIES, FOLDER, read_company
from fixtures.emulator.directory import Directory
from fixtures.emulator.fixture_files import FixtureError, list_fixtures

EXAMPLE = FOLDER / "plum-socks.example.toml"
TEXT = EXAMPLE.read_text("utf-8")


@pytest.mark.parametrize(
    ("right", "wrong", "key", "mend"),
    [
        ("headline", "headlin", "`headlin` in `advertisers[0].says[0]`", "mean `headline`?"),
        ("ads =", "size =", "`size`", "one of: domain, ads,"),
        ('country = "GB"', "", "`country` is missing in `advertisers[0]`", "text in quotes"),
        ("250", '"250"', "`ads`", "a whole number"),
        ("250", "-1", "`ads`", "0 or more"),
        ("250", '250\ngoods = "sock"', "`goods`", '"bag", "boot"'),
        ("250", "250\nformats = [1]", "`formats`", "3 values"),
        ("250", '250\nformats = [1, "2", 3]', "`formats[1]`", "a whole number"),
        ("250", "250\nformats = [0, 0, 0]", "`formats`", "[1, 0, 0]"),
        ("250", '250\ncolours = ["plum", "#fff"]', "`colours`", '"#7a1f3d"'),
        ('"GB"', '"GB"\ncountries = "UK"', "`advertisers[0].countries`", " GB "),
        ('"GB"', '"GB"\nshare = 0', "`advertisers[0].share`", "1 or more"),
        ('"GB"', '"GB"\noldest_days = 9', "`oldest_days`", "Move it above"),
        ('"GB"', "GB", "line 7", 'key = "text"'),
        ("[[advertisers.says]]", "[advertisers.says]", "`advertisers[0].says`", "double brackets"),
        ("headline", "since = 30\nheadline", "`says`", "without `since`"),
        ("headline", 'since = "May"\nheadline', ".since`", "a whole number"),
        ("headline", 'offers = {a = "b"}\nheadline', ".offers[", "a whole number"),
        ("headline", "offers = {a = 9, b = 900}\nheadline", ".offers`", "most days first"),
    ],
)
def test_a_mistake_is_explained(tmp_path, *, right, wrong, key, mend):
    path = tmp_path / EXAMPLE.name
    path.write_text(TEXT.replace(right, wrong), "utf-8")

    with pytest.raises(FixtureError) as raised:
        read_company(path)

    assert [part for part in (str(path), key, mend) if part not in str(raised.value)] == []


@pytest.mark.parametrize(
    ("name", "encoding", "mend"),
    [("socks.toml", "utf-8", "after its domain"), (EXAMPLE.name, "cp1252", "UTF-8")],
)
def test_a_file_that_is_saved_wrongly_is_explained(tmp_path, name, encoding, mend):
    (tmp_path / name).write_text(TEXT, encoding)

    with pytest.raises(FixtureError, match=f"{name}: .*{mend}"):
        read_company(tmp_path / name)


def test_a_file_from_windows_reads_the_same(tmp_path):
    (tmp_path / EXAMPLE.name).write_text(TEXT, "utf-8-sig", newline="\r\n")

    assert read_company(tmp_path / EXAMPLE.name) in COMPANIES


def test_a_copied_company_gets_its_ids_after_those_of_the_demo(tmp_path):
    copy = tmp_path / "aardvark.example.toml"
    copy.write_bytes((FOLDER / "bluebird-bakery.example.toml").read_bytes())
    markets = [one for one in Directory(1).named if one not in COMPANIES]

    assert read_company(copy).edition > max(one.edition for one in markets)


def test_the_hidden_files_of_editors_and_macos_are_ignored(tmp_path):
    for name in ("oak.toml", ".#oak.toml", "._oak.toml"):
        (tmp_path / name).touch()

    assert list_fixtures(tmp_path) == [tmp_path / "oak.toml"]
