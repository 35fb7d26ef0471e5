"""The weekly e-mail's table of who runs the most ads, in the words of the site's pages."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta

from sqlalchemy import Connection, text

from ppcfetch.activity.busiest import read_busiest
from ppcfetch.activity.change_words import date_count, is_count_outdated, remark_on_count
from ppcfetch.activity.levels import Activity
from ppcfetch.activity.store import read_activity
from ppcfetch.catalogue.figures import ACTIVE
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.messages.notice import Link, Notice, RunningAds, isolate
from ppcfetch.reporting.messages.scope import DOMAINS
from ppcfetch.tracking.lists.grouping import read_lists_of
from ppcfetch.words import _, plain, plural

_ROWS = 10

_DOMAINS = text(f"""
SELECT wanted.domain FROM subscriptions CROSS JOIN LATERAL ({DOMAINS}) AS wanted
WHERE subscriptions.id = :id
""")  # noqa: S608 -- our own text
_READER_OF_ALL_LISTS = text("SELECT user_id FROM subscriptions WHERE id = :id AND list_id IS NULL")


def with_running_ads(
    connection: Connection, notice: Notice, subscription_id: int, today: date
) -> Notice:
    """Add the subscription's domains with the most running ads by list, and count the others."""
    followed: Sequence[str] = connection.scalars(_DOMAINS, {"id": subscription_id}).all()
    busiest = read_busiest(connection, followed, today, _ROWS)
    if not busiest:
        return notice
    counted, titles = read_activity(connection, busiest), read_titles(connection, busiest)
    headings = _read_headings(
        connection, subscription_id, busiest, is_headed=bool(notice.list_name)
    )
    order = list(headings.values())
    rows = (
        RunningAds(
            Link(isolate(titles[one]), f"/domains/{one.name}"),
            counted[one.name].running_ads,
            _describe_change(counted[one.name], today),
            headings[one],
        )
        for one in sorted(busiest, key=lambda one: order.index(headings[one]))
    )
    rest = len(followed) - len(busiest)
    more = plural(
        rest,
        "{} more has fewer running ads or no recent count.",
        "{} more have fewer running ads or no recent count.",
    )
    named = (one.name for one in busiest if one.advertiser_id)
    return replace(
        notice,
        running=tuple(rows),
        more_running=more if rest else "",
        advertisers=tuple(sorted({*notice.advertisers, *named})),
    )


def _read_headings(
    connection: Connection, subscription_id: int, domains: Sequence[DomainName], *, is_headed: bool
) -> Mapping[DomainName, str]:
    """Return each domain's list, since the e-mail is headed with only that of its biggest news."""
    reader = connection.scalar(_READER_OF_ALL_LISTS, {"id": subscription_id})
    lists = read_lists_of(connection, reader, [one.name for one in domains]) if reader else {}
    names = {domain: isolate(plain(name)) for domain, (_id, name) in lists.items()}
    unlisted = _("Not in a list") if lists or (reader and is_headed) else ""
    return {one: names.get(one.name, unlisted) for one in domains}


def _describe_change(activity: Activity, today: date) -> str:
    first = today - ACTIVE + timedelta(days=1)
    dated = date_count(activity, first, today, today).strip()
    if is_count_outdated(activity, first, today):
        return dated
    remark = remark_on_count(activity, first, today, today)
    words = _("{} (provisional)").format(remark.words) if remark.is_provisional else remark.words
    return remark.separator.join(filter(None, (dated, words)))
