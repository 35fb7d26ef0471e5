"""How a check has ended, by what its job, its list and its domain say."""

from dataclasses import replace
from datetime import timedelta

import pytest

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.lifecycle.check import CheckKind, CheckState, Shrinkage
from ppcfetch.checks.lifecycle.coverage import Coverage
from ppcfetch.checks.lifecycle.ending import EndedCheck, Ending, EventScope, decide_ending
from ppcfetch.checks.lifecycle.gaps import Gaps
from ppcfetch.checks.lifecycle.remainder import Remainder
from ppcfetch.queue.job import JobState
from tests.support.builders import NOON

CHECK = EndedCheck(
    id=1,
    domain="oak.example",
    kind=CheckKind.FULL,
    pages=2,
    found=200,
    total_lower=1000,
    coverage=Coverage(NOON),
    job_state=JobState.DONE,
)
DONE, PARTIAL = CheckState.DONE, CheckState.PARTIAL
KNOWN, PARTLY_READ = {"checked_at": NOON}, {"partly_read_at": NOON}
DEAD = {"job_state": JobState.DEAD, "error": "why"}
CANCELLED = {"job_state": JobState.CANCELLED, "error": "why"}
AT_CEILING = CANCELLED | {"needs_consent": True}
SHORT, BROKEN = {"kind": CheckKind.SHORT}, {"coverage": Coverage(NOON, Remainder.WITHHELD, NOON)}
BROKE_OFF = "the archive’s list broke off after 200 of at least 1,000 ads"
DOUBTED = {"shrinkage": Shrinkage(is_doubted=True)}
UNCONFIRMED = "the archive listed fewer ads than before, which a check a day later must confirm"
DAY, SECOND = timedelta(days=1), timedelta(seconds=1)
COMPLETE = Ending(DONE, None, EventScope.EVERYTHING, NOON)

TABLE = {
    "a first check": ({}, Ending(DONE, None, EventScope.EVERYTHING)),
    "the rest of a first check": (PARTLY_READ, Ending(DONE, None, EventScope.EVERYTHING)),
    "a short check": (KNOWN | SHORT, COMPLETE),
    "a list that stays short": (KNOWN | BROKEN | {"gaps": Gaps(stays_short=True)}, COMPLETE),
    "broken off again": (KNOWN | BROKEN | {"broke_off_before": True}, COMPLETE),
    "a confirmed takedown": (KNOWN | {"shrinkage": Shrinkage(lost=9000)}, COMPLETE),
    "next to no known ad": (KNOWN | {"shrinkage": Shrinkage(shrunk=True)}, Ending(DONE)),
    "a retry without the ads of a first check": (DOUBTED, Ending(PARTIAL, UNCONFIRMED)),
    "a loss in a list that stays short": (
        KNOWN | DOUBTED | {"gaps": Gaps(stays_short=True)},
        Ending(DONE),
    ),
    "a takedown after a gap": (
        KNOWN | {"shrinkage": Shrinkage(lost=9000), "gaps": Gaps(gap_after=NOON - 9 * DAY)},
        COMPLETE,
    ),
    "broken off": (KNOWN | BROKEN, Ending(PARTIAL, BROKE_OFF, EventScope.ARRIVALS, NOON)),
    "broken off, partly read": (
        PARTLY_READ | BROKEN,
        Ending(PARTIAL, BROKE_OFF, EventScope.ARRIVALS, NOON),
    ),
    "broken off, with nothing to compare": (BROKEN, Ending(PARTIAL, BROKE_OFF)),
    "at the ceiling": (AT_CEILING, Ending(PARTIAL, "why")),
    "at the ceiling again": (
        AT_CEILING | PARTLY_READ,
        Ending(PARTIAL, "why", EventScope.ARRIVALS, NOON),
    ),
    "Read all at its ceiling": (
        AT_CEILING | PARTLY_READ | {"is_read_all": True},
        Ending(PARTIAL, "why"),
    ),
    "short, partly read": (PARTLY_READ | SHORT, Ending(PARTIAL, None, EventScope.ARRIVALS, NOON)),
    "dead after a page": (KNOWN | DEAD, Ending(PARTIAL, "why")),
    "dead before a page": (DEAD | {"pages": 0}, Ending(CheckState.FAILED, "why")),
    "stopped by a person": (PARTLY_READ | SHORT | CANCELLED, Ending(CheckState.CANCELLED)),
    "without a job": ({"job_state": None}, Ending(CheckState.FAILED, "its job is gone")),
}


@pytest.mark.parametrize(("facts", "ending"), TABLE.values(), ids=TABLE)
def test_how_a_check_has_ended(facts, ending):
    assert decide_ending(replace(CHECK, **facts)) == ending


@pytest.mark.parametrize(
    ("facts", "may_confirm"),
    [
        (KNOWN, False),
        (KNOWN | {"doubted_for": SECOND}, True),
        (KNOWN | {"doubted_for": DAY - SECOND, "is_by_user": True}, False),
        (KNOWN | {"doubted_for": DAY, "is_by_user": True}, True),
        ({"doubted_for": DAY - SECOND}, False),
        ({"doubted_for": DAY}, True),
    ],
)
def test_a_retry_confirms_only_a_loss_that_has_lasted_a_day(facts, may_confirm):
    assert replace(CHECK, **facts).may_confirm_loss is may_confirm


@pytest.mark.parametrize(
    ("facts", "falls_short"),
    [
        ({}, True),
        ({"found": 950, "ads": 1500}, False),
        ({"ads": 200}, False),
        ({"found": 0, "ads": 0}, True),
        ({"earlier_total_age": 7 * DAY + SECOND}, False),
        (KNOWN, False),
        (KNOWN | {"gaps": Gaps(stays_short=True)}, True),
        (KNOWN | SHORT | {"gaps": Gaps(stays_short=True)}, False),
    ],
)
def test_a_partial_domain_is_measured_against_its_recent_total(facts, falls_short):
    check = replace(CHECK, earlier_total=TotalRange(1000, 2000), **{"ads": 300} | facts)

    assert check.found_implausibly_few is falls_short
