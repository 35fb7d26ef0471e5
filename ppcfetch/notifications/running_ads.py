"""Build the weekly e-mail's table of how many ads each followed domain is running.

Each row compares the count with the domain's average of 30 to 59 days ago, in the same words as the
site's pages. `prepare_notification` adds the table to the e-mail's content, a `Notice`.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date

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
    changed = sorted(read_differences(connection, subscription_id, today, busiest), reverse=True)
    domains = [*busiest, *(DomainName(name) for _size, name in changed[:_TOP_COUNT])]
    activities, titles = read_activity(connection, domains), read_titles(connection, domains)
    lists = _read_headings(connection, subscription_id, domains, names_list=bool(notice.list_name))
    extents = read_extents(connection, domains)
    notes = []
    # Repeat a domain's row under each list that contains it. Keys are (list ID, heading).
    by_list: dict[tuple[int, str], list[RunningAdsRow]] = {}
    for domain in domains:
        link = NoticeLink(isolate_bidi(titles[domain]), f"/domains/{domain.name}")
        activity, headings = activities[domain.name], lists[domain][:_MAX_LISTS_PER_DOMAIN]
        comparison = compare_last_30_days(activity, today)
        caption = _describe_change(activity, comparison, today)
        if activity.completeness.is_lower_bound:
            caption = "; ".join(filter(None, (caption, extents[domain].cause)))
            notes.append(_GAP_NOTE)
        if comparison.awaits_late_ads:
            notes.append(LATE_ADS_NOTE)
        if omitted_lists := len(lists[domain]) - len(headings):
            lists_note = plural(omitted_lists, "also in {} more list", "also in {} more lists")
            caption = "; ".join(filter(None, (caption, lists_note)))
        for list_id, heading in headings:
            row = RunningAdsRow(
                link, activity.running_ads, caption, heading, comparison.is_lower_bound
            )
            by_list.setdefault((list_id, heading), []).append(row)
    table = tuple(row for rows in by_list.values() for row in rows)
    advertiser_ids = (domain.name for domain in domains if domain.advertiser_id)
    omitted_notes = _describe_omitted(len(followed) - len(domains), len(changed[_TOP_COUNT:]))
    return replace(
        notice,
        running=table,
        more_running=" ".join((*omitted_notes, *dict.fromkeys(notes))),
        advertisers=tuple(sorted({*notice.advertisers, *advertiser_ids})),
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


def read_differences(
    connection: Connection, subscription_id: int, today: date, without: Collection[DomainName] = ()
) -> Iterator[tuple[float, str]]:
    """Yield (absolute change in ads, name) for each much-changed domain not in `without`."""
    followed = set(map(DomainName, _read_covered_domains(connection, subscription_id)))
    for name, activity in read_each_activity(connection, list(followed.difference(without))):
        if size := measure_difference(activity, compare_last_30_days(activity, today)):
            yield size, name


def _read_covered_domains(connection: Connection, subscription_id: int) -> Sequence[str]:
    query = t"""
        SELECT wanted.domain FROM subscriptions CROSS JOIN LATERAL ({COVERED_DOMAINS}) AS wanted
        WHERE subscriptions.id = {subscription_id}
    """
    return run_sql(connection, query).scalars().all()


def _read_headings(
    connection: Connection, subscription_id: int, domains: Sequence[DomainName], *, names_list: bool
) -> Mapping[DomainName, Sequence[tuple[int, str]]]:
    """Return the (list ID, heading) pairs to show each domain under.

    A subscription to a single list needs no headings. `names_list` means that the e-mail opens with
    a list's name, so unlisted domains need a heading to set them apart.
    """
    query = t"SELECT user_id FROM subscriptions WHERE id = {subscription_id} AND list_id IS NULL"
    user_id = run_sql(connection, query).scalar()
    lists = read_lists_by_domain(connection, user_id, list(map(str, domains))) if user_id else {}
    has_headings = lists or (user_id and names_list)
    unlisted = [(0, _("Not in a list") if has_headings else "")]
    headings = {}
    for domain in domains:
        pairs = lists.get(domain.name, ())
        listed = [(list_id, isolate_bidi(sanitise_text(name))) for list_id, name in pairs]
        headings[domain] = listed or unlisted
    return headings


def _describe_change(activity: Activity, comparison: Comparison, today: date) -> str:
    """Return the text after a count: its date if it is old, the earlier average, and a remark."""
    count_date = count_date_suffix(comparison, today).strip(", ")
    baseline = ", ".join(filter(None, (count_date, describe_before(comparison))))
    remark = str(remark_on(activity, comparison, today)) or describe_formats(activity, comparison)
    return "; ".join(filter(None, (baseline, remark)))
