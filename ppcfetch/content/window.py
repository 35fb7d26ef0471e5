"""Which of a domain's ads are read, and in which order.

What somebody has opened is always read. The *window* is the most ads that are read unasked.

The order is: opened ads; a screen of ads by advertisers who are new or not the owner, in turns, so
that a large one cannot hide a small one; the most recently shown screen; the other active ads of
those advertisers; and all other active ads, or the last month's if the domain has stopped
advertising. Up to a quarter of the window is kept for new ads.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import IntEnum
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.ad import AdFormat, Preview
from ppcfetch.archive.ad_codes import FORMATS, PREVIEWS
from ppcfetch.catalogue.figures import ACTIVE, RECENT
from ppcfetch.days import archive_day_sql
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.verdicts.accounts import read_records
from ppcfetch.words import _

FIRST_DELAY = timedelta(minutes=10)
"""After the first failure of a preview; each further delay is six times as long."""
MAX_TRIES = 5
"""Then a preview is given up, until the archive names another one for the ad."""
UNANSWERED = _("The archive did not show its preview.")
"""The problem that is never given up, and retried without waiting for the domain's next check."""
FORBIDDEN = _("The archive refused to show its preview.")
"""Status 403. It is retried in the same way."""
SCREEN = 24
"""About as many ads as a page shows."""
MAX_ADVERTISERS = 200
"""Of a domain, the newest first, that are told apart from its owner."""
MAX_SEARCHED = 20_000
"""Ads of other advertisers that are looked through when they do not all fit into the window."""

AdKey = tuple[str, str]
"""The IDs of advertiser and creative."""


class Priority(IntEnum):
    """The order of work, within a domain and between domains."""

    OPENED = 0
    FIRST_OF_OTHERS = 1
    """A screen of ads by advertisers who are new or not the owner."""
    FIRST_SCREEN = 2
    OTHERS = 3
    ACTIVE = 4


# The archive signs the address of a script differently each time. What stays is the creative behind
# it and its version.
_ADDRESS = r"""
CASE preview_kind WHEN 2 THEN coalesce(
    substring(preview_url FROM '[?&](creativeId=[^&]*)')
        || coalesce(substring(preview_url FROM '&versionId=[^&]*'), ''),
    'ad=' || creative_id
) ELSE preview_url END
"""

# The index keeps formats apart.
NEWEST = """
SELECT found.* FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
CROSS JOIN LATERAL (
    SELECT * FROM ads WHERE domain = :domain AND format = wanted.format
    ORDER BY last_shown DESC NULLS LAST, advertiser_id, creative_id LIMIT :window
) found
ORDER BY last_shown DESC NULLS LAST, advertiser_id, creative_id LIMIT :window
"""
"""A domain's most recently shown ads, for a statement with the values of `window_of`."""

# From the domain's newest ad, so that it does not matter when we look; a day more for whole days.
_ACTIVE_SINCE = f"""(
    SELECT least(max(last_shown), now()) - interval '{ACTIVE.days + 1} days'
    FROM domain_advertisers WHERE domain = :domain
)"""  # noqa: S608 -- our own names

CURRENT = f"""
SELECT * FROM (
    SELECT *, row_number() OVER (
        ORDER BY last_shown DESC NULLS LAST, advertiser_id, creative_id
    ) AS place FROM ({NEWEST}) newest
) numbered
WHERE place <= {SCREEN} OR last_shown > {_ACTIVE_SINCE}
"""  # noqa: S608 -- our own names
"""Those of `NEWEST` that are active or on the first screen."""

# Joins some ads with what became of their previews. Of an ad under several targets, the preview
# that was seen last counts, or their checks would take turns in reading an old and a new one.
_STATES = f"""
WITH chosen AS MATERIALIZED ({{}})
SELECT chosen.advertiser_id, chosen.creative_id, format, seen.preview_kind, seen.preview_width,
    seen.preview_height, address, held.problem, held.is_pruned, held.retry_at, is_due,
    CASE WHEN is_due THEN seen.preview_url END AS preview_url
FROM chosen
CROSS JOIN LATERAL (
    SELECT preview_kind, preview_url, preview_width, preview_height, {_ADDRESS} AS address FROM ads
    WHERE advertiser_id = chosen.advertiser_id AND creative_id = chosen.creative_id
    ORDER BY preview_kind = 0, last_fetch_id DESC LIMIT 1
) seen
LEFT JOIN LATERAL (
    SELECT state, problem, read_from, asked_at,
        -- Only a picture that was deleted leaves its look behind.
        state = 'read' AND picture IS NULL AND look IS NOT NULL AS is_pruned,
        CASE WHEN state IN ('failed', 'gone')
                AND (tries < {MAX_TRIES} OR problem IN (:unanswered, :forbidden))
            THEN read_at + CAST(:first_delay AS interval) * power(6, tries - 1) END AS retry_at
    FROM ad_content
    WHERE domain = chosen.domain AND advertiser_id = chosen.advertiser_id
        AND creative_id = chosen.creative_id
    OFFSET 0
) held ON true
CROSS JOIN LATERAL (
    SELECT held.state IS NULL OR held.state = 'waiting' OR held.asked_at IS NOT NULL
        OR held.read_from IS DISTINCT FROM address
        OR coalesce(held.retry_at <= statement_timestamp(), false) AS is_due
) judged
ORDER BY held.asked_at DESC NULLS LAST, last_shown DESC NULLS LAST, chosen.advertiser_id,
    chosen.creative_id
"""  # noqa: S608 -- our own names

_RETRIES = {"first_delay": FIRST_DELAY, "unanswered": UNANSWERED, "forbidden": FORBIDDEN}

_ONE_BY_ONE = """
CROSS JOIN LATERAL (
    SELECT * FROM ads WHERE domain = :domain AND advertiser_id = named.advertiser_id
        AND creative_id = named.creative_id
    OFFSET 0
) found
"""
_KEYS = """
unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[]))
    AS named (advertiser_id, creative_id)
"""

_CURRENT = text(_STATES.format(CURRENT))
_NEWEST = text(_STATES.format(NEWEST))
_NAMED = text(_STATES.format(f"SELECT found.* FROM {_KEYS} {_ONE_BY_ONE}"))  # noqa: S608 -- our own names
_OPENED = text(
    _STATES.format(f"""
SELECT found.* FROM ad_content named {_ONE_BY_ONE}
WHERE named.domain = :domain AND named.asked_at IS NOT NULL
""")  # noqa: S608 -- our own names
)
_OF_OTHERS = text(
    _STATES.format(f"""
SELECT found.* FROM (
    SELECT advertiser_id, sum(ads) OVER (ORDER BY ads, advertiser_id) AS searched
    FROM domain_advertisers
    WHERE domain = :domain AND advertiser_id = ANY(CAST(:others AS text[]))
) others
CROSS JOIN LATERAL (
    SELECT *, row_number() OVER (ORDER BY last_shown DESC, creative_id) AS place FROM ads
    WHERE domain = :domain AND advertiser_id = others.advertiser_id
        AND last_shown > {_ACTIVE_SINCE}
) found
WHERE searched <= {MAX_SEARCHED}
ORDER BY place, found.advertiser_id LIMIT :window
""")  # noqa: S608 -- our own names
)

_STARTED = text(
    _STATES.format(f"""
SELECT found.* FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = :domain AND format = wanted.format
        AND first_shown > now() - interval '{RECENT.days} days'
    ORDER BY first_shown DESC NULLS LAST, advertiser_id, creative_id LIMIT :window / 4
) found
ORDER BY first_shown DESC, advertiser_id, creative_id LIMIT :window / 4
""")  # noqa: S608 -- our own names
)

_ADVERTISERS = text(f"""
SELECT held.advertiser_id, held.ads, held.advertiser_id IN (
    SELECT advertiser_id FROM events
    WHERE domain = :domain AND kind = '{Kind.ADVERTISER_ACTIVE}'
        AND day > {archive_day_sql("now()")} - {RECENT.days}
) AS is_new
FROM domain_advertisers held
WHERE domain = :domain AND held.last_shown > {_ACTIVE_SINCE}
ORDER BY held.first_shown DESC NULLS LAST, held.advertiser_id LIMIT {MAX_ADVERTISERS}
""")  # noqa: S608 -- our own names

_LOCK = text("SELECT lock_content(CAST(:advertisers AS text[]), true)")


_MARK_OPENED = text(f"""
INSERT INTO ad_content (domain, advertiser_id, creative_id, asked_at)
SELECT :domain, advertiser_id, creative_id, now() FROM {_KEYS}
ORDER BY advertiser_id, creative_id
ON CONFLICT (domain, advertiser_id, creative_id) DO UPDATE SET asked_at = now()
""")  # noqa: S608 -- our own names

_TRANSCRIBE_FIRST = text(f"""
UPDATE ad_content SET priority = {Priority.OPENED}
WHERE domain = :domain AND (advertiser_id, creative_id) IN (
    SELECT advertiser_id, creative_id FROM ad_content
    WHERE domain = :domain AND creative_id = ANY(CAST(:creatives AS text[]))
        AND to_transcribe AND picture IS NOT NULL AND priority > {Priority.OPENED}
    FOR UPDATE SKIP LOCKED
)
""")  # noqa: S608 -- our own names


@dataclass(frozen=True, slots=True)
class DueAd:
    """An ad whose preview has to be read."""

    advertiser_id: str
    creative_id: str
    format: AdFormat
    preview: Preview
    address: str | None
    """What stays the same in the address of the preview as long as it shows the same."""
    priority: Priority = Priority.ACTIVE
    was_forbidden: bool = False

    @property
    def key(self) -> AdKey:
        """Its IDs."""
        return self.advertiser_id, self.creative_id


@dataclass(frozen=True, slots=True)
class Plan:
    """What is left to read of a domain."""

    due: Sequence[DueAd]
    """The most urgent first."""
    retry_at: datetime | None
    """When the next preview is due again for which the archive gave no response."""


def plan_reading(connection: Connection, domain: str, window: int) -> Plan:
    """Return the ads whose previews were not read, have changed or are due for another try."""
    values = {**window_of(domain, window), **_RETRIES}
    rows = {_key(row): row for row in connection.execute(_CURRENT, values)} if window else {}
    is_full = 0 < window == len(rows)
    # Advertisers only decide the order, and most checks leave nothing to put in order.
    needs_order = is_full or any(row.is_due for row in rows.values())
    others = _other_advertisers(connection, domain) if needs_order else ()
    if is_full:
        # New ads say what is new, and need not be among those that were shown last.
        started = {_key(row): row for row in connection.execute(_STARTED, values)}
        rows = dict(list(rows.items())[:SCREEN]) | started | rows
    if others and is_full:
        found = connection.execute(_OF_OTHERS, {**values, "others": others})
        rows |= {_key(row): row for row in found}
    unasked = _ranked(list(rows), others)[:window]
    due = {_key(row): _due(row, Priority.OPENED) for row in connection.execute(_OPENED, values)}
    retries = []
    for key, priority in unasked:
        row = rows[key]
        if row.is_due:
            due.setdefault(key, _due(row, priority))
        elif row.retry_at and row.problem in {UNANSWERED, FORBIDDEN}:
            retries.append(row.retry_at)
    return Plan(list(due.values()), min(retries, default=None))


def due_ads(
    connection: Connection, domain: str, window: int, count: int | None = None
) -> Sequence[DueAd]:
    """Return the first ads of the domain's plan."""
    return plan_reading(connection, domain, window).due[:count]


def unread_among(connection: Connection, domain: str, ads: Collection[AdKey]) -> Sequence[AdKey]:
    """Return those of these ads whose preview is due, or whose picture was deleted."""
    rows = connection.execute(_NAMED, {**_named(domain, ads), **_RETRIES})
    return [_key(row) for row in rows if row.is_due or row.is_pruned]


def due_among(connection: Connection, domain: str, ads: Collection[AdKey]) -> Sequence[AdKey]:
    """Return those of these ads whose preview is due."""
    rows = connection.execute(_NAMED, {**_named(domain, ads), **_RETRIES})
    return [_key(row) for row in rows if row.is_due]


def lock_advertisers(connection: Connection, advertisers: Iterable[str]) -> None:
    """Wait for others who store these advertisers' ads or what they say, under any target.

    A write to `ad_content` takes this lock anyway, but too late to rule out a deadlock.
    """
    connection.execute(_LOCK, {"advertisers": list(set(advertisers))})


def mark_opened(connection: Connection, domain: str, ads: Collection[AdKey]) -> None:
    """Put the previews of these ads first, however old they are."""
    lock_advertisers(connection, (advertiser for advertiser, _creative in ads))
    connection.execute(_MARK_OPENED, _named(domain, ads))


def transcribe_first(connection: Connection, domain: str, ads: Collection[AdKey]) -> None:
    """Put the pictures of these ads first that wait for the transcriber."""
    connection.execute(_TRANSCRIBE_FIRST, _named(domain, ads))


def want_pictures_again(connection: Connection, domain: str) -> None:
    """Have the pictures of the first screen read again that were deleted to make room."""
    rows = connection.execute(_NEWEST, {**window_of(domain, SCREEN), **_RETRIES})
    mark_opened(connection, domain, [_key(row) for row in rows if row.is_pruned])


def window_of(domain: str, window: int) -> dict[str, object]:
    """Return the values that `NEWEST` needs."""
    return {"domain": domain, "window": window, "formats": sorted(FORMATS)}


def _other_advertisers(connection: Connection, domain: str) -> Sequence[str]:
    """Return the active advertisers who are new or not the owner, the newest first.

    If the evidence shows no own account, the largest is taken for its owner. Verdicts do not count:
    nobody should be able to put an advertiser's ads last.
    """
    rows = connection.execute(_ADVERTISERS, {"domain": domain}).all()
    records = read_records(connection, [(domain, row.advertiser_id) for row in rows])
    owners = [row for row in rows if records[domain, row.advertiser_id].proof]
    owners = owners or sorted(rows, key=lambda row: row.ads)[-1:]
    return [row.advertiser_id for row in rows if row.is_new or row not in owners]


def _ranked(newest: Sequence[AdKey], others: Sequence[str]) -> Sequence[tuple[AdKey, Priority]]:
    """Return ads in the order of work. Other advertisers take turns, so that none hides another."""
    places = {advertiser: place for place, advertiser in enumerate(others)}
    counts: Counter[str] = Counter()
    turns = {}
    for advertiser, creative in newest:
        if advertiser in places:
            counts[advertiser] += 1
            turns[advertiser, creative] = (counts[advertiser], places[advertiser])
    theirs = sorted(turns, key=turns.__getitem__)
    # Words are compared only once all active ads are read, so a small rest must not wait long.
    first_screen = newest if len(newest) <= SCREEN + SCREEN // 2 else newest[:SCREEN]
    ranked: dict[AdKey, Priority] = {}
    for priority, keys in (
        (Priority.FIRST_OF_OTHERS, theirs[:SCREEN]),
        (Priority.FIRST_SCREEN, first_screen),
        (Priority.OTHERS, theirs),
        (Priority.ACTIVE, newest),
    ):
        for key in keys:
            ranked.setdefault(key, priority)
    return list(ranked.items())


def _named(domain: str, ads: Collection[AdKey]) -> dict[str, object]:
    return {
        "domain": domain,
        "advertisers": [ad[0] for ad in ads],
        "creatives": [ad[1] for ad in ads],
    }


def _key(row: Row[Any]) -> AdKey:
    return row.advertiser_id, row.creative_id


def _due(row: Row[Any], priority: Priority) -> DueAd:
    kind = PREVIEWS[row.preview_kind]
    return DueAd(
        row.advertiser_id,
        row.creative_id,
        FORMATS[row.format],
        Preview(kind, row.preview_url, row.preview_width, row.preview_height),
        row.address,
        priority,
        was_forbidden=row.problem == FORBIDDEN,
    )
