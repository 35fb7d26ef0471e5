"""The domains that a person's inbox is about."""

from ppcfetch.following.scope import WATCHED, visible_to

DOMAINS = f"""
SELECT domain, bool_or(is_followed) AS is_followed FROM (
    SELECT domain, true AS is_followed FROM ({WATCHED}) watched WHERE user_id = :viewer
    UNION ALL
    SELECT domain, true FROM brand_alerts WHERE user_id = :viewer
    UNION ALL
    SELECT domain, is_subscribed OR refresh_every IS NOT NULL
    FROM (
        SELECT *, id IN (
            SELECT list_id FROM subscriptions WHERE user_id = :viewer AND list_id IS NOT NULL
        ) AS is_subscribed
        FROM ({visible_to(":viewer")}) seen
    ) chosen JOIN list_domains ON list_id = chosen.id
    WHERE user_id = :viewer OR is_subscribed
) every GROUP BY domain
"""
"""A query of each domain once. In an own list that is neither watched, refreshed nor subscribed to,
a domain is not followed: it has advertisers to review, but no news."""
