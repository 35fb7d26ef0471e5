"""The tool `list_ads`, which retells the table of wordings on a domain's page."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Literal

from flask import request
from pydantic import Field

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.coverage import count_started
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.period import Period
from ppcfetch.catalogue.views import DomainPage, DomainQuery, Outline
from ppcfetch.catalogue.wordings import most_frequent_wordings
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import plural
from web.api.questions import Day
from web.assistants.answers import MAX_ITEMS, Answer, Start
from web.assistants.domains import OneDomain
from web.assistants.sentences import (
    describe_checks,
    describe_checks_before_limits,
    describe_limits,
    describe_wording,
    domain_url,
    never_checked,
)
from web.assistants.started_ads import describe_listed, describe_started, read_started_outlines
from web.domain_page.facets import filter_caveats
from web.domain_page.headings import gallery_heading
from web.domain_page.outlines import load_ad_groups
from web.domain_page.reading import read_domain
from web.domain_page.selection import MAX_ID_LENGTH, PageSection, PageSelection
from web.domain_page.wordings import describe_known_words
from web.http.visitor import services


class AdChoice(OneDomain):
    """The arguments of `list_ads`."""

    shown: Literal["running", "active", "new", "all"] | None = Field(
        default=None,
        description="`running`: shown in the 3 days before the last check; `active`: in the 30 days"
        " before it; `new`: began in the period or, without one, in the 7 days before the last"
        " check. The default is `running`, or `all` with a period",
    )
    first_day: Day = Field(default=None, alias="from", description="the period's first day")
    last_day: Day = Field(default=None, alias="to", description="the period's last day")
    format: Literal["text", "image", "video"] | None = None
    advertiser: str | None = Field(
        default=None, pattern=r"^AR\d+$", max_length=MAX_ID_LENGTH, description="ID from get_domain"
    )
    start: Start = 0


def list_ads(arguments: AdChoice) -> Answer:
    """What the ads of a domain say, the most frequent wording first.

    Ads with the same headline are grouped, and shown with the description of one of them. A period
    selects the ads that were shown in it. For those that began in it, add shown=new.
    """
    query = _build_query(arguments)
    # On the domain's page, "new" always refers to the last check, even within a period.
    wants_started = query.shown is Shown.NEW and bool(query.period)
    if wants_started:
        query = replace(query, shown=Shown.ALL)
    page = read_domain(query)
    if page.latest is None and not page.ads:
        return Answer(lines=[never_checked(query.domain)], url=domain_url(query.domain))
    if not page.ads:  # The status bar knows whether that means "no ads" or "unknown".
        lines = [describe_checks(page), page.extent.explanation]
        return Answer(lines=lines, url=domain_url(query.domain))

    selection = PageSelection(query)
    if wants_started:
        lines, outlines = _select_started(page, query)
    else:
        lines, outlines = _select_shown(page, selection)
    wordings = most_frequent_wordings(outlines)
    listed = load_ad_groups(page, wordings[arguments.start :][:MAX_ITEMS])
    return Answer(
        lines=[
            *lines,
            *_describe_filters(query),
            describe_checks_before_limits(page),
            describe_limits(page.extent),
            plural(len(wordings), "{} wording is known.", "{} wordings are known."),
        ],
        items=[f"- {describe_wording(group)}" for group in listed],
        start=arguments.start,
        item_count=len(wordings),
        url=request.host_url.removesuffix("/") + selection.link(expanded=PageSection.WORDINGS),
    )


def _select_shown(
    page: DomainPage, selection: PageSelection
) -> tuple[list[str], Sequence[Outline]]:
    """Return the lines that count the ads which the domain's page selects, and those ads."""
    query = selection.query
    lines = [
        f"{query.domain.name}: {gallery_heading(page, selection)}.",
        *filter_caveats(page, selection),
        describe_known_words(page, selection),
    ]
    if query.period and query.shown is Shown.ALL:
        started = services().catalogue.read(count_started, query)
        lines.append(describe_started(started, query.period, page.extent))
        if started.total:
            lines.append("To list only those that began in it, call again with shown=new.")
    return lines, page.matches.outlines


def _select_started(page: DomainPage, query: DomainQuery) -> tuple[list[str], Sequence[Outline]]:
    """Return the lines that count the ads which began in the query's period, and those ads."""
    started = services().catalogue.read(count_started, query)
    outlines = read_started_outlines(query)
    count = describe_started(started, query.period, page.extent)
    return [f"{query.domain.name}: {count}", *describe_listed(started, outlines)], outlines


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
