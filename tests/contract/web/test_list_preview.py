"""What the site makes of a pasted text or an uploaded file, before and when it is stored."""

from io import BytesIO

import pytest
from bs4 import BeautifulSoup

from tests.support.routes import store_list
from tests.support.site import DOMAIN, a_fetch, an_ad, send, token_in
from tests.support.workbooks import xlsx

pytestmark = pytest.mark.proof


def preview(browser, file=None, **fields):
    form = {"csrf_token": token_in(browser.get("/lists/new").text), **fields}
    if file is not None:
        form["file"] = (BytesIO(file), "Clients.dat")
    response = browser.post("/lists/preview", data=form)
    response.request.input_stream.close()  # the client keeps a large form in a temporary file
    return BeautifulSoup(response.text, "lxml")


def domains(page):
    return page.select_one("textarea").get_text().split()


def test_another_column_needs_no_second_upload_and_a_paste_is_kept(site):
    ada = site.signed_in()
    book = xlsx(Sheet=[["Site", "Rival"], ["fir.example", "oak.example"], ["elm.example", "?x"]])

    first = preview(ada, book, domains="and ash.example, please")
    hidden = {one["name"]: one["value"] for one in first.select("#columns [type=hidden]")}
    second = preview(ada, **hidden, **{"columns-file": "Rival"})

    assert domains(first) == ["ash.example", "fir.example", "elm.example"]
    assert "The file was read as a workbook with the column “Site”." in first.get_text()
    assert [one["value"] for one in first.select("#columns [type=checkbox]")] == ["Site", "Rival"]
    assert [one.text for one in second.select("textarea")] == ["ash.example", "oak.example"]
    assert "There is no domain in “?x”." in second.get_text()
    assert second.select_one("[name=name][required]")["value"] == "Clients"


@pytest.mark.quick
def test_a_file_that_cannot_be_read_is_not_hidden_by_a_paste(site):
    page = preview(site.signed_in(), b"%PDF-1.7", domains="ash.example")

    assert "This is a PDF file" in page.select_one("[role=alert]").get_text()
    assert domains(page) == ["ash.example"]


def test_our_own_downloads_can_be_uploaded(site):
    site.store(a_fetch(), ads=[an_ad(1)], count=1)
    store_list(site, str(DOMAIN))
    ada = site.signed_in()

    for address in ("/lists/5/domains", f"/domains/{DOMAIN}/ads"):
        for ending in ("csv", "jsonl"):
            download = ada.get(f"{address}.{ending}")
            page = preview(ada, download.data)
            assert download.status_code == 200
            assert (domains(page), page.select("#refused")) == ([str(DOMAIN)], [])


@pytest.mark.parametrize(
    ("content", "said"),
    [
        (b"".join(b"s%d.example\n" % number for number in range(10_001)), "at most 10,000 domains"),
        (b"a.b " * 200_001, "at most 200,000 names and links"),
        (b"fir.example" + b"\n" * 200_001, "at most 200,000 lines"),
        (b"fir.cmo", "there is no ending .cmo"),
        ("kůň.example".encode("cp1250"), "Windows-1252 was guessed"),
    ],
    ids=["domains", "words", "lines", "ending", "encoding"],
)
def test_limits_and_doubts_are_named(site, content, said):
    assert said in preview(site.signed_in(), content).select_one("main .note").get_text()


def test_a_mistake_that_is_typed_into_the_preview_is_reported(site):
    ada = site.signed_in()

    created = send(ada, "/lists", "/lists/new", name="Clients", domains="fir.example\noak.cmo")

    assert "1 entry was left out. “oak.cmo”" in ada.get(created.location).text


def test_a_file_that_is_too_large_gets_the_limit_and_advice(site):
    page = preview(site.signed_in(), b"x" * 2_300_000)

    assert "the limit is 2 MiB. Keep only the column" in page.get_text()
