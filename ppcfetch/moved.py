"""Keep the Python names of earlier releases importable after they were moved or renamed.

The old names are only for other people's programs; our own code must use the new ones. Importing
`ppcfetch` calls `install`, which adds an import hook for the two tables below.

`_MOVED_ELSEWHERE` has a row for each old module. The row is one of two things:

- The module's new name. Both names then import the same module object. The new name of a package
  applies to every module inside it, so a row about such a module uses the package's new name.
- The names that have left the module. Each maps to the module that has it now, followed by `:name`
  if it was renamed too. A constant that no longer has any effect maps to its last value.

`_RENAMED` lists the names that have changed within their module, as old name and new name.
"""

import sys
from collections.abc import Mapping, Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import find_spec
from types import ModuleType


def _now_in(module: str, *names: str) -> dict[str, str | int]:
    return dict.fromkeys(names, module)


_MOVED_ELSEWHERE: Mapping[str, str | Mapping[str, str | int]] = {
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
    "ppcfetch.fetching.refresh.postgres.promotion": _now_in(
        "ppcfetch.retired.waiting", "count_as_promoted", "stays_in_bulk"
    ),
    "ppcfetch.fetching.refresh.postgres.spending": {"LIMITS": "ppcfetch.retired.waiting"},
    "ppcfetch.tracking.events.kinds": {"WORDINGS": "ppcfetch.retired.new_wordings"},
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

_RENAMED: Mapping[str, Mapping[str, str]] = {
    "ppcfetch.accounts.account_mail": {
        "ALARM_AFTER": "MAIL_ALARM_DELAY",
        "UNCONFIRMED_KEPT": "UNUSED_ACCOUNT_TTL",
        "lasting_failure": "read_mail_failure",
    },
    "ppcfetch.accounts.administration": {"note_own": "audit_own_action"},
    "ppcfetch.accounts.keys": {"START": "API_KEY_PREFIX"},
    "ppcfetch.accounts.links": {
        "INVITATION_LIFE": "INVITATION_TTL",
        "LIFE": "LINK_TTL",
        "invitation_life": "invitation_ttl",
    },
    "ppcfetch.accounts.own_data": {"SECRET": "SECRET_COLUMNS"},
    "ppcfetch.accounts.passwords": {"AT_ONCE": "MAX_CONCURRENT_HASHES"},
    "ppcfetch.accounts.undelivered": {"note_invitation": "set_invitation_error"},
    "ppcfetch.accounts.users": {"Account": "UserAccount"},
    "ppcfetch.activity.acts": {
        "FALLS": "FALL_KINDS",
        "Share": "Contribution",
        "dated_from": "effective_date",
        "days_of_ads": "act_date_range",
    },
    "ppcfetch.activity.change_words": {
        "date_count": "count_date_suffix",
        "write_ads": "format_ad_count",
    },
    "ppcfetch.activity.comparison": {"days_before": "baseline_period"},
    "ppcfetch.activity.counting": {"running_from": "group_running_ads"},
    "ppcfetch.activity.counts": {
        "Counts": "ActivityCounts",
        "TODAY": "TODAY_INDEX",
        "add_up": "sum_series",
    },
    "ppcfetch.activity.credit": {"other_payer": "main_third_party"},
    "ppcfetch.activity.levels": {"Change": "LevelChange"},
    "ppcfetch.activity.rules": {"lasting_stop": "ongoing_stop"},
    "ppcfetch.activity.running": {"Listing": "ListedAdsFilter"},
    "ppcfetch.activity.thresholds": {
        "FEW_ADS": "MIN_CHANGE_ADS",
        "FORMAT_KNOWN": "MIN_HISTORY_DAYS",
        "KNOWN_DAYS": "MIN_KNOWN_DAYS",
        "LATE": "LOOKBACK_DAYS",
        "MANY_ADS": "MIN_LAUNCH_ADS",
        "RUNNING": "LAG_DAYS",
        "SETTLED": "CONFIRM_DAYS",
        "STALE": "MAX_NEWS_DAYS",
        "STALL": "MAX_DELAY_DAYS",
    },
    "ppcfetch.archive.ad": {"WHOLE_SHARE": "MIN_COMPLETE_FRACTION"},
    "ppcfetch.archive.ad_codes": {
        "FORMATS": "FORMATS_BY_CODE",
        "PREVIEWS": "PREVIEW_KINDS_BY_CODE",
    },
    "ppcfetch.archive.client": {
        "KNOWN_TO_ADVERTISE": "DEFAULT_CONTROL_DOMAIN",
        "checked_address": "validate_base_url",
    },
    "ppcfetch.archive.content": {"Source": "WordsOrigin"},
    "ppcfetch.archive.control_query": {"Control": "ControlQuery"},
    "ppcfetch.archive.details": {"Selection": "AudienceSelection", "Summary": "DetailsSummary"},
    "ppcfetch.archive.only_country": {"why_no_look_up": "placement_restriction"},
    "ppcfetch.archive.order": {"reached": "listed_back_to", "times_of": "last_shown_times"},
    "ppcfetch.archive.pace": {
        "NOT_ITS_TURN": "RATE_LIMITED_PREFIX",
        "ORDINARY_SEARCHES": "DEFAULT_SEARCH_CEILING",
        "Plan": "PaceLimits",
        "note_plan": "record_pace_limits",
        "read_ordinary_searches": "read_default_ceiling",
        "read_plan": "read_pace_limits",
    },
    "ppcfetch.archive.placements": {
        "ASK_AGAIN_AFTER": "PLACEMENT_RECHECK_DELAY",
        "search_in": "placement_query",
    },
    "ppcfetch.archive.postgres.blocks": {
        "LONGEST_REST": "MAX_BLOCK_COOLDOWN",
        "SEARCHES_FIRST": "EXTRA_PREVIEW_DELAY",
        "Standing": "BlockStatus",
        "TRIAL": "TRIAL_TIMEOUT",
        "note_block": "record_block",
        "read_standings": "read_block_statuses",
    },
    "ppcfetch.archive.postgres.origin": {
        "NotedSource": "RecordedSource",
        "Origin": "DataOrigin",
        "note_source": "record_source",
    },
    "ppcfetch.archive.postgres.outages": {"note_outage": "record_outage"},
    "ppcfetch.archive.postgres.quota": {
        "Hold": "QuotaHold",
        "claim_reading": "reserve_account_poll",
        "note_account": "record_provider_account",
        "note_refusal": "record_provider_refusal",
    },
    "ppcfetch.archive.preview.display_ad": {"poster_of": "poster_video_id"},
    "ppcfetch.archive.preview.hosts": {"HOSTS": "PREVIEW_URL_PREFIXES"},
    "ppcfetch.archive.preview.javascript": {
        "STRING": "JS_STRING_PATTERN",
        "join_halves": "join_surrogates",
    },
    "ppcfetch.archive.preview.picture": {"save_picture": "reencode_picture"},
    "ppcfetch.archive.preview.strangers": {"words": "clean_ad_text"},
    "ppcfetch.archive.rate_limit.local": {"UNKNOWN_ASKERS": "DEFAULT_PROCESS_COUNT"},
    "ppcfetch.archive.rate_limit.polite": {"WITHOUT_DATABASE": "DATABASE_DOWN_DELAY"},
    "ppcfetch.archive.rate_limit.shared": {
        "Free": "FreePermits",
        "MIN_PART": "MIN_RATE_FRACTION",
        "NO_TIME": "ZERO_DELAY",
    },
    "ppcfetch.archive.recording.redaction": {"without_names": "pseudonymise"},
    "ppcfetch.archive.sources.failures": {"refuse": "raise_for_provider_error"},
    "ppcfetch.archive.sources.searchapi.client": {"Client": "SearchApiClient"},
    "ppcfetch.archive.sources.serpapi.client": {"Client": "SerpApiClient"},
    "ppcfetch.archive.sources.source": {
        "Account": "ProviderAccount",
        "DEADLINE": "ARCHIVE_TIMEOUT",
    },
    "ppcfetch.archive.sources.values": {
        "NOTHING": "NO_ADS_PAGE",
        "count_of": "clamp_count",
        "day_of": "parse_utc_day",
        "moment_of": "parse_iso_moment",
        "page_of": "build_provider_page",
    },
    "ppcfetch.archive.suggestions": {"LIMIT": "SUGGESTION_LIMIT"},
    "ppcfetch.archive.transport": {"Reply": "ArchiveResponse", "Request": "ArchiveRequest"},
    "ppcfetch.archive.verify": {
        "Check": "ProbeResult",
        "LINES": "ARCHIVE_PROBES",
        "MOST": "MIN_PRESENT_FRACTION",
        "NOBODY": "DOMAIN_WITHOUT_ADS",
        "Session": "ProbeContext",
        "Verdict": "ProbeOutcome",
    },
    "ppcfetch.archive.wire.answer": {
        "Answer": "WirePage",
        "Content": "WireContent",
        "Row": "WireRow",
    },
    "ppcfetch.archive.wire.details": {
        "details_of": "details_request",
        "numbered_day": "parse_yyyymmdd",
    },
    "ppcfetch.archive.wire.names": {
        "advertiser_of": "advertiser_request",
        "stored_name": "sanitise_name",
        "suggestions_for": "suggestions_request",
        "suggestions_of": "build_suggestions",
    },
    "ppcfetch.archive.wire.page": {
        "COUNT": "COUNT_PATTERN",
        "page_in": "build_archive_page",
        "refuse_error": "raise_for_error_body",
        "says_nothing": "is_empty_response",
    },
    "ppcfetch.archive.wire.preview": {"Picture": "ImgAttributes"},
    "ppcfetch.archive.wire.question": {
        "CONTEXT": "REQUEST_CONTEXT",
        "Question": "WireRequest",
        "form": "encode_form",
    },
    "ppcfetch.archive.wire.refusal": {"refuse": "raise_for_archive_error"},
    "ppcfetch.archive.wire.rows": {"ADVERTISER": "ADVERTISER_ID_PATTERN"},
    "ppcfetch.catalogue.ads": {
        "AD": "STORED_AD_COLUMNS",
        "CONTENT": "CONTENT_COLUMNS",
        "FEW": "MAX_COLLECTED_ADS",
        "WITH_CONTENT": "JOIN_CONTENT_SQL",
        "one_ad": "read_ad_records",
    },
    "ppcfetch.catalogue.backlog": {
        "SILENCE": "TRANSCRIBER_TIMEOUT",
        "TRANSCRIBER": "TRANSCRIBER_FACT",
        "describe": "describe_ad_backlog",
    },
    "ppcfetch.catalogue.domain_page": {
        "NEWEST": "MAX_NEWEST_ADS",
        "read_details": "fill_domain_page",
        "read_unlisted_others": "read_extra_third_parties",
    },
    "ppcfetch.catalogue.export": {
        "Column": "ExportColumn",
        "Gaps": "ExportGaps",
        "LINES": "LINES_PER_BATCH",
        "Selection": "ExportSelection",
        "harmless": "escape_csv_cell",
    },
    "ppcfetch.catalogue.figures": {
        "ACTIVE": "ACTIVE_PERIOD",
        "HELD": "TOTAL_ADS_SQL",
        "RECENT": "RECENT_PERIOD",
        "SUMS": "RECENT_COUNTS_SQL",
        "new_from": "new_ad_cutoff",
    },
    "ppcfetch.catalogue.named_domains": {"MOST": "MAX_NAMED_DOMAINS"},
    "ppcfetch.catalogue.overview": {
        "BATCH": "OVERVIEW_BATCH_SIZE",
        "DomainRow": "DomainOverview",
        "read_rows": "read_domain_overviews",
    },
    "ppcfetch.catalogue.pages.ad": {"LOOKED_AT": "MAX_RELATED_ADS"},
    "ppcfetch.catalogue.pages.advertiser": {
        "ADS_LOOKED_AT": "SAMPLE_ADS_PER_DOMAIN",
        "DOMAINS": "MAX_PAID_DOMAINS",
        "NAMESAKES": "MAX_NAMESAKES",
        "NEWEST": "MAX_LATEST_ADS",
    },
    "ppcfetch.catalogue.pages.check": {
        "AHEAD": "ARCHIVE_DATE_MARGIN",
        "Found": "CheckAds",
        "LOOKED_AT": "MAX_SCANNED_PER_FORMAT",
        "MOST": "MAX_ADS_PER_FORMAT",
    },
    "ppcfetch.catalogue.payers": {
        "ELSEWHERE": "MAX_OTHER_DOMAINS",
        "Evidence": "VerdictBasis",
        "Payer": "PayingAdvertiser",
        "identify": "add_verdicts_and_names",
        "read_payers": "read_domain_advertisers",
        "twins_among": "disambiguated_names",
    },
    "ppcfetch.catalogue.period": {"LOOKED_AT": "MAX_SCANNED_ADS", "OVERLAPS": "IN_PERIOD_SQL"},
    "ppcfetch.catalogue.progress": {"FETCH": "SELECT_FETCH", "FETCHES": "MAX_LISTED_FETCHES"},
    "ppcfetch.catalogue.read_ads": {
        "FROM_CONTENT": "FROM_CONTENT_SQL",
        "MOST_DIFFERENT": "MAX_DISTINCT_ADS",
        "conditions_of": "ad_filter_sql",
        "read_whole": "read_full_ads",
        "stand_in": "placeholder_ad",
    },
    "ppcfetch.catalogue.same_wording": {"ALIKE": "MAX_SIMILAR_ADS", "Question": "WordingQuery"},
    "ppcfetch.catalogue.search.ads": {
        "MAX_LOOKED_AT": "MAX_CANDIDATE_ADS",
        "says": "ad_text_matches",
    },
    "ppcfetch.catalogue.search.filters": {"Resolved": "ResolvedFilters"},
    "ppcfetch.catalogue.search.names": {"PIECE": "TRIGRAM_LENGTH"},
    "ppcfetch.catalogue.search.query": {
        "LIST": "LIST_FILTER",
        "MIN_BEGINNING": "MIN_PREFIX_LENGTH",
    },
    "ppcfetch.catalogue.search.results": {
        "FEW_MATCHES": "MAX_COMPLETION_MATCHES",
        "NAMES": "MAX_NAME_HITS",
        "Suggestions": "Completions",
        "meant_instead": "find_intended_domain",
        "resolve": "resolve_reference",
    },
    "ppcfetch.catalogue.search.signs": {"is_signed_in": "matches_with_signs"},
    "ppcfetch.catalogue.search.spelling": {
        "LOOKED_AT": "MAX_SAMPLED_TEXTS",
        "corrected": "correct_spelling",
    },
    "ppcfetch.catalogue.several": {"WITH_FIGURES": "JOIN_FIGURES_SQL"},
    "ppcfetch.catalogue.titles": {"read_twins": "read_disambiguated_names"},
    "ppcfetch.catalogue.views": {
        "Absence": "PlacementAbsence",
        "Choice": "MatchingAds",
        "Content": "StoredContent",
        "Counts": "CatalogueTotals",
        "Waiting": "WaitStatus",
    },
    "ppcfetch.catalogue.window": {
        "Chosen": "FilteredAds",
        "FEW_PAYERS": "MAX_HISTORY_ADVERTISERS",
        "PAYERS": "MAX_PAGE_ADVERTISERS",
        "choose": "filter_ads",
        "outline_choice": "read_matching_outlines",
        "read_choice": "read_matching_ads",
    },
    "ppcfetch.catalogue.wordings": {
        "Alike": "OutlineGroup",
        "Change": "DiffSegment",
        "MAX_PLACE_LENGTH": "MAX_LANDING_LENGTH",
        "are_alike": "is_same_picture",
        "changes": "diff_words",
        "earliest": "earliest_shown",
        "fold_ads": "group_into_cards",
        "latest": "latest_shown",
        "longest": "max_days_shown",
    },
    "ppcfetch.catalogue.words": {
        "FORMATS": "FORMAT_LABELS",
        "HIDDEN": "HIDDEN_ERROR",
        "KINDS": "AD_KIND_LABELS",
        "MALFORMED": "MALFORMED_NOTE",
        "POLITICAL": "POLITICAL_NOTE",
        "SHRUNK": "MISSING_ADS_NOTE",
        "STATES": "CHECK_STATE_LABELS",
        "UNREADABLE": "UNREADABLE_ERROR",
    },
    "ppcfetch.cli": {"WITHOUT_WARNING": "SKIP_SETTINGS_WARNING"},
    "ppcfetch.cli.earlier_keys": {
        "RENAMED": "LEGACY_KEY_NAMES",
        "UNSPLIT_FETCH": "LEGACY_FETCH_FIELDS",
        "UNSPLIT_JOB": "LEGACY_JOB_FIELDS",
        "job_keys": "legacy_job_keys",
        "with_earlier_names": "with_legacy_keys",
    },
    "ppcfetch.cli.files": {
        "Counted": "CountingWriter",
        "STANDARD": "STDIO_PATH",
        "source": "open_input",
    },
    "ppcfetch.cli.import_list": {
        "INTERRUPTED": "EXIT_INTERRUPTED",
        "SHOWN": "MAX_PRINTED_REFUSALS",
        "print_reading": "print_parser_notes",
        "reading": "open_domain_file",
    },
    "ppcfetch.cli.incident": {"NOT_SHOWN": "NOT_REPRODUCED_MESSAGE"},
    "ppcfetch.cli.people": {"DONE": "CHANGE_CONFIRMATIONS"},
    "ppcfetch.cli.status": {"LINES": "CAPPED_STATS", "MARKS": "SEVERITY_LABELS"},
    "ppcfetch.cli.terminal": {
        "JOB": "JOB_ID_TYPE",
        "by_this_user": "audit_entry",
        "naming": "prefix_errors",
    },
    "ppcfetch.content.broken": {"BROKEN": "BROKEN_PREVIEW_ERROR", "give_back": "restore_content"},
    "ppcfetch.content.copies": {"Claims": "PreviewReservations"},
    "ppcfetch.content.layout": {"Line": "OcrLine"},
    "ppcfetch.content.line": {
        "JOBS_A_LANE": "MAX_JOBS_PER_SLOT",
        "LANES": "PREVIEW_SLOTS",
        "Rivals": "CompetingWork",
        "join_line": "enqueue_domain",
        "note_left": "update_backlog",
        "rivals_of": "read_competing_work",
        "take_next": "take_next_domains",
    },
    "ppcfetch.content.model": {
        "ADDED": "RAPID_FOLDER",
        "MODEL": "DEFAULT_MODEL",
        "missing_part": "ocr_install_advice",
    },
    "ppcfetch.content.ocr.choice": {
        "Attempt": "OcrAttempt",
        "MIN_OF_ROW": "MIN_ROW_CONFIDENCE",
        "NO_IDEA": "MIN_WORD_CONFIDENCE",
        "SURE": "HIGH_CONFIDENCE",
    },
    "ppcfetch.content.ocr.engine": {"Found": "OcrWord", "LEFT_OUT": "SKIPPED_TEXT"},
    "ppcfetch.content.ocr.rapid": {"DOUBT": "UNCERTAINTY_FACTOR", "REACH": "CHARACTER_RADIUS"},
    "ppcfetch.content.ocr.rows": {
        "MARK": "ACCENT_HEIGHT",
        "Row": "RowImage",
        "phrases_of": "phrase_spans",
    },
    "ppcfetch.content.ocr.shapes": {"NAMES": "SYSTEM_NAMES"},
    "ppcfetch.content.placements": {
        "MOST_ADS": "MAX_PLACEMENT_ADS",
        "PAGE": "ARCHIVE_PAGE_SIZE",
        "most_pages": "max_search_pages",
    },
    "ppcfetch.content.previews": {
        "LONGEST_REST": "MAX_POSTPONEMENT",
        "STEP": "SAVE_BATCH_SIZE",
        "STEP_SECONDS": "MAX_UNSAVED_SECONDS",
        "TURN": "MAX_ADS_PER_TURN",
    },
    "ppcfetch.content.request": {
        "ADS_AT_ONCE": "MAX_OPENED_ADS",
        "ASKED_IN_VAIN": "FAILED_DETAILS_SQL",
        "BEING_ASKED_ABOUT": "PENDING_DETAILS_SQL",
        "DETAILS_AT_ONCE": "MAX_DETAILS_ADS",
        "JOBS_AT_ONCE": "MAX_JOBS_PER_USER",
        "catch_up": "fill_preview_slots",
        "pass_on": "queue_successors",
    },
    "ppcfetch.content.screenshots": {
        "CERTAIN": "MIN_LIKELIHOOD",
        "Line": "OcrLine",
        "MIN_OF_ADDRESS": "MIN_URL_CONFIDENCE",
        "SURE": "HIGH_CONFIDENCE",
    },
    "ppcfetch.content.store": {
        "Reading": "PreviewResult",
        "derived": "derived_columns",
        "words_in": "words_to_columns",
    },
    "ppcfetch.content.transcribe": {"announced": "sending_heartbeats"},
    "ppcfetch.content.transcript": {
        "TRIED": "SET_TRIED_SQL",
        "corrected": "correct_display_url",
        "read_before": "cached_transcript",
    },
    "ppcfetch.content.window": {
        "CURRENT": "CURRENT_ADS_SQL",
        "FORBIDDEN": "FORBIDDEN_ERROR",
        "NEWEST": "NEWEST_ADS_SQL",
        "Plan": "PendingPreviews",
        "SCREEN": "SCREEN_ADS",
        "UNANSWERED": "NO_RESPONSE_ERROR",
        "window_of": "newest_ads_parameters",
    },
    "ppcfetch.days": {
        "ACTIVE": "ACTIVE_PERIOD",
        "LAG": "ARCHIVE_LAG",
        "LATE": "MAX_LISTING_DELAY",
        "RECENT": "RECENT_PERIOD",
    },
    "ppcfetch.domains.domain_list": {
        "Column": "DomainColumn",
        "Entry": "ListEntry",
        "HEADERS": "DOMAIN_HEADERS",
        "MAX_IN_VAIN": "MAX_BACKTRACKED_LINES",
    },
    "ppcfetch.domains.domain_list.free_text": {
        "Finding": "DomainCandidate",
        "PLATFORMS": "PROFILE_SITES",
        "find": "scan_domains",
        "nothing_in": "no_domain_result",
        "short": "short_excerpt",
    },
    "ppcfetch.domains.domain_list.reader": {"Column": "DomainColumn", "Entry": "ListEntry"},
    "ppcfetch.domains.domain_list.rows": {"MAX_IN_VAIN": "MAX_BACKTRACKED_LINES"},
    "ppcfetch.domains.domain_list.sections": {"Section": "RoleSection"},
    "ppcfetch.domains.domain_list.sources": {"Source": "FileContents", "Table": "InputTable"},
    "ppcfetch.domains.domain_list.table": {
        "HEADERS": "DOMAIN_HEADERS",
        "MAX_JUDGED": "MAX_CELL_CHARS",
        "folded": "header_key",
    },
    "ppcfetch.domains.domain_list.workbook": {"SECONDS": "PARSE_TIMEOUT_SECONDS"},
    "ppcfetch.domains.link_wrappers": {"carried": "embedded_urls", "innermost": "innermost_link"},
    "ppcfetch.domains.list_text": {
        "REMEMBERED": "MAX_DECODE_ERRORS",
        "UNLIKELY": "NON_WINDOWS_BYTES",
        "WINDOWS": "WINDOWS_1252",
    },
    "ppcfetch.fetching.permits.forecast": {
        "EFFORT": "MAX_SIMULATION_COST",
        "SLOW": "MAX_FORECAST_RATE",
    },
    "ppcfetch.fetching.permits.gate": {
        "AT_ONCE": "WAKE_BATCH_SIZE",
        "LONGEST_PAUSE": "MAX_POLL_DELAY",
        "SOON": "POLL_DELAY_AFTER_WAKE",
    },
    "ppcfetch.fetching.permits.line": {
        "FIRST_JOBS": "JOBS_PER_REQUESTER",
        "Line": "PermitQueue",
        "PROMPT": "WAKE_TIMEOUT",
        "call": "wake_waiting_jobs",
        "claims_of": "permit_requests",
        "note_permit": "record_permit",
        "read_line": "read_permit_queue",
    },
    "ppcfetch.fetching.permits.rule": {"Claim": "PermitRequest", "Turns": "PermitTurns"},
    "ppcfetch.fetching.refresh.ending": {"Tells": "EventScope"},
    "ppcfetch.fetching.refresh.fetch": {
        "MIN_TO_SHRINK": "MIN_TAKEDOWN_ADS",
        "SAME_TOP": "REREAD_TOP_AFTER",
        "SHRUNK_TO": "TAKEDOWN_FRACTION",
        "kind_of": "choose_fetch_kind",
    },
    "ppcfetch.fetching.refresh.import_domains": {"Report": "ImportResult"},
    "ppcfetch.fetching.refresh.list_end": {
        "Listing": "ListingSize",
        "judge_list_end": "classify_list_end",
    },
    "ppcfetch.fetching.refresh.missing_ads": {"judge_missing": "evaluate_missing_ads"},
    "ppcfetch.fetching.refresh.postgres.agreement": {
        "Rest": "RemainingCost",
        "agree": "agree_to_pay",
        "read_all": "continue_for_user",
        "read_rest": "read_remaining_cost",
    },
    "ppcfetch.fetching.refresh.postgres.budget": {
        "keep_budget": "require_allowance",
        "pages_used": "pages_used_sql",
    },
    "ppcfetch.fetching.refresh.postgres.ends": {"KINDS": "JOB_HOOKS"},
    "ppcfetch.fetching.refresh.postgres.fetches": {"ask": "store_request"},
    "ppcfetch.fetching.refresh.postgres.missing_ads": {"judge_check": "detect_takedown"},
    "ppcfetch.fetching.refresh.postgres.requesters": {
        "keep_active": "lock_for_joining",
        "keep_from_joining": "lock_requests",
    },
    "ppcfetch.fetching.refresh.postgres.spending": {"LIMIT_CODES": "PAYER_LIMIT_CODES"},
    "ppcfetch.fetching.refresh.price": {
        "Price": "CheckCost",
        "REPEATS": "RETRY_SEARCHES",
        "Size": "DomainSize",
        "TRIED_AGAIN_AFTER": "RETRY_STOPPED_AFTER",
        "estimate_rest": "estimate_remaining",
    },
    "ppcfetch.fetching.refresh.request": {"Request": "RefreshRequest"},
    "ppcfetch.fetching.walk.billing": {"History": "CheckHistory"},
    "ppcfetch.fetching.walk.checkpoint": {
        "LOOKS_AT_NOTHING": "EMPTY_PAGE_TRIES",
        "NOTHING_LEFT": "EMPTY_PAGE_ERROR",
    },
    "ppcfetch.fetching.walk.fetch_page": {"Gate": "GatePort", "Meter": "MeterPort"},
    "ppcfetch.fetching.walk.next_step": {"Position": "WalkState"},
    "ppcfetch.fetching.walk.page_changes": {
        "Known": "StoredPageData",
        "StoredAd": "AdRow",
        "changes": "compute_changes",
        "each_once": "deduplicate_ads",
        "merged": "merge_ad",
    },
    "ppcfetch.incidents.deploys": {"EARLY": "EARLY_DOMAINS", "LOAD": "LOAD_DOMAINS"},
    "ppcfetch.incidents.evidence": {"still_open": "unfinished_domains"},
    "ppcfetch.incidents.fourteen_hours": {"LONG": "LONG_JOB_DOMAIN", "SHORT": "SHORT_JOB_DOMAINS"},
    "ppcfetch.incidents.naive": {"PATIENCE": "NAIVE_REDIS_TIMEOUT"},
    "ppcfetch.incidents.rig": {
        "ANSWER_SECONDS": "EMULATOR_TIMEOUT_SECONDS",
        "ENDLESS": "HIGH_RETRY_LIMIT",
        "PATIENCE": "RIG_REDIS_TIMEOUT",
    },
    "ppcfetch.infrastructure.audit": {"Action": "AuditAction", "note": "record_audit"},
    "ppcfetch.infrastructure.counts": {
        "FORWARDED": "UNKNOWN_PROXY_METRIC",
        "OTHER_PREFIX": "UNKNOWN_PREFIX_METRIC",
        "count": "count_metric",
    },
    "ppcfetch.infrastructure.database": {"WAITING": "DB_WAIT_MESSAGE"},
    "ppcfetch.infrastructure.database.backup": {"QUICK": "BACKUP_GZIP_LEVEL"},
    "ppcfetch.infrastructure.database.connection": {
        "PROMPT_SECONDS": "SHORT_TIMEOUT_SECONDS",
        "has_no_slot": "is_server_full",
    },
    "ppcfetch.infrastructure.database.driver": {
        "Raw": "RawConnection",
        "ask": "run_prepared",
        "impatient": "short_timeout",
        "lent": "borrow_raw",
        "patient": "extended_timeout",
    },
    "ppcfetch.infrastructure.database.engine": {
        "address_of": "parse_database_url",
        "translated": "translate_db_errors",
    },
    "ppcfetch.infrastructure.database.grants": {
        "Part": "LoginPurpose",
        "RIGHTS": "TABLE_PRIVILEGES",
    },
    "ppcfetch.infrastructure.database.migrate": {"kept_as_it_is": "block_migrations"},
    "ppcfetch.infrastructure.database.places": {"count_alone": "lock_user_limits"},
    "ppcfetch.infrastructure.database.restored": {
        "Record": "AuditWriter",
        "note_restore": "record_restore",
    },
    "ppcfetch.infrastructure.embedded.process": {
        "Launch": "LaunchSpec",
        "clear": "reap_leftovers",
        "end": "stop_process",
    },
    "ppcfetch.infrastructure.embedded.server": {"PROGRAM": "PROGRAM_FILE"},
    "ppcfetch.infrastructure.embedded.supervisor": {
        "CALM_SECONDS": "STABLE_UPTIME_SECONDS",
        "LOG_LOOK_SECONDS": "LOG_CHECK_SECONDS",
    },
    "ppcfetch.infrastructure.embedded.system_user": {
        "Account": "SystemUser",
        "SHELTERS": "FALLBACK_DIRS",
        "data_place": "find_data_root",
        "new_place": "create_data_root",
    },
    "ppcfetch.infrastructure.http": {"Client": "HttpClient", "Request": "HttpRequest"},
    "ppcfetch.infrastructure.logs": {"batched": "batched_logs"},
    "ppcfetch.infrastructure.memory": {"fill_gaps": "fill_heap_gaps"},
    "ppcfetch.infrastructure.redis.connections": {
        "ANSWER": "REDIS_TIMEOUT",
        "translated": "translate_redis_errors",
    },
    "ppcfetch.infrastructure.redis.keys": {
        "GROUP": "CONSUMER_GROUP",
        "PICTURES": "PICTURE_LANE_KEYS",
        "SCRIPTS": "SCRIPT_LANE_KEYS",
    },
    "ppcfetch.infrastructure.redis.scripts": {
        "RATE_LIMIT": "RATE_LIMIT_SCRIPTS",
        "STREAM": "QUEUE_SCRIPTS",
    },
    "ppcfetch.operations.alarms": {"Problem": "AlarmProblem", "causes": "build_alarm_causes"},
    "ppcfetch.operations.alarms.archive": {
        "has_no_account": "is_account_unusable",
        "runs_out": "is_quota_low",
        "silent_archive": "unreachable_archive",
    },
    "ppcfetch.operations.alarms.lifecycle": {"POSTING_TURN": "POSTING_LOCK_TTL"},
    "ppcfetch.operations.alarms.problem": {
        "Problem": "AlarmProblem",
        "hourly_while_well": "hourly_while_healthy",
    },
    "ppcfetch.operations.console.activity": {
        "Activity": "PoolThroughput",
        "LastHour": "ThroughputReader",
    },
    "ppcfetch.operations.console.overview": {
        "MAX_READ": "MAX_JOB_ROWS",
        "Overview": "ConsoleOverview",
    },
    "ppcfetch.operations.console.workers": {"Workers": "WorkersSnapshot"},
    "ppcfetch.operations.dead_jobs": {"Result": "JobActionResult"},
    "ppcfetch.operations.doctor": {
        "Condition": "PoolCondition",
        "finding_of_egresses": "diagnose_egresses",
        "finding_of_models": "diagnose_ocr_models",
        "finding_of_proxies": "diagnose_proxies",
        "finding_of_recovery": "diagnose_recovery",
        "finding_of_settings": "diagnose_settings",
        "finding_of_transcriber": "diagnose_transcriber",
        "finding_of_verification": "diagnose_verification",
        "findings_of_alarms": "diagnose_alarms",
        "findings_of_failed_checks": "diagnose_failed_checks",
        "findings_of_preview_hosts": "diagnose_preview_hosts",
        "findings_of_queue": "diagnose_queue",
    },
    "ppcfetch.operations.explain": {"PUBLISHING": "PUBLISHING_CHORES", "moment": "format_utc_time"},
    "ppcfetch.operations.imports": {"call_off": "cancel_imported_checks"},
    "ppcfetch.operations.jobs": {"view_of": "job_view_from_row"},
    "ppcfetch.operations.ledger": {
        "Books": "LedgerSnapshot",
        "Kind": "DifferenceKind",
        "read_books": "read_ledger_snapshot",
    },
    "ppcfetch.operations.monitoring.alarm_news": {
        "Post": "AlarmSender",
        "by_all": "combine_senders",
        "mail": "mail_alarm",
        "news_of": "build_alarm_payload",
    },
    "ppcfetch.operations.monitoring.background": {
        "MAX_GOODBYE": "THREAD_JOIN_TIMEOUT",
        "repeating": "repeat_in_background",
    },
    "ppcfetch.operations.monitoring.metrics": {
        "ENDS": "FINAL_OUTCOME_LABELS",
        "POOLS": "POOL_GAUGES",
    },
    "ppcfetch.operations.monitoring.shared_counts": {"EVERY": "FLUSH_INTERVAL"},
    "ppcfetch.operations.plan": {"finding_of_plan": "diagnose_plan"},
    "ppcfetch.operations.planned_waiting": {"waits_as_planned": "is_pool_throttled"},
    "ppcfetch.operations.public_status": {"MOST": "MAX_COUNTED_CHECKS"},
    "ppcfetch.operations.servers": {
        "FULL": "MEMORY_FULL",
        "Finding": "Diagnosis",
        "NEEDED": "PERMISSION_PROBES",
        "REFUSALS": "ADVICE_BY_REFUSAL",
        "Verdict": "Severity",
        "findings_of_database": "diagnose_database",
        "findings_of_redis": "diagnose_redis",
    },
    "ppcfetch.operations.servers.finding": {
        "Finding": "Diagnosis",
        "Verdict": "Severity",
        "judge_clock": "diagnose_clock",
    },
    "ppcfetch.operations.servers.postgres": {"findings_of_database": "diagnose_database"},
    "ppcfetch.operations.servers.redis": {
        "FULL": "MEMORY_FULL",
        "NEEDED": "PERMISSION_PROBES",
        "REFUSALS": "ADVICE_BY_REFUSAL",
        "findings_of_redis": "diagnose_redis",
    },
    "ppcfetch.operations.shared_settings": {"note_settings": "record_shared_settings"},
    "ppcfetch.operations.status": {"MAX_COUNTED": "MAX_COUNTED_JOBS"},
    "ppcfetch.operations.stream_inspector": {"KEYS_A_STEP": "KEYS_PER_SCAN"},
    "ppcfetch.operations.sweeper": {"sweeper_turn": "read_sweeper_lock"},
    "ppcfetch.operations.upkeep": {"findings_of_upkeep": "diagnose_upkeep"},
    "ppcfetch.operations.verification": {
        "Due": "DueVerification",
        "due_question": "find_due_verification",
        "note_answer": "record_good_response",
    },
    "ppcfetch.queue.after_commit": {"or_at_the_next_sweep": "defer_if_unavailable"},
    "ppcfetch.queue.job": {"ACTIVE": "ACTIVE_JOB_STATES"},
    "ppcfetch.queue.lease": {
        "Absence": "SessionlessLease",
        "Budget": "RunBudget",
        "Holder": "LeaseHolder",
        "Limits": "LeaseLimits",
        "Token": "DeliveryToken",
    },
    "ppcfetch.queue.outcome": {
        "ANSWERS": "REFUSAL_ACTIONS",
        "Answer": "DeliveryAction",
        "MAX_SPREAD": "MAX_DELAY_JITTER",
        "Rest": "Postpone",
        "SPREAD": "DELAY_JITTER_FRACTION",
        "decide": "outcome_for_error",
    },
    "ppcfetch.queue.ports": {"Due": "SweepStore"},
    "ppcfetch.queue.postgres.admission": {
        "WAITS": "HAS_WAITING_JOBS",
        "WINDOW": "ADMISSION_WINDOW",
    },
    "ppcfetch.queue.postgres.jobs": {"Answers": "LeaseResults", "Taker": "LeaseTaker"},
    "ppcfetch.queue.postgres.kinds": {
        "Kind": "JobKindHooks",
        "Kinds": "HooksByKind",
        "STEP": "SAVE_STEP",
        "STORED_BEFORE": "SELECT_SAVED_STEP",
        "Steps": "JobStepStore",
        "put": "enqueue_jobs",
        "step": "step_parameters",
        "tell_ended": "run_end_hooks",
    },
    "ppcfetch.queue.postgres.presence": {
        "LOCKED_ON": "SERVER_START_SQL",
        "Sessions": "DatabaseSessions",
        "key_of": "process_lock_key",
        "show_presence": "hold_presence_lock",
    },
    "ppcfetch.queue.postgres.sweep": {
        "PostgresDue": "PostgresSweepStore",
        "forget_worker": "unregister_worker",
        "note_worker": "register_worker",
        "take_turn": "acquire_named_lock",
    },
    "ppcfetch.queue.postgres.worker_runs": {"note_deaths": "mark_dead_workers"},
    "ppcfetch.queue.redis.consumers": {
        "ABSENT": "MISSING_GROUP_ERRORS",
        "Consumer": "StreamConsumer",
        "place_of": "describe_lock_owner",
        "take_name": "lock_consumer_name",
    },
    "ppcfetch.queue.redis.dead_letters": {"LETTERS_A_STEP": "LETTER_BATCH_SIZE"},
    "ppcfetch.queue.redis.maintenance": {
        "FIRST": "START_CURSOR",
        "FORGOTTEN": "CONSUMER_REMOVED",
        "ORPHANS_A_STEP": "ORPHAN_BATCH_SIZE",
        "STEPS_A_CALL": "MAX_ORPHAN_BATCHES",
        "STRAYS_A_CALL": "LIVE_INDEX_BATCH_SIZE",
    },
    "ppcfetch.queue.redis.stream": {"FIRST": "STREAM_START_ID"},
    "ppcfetch.queue.settle": {
        "EVENTS": "OUTCOME_LOG_EVENTS",
        "Ended": "EndedRun",
        "answer": "handle_refusals",
    },
    "ppcfetch.queue.sweep": {
        "JITTER": "SWEEP_JITTER",
        "RANKS": "POOL_RANKS",
        "Schedule": "SweepChore",
        "TURN_IN_ROUNDS": "SWEEP_LOCK_ROUNDS",
        "admit": "admit_and_publish",
        "attempt": "try_chore",
        "longest_gap": "max_sweep_gap",
    },
    "ppcfetch.queue.worker_ports": {
        "Name": "ConsumerNamePort",
        "Run": "JobRun",
        "until_answered": "retry_while_leased",
    },
    "ppcfetch.reporting.evidence.gaps": {"Gaps": "EvidenceGaps", "count_at_least": "min_ad_count"},
    "ppcfetch.reporting.evidence.kept": {
        "Keeping": "PictureRetention",
        "MAX_KEPT": "MAX_KEPT_PICTURES",
        "marked_for": "read_marked_domain",
        "read_keeping": "read_picture_retention",
    },
    "ppcfetch.reporting.evidence.record": {
        "Origin": "DomainAttribution",
        "Record": "AdRecord",
        "Version": "AdSnapshot",
        "merge": "merge_ad_rows",
    },
    "ppcfetch.reporting.evidence.stored": {
        "Choice": "BrandAds",
        "PICTURES_AT_ONCE": "PICTURE_BATCH_SIZE",
        "Subject": "EvidenceSubject",
    },
    "ppcfetch.reporting.evidence.tables": {"Table": "CsvTable"},
    "ppcfetch.reporting.inbox.decisions": {
        "LOOKED_AT": "AD_CANDIDATES",
        "PAGE": "REVIEW_PAGE_SIZE",
        "Question": "ReviewQuestion",
        "group_payers": "group_by_advertiser",
        "illustrate": "with_example_ads",
        "merge": "merge_decisions",
    },
    "ppcfetch.reporting.inbox.followed": {
        "FAILURES": "MAX_FAILED_NAMES",
        "Scope": "FollowedDomains",
        "UNCHECKED": "MAX_UNCHECKED_NAMES",
        "read_scope": "read_followed_domains",
    },
    "ppcfetch.reporting.inbox.news": {"Selection": "NewsSelection"},
    "ppcfetch.reporting.inbox.waiting": {
        "Waiting": "PendingDecisions",
        "read_waiting": "read_pending_decisions",
    },
    "ppcfetch.reporting.inbox.watched": {"Watched": "WatchedDomainNews"},
    "ppcfetch.reporting.messages.chat": {
        "MENTIONS": "SAFE_BRACKETS",
        "TEAMS": "TEAMS_HOSTS",
        "inert": "neutralise",
    },
    "ppcfetch.reporting.messages.coverage": {"Coverage": "SubscriptionCoverage"},
    "ppcfetch.reporting.messages.delivery": {"Outlet": "NotificationSender"},
    "ppcfetch.reporting.messages.due": {"put_message": "queue_notification"},
    "ppcfetch.reporting.messages.due_facts": {"read_news": "read_due_facts"},
    "ppcfetch.reporting.messages.due_rule": {"News": "SubscriptionFacts", "Step": "DueAction"},
    "ppcfetch.reporting.messages.finding": {"TESTED": "TEST_PERIOD"},
    "ppcfetch.reporting.messages.layout": {
        "Item": "NotificationItem",
        "choose": "select_items",
        "describe_lesser": "describe_minor_news",
        "standing_event": "introduction_event",
        "worded": "with_item_text",
    },
    "ppcfetch.reporting.messages.notice": {
        "Link": "NoticeLink",
        "MAX_WORDS": "MAX_AD_TEXT_LENGTH",
        "News": "NoticeEntry",
        "Row": "NoticeRow",
        "RunningAds": "RunningAdsRow",
        "Section": "NoticeSection",
        "isolate": "isolate_bidi",
    },
    "ppcfetch.reporting.messages.rhythm": {"PAUSE": "BATCHING_DELAY"},
    "ppcfetch.reporting.messages.scope": {
        "ALERTS": "COVERED_ALERTS",
        "DOMAINS": "COVERED_DOMAINS",
        "IS_UNTOLD": "IS_NEWLY_COVERED",
    },
    "ppcfetch.reporting.messages.subscriptions": {
        "Choice": "SubscriptionOptions",
        "DAYS": "WEEKDAY_NAMES",
    },
    "ppcfetch.reporting.messages.webhook": {"masked": "mask_webhook_url"},
    "ppcfetch.reporting.messages.writing": {"Places": "NoticeUrls"},
    "ppcfetch.reporting.reports.cards": {"has_face": "has_visible_content"},
    "ppcfetch.reporting.reports.changes": {"Change": "RivalChange", "Changes": "RivalChanges"},
    "ppcfetch.reporting.reports.chapter": {
        "EXAMPLES": "MAX_EXAMPLE_ADS",
        "LOOKED_AT": "SAMPLE_PER_FORMAT",
        "PAYERS": "REPORT_ADVERTISERS",
        "PeriodPayer": "PeriodAdvertiser",
    },
    "ppcfetch.reporting.reports.choices": {"Draft": "ReportDraft"},
    "ppcfetch.reporting.reports.competitor_report": {"Compared": "ComparedDomain"},
    "ppcfetch.reporting.reports.drafts": {
        "Draft": "ReportDraft",
        "first_to_go": "draft_to_evict",
        "is_moving": "is_rolling",
        "joined": "join_keys",
        "merge": "merge_fields",
    },
    "ppcfetch.reporting.reports.edits": {
        "await_hiding": "lock_hidden_names",
        "domain_in": "key_domain",
        "read_shown": "redact_texts",
    },
    "ppcfetch.reporting.reports.facts": {"read_marks": "read_chart_events"},
    "ppcfetch.reporting.reports.grounds": {
        "event_holds": "supports_claim",
        "read_fallen": "read_invalid_grounds",
        "read_told_moves": "read_move_kinds",
    },
    "ppcfetch.reporting.reports.links": {"Link": "ReportLink"},
    "ppcfetch.reporting.reports.offer_steps": {"Step": "OfferStep", "Steps": "OfferSteps"},
    "ppcfetch.reporting.reports.offers": {
        "Run": "LatestOfferRun",
        "quote_offers": "offers_from_rows",
    },
    "ppcfetch.reporting.reports.overview": {"Overview": "ListOverview"},
    "ppcfetch.reporting.reports.period": {"Period": "ReportPeriod"},
    "ppcfetch.reporting.reports.pins": {"PIN": "PIN_PATTERN"},
    "ppcfetch.reporting.reports.repeats": {
        "ADS_AND_OFFERS": "EXAMPLES_XPATH",
        "says": "contains_phrase",
    },
    "ppcfetch.reporting.reports.report": {
        "ARCHIVED": "ARCHIVE_RETENTION",
        "COMPARED": "MAX_COMPARED",
        "NAMED": "MAX_UNCHECKED_SHOWN",
        "RIVALS": "MAX_DETAILED_RIVALS",
        "Standing": "DomainInPeriod",
        "not_listed": "not_in_list_error",
        "read_named": "read_report_domains",
        "read_shown_saved": "read_ticked_ads",
        "read_standings": "read_base_report",
    },
    "ppcfetch.reporting.reports.saved_ads": {"Place": "SaveDestination"},
    "ppcfetch.reporting.reports.stored_page": {
        "drop_fallen": "drop_invalidated",
        "grounds_of_part": "element_grounds",
        "parts_resting_on": "dependent_elements",
    },
    "ppcfetch.reporting.reports.withdrawals": {
        "Losses": "InvalidatedParts",
        "ToldClaim": "ReportedClaim",
    },
    "ppcfetch.retired.feed": {
        "MOST": "FEED_PAGE_SIZE",
        "read_addresses_until": "read_url_id_cutoff",
    },
    "ppcfetch.retired.new_wordings": {"read_ready": "read_ready_domains"},
    "ppcfetch.retired.news_words": {
        "Line": "EventText",
        "WEEKDAY": "MAX_WEEKDAY_AGE",
        "failing": "describe_failing",
        "since": "format_past_day",
    },
    "ppcfetch.settings.definitions": {
        "ELSEWHERE": "NON_SETTING_VARIABLES",
        "OF_KUBERNETES": "KUBERNETES_PATTERN",
        "SECRET": "SECRET_SETTINGS",
        "SHARED": "SHARED_SETTINGS",
    },
    "ppcfetch.settings.likely_mistakes": {
        "Slip": "LikelyMistake",
        "find_slips": "find_likely_mistakes",
        "harm_of": "describe_harm",
    },
    "ppcfetch.settings.parsing": {"Line": "SettingLine", "meant_folder": "expand_folder"},
    "ppcfetch.settings.server_settings": {"Entry": "EnvFileEntry"},
    "ppcfetch.text.comparing.index": {
        "MAX_LENGTH": "MAX_LEXEME_LENGTH",
        "certain": "exact_tsquery",
        "possible": "candidate_tsquery",
        "vector_of": "build_tsvector",
        "words_of": "index_words",
    },
    "ppcfetch.text.comparing.letters": {
        "GAP": "ZERO_WIDTH",
        "IN_WORD": "WORD_CHARS",
        "MARK": "VOWEL_MARK",
        "PART": "LETTER_RUN_PATTERN",
        "TIGHT": "WORD_JOINERS",
        "readings": "normalised_forms",
        "traced_readings": "forms_with_spans",
    },
    "ppcfetch.text.comparing.terms": {
        "AND": "AND_WORDS",
        "Alike": "LetterRegex",
        "RUN_TOGETHER": "JOINABLE_AND_WORDS",
        "SHORT": "SHORT_TERM_LETTERS",
        "Term": "SearchTerm",
    },
    "ppcfetch.text.folding": {"distance": "edit_distance", "fold": "fold_text"},
    "ppcfetch.text.languages": {"fingerprint": "vocab_checksum"},
    "ppcfetch.text.languages.loader": {
        "FURTHER": "OTHER_LANGUAGES",
        "entries": "split_entries",
        "files": "vocabularies",
        "fingerprint": "vocab_checksum",
        "pattern": "vocab_pattern",
        "plain": "lower_unaccented",
        "table": "vocab_table",
    },
    "ppcfetch.text.prices.roles": {"Mention": "AmountInContext"},
    "ppcfetch.text.prices.terms": {"Term": "OfferTerm"},
    "ppcfetch.tracking.brands.accounts": {
        "Account": "BrandAccount",
        "MAX_OFFERED": "MAX_OFFERED_ACCOUNTS",
        "read_accounts": "read_brand_accounts",
    },
    "ppcfetch.tracking.brands.ads": {"COMPARISONS": "MAX_BATCH_COMPARISONS"},
    "ppcfetch.tracking.brands.alerts": {"IS_FULL": "IS_ALERT_FULL_SQL"},
    "ppcfetch.tracking.brands.cases": {
        "Standing": "AdvertiserStatus",
        "read_payers_of": "read_look_alike_advertisers",
        "read_standings": "read_advertiser_statuses",
    },
    "ppcfetch.tracking.brands.findings": {
        "ITS_ADS": "FINDING_ADS_SQL",
        "MARKED_PAYERS": "LOOK_ALIKE_ADVERTISERS_SQL",
        "PAGE": "FINDINGS_PER_PAGE",
        "QUOTE": "QUOTE_SQL",
        "Quote": "AdExcerpt",
        "SHOWN": "SAMPLES_PER_FINDING",
        "SUSPECT": "UNCLEARED_SQL",
        "name_in": "finding_name",
        "read_chosen": "read_findings_by_target",
    },
    "ppcfetch.tracking.brands.matching": {
        "DISTINCTIVE": "DISTINCTIVE_LENGTH",
        "is_named": "domain_has_word",
        "parts_of": "brand_word_parts",
        "says": "has_brand_word",
    },
    "ppcfetch.tracking.brands.mention_search": {"search_stored": "scan_for_mentions"},
    "ppcfetch.tracking.brands.progress": {"is_following_up": "has_pending_search"},
    "ppcfetch.tracking.brands.suspects": {
        "GIANT": "LARGE_SUSPECT_ADS",
        "MAX_CHECKED": "MAX_CHECKED_SUSPECTS",
        "stop_giants": "cancel_oversized_checks",
    },
    "ppcfetch.tracking.events.activity": {"SMALL": "MAX_INLINE_ADS"},
    "ppcfetch.tracking.events.checks": {"PAST": "BACKFILL_PERIOD", "UNSHOWN": "PHRASE_END_AGE"},
    "ppcfetch.tracking.events.day_queue": {
        "Failures": "DeferredErrors",
        "MERGE": "MERGE_DAYS_SQL",
        "work_through": "process_day_queue",
    },
    "ppcfetch.tracking.events.kinds": {
        "ACTS": "ACT_KINDS",
        "OPENED": "MAX_EXPANDED",
        "SHOWN": "MAX_AD_IDS",
    },
    "ppcfetch.tracking.events.past": {"fill_past": "backfill_events"},
    "ppcfetch.tracking.lateness.late_reasons": {"note_reasons": "record_late_reasons"},
    "ppcfetch.tracking.lateness.lateness": {
        "Concern": "WatchConcern",
        "note_late_watches": "record_late_watches",
    },
    "ppcfetch.tracking.lateness.standstills": {"note_standstill": "record_standstill"},
    "ppcfetch.tracking.lists.choice": {"choose": "filter_and_sort", "is_in": "is_in_tab"},
    "ppcfetch.tracking.lists.lists": {"KeptList": "UserDomainList"},
    "ppcfetch.tracking.lists.people": {"hand_on_lists": "transfer_shared_lists"},
    "ppcfetch.tracking.lists.rows": {
        "LISTED": "FROM_LIST_DOMAINS_SQL",
        "STATE": "ROW_STATE_COLUMNS",
        "with_twins": "with_unique_names",
    },
    "ppcfetch.tracking.lists.strangers": {
        "has_flagged": "has_disputed_account",
        "read_chosen_payers": "read_advertisers_by_key",
        "read_strangers": "read_third_parties",
    },
    "ppcfetch.tracking.lists.summary": {
        "IS_MISSING": "LACKS_SUMMARY_SQL",
        "LIKELY": "TOP_ADVERTISERS",
        "PER_ROUND": "SUMMARY_BATCH_SIZE",
        "Summary": "ListRowSummary",
        "store_missing": "store_missing_summaries",
    },
    "ppcfetch.tracking.lists.table": {
        "PACE_OF": "RATE_SAMPLE_PERIOD",
        "PAGE": "LIST_PAGE_SIZE",
        "Table": "ListTable",
    },
    "ppcfetch.tracking.news.event": {"BrandFinding": "BrandFindingNews"},
    "ppcfetch.tracking.news.reading.act_reading": {
        "with_payers": "attribute_acts",
        "without_payers": "without_third_parties",
    },
    "ppcfetch.tracking.news.reading.feed": {
        "MOST": "FEED_PAGE_SIZE",
        "read_addresses_until": "read_url_id_cutoff",
    },
    "ppcfetch.tracking.news.reading.history": {
        "Entry": "HistoryRow",
        "HEADLINE_DAYS": "MAX_HEADLINE_AGE",
        "by_day": "sort_for_history",
        "first_of_month_to": "start_of_30_days",
    },
    "ppcfetch.tracking.news.reading.selection": {
        "REPORTED": "REPORTED_KINDS",
        "Span": "EventFilter",
        "leaves_out_more": "skips_more_than",
    },
    "ppcfetch.tracking.news.reading.shown_payers": {
        "ShownPayer": "OwnerAdvertiser",
        "read_payers_of_moves": "read_move_advertisers",
        "read_payers_of_period": "read_period_advertisers",
    },
    "ppcfetch.tracking.news.rows.act_rows": {
        "fold_payers": "fold_third_party_acts",
        "is_of_others": "is_third_party_act",
        "window_of": "act_window",
    },
    "ppcfetch.tracking.news.rows.ranking": {
        "BIGGEST": "MAX_RIVAL_ROWS",
        "WARNS": "WARNING_VERDICT",
        "group": "group_events",
        "is_feed": "is_price_feed",
        "set_aside": "split_minor",
    },
    "ppcfetch.tracking.news.rows.stories": {"number_changes": "assign_change_ids"},
    "ppcfetch.tracking.news.words.act_words": {"biggest_under": "quoted_launch_move"},
    "ppcfetch.tracking.news.words.clause": {"put_into": "wrap_clause"},
    "ppcfetch.tracking.news.words.descriptions": {
        "Line": "EventText",
        "WEEKDAY": "MAX_WEEKDAY_AGE",
    },
    "ppcfetch.tracking.news.words.line": {"Line": "EventText", "fill_in": "fill_template"},
    "ppcfetch.tracking.news.words.move_words": {
        "size_of": "format_price_change",
        "tell_move": "move_sentence",
        "tell_opening": "opening_sentence",
    },
    "ppcfetch.tracking.phrases.changes": {"name_change": "classify_change"},
    "ppcfetch.tracking.phrases.claims": {"Claim": "StoredClaim"},
    "ppcfetch.tracking.phrases.evidence": {"sides_of": "new_and_old_ads"},
    "ppcfetch.tracking.phrases.findings": {
        "Finding": "DatedMove",
        "Findings": "MoveLog",
        "finding_of": "build_move",
    },
    "ppcfetch.tracking.phrases.history": {
        "COUNTED": "MAX_COUNTED_ADS",
        "History": "PhraseHistory",
        "LAG": "ARCHIVE_LAG",
        "SAMPLE": "MAX_SIGHTINGS",
        "Version": "AdVersion",
        "keys_of": "index_keys",
    },
    "ppcfetch.tracking.phrases.judging": {"Judge": "MoveDetector"},
    "ppcfetch.tracking.phrases.keys": {
        "is_near": "within_one_edit",
        "key_of": "ocr_key",
        "telling_words": "content_words",
        "words_of": "ocr_word_keys",
    },
    "ppcfetch.tracking.phrases.levels": {
        "Evidence": "AmountSightings",
        "state_claim": "strongest_claim",
    },
    "ppcfetch.tracking.phrases.moves": {
        "LEAST_REACH": "MIN_REACH",
        "LEAST_SPREAD": "MIN_SPREAD_ADS",
        "LINGERING": "REPLACEMENT_GRACE",
        "REPLACING": "REPLACING_KINDS",
        "SETTLED": "CONFIRMED_KINDS",
        "SMALL": "SMALL_CHANGE",
    },
    "ppcfetch.tracking.phrases.offer_keys": {
        "benefit_numbers": "benefit_hashes",
        "former_price_number": "former_price_hash",
        "mentioned_numbers": "mentioned_hashes",
        "numbers_of": "offer_hashes",
        "rest_number": "rest_of_ad_hash",
        "variant_number": "variant_hash",
        "wording_number": "wording_hash",
    },
    "ppcfetch.tracking.phrases.offer_moves": {"OfferJudge": "OfferMoveDetector"},
    "ppcfetch.tracking.phrases.phrase": {
        "BEGINNINGS": "PREFIX_LENGTHS",
        "GAP": "QUOTE_ELLIPSIS",
        "HIDDEN": "HIDDEN_MARKER",
        "JOINT": "QUOTE_JOINER",
        "LONG": "LONG_PREFIX",
    },
    "ppcfetch.tracking.phrases.phrasebook": {"COMPARED": "MAX_PHRASES_PER_KEY"},
    "ppcfetch.tracking.phrases.postgres.move_store": {
        "finding_from": "move_from_row",
        "read_findings": "read_topic_moves",
        "revise_findings": "update_moves",
        "store_findings": "insert_moves",
    },
    "ppcfetch.tracking.phrases.postgres.moves": {"STEP": "VERSION_BATCH_SIZE"},
    "ppcfetch.tracking.phrases.postgres.older_ads": {
        "EVER": "FAR_FUTURE",
        "read_ready": "read_ready_domains",
    },
    "ppcfetch.tracking.phrases.postgres.pending": {
        "Group": "PendingGroup",
        "REREADING": "OCR_RETRY_TIMEOUT",
    },
    "ppcfetch.tracking.phrases.postgres.phrase_store": {
        "Telling": "ReportingMode",
        "allow_time": "extend_idle_timeout",
    },
    "ppcfetch.tracking.phrases.postgres.rules_upgrade": {"read_again": "reparse_versions"},
    "ppcfetch.tracking.phrases.postgres.sightings": {"note_days": "update_shown_dates"},
    "ppcfetch.tracking.phrases.postgres.wording_queue": {"judge_wordings": "process_wording_queue"},
    "ppcfetch.tracking.phrases.runs": {"Run": "OfferRun"},
    "ppcfetch.tracking.phrases.splitting": {"is_cut": "ends_in_ellipsis"},
    "ppcfetch.tracking.scope": {
        "OWN": "OWN_DOMAINS_SQL",
        "PROMISED": "EXPECTED_CHECKS_SQL",
        "WANTED": "WANTED_DOMAINS_SQL",
        "WATCHED": "WATCHED_SQL",
        "alerts_of": "user_alerts_sql",
        "editable_by": "editable_lists_sql",
        "entry_of": "list_entry_sql",
        "followed_by": "followed_domains_sql",
        "in_inbox_of": "inbox_domains_sql",
        "is_kept": "is_tracked_sql",
        "listed_for": "listed_domains_sql",
        "visible_to": "visible_lists_sql",
    },
    "ppcfetch.tracking.shares.attempts": {
        "Attempt": "AgreedAttempt",
        "note_attempts": "record_attempts",
    },
    "ppcfetch.tracking.shares.consent": {
        "MAX_QUOTED": "MAX_CONSENT_DOMAINS",
        "note_questions": "record_consent_prompts",
        "read_questions": "read_awaiting_consent",
    },
    "ppcfetch.tracking.shares.debts": {
        "AHEAD": "BURST_PERIOD",
        "SPENT": "SELECT_RECENT_REQUESTS",
        "note_stretch": "update_stretches",
    },
    "ppcfetch.tracking.shares.first_checks": {
        "Rest": "RemainingSearches",
        "rooms_for_first_checks": "first_check_limits",
    },
    "ppcfetch.tracking.shares.fitting": {"Room": "CheckBudget"},
    "ppcfetch.tracking.shares.plan_share": {"note_billed_stretch": "update_plan_shares"},
    "ppcfetch.tracking.shares.share": {
        "Due": "DueDomain",
        "MEAN_SPREAD": "MEAN_JITTER_FACTOR",
        "SHARE": "WATCH_PACE_FRACTION",
        "divide": "divide_fairly",
        "divide_rest": "divide_remaining",
        "note_held_back": "record_deferred_users",
        "share_of": "total_daily_share",
        "stretch_of": "stretch_factor_sql",
        "stretches": "stretch_factors",
    },
    "ppcfetch.tracking.shares.turns": {"Turns": "SweepBudget", "UnderWay": "ChecksInProgress"},
    "ppcfetch.tracking.shares.watch_cost": {"note_costs": "record_watch_costs"},
    "ppcfetch.tracking.suggestions.answers": {
        "Answer": "CachedSuggestions",
        "DISTINCTIVE": "MIN_DISTINCTIVE_LENGTH",
        "checked_text": "validate_search_text",
        "read_answers": "read_cached_suggestions",
        "read_checked": "read_checked_ad_counts",
    },
    "ppcfetch.tracking.suggestions.job": {"Names": "NameSearchPort"},
    "ppcfetch.tracking.suggestions.request": {"SEARCHES_AT_ONCE": "MAX_WAITING_SEARCHES"},
    "ppcfetch.tracking.watches.due": {
        "RUNNING": "UNFINISHED_CHECKS_SQL",
        "SOON": "DUE_SOON_MARGIN",
        "stretch_of": "stretch_factor_sql",
    },
    "ppcfetch.tracking.watches.finishing": {"read_waiting": "describe_waiting_checks"},
    "ppcfetch.tracking.watches.news": {
        "BATCH": "STATUS_BATCH_SIZE",
        "CHECKS": "SELECT_COMPARED_CHECKS",
        "FIGURES": "COUNT_ADS_SINCE",
        "failing": "describe_failing",
        "since": "format_past_day",
    },
    "ppcfetch.tracking.watches.requests": {"Requests": "CheckRequests"},
    "ppcfetch.tracking.watches.schedule": {"SHARE": "SCHEDULED_FRACTION"},
    "ppcfetch.tracking.watches.watch_list": {
        "LOOK_UPS": "MAX_RECENT_LOOK_UPS",
        "read_since": "read_news_start",
    },
    "ppcfetch.verdicts.accounts": {"seen_by": "accounts_for_viewer"},
    "ppcfetch.verdicts.rule": {
        "AGENCY": "MIN_AGENCY_DOMAINS",
        "Account": "AdvertiserAccount",
        "ESTABLISHED": "ESTABLISHED_AFTER",
        "Evidence": "VerdictBasis",
        "LARGE": "LARGE_FRACTION",
        "Part": "AdFraction",
        "Record": "AccountRecord",
        "SETTLED": "MIN_OWNER_HISTORY",
        "Said": "UserVerdict",
        "TOGETHER": "SAME_START_MARGIN",
        "suggest": "suggest_verdict",
        "whose": "effective_verdict",
    },
    "ppcfetch.verdicts.store": {
        "Key": "AdvertiserKey",
        "count_for_team": "share_verdicts_with_team",
        "read_said": "read_user_verdicts",
        "seen_verdicts": "viewer_verdicts_sql",
        "version_of": "verdicts_version_sql",
    },
    "ppcfetch.verdicts.words": {"VERDICTS": "VERDICT_LABELS", "facts_of": "verdict_reasons"},
    "ppcfetch.wiring.addresses": {"EXAMPLES": "EXAMPLE_DOMAINS"},
    "ppcfetch.wiring.commands": {"PATIENCE": "COMMAND_REDIS_TIMEOUT"},
    "ppcfetch.wiring.connections": {
        "MAX_ANSWER": "MAX_REDIS_TIMEOUT",
        "MAX_BLOCK": "MAX_STREAM_BLOCK",
        "MIN_ANSWER": "MIN_REDIS_TIMEOUT",
        "REST_AFTER_CHANGE": "FORMAT_CHANGE_COOLDOWN",
        "poster": "make_alarm_sender",
    },
    "ppcfetch.wiring.origin": {
        "in_country_of": "with_database_country",
        "refuse_unread_country": "refuse_mistyped_country",
        "start_with": "register_source",
    },
    "ppcfetch.wiring.pacing": {
        "FIRST_REST": "FIRST_BLOCK_COOLDOWN",
        "NO_BURST": "MIN_SCRIPT_BURST",
        "NO_LIMIT": "FULL_BUCKET_RATE",
        "PREVIEWS_AT_ONCE": "PICTURE_BURST",
        "SCRIPTS_A_PICTURE": "SCRIPT_RATE_FACTOR",
        "SEARCHES_AT_ONCE": "SEARCH_BURST",
        "plan_of": "build_pace_limits",
    },
    "ppcfetch.wiring.quota": {"follow_account": "start_quota_updates"},
    "ppcfetch.wiring.site": {"PATIENCE": "SITE_REDIS_TIMEOUT"},
    "ppcfetch.wiring.worker": {
        "BESIDE_SLOTS": "EXTRA_CONNECTIONS",
        "LEASING": "LEASE_CONNECTIONS",
        "all_kinds": "build_handlers",
    },
    "ppcfetch.words": {
        "CATALOGUED": "TRANSLATIONS",
        "isolate": "isolate_bidi",
        "moment": "format_moment",
        "plain": "sanitise_text",
        "roughly": "rough_duration",
    },
    "web.accounts.own_password": {"INCORRECT": "INCORRECT_PASSWORD"},
    "web.accounts.password_links": {"KEYS_STAY": "API_KEYS_REMINDER", "SENT": "LINK_SENT_MESSAGE"},
    "web.accounts.views": {"DONE": "ACCOUNT_CONFIRMATIONS", "WRONG": "WRONG_CREDENTIALS"},
    "web.api.answers": {
        "check_of": "serialise_check",
        "numbers_of": "ad_count_fields",
        "with_details": "serialise_ads",
    },
    "web.api.domains": {
        "WORDINGS": "MAX_API_WORDINGS",
        "ads_of": "read_target_ads",
        "one_check": "read_target_check",
    },
    "web.api.openapi": {"document_of": "build_openapi_document"},
    "web.api.operations": {"Reply": "ApiResponse"},
    "web.api.questions": {
        "MAX_TYPED": "MAX_API_QUERY_LENGTH",
        "MOST_ADS": "MAX_ADS_PER_RESPONSE",
        "MOST_DOMAINS": "MAX_LOOK_UP_DOMAINS",
    },
    "web.brands.cases": {"PAGE": "CASE_PAGE_SIZE"},
    "web.brands.evidence": {"gaps_of": "gaps_context"},
    "web.config": {"LOOPBACK": "LOOPBACK_NAMES", "config_of": "build_site_config"},
    "web.deciding.rows": {
        "REVIEWS": "REVIEW_LABELS",
        "asked_page": "requested_page_number",
        "is_in_place": "is_htmx_request",
    },
    "web.domain_page.bar": {
        "Action": "BarAction",
        "Bar": "FreshnessBar",
        "NOTHING": "EMPTY_HTML",
        "State": "BarState",
        "joined": "join_details",
    },
    "web.domain_page.cache": {"MOST_ADS": "MAX_CACHED_ADS", "MOST_BYTES": "MAX_CACHED_BYTES"},
    "web.domain_page.ended_bar": {"NEARLY": "COMPLETE_FRACTION", "asking_bar": "consent_bar"},
    "web.domain_page.estimates": {
        "PROMPT": "PICKUP_TIME",
        "SHARED_BY": "MAX_SHARING_CHECKS",
        "left_of": "describe_time_left",
        "pages_of": "expected_page_range",
        "round_up": "format_rough_duration",
        "wait_of": "describe_queue_wait",
    },
    "web.domain_page.facets": {
        "Group": "FacetGroup",
        "MOST": "MAX_OPTIONS",
        "SHOWN": "SHOWN_LABELS",
        "count_of": "count_matching_ads",
        "gaps_of": "filter_caveats",
        "is_unknown": "needs_look_up",
    },
    "web.domain_page.figures": {"is_known": "is_complete_since"},
    "web.domain_page.freshness": {
        "Action": "BarAction",
        "Bar": "FreshnessBar",
        "NOTHING": "EMPTY_HTML",
    },
    "web.domain_page.history": {"Check": "CheckRow", "Event": "CheckEvent"},
    "web.domain_page.latest": {"latest_of": "latest_news_cards"},
    "web.domain_page.outlines": {"with_faces": "load_ad_groups"},
    "web.domain_page.paid_domains": {
        "DomainRow": "PaidDomainRow",
        "SHARED_WORDS": "NGRAM_LENGTHS",
        "sentence_of": "describe_paid_domains",
    },
    "web.domain_page.payers": {
        "SHORT": "COLLAPSED_ROWS",
        "VERDICTS": "VERDICT_LABELS",
        "evidence_of": "explain_verdict",
    },
    "web.domain_page.placements": {
        "MOST_COUNTRIES": "MAX_LOOK_UP_COUNTRIES",
        "Offer": "PlacementEstimate",
        "offer_of": "estimate_look_up",
    },
    "web.domain_page.places": {"in_place": "keep_positions"},
    "web.domain_page.selection": {
        "Section": "PageSection",
        "Selection": "PageSelection",
        "one_of": "parse_enum",
    },
    "web.domain_page.unread": {
        "AT_ONCE": "MAX_ADS_PER_FORM",
        "is_missing": "lacks_preview",
        "request_reading": "queue_form_previews",
    },
    "web.domain_page.views": {"FILLS": "FULL_UPDATE_HEADERS"},
    "web.domain_page.watching": {
        "FIRST_ADS": "POLLS_WITHOUT_ADS",
        "MOMENT": "PROGRESS_TTL_SECONDS",
        "MORE_ADS": "POLLS_WITH_ADS",
        "MOST_DOMAINS": "MAX_CACHED_DOMAINS",
        "READING": "PREVIEW_POLL_SECONDS",
        "SELDOM": "MAX_POLL_SECONDS",
        "content_of": "page_content_hash",
        "interval_of": "page_poll_interval",
        "version_of": "progress_hash",
    },
    "web.domain_page.wordings": {
        "MOST": "MAX_TAB_ITEMS",
        "SHORT": "COLLAPSED_WORDINGS",
        "SHORT_CARDS": "COLLAPSED_CARDS",
    },
    "web.http.assets": {
        "CHECKED": "CACHE_REVALIDATE",
        "FOREVER": "CACHE_FOREVER",
        "PLAIN_NAMES": "UNHASHED_FILES",
        "hashed_addresses": "hashed_static_urls",
    },
    "web.http.buffering_worker": {
        "ANSWER_BYTES": "SEND_BUFFER_BYTES",
        "DRAIN_BYTES": "RECV_BYTES",
        "STALLED": "SOCKET_SEND_TIMEOUT",
    },
    "web.http.double_clicks": {
        "ONE_TIME": "ONE_TIME_ENDPOINTS",
        "keep_answers": "cache_form_responses",
    },
    "web.http.errors": {"Form": "FormRenderer", "HEADERS": "ERROR_HEADERS"},
    "web.http.forms": {
        "BY_LINK": "CSRF_EXEMPT",
        "COOKIE": "CSRF_COOKIE",
        "is_foreign": "is_cross_site",
    },
    "web.http.health": {
        "BETWEEN_WARNINGS": "HEALTH_LOG_INTERVAL",
        "Checks": "HealthChecker",
        "HOW_TO_ASK": "METRICS_AUTH_HINT",
        "PATIENCE": "HEALTH_TIMEOUT",
        "REUSED_FOR": "PROBE_RESULT_TTL",
    },
    "web.http.notes": {
        "LIFE": "FLASH_TTL",
        "Note": "FlashMessage",
        "leave_note": "set_flash",
        "take_note": "pop_flash",
    },
    "web.http.permissions": {
        "ANY_NAME": "ANY_HOST_ENDPOINTS",
        "FOR_OPERATORS": "OPERATOR_BLUEPRINT",
    },
    "web.http.problems": {"TYPE": "PROBLEM_MIME_TYPE", "problem": "problem_response"},
    "web.http.rate_limits": {"KEYS": "LIMITER_KEY_PREFIX", "ROUTES": "ENDPOINT_LIMITS"},
    "web.http.requests": {"ask_by_name": "queue_name_search", "requests": "check_service"},
    "web.http.responses": {
        "GIVEN_ID": "REQUEST_ID_PATTERN",
        "POLICY": "CONTENT_SECURITY_POLICY",
        "UNLISTED": "SECRET_PAGE_HEADERS",
    },
    "web.http.return_path": {"here": "return_url"},
    "web.http.targets": {"sent_role": "submitted_role"},
    "web.http.visitor": {
        "API": "API_PREFIX",
        "SESSION": "SESSION_COOKIE",
        "require_requests": "require_write_key",
    },
    "web.inbox.feeds": {
        "ADS": "MAX_ENTRY_ADS",
        "BEGINNING": "EMPTY_FEED_TIME",
        "DOMAIN_DAYS": "DOMAIN_FEED_AGE",
        "IDS": "ENTRY_ID_PREFIX",
        "Item": "FeedItem",
        "LIST_DAYS": "USER_FEED_AGE",
    },
    "web.inbox.menu": {"LIFE": "MENU_COOKIE_TTL"},
    "web.inbox.messages": {"AREAS": "TIME_ZONE_AREAS", "TIMES": "SCHEDULE_LABELS"},
    "web.inbox.page": {
        "AT_ONCE": "MAX_FORM_DOMAINS",
        "DECISIONS": "INBOX_REVIEW_ROWS",
        "MORE_WATCHED": "EXPANDED_WATCH_ROWS",
        "WATCHED": "WATCH_ROWS",
        "since_of": "news_start_time",
    },
    "web.inbox.summary": {"choices": "start_day_choices"},
    "web.lists.bar": {
        "HOUR": "MINUTES_PER_HOUR",
        "STEP": "ROUNDING_MINUTES",
        "bar_of": "build_list_bar",
        "left_of": "describe_list_eta",
    },
    "web.lists.changes": {"wish": "list_check_options"},
    "web.lists.download": {"file_of": "export_list_rows"},
    "web.lists.draft": {
        "Draft": "ListDraft",
        "carried": "pack_hidden_fields",
        "joined": "merge_drafts",
        "sent_contents": "submitted_inputs",
        "sent_domains": "submitted_draft",
        "with_rivals": "merge_with_roles",
    },
    "web.lists.offers": {"rows_of": "offer_export_rows"},
    "web.lists.overview": {"overview_of": "overview_context"},
    "web.lists.periods": {"period_of": "parse_list_period", "readers_date": "user_local_date"},
    "web.lists.saved_ads": {"saved_ads_of": "saved_ads_context"},
    "web.lists.show": {"EVERY_SECONDS": "LIST_POLL_SECONDS", "SLOW_FROM": "SLOW_POLL_DOMAINS"},
    "web.lists.table": {
        "Choice": "LinkedRowChoice",
        "choice_from": "parse_row_choice",
        "chosen": "select_list_rows",
        "sentence_of": "describe_list_totals",
    },
    "web.ops.dead": {"MAX_AT_ONCE": "MAX_JOBS_PER_REQUEST"},
    "web.ops.overview": {"Concern": "OperatorConcern"},
    "web.ops.requests": {"commands": "ops_services"},
    "web.ops.responses": {"done": "redirect_with_flash"},
    "web.pages.ad": {"Place": "CountryRow"},
    "web.pages.checks": {"Group": "AdSection"},
    "web.pages.compare": {"Column": "ComparisonColumn", "MOST": "MAX_COMPARED_DOMAINS"},
    "web.pages.robots": {"CLOSED": "PRIVATE_ROBOTS", "DOMAINS": "MAX_SITEMAP_DOMAINS"},
    "web.rendering.agreements": {
        "agree_as_sent": "record_form_consent",
        "open_questions": "checks_awaiting_consent",
    },
    "web.rendering.charts": {"Bar": "ChartBar"},
    "web.rendering.costs": {
        "Quote": "CostEstimate",
        "describe_left": "describe_plan_balance",
        "quote_for": "estimate_check_cost",
        "quote_for_list": "estimate_list_cost",
    },
    "web.rendering.facts": {"tell_standout": "describe_top_rival"},
    "web.rendering.formatting": {"marked": "highlight_matches", "plain": "sanitise_text"},
    "web.reports.clauses": {
        "frame_of": "row_clause",
        "tell_figures": "figures_clause",
        "tell_row": "summary_clause",
    },
    "web.reports.form": {
        "Ticks": "CheckboxState",
        "brief_of": "parse_brief",
        "fill_in": "prefill_form",
        "read_ticks": "read_checkboxes",
    },
    "web.reports.saving": {"about_saving": "drafts_context", "catch_up": "reload_form"},
    "web.reports.secret_links": {"values_of": "report_context"},
    "web.reports.words": {"words_of": "content_context"},
    "web.search.name_search": {
        "Row": "SuggestionRow",
        "Section": "NameSearchSection",
        "section_for": "name_search_section",
    },
    "web.search.views": {
        "MAX_TYPED": "MAX_QUERY_CHARS",
        "OPTIONS": "MAX_FACET_VALUES",
        "SUGGESTIONS_KEPT": "SUGGEST_CACHE_CONTROL",
        "WINDOW": "SEARCH_AD_LIMIT",
    },
    "workers.caller": {"AFTER_FAILURE": "WAKE_RETRY_DELAY", "call_in_turn": "run_wake_loop"},
    "workers.consumer": {"Consumer": "JobRunner"},
    "workers.pool": {"Work": "WorkerConfig"},
    "workers.receiver": {"LOOK": "PENDING_BATCH_SIZE"},
}


def _row_with_renames(module: str) -> dict[str, str | int]:
    """Return a module's renamed names, together with the names that have left it."""
    moved = _MOVED_ELSEWHERE.get(module)
    renamed = {old: f"{module}:{new}" for old, new in _RENAMED[module].items()}
    return {**(moved if isinstance(moved, Mapping) else {}), **renamed}


MOVED: Mapping[str, str | Mapping[str, str | int]] = {
    **_MOVED_ELSEWHERE,
    **{module: _row_with_renames(module) for module in _RENAMED},
}
"""Both tables together, in the format of the first."""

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
            return [key for key in (*vars(module), *left) if not key.startswith("_")]
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

    vars(module)["__getattr__"] = find
