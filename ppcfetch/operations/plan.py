"""What operators are told about a provider's plan, in `doctor` and by alarms."""

from ppcfetch.archive.advice import Advice
from ppcfetch.archive.postgres.quota import Hold, Quota
from ppcfetch.archive.sources import SOURCES
from ppcfetch.operations.servers import Finding, good, warn

_CHECK = "plan"


def finding_of_plan(quota: Quota) -> Finding:
    """Say how many searches are left, and what to do if checks wait for the provider."""
    title = SOURCES[quota.source].title if quota.source in SOURCES else quota.source
    renewal = f"; it renews on {quota.renews_on}" if quota.renews_on else ""
    left = f"searches left at {title}: {quota.searches_left:,}"
    advice: str
    match hold := quota.hold(is_automatic=True):
        case Hold.KEY:
            found = f"{title} does not accept the key, so checks wait"
            advice = Advice.KEY
        case Hold.UNREAD:
            found = f"the account at {title} has not been read yet, so checks wait"
            advice = "nothing, if this passes within a minute, or else read the workers' logs"
        case Hold.USED_UP:
            found = f"the plan at {title} is used up, so checks wait{renewal}"
            advice = Advice.USED_UP
        case Hold.HOURLY:
            until = f"{quota.end_of(hold):%Y-%m-%d %H:%M} UTC"
            found = f"the hourly limit at {title} is reached, so checks wait until {until}"
            advice = Advice.HOURLY
        case _ if quota.is_low:
            found, advice = f"the plan is about to run out, {left}{renewal}", Advice.USED_UP
        case Hold.SHARE_USED:
            found = f"automatic checks have used their share of the plan, {left}{renewal}"
            advice = "follow fewer domains, or choose a larger plan"
        case _:
            daily = f"{quota.automatic_per_day:,.0f} a day for automatic checks"
            found, advice = f"{left}, {daily}{renewal}", ""
    if quota.renews_early:
        found += f"; {title} charges for another month as soon as the plan is used up"
        advice = f"{advice}; also " if advice else ""
        advice += f"switch off automatic early renewal in your account at {title}"
    return warn(_CHECK, found, advice) if advice else good(_CHECK, found)
