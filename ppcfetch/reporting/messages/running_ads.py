"""The weekly e-mail's table of who runs the most ads, in the words of the site's pages."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta

from sqlalchemy import Connection, text

from ppcfetch.activity.busiest import read_busiest
from ppcfetch.activity.change_words import (
    LATE_ADS_NOTE,
    date_count,
    describe_before,
    describe_formats,
    remark_on,
)
from ppcfetch.activity.comparison import Comparison, compare, measure_difference
from ppcfetch.activity.levels import Activity
from ppcfetch.activity.store import read_activity, read_each_activity
from ppcfetch.catalogue.figures import ACTIVE
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.messages.notice import Link, Notice, RunningAds, isolate
from ppcfetch.reporting.messages.scope import DOMAINS
from ppcfetch.tracking.lists.grouping import read_every_list_of
from ppcfetch.words import _, plain, plural

_ROWS = 10
_LISTS = 5
"""A domain stands under at most so many of its lists."""

_DOMAINS = text(f"""
SELECT wanted.domain FROM subscriptions CROSS JOIN LATERAL ({DOMAINS}) AS wanted
WHERE subscriptions.id = :id
""")  # noqa: S608 -- our own text
_READER_OF_ALL_LISTS = text("SELECT user_id FROM subscriptions WHERE id = :id AND list_id IS NULL")


def with_running_ads(
    connection: Connection, notice: Notice, subscription_id: int, today: date
) -> Notice:
    """Add the busiest domains and then those whose numbers differ most, and count the others."""
    followed: Sequence[str] = connection.scalars(_DOMAINS, {"id": subscription_id}).all()
    busiest = read_busiest(connection, followed, today, _ROWS)
    if not busiest:
        return notice
    differing = sorted(read_differences(connection, subscription_id, today, busiest), reverse=True)
    domains = [*busiest, *(DomainName(name) for _size, name in differing[:_ROWS])]
    counted, titles = read_activity(connection, domains), read_titles(connection, domains)
    lists = _read_lists(connection, subscription_id, domains, is_headed=bool(notice.list_name))
    by_list: dict[tuple[int, str], list[RunningAds]] = {}
    for domain in domains:
        link = Link(isolate(titles[domain]), f"/domains/{domain.name}")
        activity, shown = counted[domain.name], lists[domain][:_LISTS]
        numbers = _compare(activity, today)
        change = _describe_change(activity, numbers, today)
        if others := len(lists[domain]) - len(shown):
            also = plural(others, "also in {} more list", "also in {} more lists")
            change = "; ".join(filter(None, (change, also)))
        for list_id, heading in shown:
            row = RunningAds(link, activity.running_ads, change, heading, numbers.is_lower_bound)
            by_list.setdefault((list_id, heading), []).append(row)
    table = tuple(row for rows in by_list.values() for row in rows)
    late = LATE_ADS_NOTE if any(row.is_lower_bound for row in table) else ""
    named = (one.name for one in domains if one.advertiser_id)
    more = _describe_rest(len(followed) - len(domains), len(differing[_ROWS:]))
    return replace(
        notice,
        running=table,
        more_running=" ".join((*more, late)).strip(),
        advertisers=tuple(sorted({*notice.advertisers, *named})),
    )


def _describe_rest(domains: int, differing: int) -> Iterator[str]:
    if domains:
        yield plural(
            domains,
            "{} more has no recent count or is not among the ten busiest.",
            "{} more have no recent count or are not among the ten busiest.",
        )
    if differing:
        yield plural(
            differing,
            "That includes {} with a big difference, which did not fit.",
            "That includes {} with big differences, which did not fit.",
        )


def read_differences(
    connection: Connection, subscription_id: int, today: date, without: Collection[DomainName] = ()
) -> Iterator[tuple[float, str]]:
    """Yield the size of the difference and the name of each domain whose numbers differ much."""
    followed = map(DomainName, connection.scalars(_DOMAINS, {"id": subscription_id}))
    for name, activity in read_each_activity(connection, [*{*followed}.difference(without)]):
        if size := measure_difference(activity, _compare(activity, today)):
            yield size, name


def _read_lists(
    connection: Connection, subscription_id: int, domains: Sequence[DomainName], *, is_headed: bool
) -> Mapping[DomainName, Sequence[tuple[int, str]]]:
    """Return the ID and heading of each domain's lists. The e-mail's own head names only one."""
    reader = connection.scalar(_READER_OF_ALL_LISTS, {"id": subscription_id})
    lists = read_every_list_of(connection, reader, list(map(str, domains))) if reader else {}
    unlisted = [(0, _("Not in a list") if lists or (reader and is_headed) else "")]
    return {
        domain: [(list_id, isolate(plain(name))) for list_id, name in lists.get(domain.name, ())]
        or unlisted
        for domain in domains
    }


def _compare(activity: Activity, today: date) -> Comparison:
    return compare(activity, today - ACTIVE + timedelta(days=1), today)


def _describe_change(activity: Activity, numbers: Comparison, today: date) -> str:
    dated = date_count(activity, numbers.first, today, today).strip(", ")
    counted = ", ".join(filter(None, (dated, describe_before(numbers))))
    remark = str(remark_on(activity, numbers, today)) or describe_formats(activity, numbers)
    return "; ".join(filter(None, (counted, remark)))
