"""The tools `list_lists` and `get_list`, which retell the user's lists and a list's table."""

from datetime import date
from typing import Annotated, Any, Literal

from flask import url_for
from pydantic import Field

from ppcfetch.catalogue.extent import format_minimum
from ppcfetch.days import archive_day
from ppcfetch.formatting import day, number, plural
from ppcfetch.lists.clients import read_first_clients
from ppcfetch.lists.rows import ListedDomain
from ppcfetch.news.queries.selection import read_tracking_began
from ppcfetch.reports.list_records import ListRecord, read_page_of_records
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.period_changes import PeriodChanges
from ppcfetch.reports.period_counts import PeriodCounts
from ppcfetch.reports.report import MAX_COMPARED
from ppcfetch.verdicts.words import VERDICT_LABELS
from web.api.questions import Day, Question
from web.assistants.answers import MAX_ITEMS, Answer, Start, quote
from web.assistants.sentences import (
    MAX_NAME_LENGTH,
    describe_late_start,
    describe_limits,
    describe_offers,
    never_checked,
    read_news_causes,
)
from web.http.long_lists import open_list
from web.http.visitor import require_user, services
from web.lists.periods import is_over, parse_list_period, user_local_date

_MAX_NAMED_CLIENTS = 10
_MAX_CHANGES = 5
"""A row has this many of its changes, so that one busy rival leaves room for the others."""

ListId = Annotated[int, Field(ge=1, lt=10**18, description="from list_lists")]


class ListsPage(Question):
    """The arguments of `list_lists`."""

    start: Start = 0


class ListChoice(Question):
    """The arguments of `get_list`."""

    list_id: ListId
    period: Literal["last-week", "last-month"] | None = Field(
        default=None, description="the default is `last-week`, from Monday to Sunday"
    )
    first_day: Day = Field(default=None, alias="from", description="instead of `period`")
    last_day: Day = Field(default=None, alias="to", description="by default today")
    start: Start = 0


def list_lists(arguments: ListsPage) -> Answer:
    """The user's lists of domains, with their IDs and clients.

    A client is a domain that the user works for. The other domains of its list are its rivals.
    For a question about a client or its rivals, call this first, and then get_list or search.
    """
    all_lists = services().lists.visible_to(require_user().id)
    listed = all_lists[arguments.start :][:MAX_ITEMS]
    list_ids = [domain_list.id for domain_list in listed]
    clients_by_list = services().catalogue.read(read_first_clients, list_ids, _MAX_NAMED_CLIENTS)

    items = []
    for domain_list in listed:
        client_count = domain_list.domains - domain_list.rivals
        clients = plural(client_count, "{} client", "{} clients")
        names = clients_by_list.get(domain_list.id, [])
        if len(names) < client_count:
            names = [*names, "others that get_list names"]
        if names:
            clients += f" ({', '.join(names)})"
        rivals = plural(domain_list.rivals, "{} rival", "{} rivals")
        items.append(f"- ID {domain_list.id}, {quote(domain_list.name)}: {clients}, {rivals}.")

    return Answer(
        lines=[plural(len(all_lists), "The user can see {} list.", "The user can see {} lists.")],
        items=items,
        start=arguments.start,
        item_count=len(all_lists),
        url=url_for("lists.index", _external=True),
    )


def get_list(arguments: ListChoice) -> Answer:
    """What each client and rival of a list did in a period, by default last week.

    For each domain it gives who pays, the running ads at the start and the end, the main offers,
    the changes, and until which day its ads are known.
    """
    read, user_id = services().catalogue.read, require_user().id
    domain_list = open_list(arguments.list_id, user_id)
    period = _choose_period(arguments)
    listed = read(
        read_page_of_records,
        domain_list.id,
        user_id,
        period,
        is_over=is_over(period),
        start=min(arguments.start, domain_list.domains),  # A huge number would overflow in SQL.
        count=MAX_ITEMS,
    )

    listed_names = [record.row.domain.name for record in listed]
    news_causes = read_news_causes(listed_names, period.first, period.last)
    first_check_days = read(read_tracking_began, listed_names)
    items = []
    for record in listed:
        row = record.row
        lines = _describe_row(record, period, news_causes.get(row.domain.name, ""))
        lines.append(describe_late_start(first_check_days.get(row.domain.name), period.first))
        indented_lines = "".join(f"\n  {line}" for line in lines if line)
        items.append(f"- {row.domain.name} ({row.role}){indented_lines}")

    domains = plural(domain_list.domains, "{} domain", "{} domains")
    lines = [
        f"The list {quote(domain_list.name)} from {day(period.first)} to {day(period.last)}.",
        f"It has {domains}. A change belongs to the period in which it was found.",
    ]
    if domain_list.domains > MAX_COMPARED:
        lines.append(f"Only the first {MAX_COMPARED} domains have offers and changes here.")
    url_period: dict[str, Any] = {"from": period.first, "to": period.last}
    return Answer(
        lines=lines,
        items=items,
        start=arguments.start,
        item_count=domain_list.domains,
        url=url_for("lists.show", list_id=domain_list.id, **url_period, _external=True),
    )


def _choose_period(arguments: ListChoice) -> ReportPeriod:
    today = user_local_date()
    if arguments.first_day or arguments.last_day or arguments.period:
        return parse_list_period(
            arguments.first_day, arguments.last_day, arguments.period, today=today
        )
    return ReportPeriod.week_before(today)


def _describe_row(list_record: ListRecord, period: ReportPeriod, news_cause: str) -> list[str]:
    """Return the lines about one domain."""
    row, record, changes, counts = list_record
    if row.checked_at is None and not row.extent.is_partial:
        if row.is_being_checked or row.attempted_at:
            return ["No check is complete yet, so its ads are unknown. get_domain says why."]
        return [never_checked(row.domain)]

    lines = [_describe_payers(row), _describe_counts(row, counts, period)]
    lines.append(describe_offers(record["main_offers"]))
    lines += _describe_changes(changes)
    if record["are_offers_compared"] is False and not news_cause:
        lines.append("Changes of its offers may be missing.")
    lines.append(describe_limits(row.extent, news_cause))
    return lines


def _describe_payers(row: ListedDomain) -> str:
    """Name who paid at the last complete check, which may be long before or after the period."""
    if row.advertiser_id is None or row.checked_at is None:
        return ""
    name = quote(row.payer_label, MAX_NAME_LENGTH)
    payers = f"{name} (whose account: {VERDICT_LABELS[row.verdict]})"
    if row.largest:  # The row's advertiser is somebody else, who has fewer ads than this one.
        payers = f"mostly {quote(row.largest_label, MAX_NAME_LENGTH)}, but also {payers}"
    if row.active_advertiser_count > 1:
        payers += f", of {row.extent.format_count(row.active_advertiser_count)} active advertisers"
    checked_on = day(archive_day(row.checked_at))
    if not row.active:
        return f"Paid earlier, but no ad was found for the 30 days to {checked_on}: {payers}."
    return f"Who paid in the 30 days to {checked_on}: {payers}."


def _describe_counts(row: ListedDomain, counted: PeriodCounts, period: ReportPeriod) -> str:
    """Return a line such as "Running ads: 45 on 3 May 2026, at least 21 on 10 May 2026."."""
    counts: dict[date, str] = {period.day_before: "unknown", period.last: "unknown"}
    if counted.running_ads_at_start is not None:
        counts[period.day_before] = format_minimum(
            counted.running_ads_at_start, is_lower_bound=bool(counted.is_start_minimum)
        )
    if counted.counted_on and counted.running_ads_at_end is not None:
        # If the period's last days are unknown, this is the count of the last known day.
        counts[counted.counted_on] = format_minimum(
            counted.running_ads_at_end, is_lower_bound=bool(counted.is_end_minimum)
        )
    if row.extent.running:
        counts.setdefault(row.extent.running.day, str(row.extent.running))

    dated_counts = [f"{count} on {day(counted_on)}" for counted_on, count in sorted(counts.items())]
    line = f"Running ads: {', '.join(dated_counts)}"
    if counted.running_ads_remark:
        line += f" ({counted.running_ads_remark})"
    return f"{line}."


def _describe_changes(period_changes: PeriodChanges | None) -> list[str]:
    if period_changes is None:
        return ["Changes: unknown."]
    if period_changes.limit:
        return [period_changes.limit]
    changes = period_changes.sentences
    if not changes:
        return ["Changes: none found on the days that are known."]
    lines = [f"Change: {quote(change)}" for change in changes[:_MAX_CHANGES]]
    if len(changes) > _MAX_CHANGES:
        left_out = number(len(changes) - _MAX_CHANGES)
        lines.append(
            f"Left out: at least {left_out} smaller changes. Call get_news with this list_id,"
            " domain and the period's first day."
        )
    return lines
