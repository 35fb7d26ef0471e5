"""API views for an advertiser's ads and checks. `domains` has the logic."""

from ppcfetch.domains.targets import parse_advertiser
from web.api.answers import Ads, Check, Checks
from web.api.domains import (
    confirm_check,
    latest_checks,
    read_target_ads,
    read_target_check,
    start_check,
)
from web.api.operations import ApiResponse
from web.api.questions import AdFilter, CheckOptions


def list_advertiser_ads(advertiser: str, params: AdFilter) -> Ads:
    """List all ads that checks of an advertiser have found, wherever they lead.

    Pass `next` of a response as `after` to get the following page.
    """
    return read_target_ads(parse_advertiser(advertiser), params)


def list_advertiser_checks(advertiser: str) -> Checks:
    """List the latest checks of an advertiser, newest first."""
    return Checks(checks=latest_checks(parse_advertiser(advertiser)))


def get_advertiser_check(advertiser: str, check: str) -> Check:
    """Return how a check of an advertiser is doing. Ask again while `state` is `active`."""
    return read_target_check(parse_advertiser(advertiser), check)


def request_advertiser_check(advertiser: str, params: CheckOptions) -> ApiResponse[Check]:
    """Request a check of all ads of an advertiser, or join the one that is running.

    It works like a check of a domain, and uses the same budget. If the archive does not know the
    ID, the check ends with `is_unknown`.
    """
    return start_check(parse_advertiser(advertiser), params)


def read_all_of_advertiser(advertiser: str, check: str) -> Check:
    """Continue a check of an advertiser whose `state` is `asking`, as that of a domain."""
    return confirm_check(parse_advertiser(advertiser), check)
