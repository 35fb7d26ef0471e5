"""Paginate the review pages of a brand alert and of a domain list.

On these pages a user classifies companies, for example as a partner; `decisions` builds the rows.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from math import ceil

from sqlalchemy import Connection

from ppcfetch.brand_alerts.companies import read_companies
from ppcfetch.brand_alerts.findings import Review
from ppcfetch.inbox.decisions import (
    REVIEW_PAGE_SIZE,
    Decision,
    ReviewQuestion,
    group_by_advertiser,
    read_suspects,
    with_example_ads,
)
from ppcfetch.lists.third_parties import read_advertisers_by_key, read_unreviewed


@dataclass(frozen=True, slots=True)
class Page:
    """One page of review rows, the most urgent first."""

    rows: Sequence[Decision]
    number: int
    pages: int
    counts: Mapping[Review, int]
    """Companies per status, on all pages. For a list, `OWN` counts those another user disputes."""


def read_review(
    connection: Connection, user_id: int, alert_id: int, review: Review, *, page: int
) -> Page:
    """Return a page of the companies found by a brand alert whose status is `review`."""
    by_review = {status: read_companies(connection, user_id, status, alert_id) for status in Review}
    page_slice, page, pages = _paginate(len(by_review[review]), page)
    rows = with_example_ads(connection, read_suspects(connection, by_review[review][page_slice]))
    counts = {status: len(companies) for status, companies in by_review.items()}
    return Page(rows, page, pages, counts)


def read_list_review(
    connection: Connection, user_id: int, list_id: int, part: str, *, page: int
) -> Page:
    """Return a page of a list's advertisers to review. `part` filters by domain or name."""
    rows = group_by_advertiser(read_unreviewed(connection, list_id, user_id, part, count_ads=False))
    page_slice, page, pages = _paginate(len(rows), page)
    unknown = sum(any(question.suggested for question in row.questions) for row in rows)
    counts = {Review.UNKNOWN: unknown, Review.OWN: len(rows) - unknown}
    shown = _with_active_ads(connection, rows[page_slice], user_id)
    return Page(with_example_ads(connection, shown), page, pages, counts)


def _with_active_ads(
    connection: Connection, rows: Sequence[Decision], viewer: int
) -> Sequence[Decision]:
    """Reload the rows' advertisers, this time counting their active ads."""
    keys = [(question.domain.name, row.company.name) for row in rows for question in row.questions]
    advertisers = {
        (domain, advertiser.advertiser_id): advertiser
        for domain, advertiser in read_advertisers_by_key(connection, keys, viewer)
    }

    def reload(question: ReviewQuestion, company: str) -> ReviewQuestion:
        return replace(question, payer=advertisers.get((question.domain, company), question.payer))

    return [
        replace(row, questions=[reload(question, row.company.name) for question in row.questions])
        for row in rows
    ]


def _paginate(count: int, requested_page: int) -> tuple[slice, int, int]:
    """Return (the slice of rows, the page number clamped to a valid page, the number of pages)."""
    pages = max(1, ceil(count / REVIEW_PAGE_SIZE))
    page = min(max(1, requested_page), pages)
    return slice((page - 1) * REVIEW_PAGE_SIZE, page * REVIEW_PAGE_SIZE), page, pages
