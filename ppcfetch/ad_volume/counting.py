"""Count how many ads a domain ran on each day of the last year, for `events.activity`.

Each ad adds 1 on its first day and subtracts 1 after its last. SQL sums these changes by day, and
Python accumulates them. Days are indexes, from 0 (a year ago) to the integer `TODAY_INDEX`.

Google's archive removes ads without notice, so we must infer which are still *listed*. A check (one
update of the ads, and one row of `fetches`) reads from the most recently shown ad back to a time
called its *reach*. If it reached 1 May without finding an ad last shown on 5 May, that ad was
removed. If that was an advertiser's latest ad, the advertiser has *vanished* with all its ads,
which lets even a short check notice.

The archive forgets an ad's pause when the ad resumes. A trigger therefore stores in `ad_pauses` the
pauses of a week or more that a check has seen. An ad stops counting three days into such a pause.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import date, datetime, timedelta
from functools import lru_cache
from itertools import accumulate, pairwise
from typing import Any

from sqlalchemy import Connection, text

from ppcfetch.ad_volume import thresholds
from ppcfetch.ad_volume.counts import TODAY_INDEX, ActivityCounts, Series
from ppcfetch.ad_volume.running import IS_LISTED, ListedAdsFilter, RunningAds
from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.days import archive_day_sql, start_of

_BATCH_SIZE = 200_000
"""Roughly how many ads one statement counts. Ads last shown on the same day are never split."""

# The first day of each later batch. In `ad_days`, an empty advertiser ID is the domain's total.
_SELECT_BATCH_FIRST_DAYS = text("""
SELECT min(day) FROM (
    SELECT day, div(sum(sum(ended)) OVER (ORDER BY day), :part) AS part FROM ad_days
    WHERE domain = :domain AND advertiser_id = '' AND day > :first_day GROUP BY day
) days WHERE part > 0 GROUP BY part ORDER BY part
""")

# One row per relevant check: its ID, and how far back it or any later check has read. Checks that
# found suspiciously few ads (`shrunk`, `is_doubted`), or have a recent gap, are ignored. The
# branches of `reaches` are:
# - Short checks ('refresh'), which read back to `until`.
# - The latest full check (`walked_in`). It may have ended early without any sign, so it is trusted
#   only back to the oldest ad that it found, and for the ads that were running: those shown within
#   72 hours of the newest showing at the previous check (`start_mark`).
# - The full check before it, and the last takedown of almost all ads. Both cover the whole year.
_SELECT_CHECK_REACHES = text("""
WITH checks AS (
    SELECT id, kind, until, broke_off, lag(start_mark) OVER (ORDER BY id) AS previous_mark
    FROM fetches WHERE domain = :domain AND state = 'done' AND NOT shrunk AND NOT is_doubted
        AND NOT has_recent_gap
), reaches AS (
    SELECT id, until AS reach FROM checks WHERE kind = 'refresh' AND until IS NOT NULL
    UNION ALL
    SELECT walked_in, least(
        (SELECT previous_mark - interval '72 hours' FROM checks WHERE id = walked_in), (
            SELECT min(last_shown) FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
            CROSS JOIN LATERAL (
                SELECT last_shown FROM ads
                WHERE format = wanted.format AND domain = :domain AND last_shown IS NOT NULL
                    AND last_fetch_id >= walked_in
                ORDER BY last_shown NULLS FIRST LIMIT 1
            ) oldest
        )
    ) FROM domains
    WHERE domain = :domain AND (SELECT has_recent_gap FROM fetches WHERE id = walked_in) IS NOT true
    UNION ALL
    SELECT max(id), :horizon FROM checks
    WHERE kind = 'full' AND NOT broke_off
        AND id < (SELECT walked_in FROM domains WHERE domain = :domain)
    UNION ALL
    SELECT max(fetch_id), :horizon FROM events
    WHERE domain = :domain AND kind = 'taken_down' AND advertiser_id IS NULL
)
SELECT id, min(reach) OVER (ORDER BY id DESC) AS reach FROM reaches WHERE id IS NOT NULL ORDER BY id
""")

# One row per format and day, with that day's change to each field of `Series`, in field order.
# The archive lags, so an ad counts as running for `:grace` days after its last showing.
# - `alike` groups ads with equal days and flags. `width_bucket` is a binary search in an array. It
#   finds a day's index (one index for all days too early to matter), or the next check after the
#   one that last found the ad. Without such a check the reach is NULL, hence `IS NOT true`.
# - `losses` has the days on which removed ads were last `seen` and first `missed`. If retention has
#   kept only the time of the check that saw them, they are missed on the following day.
# - `judged` decides until when a group counts as running. A rarely shown ad counts only if it
#   still runs, or did when it was removed.
# - `turns` expands each group into signed changes: plus at its start, minus at its 'end' (or at
#   its 'expiry', after the grace days), and the reverse for a pause.
# The resulting series are:
# - Ads being shown, without grace days (`of_level`): all `listed` ads; `regular`, without the rare
#   ones; `drawn`, which adds running ads that skip days; `unlisted`, the removed ads that are not
#   rare; and `stored`, all ads, where removed ads last shown from `:just_left_from` on never end.
# - `running`, the count that users see, and `unseen`, removed ads that may have run on unnoticed.
# - Ads that `began` (`starts`, if still listed), `ended`, `resumed` or were `removed` on the day.
_SELECT_DAILY_DELTAS = text(f"""
WITH vanished AS MATERIALIZED (
    SELECT advertiser_id FROM domain_advertisers
    WHERE domain = :domain AND last_shown >= (CAST(:reaches AS timestamptz[]))[
        width_bucket(seen_in, CAST(:checks AS bigint[])) + 1
    ]
), alike AS (
    SELECT format, pauses, last_fetch_id, count(*) AS ads,
        coalesce(width_bucket(first_shown, CAST(:days AS timestamptz[])), 0) - 1 - :grace AS first,
        width_bucket(last_shown, CAST(:days AS timestamptz[])) - 1 - :grace AS last,
        (days_shown < :rare_share * span) IS true AS is_rare,
        (days_shown < :daily_share * span) IS true AS skips_days,
        advertiser_id NOT IN (SELECT advertiser_id FROM vanished) AND (
            last_shown >= (CAST(:reaches AS timestamptz[]))[
                width_bucket(last_fetch_id, CAST(:checks AS bigint[])) + 1
            ]
        ) IS NOT true AS is_listed
    FROM ads LEFT JOIN LATERAL (
        SELECT array_agg(int4range(first_day - :first_day, last_day - :first_day + 1)) AS pauses,
            sum(last_day - first_day + 1) AS paused_days
        FROM ad_pauses
        WHERE ads.resumed_after IS NOT NULL AND domain = :domain
            AND advertiser_id = ads.advertiser_id AND creative_id = ads.creative_id
    ) paused ON true, LATERAL (
        SELECT date_part('day', last_shown - first_shown) + 1 - coalesce(paused_days, 0) AS span
    ) measured
    WHERE format = ANY(CAST(:formats AS smallint[])) AND domain = :domain
        AND last_shown >= :since AND last_shown < CAST(:until AS timestamptz)
        AND (first_shown >= :tomorrow) IS NOT true
    GROUP BY format, pauses, last_fetch_id, first, last, is_rare, skips_days, is_listed
), losses AS MATERIALIZED (
    SELECT last_fetch_id, seen, least(coalesce(missed, seen + 1), :today) AS missed
    FROM (SELECT DISTINCT last_fetch_id FROM alike WHERE NOT is_listed) unlisted
    LEFT JOIN fetches kept ON kept.id = last_fetch_id
    LEFT JOIN fetch_times pruned ON pruned.fetch_id = last_fetch_id, LATERAL (
        SELECT {archive_day_sql("coalesce(kept.as_of, kept.finished_at, pruned.finished_at)")}
            - :first_day, (
            SELECT {archive_day_sql("coalesce(as_of, finished_at)")} - :first_day FROM fetches
            WHERE domain = :domain AND id > kept.id AND state = 'done' AND NOT has_recent_gap
            ORDER BY id LIMIT 1
        )
    ) AS checks (seen, missed)
), judged AS (
    SELECT alike.*, missed, last >= :today - :grace AS is_running, was_running,
        NOT is_rare OR was_running OR is_listed AND last >= :today - :grace AS is_counted,
        least(last + :grace + 1, missed) AS counts_until
    FROM alike LEFT JOIN losses ON NOT is_listed AND losses.last_fetch_id = alike.last_fetch_id,
        LATERAL (SELECT (last >= seen - :grace) IS true AS was_running) removal
), turns AS (
    SELECT judged.*, one.* FROM judged, LATERAL (
        VALUES ('start', least(first, last), ads), ('end', last + 1, -ads),
            ('last', last, ads), ('expiry', greatest(counts_until, least(first, last)), -ads)
    ) AS one (turn, day, change)
    UNION ALL
    SELECT judged.*, 'removal', missed, ads FROM judged WHERE was_running
    UNION ALL
    SELECT judged.*, turn, least(day, last), change FROM judged, unnest(pauses) AS pause, LATERAL (
        VALUES ('pause', lower(pause), -ads), ('resumption', upper(pause), ads),
            ('last before pause', lower(pause) - 1, ads),
            ('expiry in pause', least(lower(pause) + :grace, upper(pause)), -ads)
    ) AS one (turn, day, change)
    WHERE pauses IS NOT NULL
)
SELECT format, greatest(day, 0) AS day,
    sum(change) FILTER (WHERE is_listed AND turn = 'start' AND day >= 0) AS starts,
    sum(change) FILTER (WHERE of_level AND is_listed AND NOT is_rare) AS regular,
    sum(change) FILTER (WHERE of_level AND is_listed) AS listed,
    sum(change) FILTER (
        WHERE of_level AND (is_listed OR turn <> 'end' OR last < :just_left_from)
    ) AS stored,
    sum(change) FILTER (
        WHERE of_level AND is_listed
            AND CASE WHEN skips_days AND is_running THEN turn <> 'end' ELSE NOT is_rare END
    ) AS drawn,
    sum(change) FILTER (
        WHERE is_counted AND turn IN ('start', 'expiry', 'expiry in pause', 'resumption')
    ) AS running,
    sum(change) FILTER (WHERE of_level AND NOT is_listed AND NOT is_rare) AS unlisted,
    -sum(change) FILTER (WHERE was_running AND turn IN ('expiry', 'removal')) AS unseen,
    sum(change) FILTER (WHERE turn = 'start' AND day >= 0) AS began,
    sum(change) FILTER (
        WHERE is_counted AND day >= 0
            AND (turn = 'last' AND NOT was_running OR turn = 'last before pause')
    ) AS ended,
    sum(change) FILTER (WHERE is_counted AND turn = 'resumption' AND day >= 0) AS resumed,
    sum(change) FILTER (WHERE turn = 'removal' AND day >= 0) AS removed
FROM turns, LATERAL (SELECT turn IN ('start', 'end', 'pause', 'resumption') AS of_level) kind
WHERE day <= :today GROUP BY 1, 2
""")  # noqa: S608 -- our own text
_NON_CUMULATIVE_SERIES = frozenset({"starts", "began", "ended", "resumed", "removed"})
"""The series that do not carry a day's number over to the next."""

_SELECT_VANISHED_ADVERTISERS = text("""
SELECT advertiser_id FROM domain_advertisers
WHERE domain = :domain AND last_shown >= :since AND last_shown >= (CAST(:reaches AS timestamptz[]))[
    width_bucket(seen_in, CAST(:checks AS bigint[])) + 1
]
""")

_COUNT_RUNNING_ADS = text(f"""
SELECT advertiser_id, format, count(*) FROM ads
WHERE format = ANY(CAST(:formats AS smallint[])) AND domain = :domain AND last_shown >= :since
    AND {IS_LISTED}
GROUP BY advertiser_id, format
""")  # noqa: S608 -- our own text


def count_by_day(
    connection: Connection, domain: str, checked_on: date, gap: int, *, part: int = _BATCH_SIZE
) -> ActivityCounts:
    """Return a domain's daily series for the year up to `checked_on`.

    `gap` is the number of days since the previous count, and `part` the batch size in ads.
    """
    first_day = checked_on - timedelta(days=TODAY_INDEX)
    parameters = {
        "domain": domain,
        "formats": sorted(FORMATS_BY_CODE),
        "horizon": start_of(first_day),
    }
    checks = connection.execute(_SELECT_CHECK_REACHES, parameters).all()
    parameters |= {
        "checks": [check.id for check in checks],
        "reaches": [check.reach for check in checks],
        "first_day": first_day,
        "days": _starts_of_days(first_day),
        "today": TODAY_INDEX,
        "part": part,
        "tomorrow": start_of(checked_on + timedelta(days=1)),
        "grace": thresholds.LAG_DAYS,
        "just_left_from": TODAY_INDEX - gap - thresholds.MONTH,
        "rare_share": thresholds.RARE_SHARE,
        "daily_share": thresholds.DAILY_SHARE,
    }
    earliest = first_day - timedelta(days=thresholds.LAG_DAYS)
    first_days = [earliest, *connection.scalars(_SELECT_BATCH_FIRST_DAYS, parameters)]
    by_format = _build_series(
        row
        for since, until in pairwise([*map(start_of, first_days), "infinity"])
        for row in connection.execute(
            _SELECT_DAILY_DELTAS, {**parameters, "since": since, "until": until}
        )
    )
    running = _count_running(connection, parameters, checked_on)
    return ActivityCounts(by_format, running.by_format, running)


def group_running_ads(rows: Iterable[Sequence[Any]]) -> Mapping[str, Mapping[AdFormat, int]]:
    """Convert (advertiser ID, format code, count) rows to the mapping in `RunningAds.ads`."""
    ads = defaultdict[str, dict[AdFormat, int]](dict)
    for advertiser_id, code, count in rows:
        ads[advertiser_id][FORMATS_BY_CODE[code]] = count
    return dict(ads)


def _count_running(
    connection: Connection, parameters: Mapping[str, Any], checked_on: date
) -> RunningAds:
    """Count the ads running on the day of the check, with the same filter that pages use."""
    since = start_of(checked_on - timedelta(days=thresholds.LAG_DAYS))
    parameters = {**parameters, "since": since}
    # Keep only the last check for each reach. All reaches before `since` are equivalent here.
    last_checks = {
        max(reach, since): check
        for check, reach in zip(parameters["checks"], parameters["reaches"], strict=True)
        if reach
    }
    vanished = tuple(connection.scalars(_SELECT_VANISHED_ADVERTISERS, parameters))
    listing = ListedAdsFilter(
        tuple(last_checks.values()), tuple(last_checks), vanished, parameters["tomorrow"]
    )
    rows = connection.execute(_COUNT_RUNNING_ADS, parameters | listing.values)
    return RunningAds(since, group_running_ads(rows), listing)


@lru_cache(maxsize=4)
def _starts_of_days(first_day: date) -> str:
    """Return the first instant of each day whose ads count, as an array for PostgreSQL."""
    days = range(-thresholds.LAG_DAYS, TODAY_INDEX + 1)
    instants = (start_of(first_day + timedelta(days=day)) for day in days)
    return "{" + ",".join(map(datetime.isoformat, instants)) + "}"


def _build_series(rows: Iterable[Sequence[Any]]) -> Mapping[AdFormat, Series]:
    """Turn the rows of `_SELECT_DAILY_DELTAS` into a `Series` for each format."""
    deltas_by_format = defaultdict[AdFormat, list[list[int]]](
        lambda: [[0] * (TODAY_INDEX + 1) for _ in Series._fields]
    )
    for code, day, *day_deltas in rows:
        for series, delta in zip(deltas_by_format[FORMATS_BY_CODE[code]], day_deltas, strict=True):
            series[day] += int(delta or 0)
    return {
        ad_format: Series._make(
            deltas if name in _NON_CUMULATIVE_SERIES else list(accumulate(deltas))
            for name, deltas in zip(Series._fields, format_deltas, strict=True)
        )
        for ad_format in AdFormat
        if (format_deltas := deltas_by_format.get(ad_format))
    }
