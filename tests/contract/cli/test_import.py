"""`ppcfetch import` on real servers: what it requests, skips and refuses."""

from pathlib import Path

import pytest

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.list_import.list_text import MAX_FILE_BYTES
from ppcfetch.pool import Pool
from tests.contract.cli.commands_rig import Commands
from tests.support.workbooks import xlsx

pytestmark = pytest.mark.proof

LIST = """domain
bluebird.example
not a domain
https://www.shop.example/sale
bluebird.example
"""

FULL = """
CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE disk_full USING MESSAGE = 'no room';
END $$;
CREATE TRIGGER refuse BEFORE INSERT ON fetches
    FOR EACH ROW WHEN (NEW.domain = 'shop-600.example') EXECUTE FUNCTION refuse();
"""


@pytest.fixture
def listed(tmp_path: Path) -> str:
    """A list with a header, an address, a repeated line and one without a domain."""
    file = tmp_path / "list.csv"
    file.write_text(LIST, encoding="utf-8")
    return str(file)


def jobs(commands: Commands) -> list[tuple[str, str]]:
    return sorted((row["subject"], row["pool"]) for row in commands.json("jobs"))


def test_each_outdated_domain_is_requested_once_in_bulk(commands: Commands, listed: str) -> None:
    dry = commands.json("import", listed, "--dry-run")
    before = jobs(commands)
    report = commands.json("import", listed)

    counts = {name: report[name] for name in ("asked", "duplicate", "fresh", "active", "refusals")}
    assert counts == {"asked": 2, "duplicate": 1, "fresh": 0, "active": 0, "refusals": 1}
    assert [one["line"] for one in report["refused"]] == [3]
    assert (dry, before) == ({**report, "dry_run": True}, [])
    assert jobs(commands) == [("bluebird.example", "bulk"), ("shop.example", "bulk")]


def test_a_repeated_import_skips_active_and_fresh_domains(commands: Commands, listed: str) -> None:
    first = commands.run("import", listed)
    rig = commands.database
    (job,) = [row["job"] for row in commands.json("jobs") if row["subject"] == "shop.example"]
    rig.write(rig.lease(job, pool=Pool.BULK), last=True)

    report = commands.json("import", listed)

    assert first.exit_code == 0
    assert first.stderr.startswith("line 3: ")
    assert "2 requested; 0 fresh, 0 being checked, 1 repeated in the list" in first.stdout
    assert (report["asked"], report["fresh"], report["active"]) == (0, 1, 1)
    assert len(jobs(commands)) == 2


def test_each_import_waits_in_a_line_of_its_own(commands: Commands, tmp_path: Path) -> None:
    """So that a short list does not wait for a long one."""
    for name in ("long", "short"):
        file = tmp_path / name
        file.write_text(f"{name}-1.example\n{name}-2.example\n", encoding="utf-8")
        assert commands.run("import", str(file)).exit_code == 0

    lines = commands.database.run(
        "SELECT array_agg(subject ORDER BY id) FROM jobs GROUP BY requester"
    )
    assert sorted(lines) == [
        (["long-1.example", "long-2.example"],),
        (["short-1.example", "short-2.example"],),
    ]


@pytest.mark.quick
@pytest.mark.parametrize(
    ("content", "error"),
    [
        (b"", "contains no domains: it is empty"),
        (
            b"nothing here\n",
            "read as UTF-8 text without the name of a column and begins with “nothing here”",
        ),
        (b"PK\x03\x04", "Save the sheet as CSV first"),
    ],
)
def test_a_list_that_cannot_be_used_is_named(
    commands: Commands, tmp_path: Path, content: bytes, error: str
) -> None:
    file = tmp_path / "list.txt"
    file.write_bytes(content)

    result = commands.run("import", str(file))

    assert (result.exit_code, result.stdout) == (1, "")
    assert str(file) in str(result.exception)
    assert error in str(result.exception)


@pytest.mark.quick
def test_an_unknown_column_is_named(commands: Commands, listed: str) -> None:
    result = commands.run("import", listed, "--column", "rival")

    assert result.exit_code == 2
    assert "no column 'rival'" in result.stderr


@pytest.mark.parametrize("codec", ["utf-8", "utf-16", "cp1252"])
def test_standard_input_is_decoded_like_a_file(commands: Commands, codec: str) -> None:
    report = commands.json("import", "-", content="a.example\nbücher.example\n".encode(codec))

    assert [subject for subject, _ in jobs(commands)] == ["a.example", "xn--bcher-kva.example"]
    assert bool(report["notes"]) is (codec == "cp1252")


def test_a_file_that_is_too_large_requests_nothing(commands: Commands) -> None:
    result = commands.run("import", "-", content=b"a.example".ljust(MAX_FILE_BYTES + 1, b"\n"))

    assert (result.exit_code, jobs(commands)) == (1, [])
    assert "at most 32 MiB" in str(result.exception)


def test_after_an_interruption_it_says_what_was_done_and_where_to_continue(
    commands: Commands,
) -> None:
    """The disk is full in the second batch."""
    content = "".join(f"shop-{number}.example\n" for number in range(700)).encode()
    commands.database.run(FULL)
    try:
        report = commands.json("import", "-", content=content)
    finally:
        commands.database.run("DROP FUNCTION refuse CASCADE")
    again = commands.run("import", "-", content=content)

    assert (report["asked"], report["continue_at"]) == (500, 501)
    assert "no room" in report["stopped"]
    assert "200 requested; 0 fresh, 500 being checked" in again.stdout


def test_an_import_can_be_kept_as_a_list_of_a_person(commands: Commands, listed: str) -> None:
    """Another import of the same name adds to it."""
    ann = commands.database.person(7)
    to_list = ("--list", "Clients", "--user", "7@mail.example")

    dry = commands.run("import", listed, "--dry-run", *to_list)
    before = commands.database.lists.visible_to(ann)
    commands.run("import", listed, *to_list)
    commands.run("import", "-", *to_list, content=b"new.example")
    nobody = commands.run("import", listed, "--list", "Clients", "--user", "8@mail.example")

    assert (dry.exit_code, list(before)) == (0, [])
    (kept,) = commands.database.lists.visible_to(ann)
    assert (kept.name, kept.domains, kept.running) == ("Clients", 3, 3)
    assert "8@mail.example has no account" in str(nobody.exception)
    assert commands.run("import", listed, "--list", "Clients").exit_code == 2


@pytest.mark.ci_cases("options0")
@pytest.mark.parametrize("options", [(), ("--dry-run",)])
def test_too_many_for_a_list_are_refused_before_anything_is_stored(commands, options):
    """Those that are in the list already count as well."""
    ann = commands.database.person(7)
    commands.database.lists.create(ann, "Clients", [DomainName("old.example")])
    content = "".join(f"shop-{number}.example\n" for number in range(10_000)).encode()
    to_list = ("--list", "Clients", "--user", "7@mail.example")

    result = commands.run("import", "-", *to_list, *options, content=content)

    assert "at most 10,000 domains" in str(result.exception)
    assert [one.domains for one in commands.database.lists.visible_to(ann)] == [1]
    assert jobs(commands) == []


def test_it_names_the_column_and_offers_the_others(commands):
    book = xlsx(Sheet=[["Site", "Main rival"], ["fir.example", "oak.example"]])

    offered = commands.run("import", "-", "--dry-run", content=book)
    commands.run("import", "-", "--column", "1", "--column", "Main rival", content=book)

    assert offered.stderr.splitlines() == [
        "Read as a workbook with the column “Site”.",
        "Not read: --column 'Main rival' has 1 domain, such as oak.example.",
    ]
    assert [subject for subject, _ in jobs(commands)] == ["fir.example", "oak.example"]


@pytest.mark.quick
def test_only_a_stored_domain_may_have_an_unknown_ending(commands):
    commands.run("fetch", "old.corp")

    report = commands.json("import", "-", content=b"old.corp\nnew.corp")

    assert (report["active"], report["asked"], report["refusals"]) == (1, 0, 1)


def test_an_import_sets_the_role_only_when_asked(commands, listed):
    ann = commands.database.person(7)
    to_list = ("--list", "Shop", "--user", "7@mail.example")
    rivals = []

    for role in (("--role", "rival"), (), ("--role", "client")):
        commands.run("import", listed, *to_list, *role)
        rivals += [one.rivals for one in commands.database.lists.visible_to(ann)]

    assert rivals == [2, 2, 0]
    assert commands.run("import", listed, "--role", "rival").exit_code == 2


@pytest.mark.quick
def test_an_import_takes_the_roles_of_new_rows_from_a_table(commands, tmp_path):
    commands.database.person(7)
    file = tmp_path / "roles.csv"

    for rows in ("fir.example,client\noak.example,rival", "fir.example,rival"):
        file.write_text(f"Website,Role\n{rows}\n")
        said = commands.run("import", str(file), "--list", "Shop", "--user", "7@mail.example")

    assert "The table calls 1 entry a rival." in said.stderr
    roles = commands.database.run("SELECT domain, is_rival FROM list_domains ORDER BY 1")
    assert roles == [("fir.example", False), ("oak.example", True)]
