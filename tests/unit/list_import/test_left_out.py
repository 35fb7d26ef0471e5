"""What a file holds is read as its author sees it, or else a note says what was not."""

import json
import struct
from io import BytesIO
from zipfile import ZipFile

import pytest

from ppcfetch.list_import import DomainList
from tests.support.workbooks import excel_xml, ods, xlsx

CLIENT, RIVAL = "heron.example", "tripwell.example"
RIVALS = {"competitors": [{"url": f"https://{RIVAL}/"}]}


def read(content, column=None):
    """Return whether each domain is a rival, and the notes as one text."""
    found = DomainList(BytesIO(content if isinstance(content, bytes) else content.encode()), column)
    roles = {entry.domain.name: entry.is_rival for entry in found if entry.domain}
    return roles, " ".join(found.notes)


@pytest.mark.parametrize(
    "content",
    [
        json.dumps({"self": {"url": f"https://{CLIENT}/"}, **RIVALS}),
        json.dumps({"self": {"url": f"https://{CLIENT}/"}, **RIVALS}, indent=2),
        json.dumps({"client": f"https://{CLIENT}/", **RIVALS}).replace("/", "\\/"),
        json.dumps({"project": {"sites": [{"url": CLIENT}]}, **RIVALS}),
        json.dumps({CLIENT: RIVALS["competitors"]}),
        json.dumps([{"domain": RIVAL, "competes_with": {"url": CLIENT}}]),
        f'{{"rows": [{{"url": "{CLIENT}"}}], "rows": [{{"url": "{RIVAL}"}}]}}',
    ],
)
def test_a_domain_of_a_json_file_that_is_not_imported_is_named(content):
    roles, notes = read(content)

    assert list(roles) == [RIVAL]
    assert f"1 other domain in the file is left out: “{CLIENT}”." in notes


def test_a_link_to_an_imported_domain_is_not_left_out():
    content = json.dumps([{"domain": RIVAL, "logo": f"https://www.{RIVAL}/logo.png"}])

    assert read(content) == ({RIVAL: None}, "")


def test_domains_that_are_too_many_to_name_are_counted():
    _roles, notes = read(json.dumps({"seen": {f"s{n}.example": n for n in range(9)}, **RIVALS}))

    assert "9 other domains in the file are left out: “s0.example”, " in notes
    assert "“s7.example”, …" in notes


def competitors(key, client_value, rival_value):
    records = [{"domain": CLIENT, key: client_value}, {"domain": RIVAL, key: rival_value}]
    return json.dumps({"competitors": records})


@pytest.mark.parametrize(
    ("content", "key"),
    [
        (competitors("isSubject", client_value=True, rival_value=False), "isSubject"),
        (competitors("primary", client_value=True, rival_value=None), "primary"),
        (competitors("type", "client", "direct"), "type"),
        (competitors("type", "self", "direct"), "type"),
        (f"Competitor URL,Focus\n{CLIENT},x\n{RIVAL},", "Focus"),
        (f"Website,Role,Subject\n{CLIENT},rival,yes\n{RIVAL},rival,no", "Subject"),
    ],
)
def test_a_key_that_may_mark_a_client_among_rivals_is_named(content, key):
    roles, notes = read(content)

    assert roles == {CLIENT: True, RIVAL: True}
    assert f"Check “{key}”: it may mark a client" in notes


@pytest.mark.parametrize(
    "content",
    [
        competitors("active", client_value=True, rival_value=True),
        competitors("rank", 1, 2),
        competitors("country", "us", "gb"),
        competitors("type", "direct", "indirect"),
        f"Website,Role,Has app\n{CLIENT},client,yes\n{RIVAL},rival,no",
    ],
)
def test_other_keys_cause_no_warning(content):
    assert "Check" not in read(content)[1]


MOVED = [["Company", "Website", "New website"], ["Heron", "old.example", CLIENT]]


def xlsx_hiding_column_b(rows):
    from xlsxwriter import Workbook

    file = BytesIO()
    with Workbook(file, {"in_memory": True}) as book:
        sheet = book.add_worksheet()
        for number, row in enumerate(rows):
            sheet.write_row(number, 0, row)
        sheet.set_column("B:B", options={"hidden": True})
    return file.getvalue()


def ods_hiding_column_b(rows):
    from odfdo import Document

    file, book = BytesIO(), Document(BytesIO(ods(Sheet=rows)))
    table = book.body.get_table(0)
    column = table.get_column(1)
    column.repeated = None
    column.set_attribute("table:visibility", "collapse")
    table.set_column(1, column)
    book.save(file)
    return file.getvalue()


def xml_hiding_column_b(rows):
    column = b'<Table><Column ss:Index="2" ss:Hidden="1"/>'
    return excel_xml(Sheet=rows).replace(b"<Table>", column)


@pytest.mark.quick_cases("xlsx_hiding_column_b")
@pytest.mark.parametrize("write", [xlsx_hiding_column_b, ods_hiding_column_b, xml_hiding_column_b])
def test_a_visible_column_is_read_and_the_hidden_one_is_offered(write):
    found = DomainList(BytesIO(write(MOVED)))

    assert [entry.domain.name for entry in found] == [CLIENT]
    assert [column.name for column in found.columns if not column.taken] == ["Website"]
    assert not found.notes


def test_without_a_header_only_the_visible_columns_are_read():
    assert read(xlsx_hiding_column_b(MOVED[1:])) == ({CLIENT: None}, "")


@pytest.mark.parametrize("hidden_header", ["Old site", "Website", "Domain"])
def test_visible_clients_and_rivals_beat_a_hidden_column_with_a_better_header(hidden_header):
    rows = [
        ["Client", hidden_header, "Competitor 1", "Competitor 2"],
        [CLIENT, "old-heron.example", RIVAL, "tern.example"],
    ]

    roles, notes = read(xlsx_hiding_column_b(rows))

    assert (roles, notes) == read(xlsx(Sheet=[[row[0], *row[2:]] for row in rows]))
    assert list(roles) == [CLIENT, RIVAL, "tern.example"]


@pytest.mark.parametrize(
    ("header", "cell"),
    [("E-mail", "ann@mail.example"), ("Logo", "https://cdn.example"), ("Owner", "k.bauer.de")],
)
def test_other_addresses_do_not_beat_a_hidden_column_of_websites(header, cell):
    rows = [["Company", "Website", header], ["Heron", CLIENT, cell]]

    assert list(read(xlsx_hiding_column_b(rows))[0]) == [CLIENT]


def test_a_hidden_column_is_read_with_a_note_if_no_other_has_the_websites():
    rows = [["Company", "Website", "Remark"], ["Heron", CLIENT, f"ask {RIVAL}"]]

    roles, notes = read(xlsx_hiding_column_b(rows))

    assert list(roles) == [CLIENT]
    assert "from “Website”: they are hidden in the workbook" in notes


def xlsb(text):
    """Return the smallest binary workbook: one sheet with a text in A1."""

    def record(kind, data=b""):
        head = [kind] if kind < 128 else [kind % 128 + 128, kind // 128]
        return bytes([*head, len(data)]) + data

    def string(value):
        return struct.pack("<I", len(value)) + value.encode("utf-16-le")

    # The numbers are the types of records in Microsoft's specification, MS-XLSB.
    sheet_name = record(156, struct.pack("<II", 0, 1) + string("rId1") + string("Sheet"))
    cells = record(0, bytes(17)) + record(6, bytes(8) + string(text))
    sheet = record(129) + record(148, bytes(16)) + record(145) + cells + record(146) + record(130)
    relationship = '<Relationship Id="rId1" Type="worksheet" Target="worksheets/sheet1.bin"/>'
    file = BytesIO()
    with ZipFile(file, "w") as book:
        book.writestr("xl/workbook.bin", sheet_name + record(144) + record(132))
        book.writestr(
            "xl/_rels/workbook.bin.rels", f"<Relationships>{relationship}</Relationships>"
        )
        book.writestr("xl/worksheets/sheet1.bin", sheet)
    return file.getvalue()


def test_a_format_whose_hidden_rows_cannot_be_recognised_has_a_note():
    roles, notes = read(xlsb(CLIENT))

    assert list(roles) == [CLIENT]
    assert "Hidden rows and columns cannot be recognised in this file’s format" in notes


@pytest.mark.quick_cases("ods")
@pytest.mark.parametrize("write", [ods, xlsx, excel_xml])
def test_other_formats_have_no_such_note(write):
    assert read(write(Sheet=[[CLIENT]])) == ({CLIENT: None}, "")
