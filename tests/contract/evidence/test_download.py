"""What the ZIP says, and how it is sent."""

import os
import posixpath
import re
import subprocess
import sys
from dataclasses import replace
from hashlib import sha256

import pytest
from bs4 import BeautifulSoup

from ppcfetch.ad_content.transcribe import transcribe_next
from ppcfetch.archive.content import AdContent, Words
from tests.contract.ad_content.content_rig import Content, image, picture, script, text_ad
from tests.contract.ad_content.test_transcribe import OFFER
from tests.contract.cli.commands_rig import NOWHERE
from tests.support.evidence import files_in, rows_in, unpack
from tests.support.site import send
from tests.support.source import ROOT
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

ADVERTISER = text_ad(1).advertiser_id
PAGE = f"/advertisers/{ADVERTISER}"
WAITING = "SELECT FROM pg_locks WHERE relation = to_regclass('pictures') AND NOT granted"


def answer(content, preview, shown):
    content.archive.answers[preview.url.partition("&sig=")[0]] = shown


def test_each_ad_comes_once_and_says_how_it_is_known(content, postgres, download):
    answer(content, script(4), AdContent(Words("Sale", display_url="www.other.example/sale")))
    content.walked(text_ad(1), text_ad(2, image(2)), text_ad(3))
    content.walked(text_ad(1), text_ad(4), domain=ADVERTISER)
    content.read_all()
    transcribe_next(postgres.engine, lambda _picture: OFFER)
    postgres.run("DELETE FROM pictures WHERE hash = :hash", hash=picture(3).hash)
    content.walked(text_ad(2, image(2)), text_ad(5), domain=ADVERTISER)

    files = download()

    rows = rows_in(files)
    told = ("domain", "domain_source", "words_from", "picture_state", "preview")
    assert [tuple(row[name] for name in told) for row in rows] == [
        ("shop.example", "archive", "script", "re-encoded", "read"),
        ("shop.example", "archive", "picture", "re-encoded", "read"),
        ("shop.example", "archive", "script", "pruned", "read"),
        ("other.example", "ad", "script", "", "read"),
        ("", "", "", "", "unread"),
    ]
    assert files[rows[0]["picture"]] == picture(1).body
    assert "earlier.csv" not in files
    page = BeautifulSoup(files["index.html"], "lxml").get_text(" ", strip=True)
    for total in ("OCR 1", "re-encoded 2", "make room 1", "Still unread 1", "the ad itself 1"):
        assert f"{total} of 5" in page
    guides = ROOT / "web/help/guides"
    manual = "".join((guides / name).read_text("utf-8") for name in ("brands.md", "downloads.md"))
    assert [name for name in rows[0] if f"`{name}`" not in manual] == []
    alone = download(f"/ads/{ADVERTISER}/{rows[0]['ad_id']}")
    assert rows_in(alone) == rows[:1]
    assert set(alone) == {"index.html", "ads.csv", "SHA256SUMS", rows[0]["picture"]}


def test_an_advertisers_text_stays_text(site, content, download):
    markup = '"></title><script>alert(1)</script><img src="//pixel.example">'
    ad = replace(text_ad(1), creative_id='..\\"<b>;x', advertiser_name=f"=A1{markup}")
    words = Words(f"=1+1{markup}", "a\r\nb;@SUM(1)", landing_url="https://suspect.example/")
    answer(content, script(1), AdContent(words))
    content.walked(ad)
    content.read_all()

    files = download()
    alone = site.signed_in().get(f"/ads/{ADVERTISER}/{ad.creative_id}/evidence.zip")

    page, [row] = BeautifulSoup(files["index.html"], "lxml"), rows_in(files)
    assert words.headline in page.article.text
    assert not page.select("script, img, article b, [href*=suspect]")
    assert (row["headline"], row["description"]) == (f"'{words.headline}", "a\r\nb;'@SUM(1)")
    assert row["advertiser"].startswith("'=")
    assert set(files) == {"index.html", "ads.csv", "SHA256SUMS"}
    assert re.fullmatch(r"attachment; filename=[\w.-]+", alone.headers["Content-Disposition"])


def test_a_slow_download_holds_no_connection_and_shows_one_moment(site, content, postgres):
    content.walked(*map(text_ad, range(1, 206)))
    site.say(text_ad(205), b"a picture", domain="shop.example")
    busy = (
        "SELECT FROM pg_stat_activity WHERE datname = current_database()"
        " AND application_name = 'ppcfetch site' AND xact_start IS NOT NULL"
    )

    with site.signed_in().get(f"{PAGE}/evidence.zip", buffered=False) as response:
        postgres.run("DELETE FROM pictures")
        wait_until(lambda: not site.run(busy), describe="the snapshot has ended")
        files = files_in(response.get_data())

    assert not {"ETag", "Content-Length"} & set(response.headers.keys())
    assert len(rows_in(files)) == 205
    assert all(row["ad_id"].encode() in files[row["page"]] for row in rows_in(files))
    linked = {
        posixpath.normpath(posixpath.join(posixpath.dirname(name), link))
        for name, body in files.items()
        for link in re.findall('(?:href|src)="([^":]+)"', body.decode())
    }
    assert linked == set(files) - {"SHA256SUMS"}
    assert b"a picture" in files.values()


def test_unknown_and_huge_advertisers_are_refused_and_take_no_place(site, content, download):
    content.walked(text_ad(1))
    ada = site.signed_in()
    for page in (
        "/advertisers/x",
        "/advertisers/%00",
        *(f"/ads/{ADVERTISER}/%0{n}" for n in "019"),
    ):
        assert ada.get(f"{page}/evidence.zip").status_code == 404
    assert rows_in(download())

    site.run("UPDATE domain_advertisers SET ads = 50001")
    assert "more than 50,000 ads" in ada.get(f"{PAGE}/evidence.zip").text


def test_what_is_missing_can_be_read_first(site, postgres, download):
    content, ada, page = Content(postgres, window=0), site.signed_in(), f"{PAGE}/evidence"
    content.walked(*map(text_ad, range(1, 12)))
    content.walked(text_ad(11), text_ad(12), domain=ADVERTISER)
    assert re.findall('href="([^"]*evidence[^"]*)"', ada.get(PAGE).text) == [f"{page}.zip", page]
    assert "Words or pictures are missing for 12 ads" in ada.get(page).text

    send(ada, page, what="ads")
    assert "12 ads are waiting" in ada.get(page).text
    content.read_all()
    assert [row["preview"] for row in rows_in(download())] == ["read"] * 12

    send(ada, page, what="countries")
    send(ada, page)
    assert "Complete the evidence</button>" not in ada.get(page).text
    assert [job["pool"] for job in content.queued("countries")] == ["bulk"]


def test_the_command_writes_what_unzip_and_sha256sum_accept(postgres, commands, tmp_path):
    content, file = Content(postgres), tmp_path / "evidence.zip"
    content.walked(text_ad(1), text_ad(2))
    content.read_all()

    told = commands.json(
        "evidence", f"https://adstransparency.google.com/advertiser/{ADVERTISER}", str(file)
    )

    assert told["sha256"] == sha256(file.read_bytes()).hexdigest()
    assert len(list(unpack(file, tmp_path / "out").glob("pictures/*"))) == 2


@pytest.mark.quick
def test_the_command_prints_the_zip_for_a_dash(postgres, commands):
    Content(postgres).walked(text_ad(1))

    result = commands.run("evidence", ADVERTISER, "-")

    assert result.stdout_bytes.startswith(b"PK")
    assert sha256(result.stdout_bytes).hexdigest() in result.stderr


def test_a_command_that_fails_says_why_and_leaves_what_was_there(postgres, commands, tmp_path):
    Content(postgres).walked(*map(text_ad, range(1, 3)))
    file = tmp_path / "old.zip"
    file.write_text("old")

    for arguments, reason in (
        (("AR12", file), "AR and 20 digits"),
        ((ADVERTISER, file), "use --force"),
        ((f"AR{9:020}", file, "--force"), "ppcfetch fetch AR"),
        ((ADVERTISER, file, "--force", "--ad=CR9"), "no ad 'CR9'"),
        ((ADVERTISER, tmp_path / "no/new.zip"), "new.zip: no such file or directory"),
    ):
        result = commands.run("evidence", *map(str, arguments))
        assert reason in f"{result.output} {result.exception}"

    assert [path.read_text() for path in tmp_path.iterdir()] == ["old"]


@pytest.mark.soak
def test_a_command_that_is_killed_halfway_leaves_no_file(site, content, postgres, tmp_path):
    content.walked(text_ad(1))
    command = [sys.executable, "-m", "ppcfetch", "evidence", ADVERTISER, tmp_path / "half.zip"]
    servers = {"PPCFETCH_DATABASE_URL": postgres.url, "PPCFETCH_REDIS_URL": NOWHERE}

    with site.engine.begin() as connection:
        connection.exec_driver_sql("LOCK TABLE pictures")  # they come after the pages
        with subprocess.Popen(command, env=os.environ | servers) as process:
            wait_until(
                lambda: site.run(WAITING) or process.poll(), describe="it waits for the pictures"
            )
            process.terminate()

    assert process.returncode
    assert list(tmp_path.iterdir()) == []
