"""Page tokens of lists of ads, and sentences about checks."""

import base64
import json
import re
from datetime import UTC, datetime
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ppcfetch.catalogue.page_token import PageToken, read_page_token
from ppcfetch.catalogue.views import AdSort
from ppcfetch.catalogue.words import describe_scope
from ppcfetch.checks.lifecycle.check import CheckKind
from tests.support.site import NOW, a_fetch

ids = st.text(st.characters(min_codepoint=0x21, max_codepoint=0x7E), min_size=1, max_size=64)
tokens = st.builds(
    PageToken,
    st.sampled_from(AdSort),
    st.none() | st.datetimes(timezones=st.just(UTC)),
    ids,
    ids,
)


@given(tokens)
def test_a_token_is_read_as_it_was_written(token: PageToken) -> None:
    text = token.encoded()

    assert read_page_token(text, token.sort) == token
    assert re.fullmatch(r"[A-Za-z0-9_-]+", text)


def test_a_token_fits_into_a_link() -> None:
    token = PageToken(
        AdSort.FIRST_SHOWN, datetime(2026, 11, 1, tzinfo=UTC), "AR" + "1" * 20, "CR" + "2" * 20
    )

    assert len(token.encoded()) < 200


@given(st.text(max_size=500))
def test_other_texts_are_ignored(text: str) -> None:
    assert read_page_token(text, AdSort.LAST_SHOWN) is None


@pytest.mark.parametrize(
    "parts",
    [
        [],
        {},
        None,
        ["first_shown", 1, "AR1", "CR1"],
        ["last_shown", 1.5, "AR1", "CR1"],
        ["last_shown", True, "AR1", "CR1"],
        ["last_shown", "1", "AR1", "CR1"],
        ["last_shown", 10**30, "AR1", "CR1"],
        ["last_shown", -(10**18), "AR1", "CR1"],
        ["last_shown", 1, "AR\0", "CR1"],
        ["last_shown", 1, "", "CR1"],
        ["last_shown", 1, "AR1", "C" * 65],
        ["last_shown", 1, "AR1", "CR\ud800"],
        ["last_shown", 1, "AR1", 7],
        ["last_shown", 1, "AR1", "CR1", 1],
    ],
)
def test_manipulated_tokens_are_ignored(parts: object) -> None:
    text = base64.urlsafe_b64encode(json.dumps(parts).encode()).decode().rstrip("=")

    assert read_page_token(text, AdSort.LAST_SHOWN) is None


@pytest.mark.parametrize(
    ("words", "changes"),
    [
        ("all ads", {}),
        ("ads shown since 30 Nov 2026", {"kind": CheckKind.SHORT, "until": NOW}),
        # A refresh that reached the end of the list, or found it out of order, read everything.
        ("all ads", {"until": NOW}),
        (
            "all ads, because the archive’s list was not in order",
            {"until": NOW, "in_order": False},
        ),
    ],
)
def test_a_check_says_what_it_reads(words: str, changes: dict[str, Any]) -> None:
    assert describe_scope(a_fetch(**changes)) == words
