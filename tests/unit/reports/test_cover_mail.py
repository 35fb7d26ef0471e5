"""A `mailto:` URL keeps within its length, and always has the report's link."""

from urllib.parse import unquote

from ppcfetch.reports.cover_mail import MAX_MAILTO_LENGTH, fit_mailto

LINK = "https://ads.example/reports/secret"
CLOSING = f"Read the full report:\r\n{LINK}"


def test_a_sentence_is_dropped_once_the_url_is_one_character_too_long():
    room = MAX_MAILTO_LENGTH - len(fit_mailto("May", ["Oak cut a price.", ""], LINK))

    full = fit_mailto("May", ["Oak cut a price.", "x" * room], LINK)
    cut = fit_mailto("May", ["Oak cut a price.", "x" * (room + 1)], LINK)

    assert len(full) == MAX_MAILTO_LENGTH == 1800
    assert unquote(cut) == f"mailto:?subject=May&body=Oak cut a price.\r\n\r\n{CLOSING}"


def test_the_link_outlasts_the_opening_and_the_subject():
    long_text = "語" * 200  # Each character takes nine in a URL.

    assert unquote(fit_mailto("May", [long_text], LINK)) == f"mailto:?subject=May&body={CLOSING}"
    assert unquote(fit_mailto(long_text, ["Oak."], LINK)) == f"mailto:?body={CLOSING}"


def test_an_ads_words_add_no_field():
    url = fit_mailto("May", ["Sale&bcc=x@y.example #1"], LINK)

    assert "body=Sale%26bcc%3Dx%40y.example%20%231" in url
