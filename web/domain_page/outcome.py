"""Describe what a check found that was new.

The phrase appears in the domain page's status bar and on the check's own page.
"""

from flask import url_for
from markupsafe import Markup

from ppcfetch.catalogue.extent import has_missed_ads
from ppcfetch.catalogue.pages.check import CheckOutcome, read_outcome
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.checks.lifecycle.check import Check, CheckState
from ppcfetch.days import archive_day
from ppcfetch.formatting import _, day_in_words, plural
from web.domain_page.bar import EMPTY_HTML, link_tag
from web.domain_page.cache import page_cache
from web.http.visitor import services


def describe_new_ads(check: Check, outcome: CheckOutcome, since: str) -> str:
    """Return a phrase such as "6 new ads since 27 December", where `since` names the day.

    The phrase is empty if an incomplete check found nothing new, because that proves nothing.
    """
    # A check that ended midway is described as such, so its count needs no "at least".
    is_complete = check.state is CheckState.DONE
    may_be_more = outcome.may_be_more or (is_complete and has_missed_ads(check))
    if outcome.new_ads:
        ads = plural(outcome.new_ads, "{} new ad", "{} new ads")
        template = _("at least {} since {}") if may_be_more else _("{} since {}")
        return template.format(ads, since)
    if may_be_more or not is_complete or check.shrunk or check.is_doubted:
        return ""
    if check.new:
        older_ads = plural(check.new, "{} older ad", "{} older ads")
        return _("{} added since {}").format(older_ads, since)
    return _("no new ads since {}").format(since)


def link_to_outcome(page: DomainPage) -> Markup:
    """Return the latest check's result as a link to its page; empty if there is nothing to say."""
    check = page.latest
    if check is None or check.state is CheckState.ACTIVE or len(page.checks) == 1:
        return EMPTY_HTML
    outcome = _cached_outcome(page, check)
    if outcome.before is None:
        return EMPTY_HTML
    since = day_in_words(archive_day(outcome.before), archive_day(page.now))
    phrase = describe_new_ads(check, outcome, since)
    if not phrase:
        return EMPTY_HTML
    url = url_for("pages.fetch", domain=page.domain.name, fetch_id=check.id)
    return link_tag(url, phrase)


def _cached_outcome(page: DomainPage, check: Check) -> CheckOutcome:
    """Return the check's outcome, cached because the bar is built for every request."""
    cache = page_cache().outcomes
    outcome = cache.get(page.domain, page.checks)
    if outcome is None:
        outcome = services().catalogue.read(read_outcome, check)
        cache.put(page.domain, page.checks, outcome, len(page.checks))
    return outcome
