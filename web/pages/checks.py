"""The page of one check, which is one update of a domain's or an advertiser's ads.

A full check reads the whole listing in Google's ad archive. A short check (`is_short`) stops at
the ads that are already stored, which works only if the listing is in date order.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from flask import render_template

from ppcfetch.catalogue.extent import describe_missed_ads, has_missed_ads
from ppcfetch.catalogue.pages.check import (
    CheckAds,
    CheckOutcome,
    read_check,
    read_first_complete_id,
    read_outcome,
)
from ppcfetch.catalogue.profiles import read_profiles
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.catalogue.wordings import SameAds, group_into_cards
from ppcfetch.catalogue.words import (
    MALFORMED_NOTE,
    MISSING_ADS_NOTE,
    POLITICAL_NOTE,
    count_ads,
    count_pages,
    describe_loss,
)
from ppcfetch.checks.lifecycle.check import Check, CheckReason, CheckState
from ppcfetch.formatting import _, duration, shown_day
from web.domain_page.bar import describe_total
from web.domain_page.outcome import describe_new_ads
from web.http.targets import parse_path_target
from web.http.visitor import current_user, services
from web.pages import blueprint

MAX_CHECK_ID = 2**63 - 1  # PostgreSQL's largest bigint
MAX_CARDS = 12

UNFINISHED_OUTCOMES = {
    CheckState.ACTIVE: _("This check is still running."),
    CheckState.PARTIAL: _("This check ended early. We kept what was found."),
    CheckState.FAILED: _("This check failed."),
    CheckState.CANCELLED: _("This check was stopped on request. We kept what was found."),
}
REASON_LABELS = {
    CheckReason.PERSON: _("Requested by a person"),
    CheckReason.COMMAND: _("Requested by an operator’s command"),
    CheckReason.IMPORT: _("Requested with a list of domains"),
    CheckReason.SCHEDULE: _("Automatic, because it is watched"),
}


@dataclass(frozen=True, slots=True)
class AdSection:
    """A section of the page: the new ads or the changed ads."""

    name: str
    heading: str
    found: CheckAds

    @property
    def cards(self) -> Sequence[SameAds]:
        """The largest groups of equal ads."""
        cards = group_into_cards(self.found.ads)
        return sorted(cards, key=lambda card: len(card.ads), reverse=True)[:MAX_CARDS]


@blueprint.get("/domains/<domain>/fetches/<int:fetch_id>")
@blueprint.get("/advertisers/<advertiser:domain>/fetches/<int:fetch_id>")
def fetch(domain: str, fetch_id: int) -> str:
    """Show when and why a domain was checked, how that went, and what was new."""
    catalogue = services().catalogue
    target = parse_path_target(domain)
    page = catalogue.read(read_check, target, min(fetch_id, MAX_CHECK_ID))
    check, user = page.check, current_user()
    is_requester = user is not None and check.is_requested_by(user.id)
    profile = catalogue.read(read_profiles, [target.name]).get(target.name)
    missed_ads_note = ""
    if check.state is CheckState.DONE:
        missed_ads_note = describe_missed_ads(check)
    political_note = None
    if profile and profile.is_political:
        political_note = POLITICAL_NOTE
    return render_template(
        "pages/check.html",
        check=check,
        domain=target.name,
        title=catalogue.read(read_titles, [target])[target],
        searched=target.unicode,
        outcome=_describe_outcome(check, catalogue.read(read_outcome, check)),
        missed_ads_note=missed_ads_note,
        political_note=political_note,
        reason=_("Requested by you") if is_requester else REASON_LABELS[check.reason],
        download_summary=_describe_download(check),
        malformed_note=MALFORMED_NOTE,
        total=describe_total(check.total, check),
        groups=[
            AdSection("new", _("New ads"), page.new),
            AdSection("changed", _("Changed ads"), page.changed),
        ],
    )


def _describe_outcome(check: Check, outcome: CheckOutcome) -> str:
    """Return the page's opening sentence: how the check ended and what it found."""
    if check.state is not CheckState.DONE:
        return UNFINISHED_OUTCOMES[check.state]
    if check.shrunk:  # almost all known ads were missing
        return MISSING_ADS_NOTE
    if check.lost:  # the number of ads whose removal this check confirmed
        return describe_loss(check.lost)
    if outcome.before is None:  # there is no earlier check that read all running ads
        ads = count_ads(check.found)
        is_first = check.id == services().catalogue.read(read_first_complete_id, check.domain)
        if has_missed_ads(check) or check.is_short or not is_first:
            return _("This check found {}.").format(ads)
        return _("This was the first complete check. It found {}.").format(ads)
    since = _("the previous check, on {} (Pacific time)").format(shown_day(outcome.before))
    if phrase := describe_new_ads(check, outcome, since):
        return f"{phrase[0].upper()}{phrase[1:]}."
    return _("Only a part of the ads could be compared with {}.").format(since)


def _describe_download(check: Check) -> str:
    """Say how many ads and pages were downloaded, how far back, and how long that took."""
    if not check.pages:
        return _("nothing")
    text = _("{} on {} of the archive").format(count_ads(check.found), count_pages(check.pages))
    if check.is_short and check.in_order and not has_missed_ads(check):
        text = _("{}, back to {}; older ones were already known").format(
            text, shown_day(check.until)
        )
    if check.started_at and check.finished_at:
        elapsed = duration(check.finished_at - check.started_at)
        text = _("{}, in {}").format(text, elapsed)
    if check.is_out_of_order:
        text = _("{}; the list was out of order, so no short check was possible").format(text)
    return text
