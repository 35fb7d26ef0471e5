"""A person's logo is uploaded once, encoded again, and shown on all their reports."""

from base64 import b64decode
from io import BytesIO

import pytest
from bs4 import BeautifulSoup
from PIL import Image
from werkzeug.datastructures import FileStorage, MultiDict
from werkzeug.test import encode_multipart

from ppcfetch.accounts.administration import change_user
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.reports.logos import LOGO_RULE, MAX_LOGO_BYTES
from tests.contract.web.test_competitor_report import FORM, link_of, press
from tests.contract.web.test_offers import store_agency, texts
from tests.support.site import ADA, BOB, PASSWORD, send
from tests.support.stored_once import store_once
from tests.unit.reports.test_logo_pictures import saved, word_mark

pytestmark = pytest.mark.proof


@pytest.fixture
def ada(site):
    store_once(site, store_agency)
    return site.signed_in()


def picture(colour="navy", size=(300, 100), kind="PNG", mode="RGB", **options):
    file = BytesIO()
    Image.new(mode, size, colour).save(file, kind, **options)
    return file.getvalue()


def upload(browser, file, page=None, **more):
    page = BeautifulSoup((page or browser.get(FORM)).text, "lxml")
    fields = MultiDict(
        (one["name"], one.get("value", one.text))
        for one in page.select("#choices :is(input:not([type=file]), textarea)")
        if one.get("type") != "checkbox" or "checked" in one.attrs
    )
    fields.update({one.parent["name"]: one["value"] for one in page.select("#choices [selected]")})
    for name, value in (more | {"logo": FileStorage(BytesIO(file), "a.png")}).items():
        fields.setlist(name, value if isinstance(value, list) else [value])
    mark, body = encode_multipart(fields)
    kind = f"multipart/form-data; boundary={mark}"
    return browser.post(page.select_one("#logo button")["formaction"], data=body, content_type=kind)


def logo_on(browser, address):
    found = BeautifulSoup(browser.get(address).text, "lxml").select_one(".sheet .logo")
    return found and found["src"]


def test_it_is_on_earlier_and_later_links_until_it_is_replaced_or_removed(site, ada):
    client, earlier = site.variant(signed_in_only=True).visitor(), link_of(ada)
    assert logo_on(client, earlier) is None

    upload(ada, picture())
    first = logo_on(ada, FORM)

    assert logo_on(client, earlier) == logo_on(client, link_of(ada)) == first
    assert client.get(first).mimetype == "image/webp"
    upload(ada, picture("red"))
    second = logo_on(client, earlier)
    assert [client.get(one).status_code for one in (first, second)] == [404, 200]
    upload(ada, b"", remove="")
    assert (logo_on(client, earlier), client.get(second).status_code) == (None, 404)


@pytest.mark.quick
def test_an_upload_keeps_the_report_that_was_shown(ada):
    shown = press(ada, ada.get(FORM), "Show report", comment="Hold prices", sender="Northlight")

    page = BeautifulSoup(upload(ada, picture(), shown).text, "lxml")

    assert [one.text for one in page.select(".sender, .remark")] == ["Northlight", "Hold prices"]
    assert len(page.select(".rivals [checked]")) == 2


@pytest.mark.soak
def test_choices_that_were_not_yet_shown_survive_an_upload(ada):
    unsaved = {"comment": "Not shown yet", "rival": ["oak.example"]}

    page = upload(ada, picture(), was_ticked=["x"] * 2_900, **unsaved).text
    too_many = upload(ada, picture(), was_ticked=["x"] * 3_001)

    assert ("Not shown yet" in page, page.count('name="rival" value="elm.example" checked')) == (
        True,
        0,
    )
    assert "at most 3000 fields" in too_many.text


def test_no_rival_is_ticked_again_by_an_upload(ada):
    page = BeautifulSoup(upload(ada, picture(), rival=[]).text, "lxml")

    assert (len(page.select("[name=rival]")), page.select(".rivals [checked]")) == (2, [])


def test_only_what_can_be_seen_is_kept_and_it_stands_on_white(ada):
    notes = Image.Exif()
    notes[315] = "Private Person"  # the artist
    file = picture((0, 0, 0, 128), (4000, 1000), mode="RGBA", exif=notes) + b"<script>"

    upload(ada, file)

    sent = ada.get(logo_on(ada, FORM)).data
    with Image.open(BytesIO(sent)) as image:
        assert (image.size, image.getpixel((0, 0))) == ((800, 200), (127, 127, 127))
    assert (b"Private Person" in file, b"Private" in sent, b"<script>" in sent) == (1, 0, 0)


@pytest.mark.ci_cases("SVG", "none")
@pytest.mark.parametrize(
    ("make", "reason"),
    [
        (lambda: b'<svg xmlns="http://www.w3.org/2000/svg"><script/></svg>', "as PNG"),
        (lambda: picture(kind="TIFF"), LOGO_RULE),
        (lambda: picture()[:60], "damaged or not a picture"),
        (lambda: picture(0, (5001, 5000), mode="1"), "too large"),
        (lambda: picture(0, (15_000, 15_000), mode="1"), "too large"),
        (lambda: picture("white"), "cannot be seen on white paper"),
        (bytes, "Choose the file"),
    ],
    ids=["SVG", "TIFF", "cut off", "one pixel too wide", "bomb", "white", "none"],
)
def test_another_file_is_refused_with_the_reason_and_the_old_logo_stays(ada, make, reason):
    upload(ada, picture())
    before = logo_on(ada, FORM)

    answer = upload(ada, make())

    assert answer.status_code == 400
    assert reason in BeautifulSoup(answer.text, "lxml").select_one("[role=alert]").text
    assert logo_on(ada, FORM) == before


def test_white_lettering_is_accepted_with_advice(ada):
    answer = upload(ada, saved(word_mark(letters="white")))

    assert (answer.status_code, "Parts of your logo are white" in answer.text) == (200, True)


def test_a_file_may_be_as_large_as_the_form_says(ada):
    assert LOGO_RULE in texts(ada, FORM, "#logo .small")

    assert upload(ada, picture().ljust(MAX_LOGO_BYTES)).status_code == 200
    for size, status in ((MAX_LOGO_BYTES + 1, 400), (2 * MAX_LOGO_BYTES, 413)):
        refused = upload(ada, picture().ljust(size), comment="Hold prices")
        assert ("Hold prices" if status == 400 else "Go back") in refused.text
        assert (refused.status_code, f"too large. {LOGO_RULE}" in refused.text) == (status, True)


def test_it_belongs_to_one_account_and_goes_with_it(site, ada):
    def change(action):
        change_user(site.engine, EmailAddress(ADA.email), OperatorAction("root", action))

    upload(ada, picture())
    address, client = logo_on(ada, FORM), site.visitor()
    send(ada, "/lists/5/change", "/account", shared="yes")

    assert logo_on(site.signed_in(BOB), FORM) is None
    [own] = ada.get("/account/data.json").json["logo"]
    assert b64decode(own["webp_base64"]) == client.get(address).data
    change(AuditAction.DISABLE_USER)
    assert client.get(address).status_code == 404
    change(AuditAction.ENABLE_USER)
    assert client.get(address).status_code == 200
    send(site.signed_in(), "/account/delete", "/account", current=PASSWORD)
    assert site.run("SELECT FROM logos") == []
