"""Build the weekly e-mail's table of how many ads each followed domain is running.

A user can then see at a glance that Oak runs 44 ads, and used to run about 20.
Each row compares the count with the domain's average of 30 to 59 days ago, in the same words as the
site's pages. `prepare_notification` adds the table to the e-mail's content, a `Notice`.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date
from itertools import chain
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.ad_volume.activity import Activity
from ppcfetch.ad_volume.busiest import read_busiest
from ppcfetch.ad_volume.comparison import Comparison, compare_last_30_days, measure_difference
from ppcfetch.ad_volume.comparison_sentences import (
    LATE_ADS_NOTE,
    count_date_suffix,
    describe_before,
    describe_formats,
    remark_on,
)
from ppcfetch.ad_volume.store import read_activity, read_each_activity
from ppcfetch.catalogue.extent import read_extents
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, isolate_bidi, plural, sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.grouping import read_lists_by_domain
from ppcfetch.notifications.notice import Notice, NoticeLink, RunningAdsRow
from ppcfetch.notifications.scope import COVERED_DOMAINS

_TOP_COUNT = 10
_MAX_LISTS_PER_DOMAIN = 5
_GAP_NOTE = _("A count that may lack ads is a minimum until a check has read them all.")


class _Heading(NamedTuple):
    list_id: int  # Keeps two lists with the same name apart. It is 0 for no list.
    text: str


_NO_HEADING = _Heading(0, "")


def with_running_ads(
    connection: Connection, notice: Notice, subscription_id: int, today: date
) -> Notice:
    """Return the notice with a table of the ten busiest domains and ten more that changed most.

    Rows are grouped by the user's domain lists. A footnote counts the omitted domains.
    """
    followed = _read_covered_domains(connection, subscription_id)
    busiest = read_busiest(connection, followed, today, _TOP_COUNT)
    if not busiest:
        return notice
    most_changed = _read_most_changed(connection, subscription_id, today, without=busiest)
    domains = [*busiest, *most_changed[:_TOP_COUNT]]

    activities = read_activity(connection, domains)
    titles = read_titles(connection, domains)
    headings = _read_headings(
        connection, subscription_id, domains, opens_with_list=bool(notice.list_name)
    )
    extents = read_extents(connection, domains)

    rows_by_heading: dict[_Heading, list[RunningAdsRow]] = {}
    caveats = []
    for domain in domains:
        activity = activities[domain.name]
        comparison = compare_last_30_days(activity, today)
        remarks = _describe_change(activity, comparison, today)
        if activity.completeness.is_lower_bound:
            remarks.append(extents[domain].cause)
            caveats.append(_GAP_NOTE)
        if comparison.awaits_late_ads:
            caveats.append(LATE_ADS_NOTE)
        more_lists = len(headings[domain]) - _MAX_LISTS_PER_DOMAIN
        if more_lists > 0:
            remarks.append(plural(more_lists, "also in {} more list", "also in {} more lists"))
        # Repeat the domain's row under each list that contains it.
        for heading in headings[domain][:_MAX_LISTS_PER_DOMAIN]:
            row = RunningAdsRow(
                domain=NoticeLink(isolate_bidi(titles[domain]), f"/domains/{domain.name}"),
                ads=activity.running_ads,
                change="; ".join(remark for remark in remarks if remark),
                heading=heading.text,
                is_lower_bound=comparison.is_lower_bound,
            )
            rows_by_heading.setdefault(heading, []).append(row)

    omitted_count = len(followed) - len(domains)
    omitted_changed_count = max(len(most_changed) - _TOP_COUNT, 0)
    footnotes = list(_describe_omitted(omitted_count, omitted_changed_count))
    footnotes += dict.fromkeys(caveats)  # Each caveat is given once.
    advertiser_ids = {domain.name for domain in domains if domain.advertiser_id}
    return replace(
        notice,
        running=tuple(chain.from_iterable(rows_by_heading.values())),
        more_running=" ".join(footnotes),
        advertisers=tuple(sorted(advertiser_ids.union(notice.advertisers))),
    )


def _describe_omitted(omitted_count: int, changed_count: int) -> Iterator[str]:
    if omitted_count:
        yield plural(
            omitted_count,
            "{} more has no recent count or is not among the ten busiest.",
            "{} more have no recent count or are not among the ten busiest.",
        )
    if changed_count:
        yield plural(
            changed_count,
            "That includes {} with a big difference, which did not fit.",
            "That includes {} with big differences, which did not fit.",
        )


def _read_most_changed(
    connection: Connection, subscription_id: int, today: date, *, without: Collection[DomainName]
) -> list[DomainName]:
    """Return the domains whose number of ads has changed much, the biggest difference first."""
    followed = {DomainName(name) for name in _read_covered_domains(connection, subscription_id)}
    differences = []
    for name, activity in read_each_activity(connection, list(followed.difference(without))):
        difference = measure_difference(activity, compare_last_30_days(activity, today))
        if difference:
            differences.append((difference, name))
    return [DomainName(name) for _difference, name in sorted(differences, reverse=True)]


def _read_covered_domains(connection: Connection, subscription_id: int) -> Sequence[str]:
    query = t"""
        SELECT wanted.domain FROM subscriptions CROSS JOIN LATERAL ({COVERED_DOMAINS}) AS wanted
        WHERE subscriptions.id = {subscription_id}
    """
    return run_sql(connection, query).scalars().all()


def _read_headings(
    connection: Connection,
    subscription_id: int,
    domains: Sequence[DomainName],
    *,
    opens_with_list: bool,
) -> Mapping[DomainName, Sequence[_Heading]]:
    """Return the headings to show each domain under: the names of the user's lists that have it.

    `opens_with_list` means that the e-mail's first sentence begins with a list's name. Unlisted
    domains then need a heading even if no other domain has one, to set them apart from that list.
    """
    query = t"SELECT user_id FROM subscriptions WHERE id = {subscription_id} AND list_id IS NULL"
    user_id = run_sql(connection, query).scalar()
    if not user_id:  # A subscription to a single list needs no headings.
        return {domain: [_NO_HEADING] for domain in domains}

    lists_by_domain = read_lists_by_domain(connection, user_id, [str(domain) for domain in domains])
    unlisted = _NO_HEADING
    if lists_by_domain or opens_with_list:
        unlisted = _Heading(0, _("Not in a list"))
    headings = {}
    for domain in domains:
        listed = [
            _Heading(list_id, isolate_bidi(sanitise_text(name)))
            for list_id, name in lists_by_domain.get(domain.name, ())
        ]
        headings[domain] = listed or [unlisted]
    return headings


def _describe_change(activity: Activity, comparison: Comparison, today: date) -> list[str]:
    """Return the remarks after a count: its baseline, and a comment. Either may be empty."""
    # An old count has a date. That is worded to continue a sentence, but here it comes first.
    count_date = count_date_suffix(comparison, today).strip(", ")
    earlier_average = describe_before(comparison)
    baseline = ", ".join(text for text in (count_date, earlier_average) if text)
    comment = str(remark_on(activity, comparison, today)) or describe_formats(activity, comparison)
    return [baseline, comment]
