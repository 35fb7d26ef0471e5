"""Retired conditions of `ppcfetch.reporting.messages.due`, for statements on `subscriptions`."""

from ppcfetch.reporting.messages.due import MESSAGE
from ppcfetch.reporting.messages.scope import (
    COVERED_ALERTS,
    COVERED_DOMAINS,
    HAS_EVENTS,
    IS_NEWLY_COVERED,
    covers_brand,
)
from ppcfetch.tracking.watches.news import MAY_BE_FAILING

IS_UPGRADING = "EXISTS (SELECT FROM wording_queue WHERE retry_at IS NULL AND is_inherited)"
"""Whether wordings from before an upgrade are still to be stored, each with an earlier position."""

IS_ACTIVE = f"""
EXISTS (
    SELECT FROM jobs WHERE kind = '{MESSAGE}' AND subject = 'message ' || subscriptions.id
        AND state IN ('queued', 'running') AND kind <> 'walk'
)
"""

_FOLLOWED = f"FROM ({COVERED_DOMAINS}) AS wanted JOIN domains ON domains.domain = wanted.domain"
_PENDING = f"""
{_FOLLOWED}
WHERE {HAS_EVENTS.format(after="subscriptions.told_position")}
    OR domains.checked_at IS NOT NULL AND {IS_NEWLY_COVERED}
    OR domains.attempted_at > subscriptions.told_until
        AND (subscriptions.even_if_nothing OR {MAY_BE_FAILING})
"""
_HAS_FINDINGS = f"""
EXISTS (
    SELECT FROM ({COVERED_ALERTS}) own, coalesce(own.told_position, 0) AS after
    WHERE EXISTS (SELECT FROM brand_ads WHERE alert_id = own.id AND position > after)
        OR EXISTS (SELECT FROM brand_findings WHERE alert_id = own.id AND position > after)
)
"""

IS_PENDING = f"""
(rhythm = 'at once' AND next_at IS NOT NULL AND (EXISTS (SELECT {_PENDING}) OR {_HAS_FINDINGS}))
"""

UNTOLD_NOTICES = f"""
SELECT domain, kind, payer, since, position FROM watch_notices
WHERE user_id = subscriptions.user_id AND position > subscriptions.told_notice
    AND (kind <> 'cost' OR since > subscriptions.created_at) AND {covers_brand("domain")}
"""
"""What a subscription has not been told about its watches."""
