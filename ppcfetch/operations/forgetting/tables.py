"""The tables from which forgetting a domain simply deletes the rows that name it.

Few of these tables have a foreign key to `domains`, so nothing cascades by itself. A test fails
until each table that can name a domain is either here or in `tests/support/forget_tables.py`.
"""

DOMAIN_COLUMNS = (
    # The queues come first. Deleting a row waits for the worker that is processing it, so the later
    # statements also delete what that worker stores.
    ("preview_backlog", "domain"),
    ("wording_queue", "domain"),
    ("event_queue", "domain"),
    ("brand_queue", "domain"),
    ("mention_queue", "rival"),
    ("offer_queue", "domain"),
    ("pending_ads", "domain"),
    # Ads, and their counts
    ("ad_pauses", "domain"),
    ("resumed_ads", "domain"),
    ("domain_activity", "domain"),
    ("domain_summaries", "domain"),
    ("domain_advertisers", "domain"),
    # Phrases, offers and news
    ("ad_versions", "domain"),
    ("sightings", "domain"),
    ("phrases", "domain"),
    ("phrase_keys", "domain"),
    ("phrase_rules", "domain"),
    ("offer_ads", "domain"),
    ("offer_runs", "domain"),
    ("events", "domain"),
    ("mentions", "client"),
    ("mentions", "rival"),
    ("revised_claims", "domain"),
    # What users have said, or were told
    ("verdicts", "domain"),
    ("watch_agreements", "domain"),
    ("watch_notices", "domain"),
    ("suggestions", "text"),
    # The domain itself. `revisions` is last, because the other deletions make triggers write to it.
    ("fetches", "domain"),
    ("domains", "domain"),
    ("revisions", "domain"),
)
"""Pairs of a table and a column. The rows with the domain in that column go, in this order."""
