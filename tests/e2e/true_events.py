"""The events that follow from the emulator's own ads, beside those that are stored."""

from collections import Counter, defaultdict
from datetime import date, datetime, timedelta

from sqlalchemy import create_engine

from ppcfetch.days import archive_day
from ppcfetch.events.past import backfill_events
from tests.support.waiting import wait_until

DAY = timedelta(days=1)
EVENTS = "SELECT * FROM events WHERE domain = %s AND kind NOT LIKE 'wording%%' AND act IS NULL"
CHECKS = "SELECT finished_at FROM fetches WHERE domain = %s AND state = 'done' ORDER BY id"
UNFINISHED = "SELECT FROM event_queue WHERE task = 'past' UNION ALL SELECT FROM pending_ads"


def wrong_events(deployment, domains):
    """Return what is missing or too much, for domains whose ads have not changed between checks."""
    engine = create_engine(deployment.database)
    try:
        # Beside the workers, so that nobody waits for the turn of a dead sweeper to end.
        wait_until(
            lambda: not backfill_events(engine, DAY) and not deployment.query(UNFINISHED),
            describe="the past is filled in",
        )
    finally:
        engine.dispose()
    return [f"{domain}: {fault}" for domain in domains for fault in _compare(deployment, domain)]


def _compare(deployment, domain):
    events, truth = deployment.query(EVENTS, domain), deployment.truth(domain)
    days = [archive_day(row["finished_at"]) for row in deployment.query(CHECKS, domain)]
    wanted, stored = _expected(domain, truth.values(), days[0], days[-1]), Counter()
    for event in events:
        key = event["kind"], event["advertiser_id"], event["day"], event["position"] is not None
        stored[key] += event["ads"] if event["kind"] == "new_ads" else 1
        for ad in (truth[creative] for creative in event["creative_ids"]):
            if (ad["advertiser"], _day(ad["first_shown"])) != key[1:3]:
                yield f"{key} names {ad['creative']}"
    yield from (f"lost {count} of {key}" for key, count in (wanted - stored).items())
    yield from (f"{count} too many of {key}" for key, count in (stored - wanted).items())


def _expected(domain, ads, first_check, last_check):
    """Count by kind, advertiser, day and whether it is news."""
    wanted, spans = Counter({("tracking_began", None, first_check, True): 1}), defaultdict(list)
    for ad in ads:
        first = _day(ad["first_shown"])
        wanted["new_ads", ad["advertiser"], first, first > first_check - 7 * DAY] += 1
        if ad["last_shown"]:
            spans[ad["advertiser"]].append((first, _day(ad["last_shown"]) + 30 * DAY))
    for advertiser, own in spans.items():
        for number, (came, quiet) in enumerate(_joined(own)):
            is_new = not number and came > first_check - 7 * DAY
            if number or advertiser != domain:
                wanted["advertiser_active", advertiser, min(came, first_check), is_new] += 1
            if quiet <= last_check:
                wanted["advertiser_quiet", advertiser, quiet, quiet > first_check] += 1
    return Counter({key: n for key, n in wanted.items() if key[2] >= first_check - 365 * DAY})


def _joined(spans):
    joined = []
    for start, end in sorted(spans):
        if joined and start <= joined[-1][1]:
            joined[-1][1] = max(joined[-1][1], end)
        else:
            joined.append([start, end])
    return joined


def _day(moment):
    return archive_day(datetime.fromisoformat(moment)) if moment else date.min
