"""Constants and conventions for the table `events`. `ppcfetch.news_kinds` defines the kinds.

`day` is when an event happened, in the archive's calendar, and `known_at` is when we learnt of it.
Only news has a `position` (a serial number). `creative_ids` names at most `MAX_AD_IDS` ads of
`advertiser_id`, the newest first.

New ads get one event per advertiser, check and day. So a user's verdicts on advertisers can be
applied when reading, and any period adds up to the figure on the domain's page. An event that
`only_warns` has ads too old to be new: it is news only under the verdict "somebody else".

An event holds IDs, days and numbers, never a user, a name or ad text. Insert it in the transaction
that establishes it, and leave `position` empty: the commit assigns it, unless `is_news` is false.
"""

from ppcfetch.news_kinds import Kind

MAX_AD_IDS = 24
"""The maximum number of ad IDs stored with one event."""

VOLUME_CHANGE_KINDS = frozenset(
    {Kind.ADS_LAUNCHED, Kind.ADS_CUT_BACK, Kind.ADS_STOPPED, Kind.ADS_RESUMED, Kind.FORMAT_NEW}
)
"""The kinds that `ppcfetch.ad_volume` finds in the number of running ads."""
MAX_EXPANDED = 10
"""The maximum number of events that an expanded news row lists. The *History* page has all."""
