"""The kinds of events, and what the columns of the table `events` mean for each.

`day` is when it happened, in the archive's calendar, and `known_at` is when we learnt it. Only news
has a `position`. `creative_ids` name at most `SHOWN` ads of `advertiser_id`, the newest first.

New ads are one event per advertiser, check and day. Verdicts can then apply when it is read, and
any period adds up to what the domain's page says.

To add a kind, name it here; it needs no migration. An event holds IDs, days and numbers, never a
user, a name or words. Insert it in the transaction that establishes it, in `checks` or `moves`,
and leave `position` empty: the commit assigns it, unless `is_news` is false. Give it a sentence in
`words`. All readers then show it after new wordings, unless `ranking` gives it another weight.
"""

from enum import StrEnum

SHOWN = 24
"""The most ads that one event names."""


class Kind(StrEnum):
    """What happened."""

    TRACKING_BEGAN = "tracking_began"
    """The first complete check ended, with `ads` stored. What is earlier comes from their dates."""
    ADVERTISER_ACTIVE = "advertiser_active"
    """An advertiser became active with `ads` ads. If it is back, it was last shown `away_since`."""
    ADVERTISER_QUIET = "advertiser_quiet"
    """On `day`, an advertiser had not been shown for 30 days. It was last shown `away_since`."""
    NEW_ADS = "new_ads"
    """A check found `ads` ads of an advertiser that were first shown on `day`."""
    WORDING_NEW = "wording_new"
    """`ads` ads show a phrase or an offer that no earlier ad of the domain did.

    For all kinds of wordings, `move` names the phrase and says what exactly happened. `read_ads` is
    set if only so many of the active ads were read, and `is_offer` if the phrase makes an offer.
    Events from before schema 0043 have no `move`, and are about the whole headline of their ads.
    """
    WORDING_CHANGED = "wording_changed"
    """A phrase of `ads` ads has other terms or numbers than one of `old_creative_id` had.

    That ad has the same advertiser and may still run. `is_doubted` says that one of the two
    phrases was read from just one picture.
    """
    WORDING_ENDED = "wording_ended"
    """On `day`, a phrase had not been seen for 7 days. It was last seen `away_since`."""
    TAKEN_DOWN = "taken_down"
    """The archive no longer lists `ads` ads, and next to none are left.

    The view `takedowns` has those that still last.
    """
    ADS_BACK = "ads_back"
    """The archive lists `ads` ads again after the takedown of `away_since`."""
    BRAND = "brand"
    """A brand alert found something. This is personal, and so never stored among the events."""


WORDINGS = frozenset({Kind.WORDING_NEW, Kind.WORDING_CHANGED, Kind.WORDING_ENDED})
