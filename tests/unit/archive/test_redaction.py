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

    assert redactor.text(f"Refused {secret} 1 time") == "Refused *** 1 time"
