"""Thresholds for detecting volume changes: launches, new formats, cutbacks, stops and returns.

Periods are in days. The package's docstring explains *level* and *fall*. The values were tuned on
the ads of a few real companies; see web/help/guides/news.md.
"""

from ppcfetch.days import ARCHIVE_LAG

WEEK = 7
HORIZON = 365
"""The archive drops an ad this long after its last showing, so earlier levels would be too low."""
LAG_DAYS = ARCHIVE_LAG.days
"""An ad counts as running until this many days after its last showing."""
MIN_DAYS_BEHIND = 2
"""An ad that still counts has ended only if other ads were shown this many days later."""
RARE_SHARE = 1 / 3
"""An ad is rare if it was shown on less than this fraction of the days of its lifetime."""
DAILY_SHARE = 0.9
"""An ad shown on less than this fraction of its days is expected to skip a day or two."""
CONFIRM_DAYS = 14
"""A fall is provisional until it has lasted this long, because new ads can be listed late."""
SHORTEST_STOP = CONFIRM_DAYS - LAG_DAYS
"""A stop needs only this many empty days to stay valid: ads of its last days may be listed late."""
MAX_DELAY_DAYS = 24
"""The longest observed delay in listing new ads: three weeks, plus the archive's usual lag."""

BIG_SHARE = 1 / 4
"""A big change is at least this fraction of the larger number and at least `MIN_CHANGE_ADS` ads."""
MIN_KNOWN_DAYS = 14
"""An average needs this many days with a count, or half the days of its period."""

MONTH = 28
"""The recent level is measured over this period. Ads after a gap this long are a return."""
LOOKBACK_DAYS = 30
"""A check looks for volume changes that began up to this long before the previous check."""
MAX_NEWS_DAYS = 60
"""An older volume change is not reported as news, for example after months without a check."""
MIN_CHANGE_ADS = 3
"""The minimum ads for a new format, a stop, or a return that follows no recorded stop."""
MIN_LAUNCH_ADS = 5
"""A launch adds at least this many ads, and a cutback removes as many."""

LAUNCH_GROWTH = 1.5
"""A launch multiplies the recent level by at least this."""
LAUNCH_PACE = 2
"""A launch starts at least this many times the ads of an average week."""
PACE_DAYS = 84
"""The average week for `LAUNCH_PACE` is measured over this period."""
LAUNCH_GAP = 14
"""The minimum time between two launches."""
REPLACED_WITHIN = 35
"""New ads may just replace a similar batch up to this old, so their launch waits a full week."""
REPLACED_SHARE = 0.75
"""A fall is confirmed only after `MAX_DELAY_DAYS` days if this fraction of the lost ads
started in each of the last two periods of `REPLACED_WITHIN` days."""
STRAY_SHARE = 0.15
"""A day with under this fraction of the ads of a batch's busiest day cannot begin or end it."""
FORMAT_UNUSED = 180
"""A format is new after this many days without an ad."""
MIN_HISTORY_DAYS = 90
"""Near the start of the counted year, this many days without the format are enough."""

CUTBACK_SHARE = 0.5
"""A cutback leaves at most this fraction of the usual level."""
UNDONE_SHARE = 0.75
"""A cutback is disproved if late-listed ads raise the level above this fraction of the usual."""
USUAL_DAYS = 56
"""The period over which the usual level is measured, and the minimum time between two cutbacks."""
