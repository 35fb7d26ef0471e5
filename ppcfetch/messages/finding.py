"""Find out what a subscription has not been told yet."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from sqlalchemy import Connection, Engine, text

from ppcfetch.brands.alerts import IS_FULL
from ppcfetch.brands.news import read_brand_news
from ppcfetch.catalogue.words import count_targets
from ppcfetch.database.engine import translated
from ppcfetch.database.snapshot import snapshot
from ppcfetch.domain_name import DomainName
from ppcfetch.following.news import DomainNews, read_news, read_now
from ppcfetch.following.strangers import read_strangers
from ppcfetch.messages.brand_notice import brand_notice
from ppcfetch.messages.due import ALERTS, DOMAINS, IS_UNTOLD
from ppcfetch.messages.notice import Notice, compose, is_worth_telling
from ppcfetch.messages.rhythm import is_time_zone
from ppcfetch.messages.subscriptions import Subscription, describe_rhythm
from ppcfetch.words import _

TESTED = timedelta(days=7)
"""A test message tells the news of this time."""

_DOMAINS = text(f"""
SELECT wanted.domain, {IS_UNTOLD} AS is_untold
FROM subscriptions CROSS JOIN LATERAL ({DOMAINS}) AS wanted
WHERE subscriptions.id = :id ORDER BY domain
""")  # noqa: S608 -- our own text

# A check ends while it has locked its domain. So with all of them locked, every check that has
# ended can be seen, and every other one will end later. Wordings become news under that lock too.
_LOCK = text("""
SELECT FROM domains WHERE domain = ANY(CAST(:domains AS text[])) ORDER BY domain FOR SHARE
""")

# The same holds for findings and their alert.
_LOCK_ALERTS = text(f"""
SELECT own.*, domain, {IS_FULL} AS is_full
FROM subscriptions CROSS JOIN LATERAL ({ALERTS}) own JOIN brand_alerts ON brand_alerts.id = own.id
WHERE subscriptions.id = :id ORDER BY own.id FOR SHARE OF brand_alerts
""")  # noqa: S608 -- our own text


def find_news(
    database: Engine, subscription: Subscription, *, is_test: bool
) -> tuple[Notice | None, datetime]:
    """Return what to say, None for nothing, and the moment until which everything is said."""
    with snapshot(database) as reading:
        with translated(), database.begin() as locking:
            rows = locking.execute(_DOMAINS, {"id": subscription.id}).all()
            locking.execute(_LOCK, {"domains": [row.domain for row in rows]})
            alerts = locking.execute(_LOCK_ALERTS, {"id": subscription.id}).all()
            now = read_now(reading)
        since = now - TESTED if is_test else subscription.told_until
        domains = {DomainName(row.domain): row.is_untold or is_test for row in rows}
        every = read_news(reading, list(domains), since, viewer=subscription.user_id)
        untold = [news.domain for news in every if domains[news.domain] or news.has_first_check]
        if untold:
            every = _with_standing(reading, every, untold, subscription.user_id)
        found = read_brand_news(reading, {one.id: None if is_test else one.told for one in alerts})
    is_wanted = is_test or found or (subscription.choice.even_if_nothing and (rows or alerts))
    if not is_wanted and not any(is_worth_telling(news, since) for news in every):
        return None, now
    reason = _reason(subscription, list(domains), is_test)
    zone = ZoneInfo(subscription.time_zone if is_time_zone(subscription.time_zone) else "UTC")
    full = [one.domain for one in alerts if one.is_full]
    opening = brand_notice(found, full) if found or (alerts and not rows) else None
    return compose(every, since, now, reason=reason, zone=zone, opening=opening), now


def _with_standing(
    reading: Connection, every: Sequence[DomainNews], untold: Sequence[DomainName], viewer: int
) -> Sequence[DomainNews]:
    """Add the strangers of some domains. They come after new advertisers, the newest first."""
    standing = defaultdict(list)
    for domain, payer in read_strangers(reading, untold, viewer):
        standing[domain].append(payer)
    places = {domain: place for place, domain in enumerate(standing)}
    found = [replace(news, standing=standing[news.domain]) for news in every]
    return sorted(
        found,
        key=lambda news: (
            -1 if news.newcomers or news.strangers else places.get(news.domain, len(places))
        ),
    )


def _reason(subscription: Subscription, domains: Sequence[DomainName], is_test: bool) -> str:  # noqa: FBT001
    """Return why a person gets a message."""
    if is_test:
        return _("You asked for this test notification. It covers the last seven days.")
    watched = _("you watch {}").format(count_targets(domains))
    if not domains:
        watched = _("you have brand alerts")
    if subscription.list_name:
        watched = _("you chose the list “{}”").format(subscription.list_name)
    why = _("You get this {} because {}.").format(describe_rhythm(subscription.choice), watched)
    if subscription.choice.even_if_nothing:
        return why
    return f"{why} {_('When nothing is new, nothing is sent.')}"
