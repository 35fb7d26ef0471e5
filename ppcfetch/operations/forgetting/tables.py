"""What forgetting a domain does to each table that can name it, or that hangs on its ads.

Few of these tables have a foreign key to `domains`, so nothing cascades by itself. A test compares
the names below with the schema, and fails until a new table is in one of the groups.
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

OWN_STATEMENT_TABLES = frozenset(
    {
        "ad_content",
        "ad_days",
        "ad_details",
        "ads",
        "advertisers",
        "brand_ads",
        "brand_findings",
        "earlier_pictures",
        "jobs",
        "page_log",
        "pictures",
        "preview_claims",
        "report_choices",
        "report_rivals",
        "subscriptions",
    }
)
"""The tables for which `deletion` has a statement of their own."""

OBSTACLE_TABLES = frozenset(
    {
        "brand_alerts",
        "list_domains",
        "report_drafts",  # Its client is in `list_domains`.
        "report_presets",  # Its domain is in `list_domains`.
        "reports",
        "saved_ads",
        "watches",
    }
)
"""The tables in which a row of the domain prevents forgetting it; see `obstacles`."""

KEPT_TABLES = {
    "audit": "It records who has forgotten the domain.",
    "hidden_names": "A hidden name must stay hidden.",
    "removed_list_domains": "The list's reports must still not name a former client.",
    "report_pictures": "A sent report keeps its pictures.",
    "spending": "The searches were paid for, and count towards users' allowances.",
    "unlisted_domains": "The domain must stay unlisted if somebody looks it up again.",
}
"""The tables whose rows stay, each with the reason."""
