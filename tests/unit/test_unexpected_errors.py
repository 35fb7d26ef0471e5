"""Unexpected errors are stored completely for operators, and hidden from everybody else."""

import pytest

from ppcfetch.catalogue.words import HIDDEN_ERROR, UNREADABLE_ERROR, public_error
from ppcfetch.errors import ArchiveRejected, ArchiveUnavailable
from ppcfetch.queue.outcome import Dead, RetryLater, outcome_for_error
from tests.support.builders import a_job

SECRET = "SELECT key FROM accounts WHERE host = '10.0.0.7': no"


def stored(error: Exception, attempts: int = 0) -> str:
    outcome = outcome_for_error(error, a_job(attempts=attempts), max_attempts=8, jitter=0.5)
    assert isinstance(outcome, RetryLater | Dead)
    return outcome.error


@pytest.mark.parametrize(
    "text",
    [
        stored(RuntimeError(SECRET)),
        stored(KeyError(SECRET), attempts=7),
        f"the archive's field 1 is not as expected: Expected `str | null`, {SECRET}",
        # as older releases stored them
        f"OperationalError: {SECRET}",
        f"error: {SECRET}",
        f"video ads: gave up after 8 attempts: UndefinedTable: {SECRET}",
    ],
)
def test_an_unexpected_text_is_stored_and_hidden(text: str) -> None:
    assert "SELECT key" in text
    assert public_error(text).endswith((HIDDEN_ERROR, UNREADABLE_ERROR))
    assert "SELECT" not in public_error(text)


@pytest.mark.parametrize("attempts", [0, 7])
def test_our_own_texts_are_shown(attempts: int) -> None:
    failed = "the connection to the archive at 127.0.0.1 failed: [Errno 111] Connection refused"
    text = stored(ArchiveUnavailable(failed), attempts)

    assert public_error(text) == text
    assert public_error("started 5 times without storing a page").startswith("started 5")
    assert public_error(None) == ""


@pytest.mark.parametrize("detail", ["com.x.BadRequestException: no", "<p>Bad\nrequest</p>", SECRET])
@pytest.mark.parametrize(("source", "name"), [("the archive", "Google"), ("SerpApi", "SerpApi")])
def test_a_refusal_names_only_who_refused(source: str, name: str, detail: str) -> None:
    text = stored(ArchiveRejected(f"{source} rejects the request: {detail}"))

    assert public_error(text) == f"{name} refused the request"
