"""Names that a release offered in another place. They keep working, and only for other programs.

A row gives either the new name of a module, which is then the very same module under both, or the
names that have left a module. For each of those it gives the module that has it now, with `:name`
if that has changed too, or the value of a constant that has no effect any more.

The new name of a package holds for every module below the package. A row about such a module
therefore stands under the package's new name.
"""

import sys
from collections.abc import Mapping, Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import find_spec
from types import ModuleType


def _now_in(module: str, *names: str) -> dict[str, str | int]:
    return dict.fromkeys(names, module)


MOVED: Mapping[str, str | Mapping[str, str | int]] = {
    # Subjects that were gathered into folders.
    "ppcfetch.audit": "ppcfetch.infrastructure.audit",
    "ppcfetch.brands": "ppcfetch.tracking.brands",
    "ppcfetch.clock": "ppcfetch.infrastructure.clock",
    "ppcfetch.comparing": "ppcfetch.text.comparing",
    "ppcfetch.counts": "ppcfetch.infrastructure.counts",
    "ppcfetch.database": "ppcfetch.infrastructure.database",
    "ppcfetch.domain_name": "ppcfetch.domains.domain_name",
    "ppcfetch.embedded": "ppcfetch.infrastructure.embedded",
    "ppcfetch.events": "ppcfetch.tracking.events",
    "ppcfetch.evidence": "ppcfetch.reporting.evidence",
    "ppcfetch.folding": "ppcfetch.text.folding",
    "ppcfetch.http": "ppcfetch.infrastructure.http",
    "ppcfetch.inbox": "ppcfetch.reporting.inbox",
    "ppcfetch.languages": "ppcfetch.text.languages",
    "ppcfetch.link_wrappers": "ppcfetch.domains.link_wrappers",
    "ppcfetch.logs": "ppcfetch.infrastructure.logs",
    "ppcfetch.mail": "ppcfetch.infrastructure.mail",
    "ppcfetch.memory": "ppcfetch.infrastructure.memory",
    "ppcfetch.messages": "ppcfetch.reporting.messages",
    "ppcfetch.permits": "ppcfetch.fetching.permits",
    "ppcfetch.phrases": "ppcfetch.tracking.phrases",
    "ppcfetch.prices": "ppcfetch.text.prices",
    "ppcfetch.redis": "ppcfetch.infrastructure.redis",
    "ppcfetch.refresh": "ppcfetch.fetching.refresh",
    "ppcfetch.reports": "ppcfetch.reporting.reports",
    "ppcfetch.server_settings": "ppcfetch.settings.server_settings",
    "ppcfetch.settings_slips": "ppcfetch.settings.likely_mistakes",
    "ppcfetch.settings_text": "ppcfetch.settings.parsing",
    "ppcfetch.suggestions": "ppcfetch.tracking.suggestions",
    "ppcfetch.targets": "ppcfetch.domains.targets",
    "ppcfetch.walk": "ppcfetch.fetching.walk",
    # Modules of divided packages, and renamed modules.
    "ppcfetch.tracking.lists.scope": "ppcfetch.tracking.scope",
    "ppcfetch.verdicts.shown": "ppcfetch.tracking.news.reading.shown_payers",
    "ppcfetch.activity.thresholds": _now_in("ppcfetch.archive.ad", "WHOLE_SHARE"),
    "ppcfetch.values": "ppcfetch.retired.values",
    "ppcfetch.fetching.refresh.domain_list": "ppcfetch.domains.domain_list",
    "ppcfetch.fetching.refresh.list_text": "ppcfetch.domains.list_text",
    "ppcfetch.following.attached_alerts": "ppcfetch.tracking.lists.attached_alerts",
    "ppcfetch.following.cancelling": "ppcfetch.tracking.lists.cancelling",
    "ppcfetch.following.choice": "ppcfetch.tracking.lists.choice",
    "ppcfetch.following.consent": "ppcfetch.tracking.shares.consent",
    "ppcfetch.following.cost": "ppcfetch.tracking.shares.cost",
    "ppcfetch.following.debts": "ppcfetch.tracking.shares.debts",
    "ppcfetch.following.due": "ppcfetch.tracking.watches.due",
    "ppcfetch.following.editing": "ppcfetch.tracking.lists.editing",
    "ppcfetch.following.finishing": "ppcfetch.tracking.watches.finishing",
    "ppcfetch.following.fitting": "ppcfetch.tracking.shares.fitting",
    "ppcfetch.following.grouping": "ppcfetch.tracking.lists.grouping",
    "ppcfetch.following.headlines": "ppcfetch.tracking.lists.headlines",
    "ppcfetch.following.late_reasons": "ppcfetch.tracking.lateness.late_reasons",
    "ppcfetch.following.lateness": "ppcfetch.tracking.lateness.lateness",
    "ppcfetch.following.lists": "ppcfetch.tracking.lists.lists",
    "ppcfetch.following.news": "ppcfetch.tracking.watches.news",
    "ppcfetch.following.people": "ppcfetch.tracking.lists.people",
    "ppcfetch.following.plan_share": "ppcfetch.tracking.shares.plan_share",
    "ppcfetch.following.requests": "ppcfetch.tracking.watches.requests",
    "ppcfetch.following.rivalries": "ppcfetch.tracking.lists.rivalries",
    "ppcfetch.following.roles": "ppcfetch.tracking.lists.roles",
    "ppcfetch.following.rows": "ppcfetch.tracking.lists.rows",
    "ppcfetch.following.schedule": "ppcfetch.tracking.watches.schedule",
    "ppcfetch.following.scope": "ppcfetch.tracking.scope",
    "ppcfetch.following.search": "ppcfetch.tracking.lists.search",
    "ppcfetch.following.share": "ppcfetch.tracking.shares.share",
    "ppcfetch.following.spending": "ppcfetch.tracking.watches.spending",
    "ppcfetch.following.standstills": "ppcfetch.tracking.lateness.standstills",
    "ppcfetch.following.stoppages": "ppcfetch.tracking.lateness.stoppages",
    "ppcfetch.following.stopped": "ppcfetch.tracking.watches.stopped",
    "ppcfetch.following.strangers": "ppcfetch.tracking.lists.strangers",
    "ppcfetch.following.summary": "ppcfetch.tracking.lists.summary",
    "ppcfetch.following.table": "ppcfetch.tracking.lists.table",
    "ppcfetch.following.team": "ppcfetch.tracking.lists.team",
    "ppcfetch.following.visits": "ppcfetch.tracking.watches.visits",
    "ppcfetch.following.watch_cost": "ppcfetch.tracking.shares.watch_cost",
    "ppcfetch.following.watch_list": "ppcfetch.tracking.watches.watch_list",
    "ppcfetch.following.watches": "ppcfetch.tracking.watches.watches",
    "ppcfetch.tracking.watches.consent": "ppcfetch.tracking.shares.consent",
    "ppcfetch.tracking.watches.cost": "ppcfetch.tracking.shares.cost",
    "ppcfetch.tracking.watches.debts": "ppcfetch.tracking.shares.debts",
    "ppcfetch.tracking.watches.demands": "ppcfetch.tracking.shares.demands",
    "ppcfetch.tracking.watches.domain_shares": "ppcfetch.tracking.shares.domain_shares",
    "ppcfetch.tracking.watches.fitting": "ppcfetch.tracking.shares.fitting",
    "ppcfetch.tracking.watches.late_reasons": "ppcfetch.tracking.lateness.late_reasons",
    "ppcfetch.tracking.watches.lateness": "ppcfetch.tracking.lateness.lateness",
    "ppcfetch.tracking.watches.plan_share": "ppcfetch.tracking.shares.plan_share",
    "ppcfetch.tracking.watches.share": "ppcfetch.tracking.shares.share",
    "ppcfetch.tracking.watches.standstills": "ppcfetch.tracking.lateness.standstills",
    "ppcfetch.tracking.watches.stoppages": "ppcfetch.tracking.lateness.stoppages",
    "ppcfetch.tracking.watches.watch_cost": "ppcfetch.tracking.shares.watch_cost",
    "ppcfetch.tracking.events.act_examples": "ppcfetch.tracking.news.reading.act_examples",
    "ppcfetch.tracking.events.act_reading": "ppcfetch.tracking.news.reading.act_reading",
    "ppcfetch.tracking.events.act_rows": "ppcfetch.tracking.news.rows.act_rows",
    "ppcfetch.tracking.events.act_words": "ppcfetch.tracking.news.words.act_words",
    "ppcfetch.tracking.events.biggest_moves": "ppcfetch.tracking.news.reading.biggest_moves",
    "ppcfetch.tracking.events.descriptions": "ppcfetch.tracking.news.words.descriptions",
    "ppcfetch.tracking.events.earlier_headlines": (
        "ppcfetch.tracking.phrases.postgres.earlier_headlines"
    ),
    "ppcfetch.tracking.events.event": "ppcfetch.tracking.news.event",
    "ppcfetch.tracking.events.feed": "ppcfetch.tracking.news.reading.feed",
    "ppcfetch.tracking.events.follow_ups": "ppcfetch.tracking.news.reading.follow_ups",
    "ppcfetch.tracking.events.history": "ppcfetch.tracking.news.reading.history",
    "ppcfetch.tracking.events.latest_moves": "ppcfetch.retired.latest_moves",
    "ppcfetch.tracking.news.reading.latest_moves": "ppcfetch.retired.latest_moves",
    "ppcfetch.tracking.events.line": "ppcfetch.tracking.news.words.line",
    "ppcfetch.tracking.events.message_quotes": "ppcfetch.tracking.news.reading.message_quotes",
    "ppcfetch.tracking.events.move_rows": "ppcfetch.tracking.news.rows.move_rows",
    "ppcfetch.tracking.events.move_store": "ppcfetch.tracking.phrases.postgres.move_store",
    "ppcfetch.tracking.events.move_words": "ppcfetch.tracking.news.words.move_words",
    "ppcfetch.tracking.events.moves": "ppcfetch.tracking.phrases.postgres.moves",
    "ppcfetch.tracking.events.offer_runs": "ppcfetch.tracking.phrases.postgres.offer_runs",
    "ppcfetch.tracking.events.offer_store": "ppcfetch.tracking.phrases.postgres.offer_store",
    "ppcfetch.tracking.events.older_ads": "ppcfetch.tracking.phrases.postgres.older_ads",
    "ppcfetch.tracking.events.pending": "ppcfetch.tracking.phrases.postgres.pending",
    "ppcfetch.tracking.events.phrase_store": "ppcfetch.tracking.phrases.postgres.phrase_store",
    "ppcfetch.tracking.events.ranking": "ppcfetch.tracking.news.rows.ranking",
    "ppcfetch.tracking.events.reach": "ppcfetch.tracking.news.rows.reach",
    "ppcfetch.tracking.events.rules_upgrade": "ppcfetch.tracking.phrases.postgres.rules_upgrade",
    "ppcfetch.tracking.events.selection": "ppcfetch.tracking.news.reading.selection",
    "ppcfetch.tracking.events.sentences": "ppcfetch.tracking.news.words.sentences",
    "ppcfetch.tracking.events.sightings": "ppcfetch.tracking.phrases.postgres.sightings",
    "ppcfetch.tracking.events.stored_history": "ppcfetch.tracking.phrases.postgres.stored_history",
    "ppcfetch.tracking.events.stories": "ppcfetch.tracking.news.rows.stories",
    "ppcfetch.tracking.events.takedowns": "ppcfetch.tracking.news.reading.takedowns",
    "ppcfetch.tracking.events.timeline": "ppcfetch.tracking.news.reading.timeline",
    "ppcfetch.tracking.events.wording_queue": "ppcfetch.tracking.phrases.postgres.wording_queue",
    "ppcfetch.tracking.events.words": "ppcfetch.tracking.news.words.descriptions",
    # Single modules and names.
    "ppcfetch.accounts.visits": "ppcfetch.tracking.watches.visits",
    "ppcfetch.tracking.brands.news": _now_in("ppcfetch.retired.brands", "read_brand_news"),
    "ppcfetch.catalogue.following.feed": "ppcfetch.retired.feed",
    "ppcfetch.catalogue.following.watch_list": "ppcfetch.tracking.watches.watch_list",
    "ppcfetch.catalogue.lists.rows": "ppcfetch.tracking.lists.rows",
    "ppcfetch.catalogue.lists.summary": "ppcfetch.tracking.lists.summary",
    "ppcfetch.archive.postgres.quota": _now_in(
        "ppcfetch.retired.spending", "note_purpose", "spend_extra_search", "spend_search"
    ),
    "ppcfetch.archive.verify": {
        **_now_in(
            "ppcfetch.archive.recording.journal", "Journal", "MAX_NAME_LENGTH", "MAX_REQUESTS"
        ),
        **_now_in("ppcfetch.archive.recording.redaction", "without_names"),
    },
    "ppcfetch.catalogue.news": {
        **_now_in("ppcfetch.retired.news", "DomainNews", "Window", "Wording"),
        "GONE": 20,
        "SAMPLE": 1_000,
        "read_news": "ppcfetch.retired.following",
    },
    "ppcfetch.catalogue.news_words": "ppcfetch.retired.news_words",
    "ppcfetch.catalogue.payers": {"MIN_NAME": 4, "LONG_NAME": 9},
    "ppcfetch.catalogue.read_ads": _now_in("ppcfetch.retired.catalogue", "read_groups"),
    "ppcfetch.catalogue.search.ads": {"MAX_NAMED": "ppcfetch.catalogue.search.filters"},
    "ppcfetch.catalogue.search.results": _now_in("ppcfetch.retired.catalogue", "look_up"),
    "ppcfetch.catalogue.several": {
        **_now_in("ppcfetch.retired.catalogue", "NEW_AFTER"),
        "IS_RECENT": "ppcfetch.retired.start_page",
        **_now_in("ppcfetch.retired.start_page", "CHECKS_LOOKED_AT", "MOST", "NEWEST", "Checks"),
        **_now_in("ppcfetch.retired.start_page", "CheckedDomain", "latest_checks", "read_checks"),
    },
    "ppcfetch.catalogue.unread": _now_in("ppcfetch.catalogue.backlog", "read_awaited_models"),
    "ppcfetch.catalogue.wordings": {
        **_now_in("ppcfetch.retired.predecessors", "MAX_GAP", "MAX_OVERLAP", "SIMILAR"),
        **_now_in("ppcfetch.retired.predecessors", "may_precede", "predecessor", "predecessors"),
    },
    "ppcfetch.cli.processes": _now_in("ppcfetch.cli.worker", "MAX_SILENCE_SECONDS", "worker"),
    "ppcfetch.cli.terminal": {"new_file": "ppcfetch.cli.files"},
    "ppcfetch.content.countries": {
        "PAGE": "ppcfetch.content.placements",
        **_now_in("ppcfetch.retired.content", "add_countries"),
    },
    "ppcfetch.content.screenshots": {"DEADLINE_MS": "ppcfetch.content.ocr.choice"},
    "ppcfetch.content.store": _now_in("ppcfetch.retired.content", "named_domain"),
    "ppcfetch.content.transcribe": _now_in(
        "ppcfetch.content.transcript", "MAX_MISREAD", "corrected"
    ),
    "ppcfetch.content.window": _now_in("ppcfetch.retired.content", "lock_content", "forget_others"),
    "web.rendering.facts": _now_in("ppcfetch.retired.change_words", "sum_up_rivals"),
    "ppcfetch.activity.change_words": _now_in(
        "ppcfetch.retired.change_words", "describe_just_ended", "remark_on_count", "tell_difference"
    ),
    "ppcfetch.tracking.news.reading.act_reading": {
        "without_strangers_acts": "ppcfetch.retired.acts"
    },
    "ppcfetch.tracking.news.rows.stories": _now_in(
        "ppcfetch.tracking.news.reading.restored_prices", "with_restored_prices"
    ),
    "ppcfetch.tracking.news.words.move_words": _now_in(
        "ppcfetch.retired.move_words", "name_move", "name_variants", "notes_on_move"
    ),
    "ppcfetch.tracking.phrases.postgres.moves": {
        "REREADING": "ppcfetch.tracking.phrases.postgres.pending"
    },
    "ppcfetch.tracking.phrases.postgres.older_ads": _now_in(
        "ppcfetch.retired.wordings", "is_rereading", "without"
    ),
    "ppcfetch.tracking.phrases.postgres.wording_queue": {
        "IS_UPGRADING": "ppcfetch.retired.due",
        "REREADING": "ppcfetch.tracking.phrases.postgres.pending",
    },
    "ppcfetch.tracking.events.wordings": "ppcfetch.retired.wordings",
    "ppcfetch.text.folding": _now_in("ppcfetch.retired.catalogue", "searchable"),
    "ppcfetch.following.feed": "ppcfetch.retired.feed",
    "ppcfetch.tracking.watches.finishing": _now_in(
        "ppcfetch.retired.following", "forecast_of_list"
    ),
    "ppcfetch.tracking.lists.lists": _now_in(
        "ppcfetch.tracking.lists.cancelling", "BATCH", "requester_of"
    ),
    "ppcfetch.following.new_wordings": "ppcfetch.retired.new_wordings",
    "ppcfetch.tracking.watches.news": {
        "CAME": 200,
        "FIRST_ADS": 8,
        "GONE": 20,
        "SAMPLE": 1_000,
        **_now_in(
            "ppcfetch.retired.news",
            "Window",
            "Wording",
            "DomainNews",
            "read_news",
            "read_statuses",
            "gather_news",
        ),
    },
    "ppcfetch.following.news_sql": {
        **_now_in("ppcfetch.tracking.watches.news", "CHECKS", "FIGURES"),
        **_now_in("ppcfetch.retired.following", "NOT_ALL_READ", "OLD_WORDINGS"),
        **_now_in("ppcfetch.retired.following", "GONE", "NEW_ADS", "NEWCOMERS", "WORDINGS"),
    },
    "ppcfetch.following.news_words": "ppcfetch.retired.news_words",
    "ppcfetch.following.replaced": {
        "Wording": "ppcfetch.retired.news",
        **_now_in("ppcfetch.retired.replaced", "ENDED", "TRIES", "read_replaced"),
    },
    "ppcfetch.following.retired": "ppcfetch.retired.following",
    "ppcfetch.following.verdicts": "ppcfetch.verdicts.store",
    "ppcfetch.tracking.shares.cost": _now_in(
        "ppcfetch.retired.spending", "describe_rest", "searches_for_rest"
    ),
    "ppcfetch.tracking.shares.share": {
        "affordable": "ppcfetch.retired.following",
        **_now_in("ppcfetch.retired.spending", "cost_sql", "refresh_cost_sql"),
        **_now_in("ppcfetch.tracking.shares.debts", "AHEAD", "Debts", "note_stretch"),
        **_now_in(
            "ppcfetch.tracking.shares.plan_share",
            "Shares",
            "note_billed_stretch",
            "read_billed_stretch",
        ),
    },
    "ppcfetch.tracking.shares.plan_share": {"read_demands": "ppcfetch.tracking.shares.demands"},
    "ppcfetch.tracking.watches.due": {
        "describe_waiting": "ppcfetch.retired.waiting",
        "MEAN_SPREAD": "ppcfetch.tracking.shares.share",
    },
    "ppcfetch.tracking.lateness.late_reasons": {"note_held_back": "ppcfetch.tracking.shares.share"},
    "ppcfetch.tracking.phrases.filed_offers": {"FiledOffers": "ppcfetch.retired.subjects"},
    "ppcfetch.tracking.phrases.keys": _now_in(
        "ppcfetch.retired.subjects", "EVERYTHING", "subject_of"
    ),
    "ppcfetch.tracking.phrases.misreadings": {"Misreadings": "ppcfetch.retired.subjects"},
    "ppcfetch.tracking.phrases.naming": _now_in(
        "ppcfetch.retired.subjects", "Names", "name_offers"
    ),
    "ppcfetch.tracking.phrases.pairing": _now_in("ppcfetch.retired.subjects", "Pair", "Pairing"),
    "ppcfetch.tracking.phrases.phrase": _now_in(
        "ppcfetch.retired.subjects", "own_shape_key", "subject_key"
    ),
    "ppcfetch.tracking.phrases.subjects": {
        **_now_in("ppcfetch.retired.subjects", "has_other_conditions", "has_same_subject"),
        "is_only_offer": "ppcfetch.retired.subjects",
        "names_old_price": "ppcfetch.tracking.phrases.equality",
        "terms_of": "ppcfetch.tracking.phrases.phrase",
    },
    "ppcfetch.tracking.phrases.things": _now_in(
        "ppcfetch.retired.subjects", "name_thing", "says_sale"
    ),
    "ppcfetch.fetching.refresh.fetch": {"UNTIL_WANTED": "ppcfetch.retired.waiting"},
    "ppcfetch.fetching.refresh.postgres.agreement": {"join_free": "ppcfetch.retired.waiting"},
    "ppcfetch.fetching.refresh.postgres.promotion": {"stays_in_bulk": "ppcfetch.retired.waiting"},
    "ppcfetch.fetching.refresh.postgres.spending": {"LIMITS": "ppcfetch.retired.waiting"},
    "ppcfetch.tracking.watches.visits": {"PAUSE": "ppcfetch.retired.following"},
    "ppcfetch.tracking.watches.watch_list": {
        "MOST": 1_000,
        **_now_in("ppcfetch.retired.following", "WatchList", "watched_by", "read_watch_list"),
    },
    "ppcfetch.frozen": "ppcfetch.retired.frozen",
    "ppcfetch.reporting.inbox.feed": {"read_own_feed": "ppcfetch.retired.inbox"},
    "ppcfetch.reporting.inbox.followed": _now_in(
        "ppcfetch.retired.inbox", "PAGE", "Followed", "read_followed"
    ),
    "ppcfetch.reporting.inbox.retired": "ppcfetch.retired.inbox",
    "ppcfetch.reporting.messages.brand_notice": {
        "MAX_FINDINGS": "ppcfetch.reporting.messages.notice",
        "brand_notice": "ppcfetch.retired.messages",
    },
    "ppcfetch.reporting.messages.delivery": {
        **_now_in("ppcfetch.retired.messages", "AT_ONCE"),
        "TESTED": "ppcfetch.reporting.messages.finding",
    },
    "ppcfetch.reporting.messages.due": {
        **_now_in("ppcfetch.reporting.messages.due_rule", "MAX_WAIT", "REMIND_EVERY"),
        **_now_in(
            "ppcfetch.reporting.messages.scope", "ALERTS", "DOMAINS", "HAS_EVENTS", "IS_UNTOLD"
        ),
        **_now_in("ppcfetch.retired.due", "IS_ACTIVE", "IS_PENDING", "MAY_BE_FAILING"),
        "UNTOLD_NOTICES": "ppcfetch.retired.due",
        "covers_brand": "ppcfetch.reporting.messages.scope",
    },
    "ppcfetch.reporting.messages.finding": _now_in("ppcfetch.retired.messages", "find_news"),
    "ppcfetch.reporting.messages.notice": {
        **_now_in("ppcfetch.retired.messages", "compose", "is_worth_telling"),
        "MAX_LINES": 5,
    },
    "ppcfetch.reporting.messages.running_ads": _now_in(
        "ppcfetch.retired.messages", "with_biggest_difference"
    ),
    "ppcfetch.reporting.messages.retired": "ppcfetch.retired.messages",
    "ppcfetch.following.wording_queue": "ppcfetch.tracking.phrases.postgres.wording_queue",
    "ppcfetch.reporting.messages.webhook_data": _now_in("ppcfetch.retired.messages", "domain_data"),
    "ppcfetch.reporting.messages.writing": {
        "MENTIONS": "ppcfetch.reporting.messages.chat",
        "TEAMS": "ppcfetch.reporting.messages.chat",
    },
    "ppcfetch.operations.monitoring.alarm_news": _now_in("ppcfetch.retired.alarm_post", "post"),
    "ppcfetch.fetching.refresh.postgres.lists": "ppcfetch.tracking.lists.lists",
    "ppcfetch.fetching.refresh.postgres.watches": "ppcfetch.tracking.watches.watches",
    "ppcfetch.fetching.refresh.schedule": "ppcfetch.tracking.watches.schedule",
    "ppcfetch.fetching.permits.line": {"note_search": "ppcfetch.retired.spending"},
    "ppcfetch.text.prices.offers": _now_in(
        "ppcfetch.retired.offers", "amounts_of_offer", "is_discount"
    ),
    "ppcfetch.text.prices.terms": _now_in("ppcfetch.retired.offers", "SALE"),
    "ppcfetch.reporting.reports.current_offers": _now_in(
        "ppcfetch.retired.offer_tables", "read_shops", "with_current_offers"
    ),
    "ppcfetch.reporting.reports.offers": _now_in(
        "ppcfetch.retired.offer_tables",
        "is_within",
        "read_offers",
        "read_offers_with",
        "span_of_moves",
    ),
    "ppcfetch.reporting.reports.report": _now_in("ppcfetch.retired.report_choices", "read_choices"),
    "ppcfetch.tracking.suggestions.answers": _now_in(
        "ppcfetch.retired.catalogue", "without_hidden"
    ),
    "ppcfetch.verdicts.accounts": _now_in(
        "ppcfetch.retired.verdicts", "read_owners", "read_verdicts"
    ),
    "ppcfetch.verdicts.store": _now_in("ppcfetch.retired.verdicts", "unmark_advertiser"),
    "ppcfetch.wiring.verification": _now_in("ppcfetch.retired.verification", "watch_archive"),
    "ppcfetch.wiring.worker": _now_in(
        "ppcfetch.wiring.pacing", "PREVIEWS_AT_ONCE", "SCRIPTS_A_PICTURE"
    ),
    "web.account": "web.accounts.views",
    "web.accounts.password_links": _now_in("ppcfetch.accounts.account_mail", "SUBJECT", "TEXT"),
    "web.domain_page.chart": "ppcfetch.retired.month_chart",
    "web.domain_page.freshness": {
        **_now_in("web.domain_page.bar", "NOTHING", "describe_total"),
        **_now_in("web.domain_page.estimates", "ADS_PER_PAGE", "MARGIN", "PROMPT", "SHARED_BY"),
        **_now_in("web.domain_page.estimates", "SLOWEST_PAGE", "SMALLEST_STEP", "STEPS"),
        **_now_in("web.domain_page.estimates", "left_of", "pages_of", "wait_of"),
        **_now_in("web.domain_page.ended_bar", "JUST_NOW", "NEARLY"),
        "with_cost": "ppcfetch.retired.spending",
    },
    "web.api.following": {
        **_now_in("web.api.news", "News", "Since", "WatchedNews", "get_news"),
        "WEEK": "ppcfetch.catalogue.figures:RECENT",
    },
    "web.brands": {
        **_now_in("web.brands.alerts", "blueprint", "index", "show"),
        **_now_in("web.brands.alerts", "edit", "save", "review", "delete"),
        "REVIEWS": "web.deciding.rows",
    },
    "web.buffering_worker": "web.http.buffering_worker",
    "web.cases": "web.brands.cases",
    "web.domain_page.history": _now_in(
        "ppcfetch.retired.domain_page", "MOST_NAMED", "KINDS", "history_of"
    ),
    "web.domain_page.payers": _now_in("ppcfetch.retired.domain_page", "has_lone_owner"),
    "web.domain_page.selection": _now_in("ppcfetch.retired.domain_page", "COUNTRY_LENGTH"),
    "web.domain_page.story": "ppcfetch.retired.story",
    "ppcfetch.tracking.news.reading.timeline": _now_in(
        "ppcfetch.retired.story", "Recent", "read_recent"
    ),
    "ppcfetch.retired.story": {
        "NEWS": "ppcfetch.tracking.news.reading.history:HEADLINE_DAYS",
        "WEEKDAY": "ppcfetch.tracking.news.words.descriptions",
    },
    "web.domain_page.views": {"WITHDRAWN": "web.domain_page.render"},
    "web.domain_page.wordings": _now_in("ppcfetch.retired.domain_page", "sorted_by"),
    "web.evidence": "web.brands.evidence",
    "web.http.buffering_worker": {"MAX_HEAD_BYTES": "web.http.request_buffer"},
    "web.inbox.page": {"CARDS": 4, "MORE_CARDS": 60},
    "web.inbox.retired": "ppcfetch.retired.inbox_page",
    "web.inbox.summary": _now_in(
        "ppcfetch.retired.inbox_page", "cards_of", "groups_of", "outdated", "sum_up"
    ),
    "web.inbox.watch_list": {
        **_now_in("web.inbox.page", "AT_ONCE", "CARDS", "MORE_CARDS"),
        "WEEK": "ppcfetch.catalogue.figures:RECENT",
        "LISTS": 5,
        "MAX_LISTED": 500,
    },
    "ppcfetch.operations.alarms": {
        **_now_in("ppcfetch.operations.alarms.queue", "MAX_DEAD_PER_HOUR", "MAX_DELIVERIES"),
        "STANDSTILL_LEASES": "ppcfetch.operations.alarms.queue",
        "MIN_FREE_BYTES": "ppcfetch.operations.alarms.storage",
        "POSTING_TURN": "ppcfetch.operations.alarms.lifecycle",
    },
    "web.lists.bar": {"PACE_OF": "ppcfetch.tracking.lists.table"},
    "web.lists.changes": _now_in("ppcfetch.retired.list_pages", "request_outdated"),
    "web.lists.table": {
        "PAGE": "ppcfetch.tracking.lists.table",
        **_now_in("ppcfetch.retired.list_pages", "page_of", "tabs_of"),
    },
    "web.messages": "web.inbox.messages",
    "web.own_account": "web.accounts.own_account",
    "web.pages.advertiser": {
        **_now_in("web.domain_page.paid_domains", "ANY_NUMBER", "CARDS", "SHARED_WORDS"),
        **_now_in("web.domain_page.paid_domains", "sentence_of", "shared_words"),
    },
    "web.pages.feeds": "web.inbox.feeds",
    "web.pages.home": {"CARDS": 4},
    "web.pages.name_search": "web.search.name_search",
    "web.pages.search": "web.search.views",
    "web.password_links": "web.accounts.password_links",
    "web.pictures": "web.pages.pictures",
    "web.rendering.charts": _now_in("ppcfetch.retired.sparkline", "Sparkline", "sparkline"),
    "web.rendering.costs": _now_in("ppcfetch.retired.list_pages", "cost_of_list"),
    "web.rendering.shortcuts": "ppcfetch.retired.jinja",
    "web.reports": {
        **_now_in("web.reports.views", "compose", "preview", "share", "revoke"),
        "show": "web.reports.secret_links",
    },
    "web.reports.edit_fields": _now_in("ppcfetch.retired.report_form", "fields_of"),
    "web.reports.form": {
        "comment_among": "ppcfetch.retired.report_choices",
        "restore_draft": "ppcfetch.retired.report_form",
    },
    "web.reports.views": _now_in("web.reports.secret_links", "show"),
    "web.watch_list.summary": "web.inbox.summary",
    "web.watch_list.views": "web.inbox.watch_list",
    "web.wsgi": _now_in("ppcfetch.wiring.site_server", "CONFIGURATION", "gunicorn_arguments"),
}

_KNOWN = {name.rsplit(".", up)[0] for name in MOVED for up in range(name.count(".") + 1)}
"""The modules in the table, and the packages that lead to them."""


def install() -> None:
    """Make the old names work, also in modules that are being imported already."""
    sys.meta_path.insert(0, _Finder())
    for name in _KNOWN & sys.modules.keys():
        _add_old_names(sys.modules[name])


def _successor(name: str) -> str | None:
    """Return the new name of a module that has moved, alone or with a package above it."""
    prefix = name
    while prefix:
        if isinstance(row := MOVED.get(prefix), str):
            return row + name.removeprefix(prefix)
        prefix = prefix.rpartition(".")[0]
    return None


class _Finder:
    """Takes over the import of the known modules and of those in moved packages, and no other."""

    def find_spec(
        self, name: str, path: Sequence[str] | None, _target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if successor := _successor(name):
            # With the successor's file, so that `python -m` finds the code too.
            new = find_spec(successor)
            return new and ModuleSpec(name, _Gone(name, new.origin or ""), origin=new.origin)
        if name not in _KNOWN:
            return None
        spec = PathFinder.find_spec(name, path)
        if spec and spec.origin:
            spec.loader = _Present(name, spec.origin)
            return spec
        # As a package, so that old modules can be looked for below it.
        return ModuleSpec(name, _Gone(name, ""), is_package=True)


class _Present(SourceFileLoader):
    """Loads a module that still has a file."""

    def exec_module(self, module: ModuleType) -> None:
        _add_old_names(module)
        super().exec_module(module)


class _Gone(SourceFileLoader):
    """Loads a module that has no file any more."""

    def exec_module(self, module: ModuleType) -> None:
        if successor := _successor(self.name):
            sys.modules[self.name] = import_module(successor)
        else:
            _add_old_names(module)


def _add_old_names(module: ModuleType) -> None:
    row = MOVED.get(module.__name__)
    left = row if isinstance(row, Mapping) else {}

    def find(name: str) -> object:
        if isinstance(place := left.get(name), str):
            home, _, renamed = place.partition(":")
            return getattr(import_module(home), renamed or name)
        if place is not None:
            return place
        if f"{module.__name__}.{name}" in _KNOWN:
            return import_module(f"{module.__name__}.{name}")
        if name == "__all__" and left:  # for `import *`
            return [one for one in (*vars(module), *left) if not one.startswith("_")]
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

    vars(module)["__getattr__"] = find
