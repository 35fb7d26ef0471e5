"""The text of each error that a source can cause leads to the advice for that kind of error."""

import pytest

from fixtures.emulator.behaviour import Behaviour
from fixtures.emulator.calls import KINDS
from ppcfetch import errors
from ppcfetch.archive.advice import Advice, advice_for
from ppcfetch.archive.egress import DIRECT
from ppcfetch.archive.sources import SOURCES
from ppcfetch.checks.paging.dry_run import dry_run
from ppcfetch.domains.domain_name import DomainName
from tests.support.archives.emulated import running_emulator
from tests.support.archives.sources import REAL_SOURCES, client_of

BY_KIND = {
    errors.ArchiveBlocked: Advice.BLOCKED,
    errors.ArchiveThrottled: Advice.BLOCKED,
    errors.KeyRefused: Advice.KEY,
    errors.PlanUsedUp: Advice.USED_UP,
    errors.HourlyLimitReached: Advice.HOURLY,
    errors.ArchiveUnavailable: Advice.UNAVAILABLE,
    errors.Permanent: Advice.UNREADABLE,
}


@pytest.mark.proof
@pytest.mark.ci_cases("google")
@pytest.mark.parametrize("source", REAL_SOURCES)
def test_every_fault_that_ends_a_check_has_its_advice(source):
    kind = "searches" if source == "google" else "providers"
    given, expected = {}, {}
    with running_emulator() as emulator:
        for fault in KINDS[kind].keys() - {"slow_drip"}:
            emulator.calls.behave(kind, Behaviour(fault=fault))
            try:
                with client_of(source, emulator.url) as client:
                    dry_run(DomainName("ads-250.example"), client, SOURCES[source], lambda: DIRECT)
            except errors.PpcFetchError as error:
                given[fault] = advice_for(f"gave up after 5 attempts: {error}")
                expected[fault] = next(filter(None, map(BY_KIND.get, type(error).__mro__)))

    assert given == expected | {"reset": Advice.UNREACHED}
    assert len(given) >= 20


@pytest.mark.parametrize(
    ("error", "advice"),
    [
        ("SerpApi rejects the request: the archive redirects us", Advice.UNREADABLE),
        ("the archive answers with error 429, status 8", Advice.BLOCKED),
        ("the archive answers with error 500, status 13", Advice.UNAVAILABLE),
        ("it waits for its turn at the archive", None),
        ("the archive may be asked again in 5 s", None),
        ("unexpected KeyError: 'x'", None),
        (None, None),
    ],
)
def test_only_our_own_words_about_a_source_decide(error, advice):
    assert advice_for(error) is advice


def test_no_provider_is_advised_for_blocked_previews():
    assert "provider" not in advice_for("the archive redirects us (302)", of_previews=True)


@pytest.mark.parametrize(
    "error",
    [
        "the archive at serpapi.com did not answer in time",
        "the proxy gives no connection: could not connect (certificate verify failed)",
    ],
)
def test_an_unreachable_source_names_the_settings_for_an_office_network(error):
    advice = advice_for(error)

    assert "PPCFETCH_PROXIES" in advice
    assert "SSL_CERT_FILE" in advice
    assert ";" not in advice, "alarms and doctor separate their clauses with semicolons"
