"""Choose which of a domain's ads have their previews downloaded, and in which order.

A retailer may have 50,000 ads, and the text of each costs a download of its preview, a script or
picture. So only a limited number, `max_ads`, is downloaded automatically. Those are mainly active
ads (shown within 30 days), and up to a quarter of the limit is reserved for new ads. An ad that a
user opens is always downloaded. `Priority` gives the order, and `previews` does the downloads.

"Other" advertisers are those that are new or are not the domain's owner, such as an affiliate.
Their ads are taken round-robin, so that a large advertiser cannot crowd out a small one.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import IntEnum
from itertools import zip_longest
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.archive.ad import AdFormat, Preview
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE, PREVIEW_KINDS_BY_CODE
from ppcfetch.catalogue.read_ads import read_since_sql
from ppcfetch.days import RECENT_PERIOD, archive_day_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import Kind
from ppcfetch.verdicts.accounts import read_records

FIRST_DELAY = timedelta(minutes=10)
"""The delay before a failed preview is first retried. Each further delay is six times as long."""
MAX_TRIES = 5
"""After this many failures a preview is abandoned, until the archive lists another for the ad."""
NO_RESPONSE_ERROR = _("The archive did not show its preview.")
"""This error is retried without limit, and without waiting for the next check of the domain."""
FORBIDDEN_ERROR = _("The archive refused to show its preview.")
"""The error for HTTP 403, which is retried like `NO_RESPONSE_ERROR`."""
SCREEN_ADS = 24
"""About as many ads as a page shows."""
MAX_ADVERTISERS = 200
"""How many of a domain's advertisers, newest first, are classified as owner or other."""
MAX_SEARCHED = 20_000
"""How many ads of other advertisers are scanned when the active ads exceed the preview limit."""

type AdKey = tuple[str, str]
"""The IDs of advertiser and creative."""


class Priority(IntEnum):
    """The download order, within a domain and between domains. Lower values go first."""

    OPENED = 0
    FIRST_OF_OTHERS = 1
    """A screen of ads by advertisers who are new or not the owner."""
    FIRST_SCREEN = 2
    """A screen of the most recently shown ads."""
    OTHERS = 3
    """The remaining active ads of advertisers who are new or not the owner."""
    ACTIVE = 4
    """All other active ads, or the final month's ads if the domain has stopped advertising."""


_NEWEST_FIRST = t"last_shown DESC NULLS LAST, advertiser_id, creative_id"

_NO_PREVIEW = 0
_SCRIPT_PREVIEW = 2
"""Two values of the column `ads.preview_kind`."""

# `DueAd.address` for a row of `ads`, which is normally the preview's URL. The archive signs the URL
# of a script differently each time, so a script is identified by its creative and version.
_PREVIEW_ADDRESS = t"""
    CASE preview_kind
        WHEN {_SCRIPT_PREVIEW:literal} THEN coalesce(
            substring(preview_url FROM '[?&](creativeId=[^&]*)')
                || coalesce(substring(preview_url FROM '&versionId=[^&]*'), ''),
            'ad=' || creative_id
        )
        ELSE preview_url
    END
"""


@dataclass(frozen=True, slots=True)
class DueAd:
    """An ad whose preview has to be read."""

    advertiser_id: str
    creative_id: str
    format: AdFormat
    preview: Preview
    address: str | None
    """A key that changes only with the preview's content: its URL, or a script's ID and version."""
    priority: Priority = Priority.ACTIVE
    was_forbidden: bool = False

    @property
    def key(self) -> AdKey:
        """The IDs of advertiser and creative."""
        return self.advertiser_id, self.creative_id


@dataclass(frozen=True, slots=True)
class PendingPreviews:
    """The previews of a domain that remain to be downloaded."""

    due: Sequence[DueAd]
    """The ads to download now, most urgent first."""
    retry_at: datetime | None
    """The earliest future retry of a preview that got no response or was refused."""


def newest_ads_sql(domain: str, max_ads: int) -> Template:
    """Select a domain's `max_ads` most recently shown ads."""
    # Each format is queried separately, because the index is ordered by format first.
    return t"""
        SELECT of_format.*
        FROM unnest(CAST({sorted(FORMATS_BY_CODE)} AS smallint[])) AS formats (format)
        CROSS JOIN LATERAL (
            SELECT * FROM ads
            WHERE domain = {domain} AND format = formats.format
            ORDER BY {_NEWEST_FIRST}
            LIMIT {max_ads}
        ) of_format
        ORDER BY {_NEWEST_FIRST}
        LIMIT {max_ads}
    """


def current_ads_sql(domain: str, max_ads: int) -> Template:
    """Select the ads of `newest_ads_sql` that are active or on the first screen."""
    return t"""
        SELECT * FROM (
            SELECT *, row_number() OVER (ORDER BY {_NEWEST_FIRST}) AS place
            FROM ({newest_ads_sql(domain, max_ads)}) newest
        ) numbered
        WHERE place <= {SCREEN_ADS:literal} OR last_shown > {read_since_sql(domain)}
    """


def pending_previews(connection: Connection, domain: str, max_ads: int) -> PendingPreviews:
    """Return the ads whose previews were not read, have changed or are due for another try."""
    automatic_ads = []
    if max_ads:
        automatic_ads = _choose_automatic_ads(connection, domain, max_ads)
    # Ads that users have opened come first, and do not count towards the limit.
    opened_ads = t"""
        SELECT ad.*
        FROM ad_content
        CROSS JOIN LATERAL ({_look_up_ad_sql(domain, "ad_content")}) ad
        WHERE ad_content.domain = {domain} AND ad_content.asked_at IS NOT NULL
    """
    due = {}
    for key, row in _read_states(connection, opened_ads).items():
        due[key] = _due_ad(row, Priority.OPENED)
    retry_times = []
    for row, priority in automatic_ads:
        if row.is_due:
            due.setdefault((row.advertiser_id, row.creative_id), _due_ad(row, priority))
        elif row.retry_at and row.problem in {NO_RESPONSE_ERROR, FORBIDDEN_ERROR}:
            retry_times.append(row.retry_at)
    return PendingPreviews(list(due.values()), min(retry_times, default=None))


def _choose_automatic_ads(
    connection: Connection, domain: str, max_ads: int
) -> list[tuple[Row[Any], Priority]]:
    """Return up to `max_ads` rows of `_read_states`, due or not, in download order."""
    rows_by_ad = _read_states(connection, current_ads_sql(domain, max_ads))
    candidates = list(rows_by_ad)
    other_advertisers: Sequence[str] = ()
    if len(rows_by_ad) == max_ads:
        # The limit may have cut off new ads and other advertisers' ads, so select those separately.
        other_advertisers = _other_advertisers(connection, domain)
        new_ads = _read_states(connection, _new_ads_sql(domain, max_ads))
        others_ads = {}
        if other_advertisers:
            others_ads = _read_states(
                connection, _others_ads_sql(domain, other_advertisers, max_ads)
            )
        # New ads reveal what has changed, so they go right after the first screen.
        candidates = [*candidates[:SCREEN_ADS], *new_ads, *candidates[SCREEN_ADS:], *others_ads]
        candidates = list(dict.fromkeys(candidates))  # An ad keeps only its first place.
        rows_by_ad = new_ads | rows_by_ad | others_ads
    elif any(row.is_due for row in rows_by_ad.values()):
        # Advertisers only affect the order, so their query is skipped if nothing is due.
        other_advertisers = _other_advertisers(connection, domain)

    chosen = _prioritise(candidates, other_advertisers)[:max_ads]
    return [(rows_by_ad[key], priority) for key, priority in chosen]


def _new_ads_sql(domain: str, max_ads: int) -> Template:
    """Select the ads that began in the last week, up to a quarter of `max_ads`."""
    return t"""
        SELECT of_format.*
        FROM unnest(CAST({sorted(FORMATS_BY_CODE)} AS smallint[])) AS formats (format)
        CROSS JOIN LATERAL (
            SELECT * FROM ads
            WHERE domain = {domain} AND format = formats.format
                AND first_shown > now() - {RECENT_PERIOD:literal}
            ORDER BY first_shown DESC NULLS LAST, advertiser_id, creative_id
            LIMIT {max_ads} / 4
        ) of_format
        ORDER BY first_shown DESC, advertiser_id, creative_id
        LIMIT {max_ads} / 4
    """


def _others_ads_sql(domain: str, advertiser_ids: Sequence[str], max_ads: int) -> Template:
    """Select up to `max_ads` active ads of these advertisers, taking from each in turn."""
    return t"""
        SELECT active_ads.*
        FROM (
            SELECT advertiser_id, sum(ads) OVER (ORDER BY ads, advertiser_id) AS running_total
            FROM domain_advertisers
            WHERE domain = {domain} AND advertiser_id = ANY(CAST({advertiser_ids} AS text[]))
        ) others
        CROSS JOIN LATERAL (
            SELECT *, row_number() OVER (ORDER BY last_shown DESC, creative_id) AS place
            FROM ads
            WHERE domain = {domain} AND advertiser_id = others.advertiser_id
                AND last_shown > {read_since_sql(domain)}
        ) active_ads
        -- If there are too many ads to scan, the largest advertisers are left out.
        WHERE running_total <= {MAX_SEARCHED:literal}
        -- Round-robin: the first ad of every advertiser, then the second, and so on.
        ORDER BY place, active_ads.advertiser_id
        LIMIT {max_ads}
    """


def due_ads(connection: Connection, domain: str, max_ads: int) -> Sequence[DueAd]:
    """Return the ads whose previews are due, most urgent first."""
    return pending_previews(connection, domain, max_ads).due


def unread_among(connection: Connection, domain: str, ads: Collection[AdKey]) -> Sequence[AdKey]:
    """Filter `ads` to those whose preview is due, or whose picture was deleted."""
    rows_by_ad = _read_states(connection, _ads_by_key_sql(domain, ads))
    return [key for key, row in rows_by_ad.items() if row.is_due or row.is_pruned]


def due_among(connection: Connection, domain: str, ads: Collection[AdKey]) -> Sequence[AdKey]:
    """Filter `ads` to those whose preview is due."""
    rows_by_ad = _read_states(connection, _ads_by_key_sql(domain, ads))
    return [key for key, row in rows_by_ad.items() if row.is_due]


def lock_advertisers(connection: Connection, advertisers: Iterable[str]) -> None:
    """Lock these advertisers' ads and ad content against other writers, across all domains.

    A write to `ad_content` takes this lock anyway, but too late to rule out a deadlock.
    """
    run_sql(connection, t"SELECT lock_content(CAST({list(set(advertisers))} AS text[]), true)")


def mark_opened(connection: Connection, domain: str, ads: Collection[AdKey]) -> None:
    """Put the previews of these ads first, however old they are."""
    lock_advertisers(connection, (advertiser for advertiser, _creative in ads))
    statement = t"""
        INSERT INTO ad_content (domain, advertiser_id, creative_id, asked_at)
        SELECT {domain}, advertiser_id, creative_id, now()
        FROM {ad_keys_sql(ads)} AS opened (advertiser_id, creative_id)
        ORDER BY advertiser_id, creative_id
        ON CONFLICT (domain, advertiser_id, creative_id) DO UPDATE SET asked_at = now()
    """
    run_sql(connection, statement)


def transcribe_first(connection: Connection, domain: str, ads: Collection[AdKey]) -> None:
    """Move these ads' pictures to the front of the OCR queue, if they are waiting in it."""
    creatives = [creative for _advertiser, creative in ads]
    statement = t"""
        UPDATE ad_content SET priority = {Priority.OPENED.value:literal}
        WHERE domain = {domain} AND (advertiser_id, creative_id) IN (
            SELECT advertiser_id, creative_id FROM ad_content
            WHERE domain = {domain} AND creative_id = ANY(CAST({creatives} AS text[]))
                AND to_transcribe AND picture IS NOT NULL
                AND priority > {Priority.OPENED.value:literal}
            FOR UPDATE SKIP LOCKED
        )
    """
    run_sql(connection, statement)


def request_deleted_pictures(connection: Connection, domain: str) -> None:
    """Request again the first screen's pictures that were deleted to free space."""
    rows_by_ad = _read_states(connection, newest_ads_sql(domain, SCREEN_ADS))
    mark_opened(connection, domain, [key for key, row in rows_by_ad.items() if row.is_pruned])


def _other_advertisers(connection: Connection, domain: str) -> Sequence[str]:
    """Return the active advertisers who are new or not the owner, the newest first.

    If no advertiser is proven to be the owner, the largest is assumed to be. How users have
    classified advertisers is ignored: nobody should be able to put an advertiser's ads last.
    """
    active_advertisers_query = t"""
        SELECT listed.advertiser_id, listed.ads, listed.advertiser_id IN (
            SELECT advertiser_id FROM events
            WHERE domain = {domain} AND kind = {Kind.ADVERTISER_ACTIVE}
                AND day > {archive_day_sql(t"now()")} - {RECENT_PERIOD.days:literal}
        ) AS is_new
        FROM domain_advertisers listed
        WHERE domain = {domain} AND listed.last_shown > {read_since_sql(domain)}
        ORDER BY listed.first_shown DESC NULLS LAST, listed.advertiser_id
        LIMIT {MAX_ADVERTISERS:literal}
    """
    rows = run_sql(connection, active_advertisers_query).all()
    records = read_records(connection, [(domain, row.advertiser_id) for row in rows])
    owners = [row for row in rows if records[domain, row.advertiser_id].proof]
    if rows and not owners:
        smallest_first = sorted(rows, key=lambda row: row.ads)
        owners = [smallest_first[-1]]
    return [row.advertiser_id for row in rows if row.is_new or row not in owners]


def _prioritise(newest: Sequence[AdKey], others: Sequence[str]) -> Sequence[tuple[AdKey, Priority]]:
    """Return the ads in download order, each with the most urgent priority that applies to it."""
    others_ads = _round_robin(newest, others)
    first_screen = newest[:SCREEN_ADS]
    if len(newest) <= SCREEN_ADS + SCREEN_ADS // 2:
        # Ad texts are compared only once all active ads are read, so do not leave a few for later.
        first_screen = newest
    ranked: dict[AdKey, Priority] = {}
    for priority, keys in (
        (Priority.FIRST_OF_OTHERS, others_ads[:SCREEN_ADS]),
        (Priority.FIRST_SCREEN, first_screen),
        (Priority.OTHERS, others_ads),
        (Priority.ACTIVE, newest),
    ):
        for key in keys:
            ranked.setdefault(key, priority)
    return list(ranked.items())


def _round_robin(ads: Sequence[AdKey], advertisers: Sequence[str]) -> list[AdKey]:
    """Return the first ad of each of these advertisers, then the second of each, and so on."""
    ads_by_advertiser: dict[str, list[AdKey]] = {advertiser: [] for advertiser in advertisers}
    for advertiser, creative in ads:
        if advertiser in ads_by_advertiser:
            ads_by_advertiser[advertiser].append((advertiser, creative))
    in_turns = []
    for ads_of_round in zip_longest(*ads_by_advertiser.values()):
        in_turns += [ad for ad in ads_of_round if ad is not None]
    return in_turns


def _read_states(connection: Connection, ads: Template) -> dict[AdKey, Row[Any]]:
    """Return each ad's preview and whether it is due, for the rows of `ads` that a query selects.

    Opened ads come first, and then the most recently shown.
    """
    states_query = t"""
        WITH chosen AS MATERIALIZED ({ads})
        SELECT chosen.advertiser_id, chosen.creative_id, chosen.format,
            latest.preview_kind, latest.preview_width, latest.preview_height, latest.address,
            stored.problem, stored.is_pruned, stored.retry_at, due.is_due,
            CASE WHEN due.is_due THEN latest.preview_url END AS preview_url
        FROM chosen
        -- The latest preview. An ad can be listed under several domains and its advertiser, whose
        -- checks would otherwise alternate between an old and a new preview.
        CROSS JOIN LATERAL (
            SELECT preview_kind, preview_url, preview_width, preview_height,
                {_PREVIEW_ADDRESS} AS address
            FROM ads
            WHERE advertiser_id = chosen.advertiser_id AND creative_id = chosen.creative_id
            -- False sorts first, so a copy that has a preview is preferred.
            ORDER BY preview_kind = {_NO_PREVIEW:literal}, last_fetch_id DESC
            LIMIT 1
        ) latest
        -- The outcome of the last download. `read_from` is the `address` that it used.
        LEFT JOIN LATERAL (
            SELECT state, problem, read_from, asked_at, {_retry_at_sql()} AS retry_at,
                -- Only a picture that was deleted leaves its perceptual hash (look) behind.
                state = 'read' AND picture IS NULL AND look IS NOT NULL AS is_pruned
            FROM ad_content
            WHERE domain = chosen.domain AND advertiser_id = chosen.advertiser_id
                AND creative_id = chosen.creative_id
            OFFSET 0 -- makes Postgres look up each ad by its key
        ) stored ON true
        CROSS JOIN LATERAL (
            SELECT stored.state IS NULL OR stored.state = 'waiting' -- never downloaded
                OR stored.asked_at IS NOT NULL -- opened by a user
                OR stored.read_from IS DISTINCT FROM latest.address -- changed since the download
                OR coalesce(stored.retry_at <= statement_timestamp(), false) AS is_due
        ) due
        ORDER BY stored.asked_at DESC NULLS LAST, chosen.last_shown DESC NULLS LAST,
            chosen.advertiser_id, chosen.creative_id
    """
    return {(row.advertiser_id, row.creative_id): row for row in run_sql(connection, states_query)}


def _retry_at_sql() -> Template:
    """Return SQL for when to retry the failed download in a row of `ad_content`; else NULL."""
    return t"""
        CASE WHEN state IN ('failed', 'gone')
            AND (tries < {MAX_TRIES:literal} OR problem IN ({NO_RESPONSE_ERROR}, {FORBIDDEN_ERROR}))
        THEN read_at + CAST({FIRST_DELAY} AS interval) * power(6, tries - 1)
        END
    """


def ad_keys_sql(ads: Collection[AdKey]) -> Template:
    """Return a table for a FROM clause, with the advertiser ID and creative ID of each ad."""
    advertisers = [advertiser for advertiser, _creative in ads]
    creatives = [creative for _advertiser, creative in ads]
    return t"unnest(CAST({advertisers} AS text[]), CAST({creatives} AS text[]))"


def _ads_by_key_sql(domain: str, ads: Collection[AdKey]) -> Template:
    return t"""
        SELECT ad.*
        FROM {ad_keys_sql(ads)} AS wanted (advertiser_id, creative_id)
        CROSS JOIN LATERAL ({_look_up_ad_sql(domain, "wanted")}) ad
    """


def _look_up_ad_sql(domain: str, outer_table: str) -> Template:
    """Select the row of `ads` that has the same two IDs as the current row of `outer_table`."""
    return t"""
        SELECT * FROM ads
        WHERE ads.domain = {domain} AND ads.advertiser_id = {outer_table:identifier}.advertiser_id
            AND ads.creative_id = {outer_table:identifier}.creative_id
        OFFSET 0 -- makes Postgres look up each ad by its key
    """


def _due_ad(row: Row[Any], priority: Priority) -> DueAd:
    kind = PREVIEW_KINDS_BY_CODE[row.preview_kind]
    return DueAd(
        row.advertiser_id,
        row.creative_id,
        FORMATS_BY_CODE[row.format],
        Preview(kind, row.preview_url, row.preview_width, row.preview_height),
        row.address,
        priority,
        was_forbidden=row.problem == FORBIDDEN_ERROR,
    )
