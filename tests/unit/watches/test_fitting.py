"""Which check a due domain gets within its watcher's budget, as tables of examples.

The shop has 5,000 ads. Its full check costs 51 requests, and its short check 2. The default ceiling
is 20, and any other ceiling is a third above its estimate: 68 for the full check.
"""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.billing.domain_size import DomainSize
from ppcfetch.checks.lifecycle.check import Check, CheckDepth, CheckKind, CheckReason, CheckState
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.watches.budget.check_plan import CheckBudget, DueDomain
from ppcfetch.watches.budget.fitting import fit_check

NOW = datetime(2026, 3, 2, tzinfo=UTC)
YESTERDAY, LAST_MONTH = NOW - timedelta(days=1), NOW - timedelta(days=30)
DUE = DueDomain(DomainName("shop.example"), user_id=1)

SHOP = DomainSize(
    NOW,
    high_water_mark=YESTERDAY,
    fully_checked_at=YESTERDAY,
    checked_at=YESTERDAY,
    expected_ads=5000,
    most_ads_read=5000,
    short_check_pages=2,
)
FULL_IS_DUE = replace(SHOP, fully_checked_at=LAST_MONTH)
ONLY_FULL = replace(SHOP, high_water_mark=None)
BUSY = replace(SHOP, short_check_pages=30)
UNKNOWN = DomainSize(NOW)
PARTLY_READ = DomainSize(NOW, expected_ads=5000, partly_read_ads=2000, partly_read_mark=YESTERDAY)

# It has read 20 of 50 pages, so 30 remain.
STOPPED_FULL = Check(
    id=1,
    domain=DUE.domain,
    state=CheckState.PARTIAL,
    reason=CheckReason.SCHEDULE,
    asked_by=1,
    asked_at=NOW,
    started_at=NOW,
    finished_at=NOW,
    total=TotalRange(5000, 5000),
    pages=20,
    found=2000,
    new=0,
    changed=0,
    unseen=None,
    warnings=0,
    error=None,
    needs_consent=True,
)
# Of the shop that has grown to 7,000 ads, it has read 20 pages. It is expected to need 7 more.
STOPPED_SHORT = replace(
    STOPPED_FULL, kind=CheckKind.SHORT, until=YESTERDAY, total=TotalRange(7000, 7000)
)


def free(extra, **limits):
    return CheckBudget(extra, **limits)


def paid(extra, share, reserved=0, **limits):
    return CheckBudget(extra, paid_share=lambda _cost: share, reserved=reserved, **limits)


def describe(plan):
    """Return a plan as "<action> <expected requests>/<ceiling>"."""
    if plan is None:
        return "wait"
    action = "continue" if plan.continues else "start"
    if plan.is_newest_page:
        action = "newest page"
    note = ", full postponed" if plan.postpones_full else ""
    return f"{action} {plan.requests}/{plan.ceiling}{note}"


NEW_CHECKS = {
    "a short check has the default ceiling": (SHOP, paid(1, 100), "start 2/20"),
    "extra requests raise it": (SHOP, paid(40, 100), "start 2/42"),
    "but not beyond the largest check so far": (SHOP, paid(500, 100), "start 2/68"),
    "a full check may cost the short one plus the extra": (FULL_IS_DUE, paid(49, 0), "start 51/68"),
    "one request more postpones it": (FULL_IS_DUE, paid(48, 0), "start 2/50, full postponed"),
    "it may take a whole day's allowance": (FULL_IS_DUE, paid(49, 0, per_day=51), "start 51/68"),
    "but no more": (FULL_IS_DUE, paid(49, 0, per_day=50), "start 2/51, full postponed"),
    "a full check without an alternative uses the share": (ONLY_FULL, paid(1, 51), "start 51/68"),
    "a check above the share reads the newest page": (ONLY_FULL, paid(1, 50), "newest page 1/20"),
    "unless requests are free": (ONLY_FULL, free(1), "start 51/68"),
    "a check within the default ceiling needs no share": (SHOP, paid(1, 0), "start 2/20"),
    "a recent try of 20 pages means 27": (
        replace(SHOP, insufficient_pages=20),
        paid(1, 100),
        "newest page 1/20",
    ),
    "the newest page postpones a full check that fits": (
        replace(BUSY, fully_checked_at=LAST_MONTH),
        paid(100, 29),
        "newest page 1/20, full postponed",
    ),
    "after a month, a complete check is tried": (
        replace(BUSY, checked_at=LAST_MONTH),
        paid(1, 0),
        "start 20/20",
    ),
    "but only once": (
        replace(BUSY, checked_at=LAST_MONTH, insufficient_pages=20),
        paid(1, 0),
        "newest page 1/20",
    ),
    "a first check has the default ceiling": (UNKNOWN, paid(500, 500), "start 1/20"),
    "a partly read domain gets its newest page": (
        PARTLY_READ,
        paid(500, 500),
        "newest page 1/20, full postponed",
    ),
}


@pytest.mark.parametrize(("size", "budget", "expected"), NEW_CHECKS.values(), ids=NEW_CHECKS)
def test_a_domain_without_a_stopped_check(size, budget, expected):
    assert describe(fit_check(DUE, size, CheckDepth(), budget)) == expected


FULL, SHORT = replace(DUE, stopped=STOPPED_FULL), replace(DUE, stopped=STOPPED_SHORT)
STOPPED_CHECKS = {
    "a full check that could wait uses the extra": (FULL, SHOP, paid(30, 0), "continue 30/30"),
    "and not the share": (FULL, SHOP, paid(29, 500), "start 2/31"),
    "one that cannot wait uses the share": (FULL, ONLY_FULL, paid(1, 30), "continue 30/30"),
    "so does a short check": (SHORT, SHOP, paid(1, 7), "continue 7/7"),
    "less what is reserved": (SHORT, SHOP, paid(1, 10, reserved=3), "continue 7/7"),
    "a short check that did not fit would stop again": (
        SHORT,
        replace(SHOP, insufficient_pages=20),
        paid(1, 6),
        "newest page 1/20",
    ),
    "free requests are limited by the extra": (SHORT, SHOP, free(6), "start 2/20"),
    "the ceiling allows for the whole domain": (SHORT, SHOP, paid(1, 500), "continue 7/94"),
    "or is the agreed maximum": (
        replace(FULL, agreed_requests=33),
        SHOP,
        free(500),
        "continue 30/33",
    ),
    "today's allowance caps the ceiling": (FULL, SHOP, free(500, left_today=30), "continue 30/30"),
    "and must cover the remainder": (FULL, SHOP, free(500, left_today=29), "start 2/68"),
    "nothing starts once it is used up": (FULL, SHOP, free(500, left_today=0), "wait"),
    "a replacement postpones a full check that fits": (
        replace(FULL, may_continue=False),
        FULL_IS_DUE,
        free(500),
        "start 2/68, full postponed",
    ),
    "a check that must not be replaced": (replace(FULL, may_replace=False), SHOP, free(1), "wait"),
}


@pytest.mark.parametrize(
    ("due", "size", "budget", "expected"), STOPPED_CHECKS.values(), ids=STOPPED_CHECKS
)
def test_a_domain_with_a_stopped_check(due, size, budget, expected):
    plan = fit_check(due, size, CheckDepth(), budget)

    assert describe(plan) == expected
    assert plan is None or due.stopped in {plan.continues, plan.replaces}
