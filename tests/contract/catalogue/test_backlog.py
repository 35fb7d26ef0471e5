"""How many ads are still to be read, how long that takes, and what users are told."""
# ruff: noqa: S608 -- our own values

from dataclasses import dataclass
from datetime import timedelta

import pytest
from sqlalchemy import Engine, text

from ppcfetch.archive.pace import PaceLimits, RequestKind, record_pace_limits
from ppcfetch.catalogue.backlog import describe_ad_backlog, read_backlog

RATES = {RequestKind.PICTURES: 1.0, RequestKind.SCRIPTS: 0.1}
"""A picture is downloaded in 1 second, and a script in 10."""

PAUSE = "INSERT INTO pauses (pool, paused_by) VALUES ('bulk', 'ann')"
SCRIPTS_FAIL = "INSERT INTO outages VALUES ('scripts', 'proxy', now() + interval '1 hour')"
NO_RATE_LIMIT = "DELETE FROM facts WHERE name = 'pace'"


def downloads(domain: str, pictures: int = 0, scripts: int = 0) -> str:
    ads = pictures + scripts
    return f"INSERT INTO preview_backlog VALUES ('{domain}', {ads}, {pictures}, {scripts}, 0)"


def awaiting_ocr(domain: str, ads: int, pictures: int) -> str:
    return f"""
    INSERT INTO pictures SELECT int4send(n), '', 1, 1 FROM generate_series(0, {pictures}) n;
    INSERT INTO ad_content (domain, advertiser_id, creative_id, to_transcribe, picture)
    SELECT '{domain}', 'AR1', n, true, int4send(mod(n, {pictures})) FROM generate_series(1, {ads}) n
    """


def transcriber(seconds: int, silent_for: str = "0") -> str:
    return f"""
    INSERT INTO facts VALUES ('transcriber', json_build_object(
        'engine', 'OCR', 'seconds', {seconds}, 'at', now() - interval '{silent_for}'
    ))
    """


def download_job(due_in: str) -> str:
    return f"""
    INSERT INTO jobs (kind, pool, due_at) VALUES ('previews', 'bulk', now() + interval '{due_in}')
    """


@dataclass
class Example:
    rule: str
    given: list[str]
    ads: int
    seconds: int
    says: str
    domains: tuple[str, ...] | None = ("oak",)


EXAMPLES = [
    Example("other domains' ads do not count", [downloads("elm", 5)], 0, 0, "No ads are waiting"),
    Example("a short time is not quoted", [downloads("oak", 119)], 119, 119, "a minute or two"),
    Example("a longer time is", [downloads("oak", 600)], 600, 600, "about 10 minutes, longer"),
    Example("the slower kind of download decides", [downloads("oak", 100, 30)], 130, 300, "130"),
    Example("without a limit, 10 a second", [downloads("oak", 50), NO_RATE_LIMIT], 50, 5, "50"),
    Example("domains take turns", [downloads("oak", 10), downloads("elm", 500)], 10, 20, "10"),
    Example("all domains", [downloads("oak", 10), downloads("elm", 50)], 60, 60, "60", None),
    Example("ads share a picture", [awaiting_ocr("oak", 6, 2), transcriber(3)], 6, 6, "6 ads"),
    Example(
        "downloaded pictures will need OCR too",
        [downloads("oak", 10), awaiting_ocr("oak", 2, 2), transcriber(3)],
        12,
        36,
        "12 ads",
    ),
    Example(
        "a silent transcriber reads nothing",
        [awaiting_ocr("oak", 6, 2), transcriber(3, silent_for="121 seconds")],
        0,
        0,
        "6 ads are pictures whose words nothing is reading",
    ),
    Example(
        "a postponed job delays the start",
        [downloads("oak", 600), download_job("1 hour")],
        600,
        4200,
        "Reading continues on",
    ),
    Example(
        "unless another job is due within a minute",
        [downloads("oak", 600), download_job("1 hour"), download_job("59 seconds")],
        600,
        600,
        "about 10 minutes",
    ),
    Example("an outage is named", [downloads("oak", 0, 1), SCRIPTS_FAIL], 1, 10, "We keep trying"),
    Example("unless it is harmless", [downloads("oak", 1), SCRIPTS_FAIL], 1, 1, "a minute or two"),
    Example("a pause comes first", [downloads("oak", 0, 1), SCRIPTS_FAIL, PAUSE], 1, 10, "paused"),
]


@pytest.mark.quick_cases("the slower kind of download decides")
@pytest.mark.parametrize("example", EXAMPLES, ids=lambda example: example.rule)
def test_the_backlog(engine: Engine, example: Example) -> None:
    with engine.connect() as connection:
        record_pace_limits(connection, PaceLimits(("direct",), RATES))
        for statement in example.given:
            connection.execute(text(statement))

        backlog = read_backlog(connection, example.domains)

    expected_time = timedelta(seconds=example.seconds)
    # A delay shrinks while the test runs.
    slack = timedelta(minutes=1) if backlog.downloads.delay else timedelta(0)
    assert backlog.ads == example.ads
    assert expected_time - slack <= backlog.time_left <= expected_time
    assert example.says in describe_ad_backlog(backlog)
