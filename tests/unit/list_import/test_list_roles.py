"""However a list marks its rivals, they become rivals, or a note names what was not understood."""

import json
from io import BytesIO
from pathlib import Path

import pytest

from ppcfetch.list_import import DomainList
from tests.support.workbooks import excel_xml, ods, xlsx

CLIENT, RIVALS = "fir.example", ["oak.example", "elm.example"]
COUNT = "The table calls 2 entries rivals."


def read(content, column=None):
    """Return the rivals and the notes. In a text, {} stands for the client, then for each rival."""
    data = content if isinstance(content, bytes) else content.format(CLIENT, *RIVALS).encode()
    found = DomainList(BytesIO(data), column)
    entries = list(found)
    assert [one.reason for one in entries if one.reason] == []
    return [one.domain.name for one in entries if one.is_rival], found.notes


@pytest.mark.parametrize(
    ("header", "client", "first", "second"),
    [
        ("Website,Role", "Our client", "Main competitor", "Competitor 2"),
        ("Website,Type", "Own", "competitor (indirect)", "Competitor of Fir"),
        ("Client or competitor website,Role", "client", "rival", "rival"),
        ("Competitor URL,Role", "client", "rival", "rival"),
        ("Webseite,Art", "Bestandskunde", "Hauptwettbewerber", "Konkurrenz"),
        ("Site,Statut", "Notre client", "Concurrente", "Concurrent direct"),
        ("Dominio,Tipo", "Clientes", "Competencia", "Competidores"),
        ("Сайт,Тип", "Клиент", "Конкурент", "конкуренты"),
        ("URL,区分", "自社", "競合他社", "競合"),
        ("Website,Competitor?", "No", "Yes", "y"),
        ("Website,isCompetitor", "FALSE", "TRUE", "1"),
        ("Website,Wettbewerber (ja/nein)", "nein", "ja", "ja"),
        ("Website,Rival", "", "x", "✔️"),
        ("Website,Account type", "Key client", "Big competitor", "Small competitor"),
        ("Website,Is client", "yes", "no", "no"),
        ("Website,Client,Competitor", "x,", ",x", "no,yes"),
    ],
)
def test_a_column_marks_the_rivals(header, client, first, second):
    table = f"{header}\n{{}},{client}\n{{}},{first}\n{{}},{second}"

    assert read(table) == (RIVALS, [COUNT])


@pytest.mark.parametrize(
    "text",
    [
        "Name,Website\nClients,\nFir,{}\nOur competitors,\nOak,{}\nElm,{}",
        "Client,Website\nFir,{}\n\nCompetitor,Website\nOak,{}\nElm,{}",
        "Client,Competitor 1,Competitor 2\n{},{},{}",
        "Competitor,Website\nOak,{1}\nElm,{2}",
        "Competitors\nName,Website\nOak,{1}\nElm,{2}",
        "Competitors\n{1}\n{2}",
        "{}\n# Rivals\n{}\n{}",
        "Client: {}\nCompetitors: https://{},\n{}",
        "Client: {},\nCompetitors: {}, {}",
        "{1} (competitor)\n{0}\n{2} # rival",
        '{{"client": [{{"url": "{}"}}], "rivals": [{{"url": "{}"}}, {{"url": "{}"}}]}}',
    ],
)
def test_a_heading_or_a_label_marks_the_rivals(text):
    assert read(text) == (RIVALS, [COUNT])


def test_false_in_json_is_a_no():
    records = [{"domain": one, "is_client": one == CLIENT} for one in (CLIENT, *RIVALS)]

    assert read(json.dumps(records).encode()) == (RIVALS, [COUNT])


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("Website,Role\n{},client\n{},Benchmark", "line 3: “Benchmark”"),
        ("Website,Category\n{},Client\n{},Peer\n{},Peer", "line 3: “Peer”"),
        ("Website,Role\n{},Ours\n{},Theirs", "line 3: “Theirs”"),
        ("Website,Role\n{},client\n{},Not a competitor", "“Not a competitor”"),
        ("Website,Role\n{},client\n{},Client's competitor", "“Client's competitor”"),
        ("Website,Role\n{},client\n{},", "line 3: it is the first row without a role"),
        ("Website,Client\n{},x\n{},", "line 3: it is the first row without a role"),
        ("Website,Competitor\n{},no\n{},maybe", "“maybe”"),
        ("Website,Competitor of\n{},\n{},Fir", "the header: “Competitor of”"),
        ("Client or competitor website,Name\n{},Fir", "the header: “Client or competitor"),
        ("Name,Website\nFir,{}\nRival Sports,{}", "line 3: “Rival Sports”"),
        ("Competitor analysis\nName,Website\nFir,{}", "line 1: “Competitor analysis”"),
        ("Website,New client?\n{},yes\n{},no", "line 3: “no”"),
        ("Website,Client?\n{},yes\n{},-", "line 3: “-”"),
        ("Website,Type\n{},client\n{},high competition", "line 3: “high competition”"),
        ("Website,Main competitor?\n{},no", "line 2: “no”"),
        ("Website,Competitors\n{},1\n{},0", "line 2: “1”"),
        ("Client,Comp 1,Comp 2\n{},{},{}", "the header: “Comp 1”"),
        ("Website,is_us\n{},TRUE\n{},FALSE", "the column “is_us”"),
        ("Website,Ours?\n{},x\n{},", "the column “Ours?”"),
        ("Website,Type\n{},Us\n{},Direct\n{},Indirect", "the column “Type”"),
        ("Name,Website,Tier\nFir,{},\nOak,{},Direct\nElm,{},Indirect", "the column “Tier”"),
        ("{},me\n{},other", "the column “2”"),
        ('{{"url": "{}", "isSelf": true}}\n{{"url": "{}", "isSelf": false}}', "column “isSelf”"),
        ("Website,Side\n{},Us\n{},Them", "line 3: “Them”"),
        ("Competitors ({}): {} and {}", "line 1: “Competitors and”"),
        ("Wettbewerber {}: {}", "line 1: “Wettbewerber”"),
        ("{} competitors:\n{}", "line 1: “competitors”"),
        ("Competitors: {1} Website: {0}", "line 1: “Competitors Website”"),
        ("{} and its competitors {}", "line 1: “and its competitors”"),
    ],
)
def test_what_is_not_understood_is_named_and_makes_no_rival(text, named):
    rivals, notes = read(text)

    assert rivals == []
    assert named in " ".join(notes)


@pytest.mark.parametrize(
    "text",
    [
        "Name,Website\nFir,competitor.example",
        "rival.example\n{}",
        "Client,Site\nFir,{}",
        "Site,Country\n{},US\n{},DE",
        "Site,Market\n{},us\n{},de",
        "Site,US,UK\n{},yes,no",
        "Site,Channel\n{},Direct\n{},Organic",
    ],
)
def test_a_list_without_rivals_gets_no_note(text):
    assert read(text) == ([], [])


def test_a_heading_that_may_end_the_rivals_is_named():
    found = DomainList(BytesIO(b"Rivals\noak.example\nClients abroad\nfir.example"))
    list(found)

    assert "line 3: “Clients abroad” may name a role" in found.notes[0]


def rivals_and_notes(text, line_end="\n"):
    """Do as `read` for a text with prose, whose lines are separated by slashes."""
    data = text.format(CLIENT, *RIVALS).replace("/", line_end).encode()
    found = DomainList(BytesIO(data), "*" if "Site," in text else None)
    return [one.domain.name for one in found if one.domain and one.is_rival], " ".join(found.notes)


@pytest.mark.parametrize("line_end", ["\n", "\r\n", " \n"])
@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("Competitors: {1}, {2}/My website: {0}", None),
        ("Competitors:/{1}/{2}//Our site:/{0}", None),
        ("Competitors:/{1}/{0} (client)/{2}", None),
        ("Competitors/-----/Website/{1}/{2}", None),
        ("Competitors:/1. {1}/2. Elm Ltd, {2}", None),
        ("Competitors:/Oak - {1}/Elm - {2}", None),
        ("Competitors/Site,Competitor 1,Competitor 2/{},{},{}", None),
        ("Client,Site,Role/{0},{1},rival/{0},{2},rival", None),
        ("ash.example/Competitors: {1}//{0}/Competitors: {2}", 4),
        ("Competitors: {1}, {2}/{0}", 2),
        ("Our main competitors:/- {1}/- {2}//Thanks,/Ben/www.{0}", 7),
        ("Competitors:/- {1}/- {2}/{0}", 4),
        ("- Competitors:/  - {1}/  - {2}/- {0}", 4),
        ("Competitors:/ 9. {1}/10. {2}", None),
        ("Competitors:/{1}/{2}/W: www.{0}", 4),
        ("Competitors:/Oak - {1}/Elm - {2}/Thanks, Ben - {0}", 4),
        ("Competitors://Website:/{0}/Rivals:/{1}/{2}", 4),
        ("Competitors:/-//{0}/Rivals:/{1}/{2}", 4),
        ("{0}'s main competitor/Rivals:/{1}/{2}", 1),
        ("Competitors://{1}/{2}//{0}", 6),
        ("Competitors:/{1}/{2}/--/{0}", 5),
        ("Competitors:/{1}/{2}/Ben Fir, {0}", 4),
        ("Competitors:/Oak: {1}/Elm: {2}/Website: {0}", 4),
        ("Competitors:/- {1}/- {2}/- {0} is us", 4),
        ("Name,Website/Competitors,/Oak,{1}/Elm,{2}/Partners,/Fir,{0}", 6),
        ("Website,Type/{1},Rival/{2},Rival/{0},Competitor analysis", 4),
        ("Website,Status/{1},Rival/{2},Rival/{0},Lost to a competitor", 4),
    ],
)
def test_the_rivals_end_with_their_evidence(text, named, line_end):
    rivals, notes = rivals_and_notes(text, line_end)

    assert rivals == RIVALS
    assert f"Check line {named}:" in notes if named else notes == COUNT


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("Competitors://{1}//{2}", 5),
        ("Competitors:/- {1} (vs {2})", 2),
        ("Name,Website/Competitors,/Oak,{1}/,/Elm,{2}", 5),
        ("Competitors/Name,Website/Oak,{1}//Elm,{2}", 5),
        ("Competitor,Website/Oak,{1}/Elm (us),{2}", 3),
        ("Competitors:/{1}/{2}/Competitors:", 3),
    ],
)
def test_a_rival_that_may_be_a_client_is_named(text, named):
    rivals, notes = rivals_and_notes(text)

    assert rivals == RIVALS
    assert f"Check line {named}: it was read as a rival" in notes


@pytest.mark.parametrize(
    "link",
    [
        "https://www.google.com/goto?url=CAESbQHuR6pN",
        "https://www.google.com/goto/CAES",
        "https://www.google.com/goto?url=CAES.abc",
        "google.co.uk/goto?sa=t&token=CAES",
        "https://www.google.de/url?sa=t&url=CAESbQHuR6pN",
        "https://www.google.com/url?q=/goto%3Furl%3DCAES",
        "https://www.google.com/pagead/aclk?sa=L",
        "https://www.google.com/travel/lodging/clk?pc=AA80",
        "https://news.google.com/rss/articles/CBMi",
        "https://vertexaisearch.cloud.google.com/grounding-api-redirect/AUZI",
        "https://www.bing.com/ck/a?p=12",
    ],
)
def test_a_link_with_a_token_is_not_its_search_engine(link):
    (entry,) = DomainList(BytesIO(link.encode()))

    assert entry.domain is None
    assert "hides where it leads" in entry.reason


def test_only_the_first_doubts_are_listed():
    rows = "".join(f"shop{number}.example,kind {number}\n" for number in range(10))

    _rivals, notes = read(f"Website,Role\n{rows}")

    assert (len(notes), notes[-1]) == (9, "Further roles were not understood either.")


@pytest.mark.parametrize("write", [xlsx, ods])
def test_sheets_that_are_named_for_the_roles(write):
    book = write(Clients=[["Website"], [CLIENT]], Rivals=[["Website"], *([one] for one in RIVALS)])

    rivals, (unread, _count) = read(book)

    assert (rivals, unread) == (
        RIVALS,
        "The sheet “Clients” was not read. Choose its column to add it.",
    )
    assert read(book, ["Clients!Website", "Rivals!Website"]) == (RIVALS, [COUNT])


ROWS = [["Role", "Website"], ["Client", CLIENT], ["Rival", RIVALS[0]], ["", RIVALS[1]]]


def merged_xlsx():
    from xlsxwriter import Workbook

    file = BytesIO()
    with Workbook(file, {"in_memory": True}) as book:
        sheet = book.add_worksheet()
        sheet.merge_range("A3:A4", "")
        for number, row in enumerate(ROWS):
            sheet.write_row(number, 0, row)
    return file.getvalue()


def merged_ods():
    from odfdo import Document

    file, book = BytesIO(), Document(BytesIO(ods(Sheet=ROWS)))
    book.body.get_table(0).set_span("A3:A4")
    book.save(file)
    return file.getvalue()


def merged_xml():
    rival = b'><Data ss:Type="String">Rival'
    return excel_xml(Sheet=ROWS).replace(rival, b'ss:MergeDown="1"' + rival)


@pytest.mark.proof
@pytest.mark.parametrize("write", [merged_xlsx, merged_ods, merged_xml])
def test_a_merged_cell_counts_for_each_of_its_rows(write):
    assert read(write()) == (RIVALS, [COUNT])


TWO_CLIENTS = [["Website"], ["ash.example"], [CLIENT], ["Rivals"], ["yew.example"], [RIVALS[0]]]
HIDDEN_ROWS = [1, 3, 4]


def filtered_xlsx():
    from xlsxwriter import Workbook

    file = BytesIO()
    with Workbook(file, {"in_memory": True}) as book:
        sheet = book.add_worksheet()
        for number, row in enumerate(TWO_CLIENTS):
            sheet.write_row(number, 0, row)
            sheet.set_row(number, options={"hidden": number in HIDDEN_ROWS})
    return file.getvalue()


def filtered_ods():
    from odfdo import Document

    file, book = BytesIO(), Document(BytesIO(ods(Sheet=TWO_CLIENTS)))
    rows = book.body.get_elements("//table:table-row")
    for number in HIDDEN_ROWS:
        rows[number].set_attribute("table:visibility", "filter")
    book.save(file)
    return file.getvalue()


def filtered_xml():
    start, *rows = excel_xml(Sheet=TWO_CLIENTS).split(b"<Row>")
    tags = (b'<Row ss:Hidden="1">' if n in HIDDEN_ROWS else b"<Row>" for n in range(len(rows)))
    return start + b"".join(tag + row for tag, row in zip(tags, rows, strict=True))


def filtered_xls():
    return Path(__file__).with_name("filtered.xls").read_bytes()


@pytest.mark.parametrize("write", [filtered_xlsx, filtered_ods, filtered_xml, filtered_xls])
def test_hidden_rows_are_left_out_and_counted_but_a_hidden_heading_applies(write):
    found = DomainList(BytesIO(write()))

    assert [(str(entry.domain), entry.is_rival) for entry in found] == [
        (CLIENT, None),
        (RIVALS[0], True),
    ]
    assert "2 domains are left out because their rows are hidden or filtered out." in found.notes
    assert [column.domains for column in found.columns] == [2]
