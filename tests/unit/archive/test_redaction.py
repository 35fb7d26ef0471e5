"""Secrets leave a recording also when a response repeats them in another spelling."""

import pytest

from ppcfetch.archive.recording.redaction import Redactor


@pytest.mark.parametrize(
    "secret",
    [r"a-key\/with-slash", "ada&#64;oak.example", r"ada\u0040oak.example", "first=one", "second-2"],
)
def test_an_escaped_secret_and_each_of_several_cookies_are_removed(secret):
    redactor = Redactor()
    redactor.add_secret(b"a-key/with-slash")
    redactor.add_cookie("A=first=one; Expires=Fri, 01 Jan 2027 00:00:00 GMT, B=second-2, C=1")

    assert redactor.redact_text(f"Refused {secret} 1 time") == "Refused *** 1 time"


@pytest.mark.parametrize(
    "address",
    [
        "https://oak.example/logo@2x.png",
        "https://oak.example/logo%401.5x.webp",
        r"https:\/\/s0.2mdn.net\/v1.2.3.4\/sale@home.html",
    ],
)
def test_the_address_of_a_file_stays_but_not_who_asked_for_it(address):
    redacted = Redactor().redact_text(f"{address}?ip=192.0.2.7&to=ada@2x.png.example")

    assert redacted == f"{address}?ip=***&to=***"
