"""The tool `list_ads`, which retells the table of wordings on a domain's page."""

from typing import Literal

from flask import request
from pydantic import Field

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.views import DomainQuery
from ppcfetch.catalogue.wordings import most_frequent_wordings
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import plural
from web.api.questions import Day
from web.assistants.answers import MAX_ITEMS, Answer, Start
from web.assistants.domains import OneDomain
from web.assistants.sentences import (
    describe_checks,
    describe_known_until,
    describe_wording,
    domain_url,
    never_checked,
)
from web.domain_page.facets import filter_caveats
from web.domain_page.headings import gallery_heading
from web.domain_page.outlines import load_ad_groups
from web.domain_page.reading import read_domain
from web.domain_page.selection import MAX_ID_LENGTH, PageSection, PageSelection
from web.domain_page.wordings import describe_known_words


class AdChoice(OneDomain):
    """The arguments of `list_ads`."""

    shown: Literal["running", "active", "new", "all"] | None = Field(
        default=None,
        description="`active`: in the 30 days before the last check; `new`: first shown in the 7"
        " days before it. The default is `running`, or `all` with a period",
    )
    first_day: Day = Field(default=None, alias="from", description="still shown on or after")
    last_day: Day = Field(default=None, alias="to", description="first shown on or before")
    format: Literal["text", "image", "video"] | None = None
    advertiser: str | None = Field(
        default=None, pattern=r"^AR\d+$", max_length=MAX_ID_LENGTH, description="ID from get_domain"
    )
    start: Start = 0


def list_ads(arguments: AdChoice) -> Answer:
    """What the ads of a domain say, the most frequent wording first.

    Ads with the same headline are grouped, and shown with the description of one of them.
    """
    query = _build_query(arguments)
    page = read_domain(query)
    if page.latest is None and not page.ads:
        return Answer(lines=[never_checked(query.domain)], url=domain_url(query.domain))
    if not page.ads:  # The status bar knows whether that means "no ads" or "unknown".
        return Answer(lines=[describe_checks(page), page.extent.note], url=domain_url(query.domain))

    selection = PageSelection(query)
    wordings = most_frequent_wordings(page.matches.outlines)
    listed = load_ad_groups(page, wordings[arguments.start :][:MAX_ITEMS])
    heading = gallery_heading(page, selection)
    return Answer(
        lines=[
            f"{query.domain.name}: {heading}.",
            *_describe_filters(query),
            describe_checks(page),
            page.extent.note,
            describe_known_until(page.extent.known_until),
            *filter_caveats(page, selection),
            describe_known_words(page, selection),
            plural(len(wordings), "{} wording is known.", "{} wordings are known."),
        ],
        items=[f"- {describe_wording(group)}" for group in listed],
        start=arguments.start,
        item_count=len(wordings),
        url=request.host_url.removesuffix("/") + selection.link(expanded=PageSection.WORDINGS),
    )


def _describe_filters(query: DomainQuery) -> list[str]:
    """Say which ads were counted, so that their number is not taken for that of all ads."""
    lines = []
    if query.format:
        lines.append(f"Only {query.format} ads are counted.")
    if query.advertiser_id:
        lines.append(f"Only the ads of the advertiser {query.advertiser_id} are counted.")
    if query.period:
        lines.append(
            f"Only this period is counted: {query.period}. Ads that the archive no longer listed at"
            " the first check are unknown."
        )
    return lines


def _build_query(arguments: AdChoice) -> DomainQuery:
    period = Period(arguments.first_day, arguments.last_day)
    if arguments.shown:
        shown = Shown(arguments.shown)
    elif period:
        shown = Shown.ALL
    else:
        shown = Shown.RUNNING
    return DomainQuery(
        DomainName.parse(arguments.domain),
        shown,
        format=AdFormat(arguments.format) if arguments.format else None,
        advertiser_id=arguments.advertiser,
        period=period,
    )
