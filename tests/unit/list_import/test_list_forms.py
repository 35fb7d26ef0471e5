"""Tables, workbooks and free text: every domain is found, and nothing else."""

import bz2
import csv
import gzip
import json
import lzma
import tarfile
from email.message import EmailMessage
from io import BytesIO, StringIO
from pathlib import Path
from urllib.parse import quote
from zipfile import ZipFile

import pytest
from hypothesis import given
from hypothesis import strategies as st
from structlog.testing import capture_logs

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.list_import import DomainList
from ppcfetch.list_import.list_text import NotText
from tests.support.workbooks import excel_xml, flat_ods, formula, link, ods, xlsx

BOTH = ["fir.example", "oak.test"]


class Read:
    def __init__(self, content, column=None, **options):
        data = content if isinstance(content, bytes) else content.encode()
        self.list = DomainList(BytesIO(data), column, **options)
        entries = list(self.list)
        self.domains = [one.domain.name for one in entries if one.domain]
        self.refused = " ".join(f"{one.line}: {one.reason}" for one in entries if one.reason)
        self.others = {one.name: one.domains for one in self.list.columns if not one.taken}


def safe_link(link):
    return f"https://nam02.safelinks.protection.outlook.com/?url={quote(link, safe='')}&data=1"


@pytest.mark.parametrize(
    "content",
    [
        "1. fir.example\n2) oak.test",
        "#1 fir.example\n#2 oak.test",
        "Hi Bo, here are the websites\nfir.example, oak.test\nThanks, Cy",
        "Hi Bo, see e.g. fir.example's ads (1.5M views)—and **oak.test**!",
        "Shop:fir.example Rival:https://oak.test/a_(b)",
        "[Fir](https://fir.example/) <oak[.]test>",
        "请看fir.example和oak.test。",
        "fir.example\nOak Inc.\toak.test",
        "Fir,fir.example\nWeb Works,none\nOak,oak.test",
        "Fir\tfir.example\thttps://x.com/fir\nOak\toak.test\thttps://x.com/oak",
        "Hi Bo, new sites\nfir.example, oak.test",
        "fir.example...oak.test",
        '<table><tr><td>Fir<td><a href="https://fir.example">Visit</a><tr><td>Oak<td>oak.test',
        "Shop;Account owner\nfir.example;k.bo\noak.test;l.bo",
        "Client,Rival\nfir.example,oak.test",
        "Our websites\n\nDomain\nfir.example\noak.test",
        (
            "Rivals of elm.example;;\nDomain:;elm.example;\n\nNo;Site;Share\n#1;fir.example;1,5\n"
            "#2;oak.test;2,5"
        ),
        "Domain report,2026\nName,Domain rating,Shop\nFir,7.5,fir.example\nOak,3,oak.test",
        "Email domain,companyWebsite\nmail.example,fir.example\nmail.example,oak.test",
        "URL,Shop\nhttps://crm.example/1,fir.example\nhttps://crm.example/2,oak.test",
        "| Name | Site |\n| --- | --- |\n| St.Ives | fir.example |\n| a.bo | oak.test |",
        "sep=^\nOwner^Site\na.bo^fir.example\nb.bo^oak.test",
        "'Owner','Site'\n'a.bo','fir.example'\n'b.bo','oak.test'",
        '{"domain": "fir.example", "payer": "elm.example"}\n{"domain": "oak.test", "payer": null}',
        json.dumps({"rows": [{"payer": "elm.example", "domain": one} for one in BOTH]}, indent=1),
        json.dumps(BOTH),
        '{"own": [{"domain": "fir.example"}], "rivals": [{"domain": "oak.test"}]}',
        '<html><a href="/1">fir.example</a><a href="/2">oak.test</a>',
        "<html><select><option>fir.example<option>oak.test</select>",
        "<html><body>fir.example</body></html>oak.test",
        (
            '<html xmlns="http://w3.example/"><style>a.link{}</style><div>fir.<b>example</b>'
            '<div><a href="https://oak.test/">Oak</a>'
        ),
        f"{safe_link('https://fir.example/')}{'0' * 2000} https://oak.test/?{'x' * 9000}",
        "fir.example\noak.test".encode("utf-32"),
    ],
    ids=lambda content: ascii(content[:25]),
)
def test_the_domains_are_found_and_nothing_else(content):
    assert Read(content).domains == BOTH


@pytest.mark.parametrize(
    "link_end",
    [
        "/sale?utm_content={{ad.id}}",
        "?utm_content={{ ad.id }}&utm_source=facebook.com",
        "/sale?c={{campaign.name}}|{{adset.name}}|{{ad.id}}&utm_medium=paid.social",
        "/{{product.id}}/reviews.zip",
        "/?id={ad.id}&from={ifmobile:{device.name}}",
        "/?id=${ad.id}",
        ":8443/?id={ad.id}",
        "#id={ad.id}",
        "/?id=[ad.id]&name=<ad.name>&utm_source=(direct)&utm_medium=paid.social",
        "/?filter[product.id]=7",
        "/?utm_campaign=Sale|US|Brand&utm_source=facebook.com",
        " utm_content={{ad.id}}",
    ],
)
@pytest.mark.parametrize(
    "layout", ["https://fir.example{}\noak.test", "Ad,Website\nA,fir.example{}\nB,oak.test"]
)
def test_a_placeholder_in_a_link_is_no_domain(layout, link_end):
    read = Read(layout.format(link_end))

    assert (read.domains, read.refused) == (BOTH, "")


@pytest.mark.parametrize(
    "content",
    [
        "{fir.example} {oak.test}",
        "{{fir.example,oak.test}}",
        "{https://fir.example/}{oak.test}",
        "https://fir.example/?id={{ad.id}}|oak.test",
        "https://fir.example/?id={{ad.id}},oak.test",
        "https://fir.example/(oak.test)",
        "fir.example Rival=[oak.test]",
    ],
)
def test_a_domain_in_brackets_or_after_a_placeholder_is_found(content):
    assert Read(content).domains == BOTH


def test_a_placeholder_for_the_domain_is_reported():
    read = Read("fir.example\nhttps://{{shop.name}}/sale\n{{ad.id}}")

    assert read.domains == ["fir.example"]
    assert ("2: " in read.refused, "3: " in read.refused) == (True, True)


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        ("fir.example oak.cmo", "1: “oak.cmo” is not a domain: there is no ending .cmo."),
        ("see fir.example today.It is new", "“today.It” looks like part of a sentence"),
        ("fir.example/oak.test", "“oak.test” was read as a page of fir.example"),
        ("fir.example https://bit.ly/3abc", "hides where it leads"),
        ("By www.elm.example\nName,Rival\nFir,fir.example", "1: elm.example stands above"),
        ("fir.example oak.co…", "“oak.co…” is not a valid domain name"),
        ("oak.test\nName,Site\nFir,fir.example", "1: oak.test stands above the header"),
        ("Name,Site\nFir,fir.example\nOak, Inc,oak.test", "oak.test is in another column"),
        ('{"domain": "fir.example"}\n{"domain": "oak.test", "pa', "oak.test is in another column"),
    ],
)
def test_what_is_doubtful_is_reported_and_not_imported(content, reason):
    read = Read(content)

    assert read.domains == ["fir.example"]
    assert reason in read.refused


def test_a_stored_domain_needs_no_real_ending():
    read = Read("Name,Site\nA,old.corp\nB,new.corp", stored=lambda _: {DomainName("old.corp")})

    assert read.domains == ["old.corp"]


def test_other_columns_are_offered_and_can_be_chosen():
    table = "Client\tSite\tRival\tRival\nFir\tfir.example\toak.test\telm.example"

    assert Read(table).others == {"3": 1, "4": 1}
    assert Read(table, ["site", "3"]).domains == BOTH
    assert Read(table, "*").domains == [*BOTH, "elm.example"]


@pytest.mark.parametrize(
    ("name", "codec"),
    [("żaba.test", "cp1250"), ("avión.test", "mac-roman"), ("süß.test", "cp1252")],
)
def test_a_guessed_encoding_is_said_if_a_name_depends_on_it(name, codec):
    (note,) = Read(name.encode(codec)).list.notes

    assert "Windows-1252 was guessed" in note
    assert not Read("Name;Site\nMüller;fir.example".encode(codec)).list.notes


def test_a_torn_name_and_a_profile_are_pointed_out():
    read = Read("Site\nmy fir.example\nOak: oak.test\nfacebook.com/elm\nfacebook.com")

    assert read.list.notes == [
        "Check line 2: “my fir.example” was read as fir.example.",
        "Check line 4: “facebook.com/elm” was read as facebook.com.",
    ]


@pytest.mark.parametrize(
    ("rest", "is_doubtful"),
    [
        ("c?x=https%3A%2F%2Foak.test%2F", True),
        ("r?id=1&url=oak.test/sale", True),
        ("out/https://www.oak.test/", True),
        ("?utm_source=https://oak.test&ref=https://oak.test", False),
        ("login?next=https://my.fir.example/", False),
    ],
)
def test_a_link_with_another_sites_address_in_it_is_pointed_out(rest, is_doubtful):
    read = Read(f"https://fir.example/{rest}")

    note = "Check line 1: a link was read as fir.example, but may lead on to oak.test."
    assert read.list.notes == ([note] if is_doubtful else [])


@pytest.mark.parametrize(
    "page",
    [
        "https://play.google.com/store/apps/details?id=example.oak",
        "https://apps.apple.com/gb/app/oak/id123",
        "https://www.YouTube.com/@oak",
        "youtu.be/oak",
        "https://www.tiktok.com/@oak",
        "https://www.amazon.co.uk/stores/oak",
        safe_link("https://www.facebook.com/oak"),
    ],
)
def test_a_companys_page_on_another_site_is_pointed_out(page):
    read = Read(page)

    (note,) = read.list.notes
    assert note.endswith(f"was read as {read.domains[0]}.")
    assert not Read(f"https://{read.domains[0]}/").list.notes


def test_a_domain_that_may_be_part_of_a_link_is_pointed_out():
    assert Read("https://fir.example/?from=ad,oak.test").list.notes == [
        "Check line 1: oak.test was read as a domain, but may be part of a link."
    ]
    assert not Read("https://fir.example/sale, oak.test,elm.example").list.notes


def test_a_link_that_may_be_a_short_one_is_pointed_out():
    read = Read("https://fir.example/aB3dE5\nhttps://oak.test/Shop2026")

    assert read.list.notes == [
        "Check line 1: “https://fir.example/aB3dE5” was read as fir.example."
    ]


@pytest.mark.parametrize(
    "wrapped",
    [
        "https://clickserve.dartsearch.net/link/click?lid=1&ds_dest_url=https://fir-tree.example/",
        "https://ad.doubleclick.net/ddm/clk/123?https://fir-tree.example/?a=1",
        "https://googleads.g.doubleclick.net/pcs/click?xai=1&adurl=https%3A%2F%2Ffir-tree.example",
        "https://www.bing.com/aclick?ld=e8&u=aHR0cHMlM2ElMmYlMmZmaXItdHJlZS5leGFtcGxlJTJm&rlid=1",
        "https://protect.checkpoint.com/v2/r01/___https://fir-tree.example/a_b___.YzJ1",
        "https://protect.checkpoint.com/v2/___https://fir-tree.example___.YzJ1",
        "https://protect2.fireeye.com/v1/url?k=1a&q=1&u=https%3A%2F%2Ffir-tree.example%2F",
        "https://a1.r.eu-west-1.awstrack.me/L0/https:%2F%2Ffir-tree.example%2F/1/0102",
        "https://www-fir--tree-example.translate.goog/?_x_tr_sl=en",
        "https://translate.google.de/translate?sl=en&u=https://fir-tree.example/",
        "https://fir--tree-example.cdn.ampproject.org/c/s/fir-tree.example/news",
    ],
)
def test_a_link_of_an_ad_a_filter_or_a_translator_gives_its_target(wrapped):
    read = Read(f"{wrapped}\n{safe_link(wrapped)}")

    assert (read.domains, read.refused) == (["fir-tree.example"] * 2, "")


@pytest.mark.parametrize(
    "short", ["share.google/aB3", "amzn.to/3x", "g.co/kgs/a", "cutt.ly/a", "ad.doubleclick.net/clk"]
)
def test_a_link_that_names_no_target_is_reported(short):
    assert "hides where it leads" in Read(f"https://{short}").refused


def test_domains_in_comments_are_counted():
    (note,) = Read("# oak.test\nfir.example # not elm.example").list.notes

    assert note.startswith("2 domains are left out")


@pytest.mark.parametrize("encoding", ["quoted-printable", "base64"])
def test_a_saved_mail_is_read_without_its_headers_and_soft_line_ends(encoding):
    mail = EmailMessage()
    mail["Received"] = "from relay.example"
    mail.set_content(f"{'word ' * 15}fir.example and oak.test", cte=encoding)

    assert Read(mail.as_bytes()).domains == BOTH


@pytest.mark.parametrize("write", [xlsx, ods])
def test_a_workbook_gives_its_likeliest_sheet_and_offers_the_others(write):
    book = write(
        Cover=[["Made with tool.example"]],
        Clients=[["Spring"], [], ["No", "Website"], [1, BOTH[0]], [2, "none"], [3, BOTH[1]]],
        Rivals=[["Website"], ["elm.example"]],
    )

    read = Read(book)

    assert (read.domains, read.refused) == (BOTH, "5: There is no domain in “none”.")
    assert read.others == {"Rivals!Website": 1, "Cover!1": 1}
    assert Read(book, "Rivals!Website").domains == ["elm.example"]


@pytest.mark.proof
@pytest.mark.parametrize(
    "cover",
    [
        [["Prepared by www.elm.example"]],
        [["Website"], ["elm.example"]],
        [["Agency", "elm.example"], ["Client", "ash.example"]],
    ],
)
def test_a_cover_sheet_is_only_offered(cover):
    rivals = [*BOTH, "yew.example"]

    read = Read(xlsx(Cover=cover, Table=[["Name", "Rival"], *(["x", name] for name in rivals)]))

    assert read.domains == rivals


LINKED = [
    ["Company", link("Website", "https://help.example/")],
    ["Fir", link("Visit", "https://www.fir.example/?a=1&b=2")],
    ["Oak", formula("Visit", safe_link("https://oak.test/"))],
    ["Elm", link("elm.example", "https://stale.example/")],
    ["Ash", link("Write to us", "mailto:info@ash.example")],
]


@pytest.mark.proof
@pytest.mark.parametrize("write", [xlsx, ods, flat_ods, excel_xml])
def test_a_cell_that_shows_no_domain_gives_its_link(write):
    read = Read(write(Cover=[["Spring"]], Clients=LINKED))

    assert read.domains == [*BOTH, "elm.example"]
    assert read.refused == "5: There is no domain in “Write to us”."


def test_links_that_all_say_website_are_no_header():
    assert Read(xlsx(Sheet=[[link("Website", f"https://{name}")] for name in BOTH])).domains == BOTH


def test_the_links_of_an_xls_file_are_read():
    """LibreOffice has written the file, with the text "Visit site" in both rows."""
    assert Read(Path(__file__).with_name("links.xls").read_bytes()).domains == BOTH


def test_a_hidden_sheet_is_only_offered():
    read = Read(xlsx(hidden=["Old"], Old=[["Domain"], ["elm.example"]], New=[BOTH]))

    assert (read.domains, read.others) == (BOTH, {"Old!Domain": 1})


@pytest.mark.proof
@pytest.mark.ci_cases("XFD1048576")
@pytest.mark.parametrize("corner", ["XFD1048576", "BZ1048576"])
def test_a_stray_cell_in_the_far_corner_cannot_end_the_process(corner):
    with pytest.raises(NotText, match="too large: the limit is 768 MiB of memory"):
        Read(xlsx(Sheet={"A1": "fir.example", corner: "x"}))


@pytest.mark.parametrize(
    "book",
    [
        lambda: ods(Sheet=[BOTH]).replace(b"content.xml", b"missing.xml"),
        lambda: excel_xml(Sheet=[BOTH])[:-20],
        lambda: excel_xml(Sheet=[BOTH]).replace(b"<Row>", b'<Row ss:Index="x">'),
    ],
    ids=["no sheets", "cut off", "no number"],
)
def test_a_damaged_workbook_is_called_so(book):
    with pytest.raises(NotText, match="This file is damaged"):
        Read(book())


def test_a_library_that_has_changed_is_logged_and_not_blamed_on_the_file(tmp_path, monkeypatch):
    change = "import python_calamine; del python_calamine.SheetTypeEnum"
    (tmp_path / "sitecustomize.py").write_text(change)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))

    with capture_logs() as logs, pytest.raises(NotText, match="The file may be fine"):
        Read(xlsx(Sheet=[BOTH]))

    assert "no attribute 'SheetTypeEnum'" in logs[0]["error"]


@pytest.mark.parametrize("error", ["#DIV/0!", "#N/A", "#REF!", "#NAME?"])
def test_a_spreadsheet_error_in_the_first_column_is_no_comment(error):
    table = f"rank,domain\n{error},fir.example\n2,oak.test\n# 3,elm.example\n"

    assert Read(table).domains == BOTH


def zipped(name: str, size: int = 0) -> bytes:
    file = BytesIO()
    with ZipFile(file, "w") as packed:
        packed.writestr(name, "")
        packed.getinfo(name).file_size = size
    return file.getvalue()


def test_a_packed_list_must_be_unpacked_first():
    files = [
        zipped("top-1m.csv"),
        zipped("top-10m.csv", size=129 << 20),
        zipped("lists/shops.xlsx"),
        tarfile.TarInfo("shops.csv").tobuf(),
        *(module.compress(b"1,fir.example") for module in (bz2, gzip, lzma)),
    ]
    for file in files:
        with pytest.raises(NotText, match="Unpack it first"):
            Read(file)
    assert Read("BZh9.example").domains == ["bzh9.example"]


def test_nobody_is_told_to_unpack_a_word_document():
    with pytest.raises(NotText, match="of a document, paste the text"):
        Read(zipped("[Content_Types].xml"))


def test_the_unpacked_size_is_checked_before_unpacking():
    file = BytesIO(xlsx(Sheet=[BOTH]))
    with ZipFile(file, "a") as packed:
        packed.writestr("large.xml", "")
        packed.getinfo("large.xml").file_size = 129 << 20

    with pytest.raises(NotText, match="128 MiB when unpacked"):
        Read(file.getvalue())


@pytest.mark.soak
def test_a_workbook_with_too_many_rows_names_the_limit():
    with pytest.raises(NotText, match="250,000 rows"):
        Read(xlsx(Sheet=[[1]] * 250_001))


DOMAINS = st.builds(
    "shop-{}.{}".format,
    st.text("abzü09", min_size=1, max_size=6),
    st.sampled_from(["example", "com", "co.uk", "co.za", "de"]),
)
FORMS = st.sampled_from(
    [
        str,
        str.upper,
        "www.{}".format,
        "https://{}/a?b=1#c".format,
        lambda name: safe_link(f"https://www.google.com/url?q=http://{name}/&sa=D"),
        "https://urldefense.com/v3/__https://{}/__;!!Ab$".format,
    ]
)
WRITTEN = st.lists(st.tuples(DOMAINS, FORMS), min_size=1, max_size=6)
NOISE = st.sampled_from(["", "3.4K", "k.bauer", 'A "B"; C, D', "two\nlines", "bo@mail.example"])


@pytest.mark.proof
@given(
    written=WRITTEN,
    titles=st.lists(
        st.sampled_from([[], ["Site report"], ["May 1, 2026"], ["By", "Bo"]]), max_size=3
    ),
    header=st.sampled_from(["Domain", "WEBSITE", "Shop URL", "root_domain"]).flatmap(
        lambda name: st.permutations([name, "#", "Owner"])
    ),
    data=st.data(),
)
def test_any_table_gives_exactly_its_column(written, titles, header, data):
    file = StringIO()
    writer = csv.writer(
        file,
        delimiter=data.draw(st.sampled_from(",;\t|")),
        quoting=data.draw(st.sampled_from([csv.QUOTE_MINIMAL, csv.QUOTE_ALL])),
        lineterminator=data.draw(st.sampled_from(["\n", "\r\n"])),
    )
    writer.writerows([*titles, header])
    for name, form in written:
        writer.writerow(data.draw(NOISE) if one in {"#", "Owner"} else form(name) for one in header)
    codec = data.draw(st.sampled_from(["utf-8", "utf-8-sig", "utf-16", "cp1252"]))

    read = Read(file.getvalue().encode(codec))

    assert (read.domains, read.refused) == ([DomainName.parse(one).name for one, _ in written], "")


@given(written=WRITTEN, data=st.data())
def test_any_text_gives_exactly_its_domains(written, data):
    around = st.sampled_from(["{}", "- {}", "see {}.", "Fir Ltd. ({})", "“{}”?", "2.5k at <{}>"])
    between = st.sampled_from([" ", "\n", ", ", "\n\nThanks, Bo\n", " and ", "\t"])
    text = "".join(
        data.draw(around).format(form(name)) + data.draw(between) for name, form in written
    )

    assert Read(text).domains == [DomainName.parse(name).name for name, _ in written]


@pytest.mark.parametrize(
    "content",
    [
        f"<html>fir.example{'<div>' * 3000}oak.test",
        "Content-Type: text/html; charset=utf-7\n\n+2AA- fir.example",
    ],
    ids=["nested too deeply", "half a character"],
)
def test_a_document_that_cannot_be_read_whole_is_refused(content):
    with pytest.raises(NotText, match="Copy its text"):
        Read(content)


def test_an_attachment_is_named_as_not_read():
    message = EmailMessage()
    message.set_content("fir.example")
    message.add_attachment("oak.test", filename="rivals.csv")

    [note] = Read(message.as_bytes()).list.notes

    assert "“rivals.csv”" in note


def test_domains_in_a_json_list_beside_records_are_reported():
    found = Read(json.dumps({"rivals": ["elm.example"], "rows": [{"domain": one} for one in BOTH]}))

    assert found.domains == BOTH
    assert "elm.example" in found.refused
