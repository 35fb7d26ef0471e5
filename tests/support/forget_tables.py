"""What `ppcfetch forget` does with the tables that are not in its `DOMAIN_COLUMNS`."""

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
