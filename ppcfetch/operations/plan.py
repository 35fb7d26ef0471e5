"""Diagnose the plan (quota of paid searches) at a provider such as SerpApi.

`ppcfetch doctor`, the alarms and the web console share this wording.
"""

from ppcfetch.archive.advice import Advice, advice_for
from ppcfetch.archive.postgres.quota import Quota, QuotaPause
from ppcfetch.archive.sources import SOURCES
from ppcfetch.operations.servers import Diagnosis, good, warn

_TOPIC = "plan"


def diagnose_plan(quota: Quota, *, is_automatic: bool = True) -> Diagnosis:
    """Report how many searches are left, or why the quota blocks work and what to do about it.

    Clear `is_automatic` to disregard the share of the plan that limits only automatic checks.
    """
    provider = quota.source
    if quota.source in SOURCES:
        provider = SOURCES[quota.source].title
    renewal = f"; it renews on {quota.renews_on}" if quota.renews_on else ""
    remaining = f"searches left at {provider}: {quota.searches_left:,}"
    advice: str
    wait_reason = quota.hold(is_automatic=is_automatic)
    match wait_reason:
        case QuotaPause.KEY:
            summary = f"{provider} does not accept the key, so checks wait"
            advice = Advice.KEY
        case QuotaPause.UNREAD if quota.poll_error:
            summary = f"our {provider} account cannot be read, so checks wait: {quota.poll_error}"
            advice = advice_for(quota.poll_error) or Advice.UNAVAILABLE
        case QuotaPause.UNREAD:
            summary = f"the account at {provider} has not been read yet, so checks wait"
            advice = "nothing, if this passes within a minute, or else read the workers' logs"
        case QuotaPause.USED_UP:
            summary = f"the plan at {provider} is used up, so checks wait{renewal}"
            advice = Advice.USED_UP
        case QuotaPause.HOURLY:
            until = f"{quota.end_of(wait_reason):%Y-%m-%d %H:%M} UTC"
            summary = f"the hourly limit at {provider} is reached, so checks wait until {until}"
            advice = Advice.HOURLY
        case _ if quota.is_low:
            summary, advice = f"the plan is about to run out, {remaining}{renewal}", Advice.USED_UP
        case QuotaPause.SHARE_USED:
            summary = f"automatic checks have used their share of the plan, {remaining}{renewal}"
            advice = "follow fewer domains, or choose a larger plan"
        case _:
            daily = f"{quota.automatic_per_day:,.0f} a day for automatic checks"
            summary, advice = f"{remaining}, {daily}{renewal}", ""
    if quota.renews_early:
        summary += f"; {provider} charges for another month as soon as the plan is used up"
        if advice:
            advice = f"{advice}; also "
        advice += f"switch off automatic early renewal in your account at {provider}"
    if advice:
        return warn(_TOPIC, summary, advice)
    return good(_TOPIC, summary)
