"""Retired names of `web.domain_page`."""

from collections.abc import Sequence
from dataclasses import replace

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.views import DomainPage, Outline
from ppcfetch.catalogue.wordings import SameAds
from ppcfetch.tracking.news import event
from ppcfetch.tracking.news.reading.selection import with_details
from ppcfetch.tracking.news.reading.timeline import read_check_events
from ppcfetch.tracking.news.rows.ranking import merge
from ppcfetch.tracking.news.words.descriptions import describe, quote
from ppcfetch.verdicts.rule import Verdict
from ppcfetch.words import _
from web.domain_page.history import CheckEvent, CheckRow, _found_by, checks_of
from web.domain_page.selection import Order
from web.domain_page.wordings import _ranking
from web.http.visitor import services

COUNTRY_LENGTH = 2
MOST_NAMED = 2
"""Events that `history_of` names for a check."""


KINDS = {
    AdFormat.TEXT: _("text ads"),
    AdFormat.IMAGE: _("image ads"),
    AdFormat.VIDEO: _("video ads"),
    AdFormat.UNKNOWN: _("other ads"),
}


def history_of(page: DomainPage, user_id: int | None) -> Sequence[CheckRow]:
    """Return `checks_of` with the most important events of each, for programs that call this."""
    read = services().catalogue.read
    events = read(read_check_events, page)
    return [
        replace(check, events=list(map(_named, read(with_details, ranked[:MOST_NAMED]))))
        for check in checks_of(page, user_id, events)
        for ranked in [merge(_found_by(check.fetch, events))]
    ]


def _named(one: event.Event) -> CheckEvent:
    return CheckEvent(
        describe(one).label, one.advertiser, quote(next(iter(one.shown), None)), one.ads
    )


def sorted_by(order: Order, ads: Sequence[SameAds]) -> Sequence[SameAds]:
    """Return ads in an order. Those that nobody can see yet come last."""
    rank = _ranking(order)
    return sorted(ads, key=lambda same: rank(list(map(Outline.of, same.ads))), reverse=True)


def has_lone_owner(page: DomainPage) -> bool:
    """Return whether a checked domain's only advertiser is its own account."""
    if page.domain.advertiser_id or not page.complete or page.advertiser_count != 1:
        return False
    return any(one.verdict is Verdict.OWN for one in page.payers)
