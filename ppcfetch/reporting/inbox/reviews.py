"""Pages of rows for deciding: the findings of one alert, and the advertisers of one list."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from sqlalchemy import Connection

from ppcfetch.reporting.inbox.decisions import (
    PAGE,
    Decision,
    group_payers,
    illustrate,
    read_suspects,
)
from ppcfetch.tracking.brands.companies import read_companies
from ppcfetch.tracking.brands.findings import Review
from ppcfetch.tracking.lists.strangers import read_chosen_payers, read_unreviewed


@dataclass(frozen=True, slots=True)
class Page:
    """Some of the rows, the worst first."""

    rows: Sequence[Decision]
    number: int
    pages: int
    counts: Mapping[Review, int]
    """Companies on all pages. In a list, own accounts are those that another user doubts."""


def read_review(
    connection: Connection, user_id: int, alert_id: int, review: Review, *, page: int
) -> Page:
    """Return a page of the companies that an alert has found and that have one review."""
    every = {one: read_companies(connection, user_id, one, alert_id) for one in Review}
    chosen, page, pages = _paging(len(every[review]), page)
    rows = illustrate(connection, read_suspects(connection, every[review][chosen]))
    return Page(rows, page, pages, {one: len(found) for one, found in every.items()})


def read_list_review(
    connection: Connection, user_id: int, list_id: int, part: str, *, page: int
) -> Page:
    """Return a page of a list's advertisers for review; `part` is as for `read_unreviewed`."""
    rows = group_payers(read_unreviewed(connection, list_id, user_id, part, count_ads=False))
    chosen, page, pages = _paging(len(rows), page)
    unknown = sum(any(one.suggested for one in row.questions) for row in rows)
    counts = {Review.UNKNOWN: unknown, Review.OWN: len(rows) - unknown}
    shown = _with_active_ads(connection, rows[chosen], user_id)
    return Page(illustrate(connection, shown), page, pages, counts)


def _with_active_ads(
    connection: Connection, rows: Sequence[Decision], viewer: int
) -> Sequence[Decision]:
    keys = [(one.domain.name, row.company.name) for row in rows for one in row.questions]
    payers = {
        (domain, payer.advertiser_id): payer
        for domain, payer in read_chosen_payers(connection, keys, viewer)
    }
    return [
        replace(
            row,
            questions=[
                replace(one, payer=payers.get((one.domain, row.company.name), one.payer))
                for one in row.questions
            ],
        )
        for row in rows
    ]


def _paging(count: int, asked: int) -> tuple[slice, int, int]:
    pages = max(1, -(-count // PAGE))
    page = min(max(1, asked), pages)
    return slice((page - 1) * PAGE, page * PAGE), page, pages
