"""What the columns of the table `events` mean. `ppcfetch.news_kinds` has the kinds.

`day` is when it happened, in the archive's calendar, and `known_at` is when we learnt it. Only news
has a `position`. `creative_ids` name at most `SHOWN` ads of `advertiser_id`, the newest first.

New ads are one event per advertiser, check and day. Verdicts can then apply when it is read, and
any period adds up to what the domain's page says. An event that `only_warns` has ads that are too
old to be new: it is news only to those for whom its advertiser is somebody else.

An event holds IDs, days and numbers, never a user, a name or words. Insert it in the transaction
that establishes it, and leave `position` empty: the commit assigns it, unless `is_news` is false.
"""

from ppcfetch.news_kinds import Kind as Kind  # noqa: PLC0414 - offered here too

SHOWN = 24
"""The most ads that one event names."""

WORDINGS = frozenset({Kind.WORDING_NEW, Kind.WORDING_CHANGED, Kind.WORDING_ENDED})
ACTS = frozenset(
    {Kind.ADS_LAUNCHED, Kind.ADS_CUT_BACK, Kind.ADS_STOPPED, Kind.ADS_RESUMED, Kind.FORMAT_NEW}
)
"""The kinds that `ppcfetch.activity` finds in the number of running ads."""
OPENED = 10
"""The most members that a folded row lists when it is opened. *History* has all."""
