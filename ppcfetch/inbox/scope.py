"""The domains that a person's inbox is about."""

from ppcfetch.following.scope import WATCHED

DOMAINS = f"""
SELECT domain, bool_or(is_followed) AS is_followed FROM (
    SELECT domain, true AS is_followed FROM ({WATCHED}) watched WHERE user_id = :viewer
    UNION ALL
    SELECT domain, true FROM brand_alerts WHERE user_id = :viewer
    UNION ALL
    SELECT domain, refresh_every IS NOT NULL
    FROM lists JOIN list_domains ON list_id = lists.id WHERE user_id = :viewer
) every GROUP BY domain
"""
"""A query of each domain once. In an own list that is neither watched nor refreshed, a domain is
not followed: it has advertisers to review, but no news."""
