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
    "ppcfetch.accounts.visits": "ppcfetch.following.visits",
    "ppcfetch.brands.news": _now_in("ppcfetch.retired.brands", "read_brand_news"),
    "ppcfetch.catalogue.following.feed": "ppcfetch.retired.feed",
    "ppcfetch.catalogue.following.watch_list": "ppcfetch.following.watch_list",
    "ppcfetch.catalogue.lists.rows": "ppcfetch.following.rows",
    "ppcfetch.catalogue.lists.summary": "ppcfetch.following.summary",
    "ppcfetch.archive.postgres.quota": _now_in(
        "ppcfetch.retired.spending", "note_purpose", "spend_extra_search", "spend_search"
    ),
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
    "ppcfetch.catalogue.several": _now_in("ppcfetch.retired.catalogue", "NEW_AFTER"),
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
    "ppcfetch.events.move_words": _now_in(
        "ppcfetch.retired.move_words", "name_move", "name_variants", "notes_on_move"
    ),
    "ppcfetch.events.moves": {"REREADING": "ppcfetch.events.pending"},
    "ppcfetch.events.older_ads": _now_in("ppcfetch.retired.wordings", "is_rereading", "without"),
    "ppcfetch.events.wording_queue": {
        "IS_UPGRADING": "ppcfetch.retired.due",
        "REREADING": "ppcfetch.events.pending",
    },
    "ppcfetch.events.wordings": "ppcfetch.retired.wordings",
    "ppcfetch.folding": _now_in("ppcfetch.retired.catalogue", "searchable"),
    "ppcfetch.following.feed": "ppcfetch.retired.feed",
    "ppcfetch.following.finishing": _now_in("ppcfetch.retired.following", "forecast_of_list"),
    "ppcfetch.following.lists": _now_in("ppcfetch.following.cancelling", "BATCH", "requester_of"),
    "ppcfetch.following.new_wordings": "ppcfetch.retired.new_wordings",
    "ppcfetch.following.news": {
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
        **_now_in("ppcfetch.following.news", "CHECKS", "FIGURES"),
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
    "ppcfetch.following.cost": _now_in(
        "ppcfetch.retired.spending", "describe_rest", "searches_for_rest"
    ),
    "ppcfetch.following.share": {
        "affordable": "ppcfetch.retired.following",
        **_now_in("ppcfetch.retired.spending", "cost_sql", "refresh_cost_sql"),
        **_now_in("ppcfetch.following.debts", "AHEAD", "Debts", "note_stretch"),
        **_now_in(
            "ppcfetch.following.plan_share", "Shares", "note_billed_stretch", "read_billed_stretch"
        ),
    },
    "ppcfetch.following.due": {"describe_waiting": "ppcfetch.retired.waiting"},
    "ppcfetch.phrases.filed_offers": {"FiledOffers": "ppcfetch.retired.subjects"},
    "ppcfetch.phrases.keys": _now_in("ppcfetch.retired.subjects", "EVERYTHING", "subject_of"),
    "ppcfetch.phrases.misreadings": {"Misreadings": "ppcfetch.retired.subjects"},
    "ppcfetch.phrases.naming": _now_in("ppcfetch.retired.subjects", "Names", "name_offers"),
    "ppcfetch.phrases.pairing": _now_in("ppcfetch.retired.subjects", "Pair", "Pairing"),
    "ppcfetch.phrases.phrase": _now_in("ppcfetch.retired.subjects", "own_shape_key", "subject_key"),
    "ppcfetch.phrases.subjects": {
        **_now_in("ppcfetch.retired.subjects", "has_other_conditions", "has_same_subject"),
        "is_only_offer": "ppcfetch.retired.subjects",
        "names_old_price": "ppcfetch.phrases.equality",
        "terms_of": "ppcfetch.phrases.phrase",
    },
    "ppcfetch.phrases.things": _now_in("ppcfetch.retired.subjects", "name_thing", "says_sale"),
    "ppcfetch.refresh.fetch": {"UNTIL_WANTED": "ppcfetch.retired.waiting"},
    "ppcfetch.refresh.postgres.agreement": {"join_free": "ppcfetch.retired.waiting"},
    "ppcfetch.refresh.postgres.spending": {"LIMITS": "ppcfetch.retired.waiting"},
    "ppcfetch.following.visits": {"PAUSE": "ppcfetch.retired.following"},
    "ppcfetch.following.watch_list": {
        "MOST": 1_000,
        **_now_in("ppcfetch.retired.following", "WatchList", "watched_by", "read_watch_list"),
    },
    "ppcfetch.frozen": "ppcfetch.retired.frozen",
    "ppcfetch.inbox.feed": {"read_own_feed": "ppcfetch.retired.inbox"},
    "ppcfetch.inbox.followed": _now_in(
        "ppcfetch.retired.inbox", "PAGE", "Followed", "read_followed"
    ),
    "ppcfetch.inbox.retired": "ppcfetch.retired.inbox",
    "ppcfetch.messages.brand_notice": {
        "MAX_FINDINGS": "ppcfetch.messages.notice",
        "brand_notice": "ppcfetch.retired.messages",
    },
    "ppcfetch.messages.delivery": {
        **_now_in("ppcfetch.retired.messages", "AT_ONCE"),
        "TESTED": "ppcfetch.messages.finding",
    },
    "ppcfetch.messages.due": {
        **_now_in("ppcfetch.messages.due_rule", "MAX_WAIT", "REMIND_EVERY"),
        **_now_in("ppcfetch.messages.scope", "ALERTS", "DOMAINS", "HAS_EVENTS", "IS_UNTOLD"),
        **_now_in("ppcfetch.retired.due", "IS_ACTIVE", "IS_PENDING", "MAY_BE_FAILING"),
        "UNTOLD_NOTICES": "ppcfetch.retired.due",
        "covers_brand": "ppcfetch.messages.scope",
    },
    "ppcfetch.messages.finding": _now_in("ppcfetch.retired.messages", "find_news"),
    "ppcfetch.messages.notice": {
        **_now_in("ppcfetch.retired.messages", "compose", "is_worth_telling"),
        "MAX_LINES": 5,
    },
    "ppcfetch.messages.retired": "ppcfetch.retired.messages",
    "ppcfetch.following.wording_queue": "ppcfetch.events.wording_queue",
    "ppcfetch.messages.webhook_data": _now_in("ppcfetch.retired.messages", "domain_data"),
    "ppcfetch.messages.writing": {
        "MENTIONS": "ppcfetch.messages.chat",
        "TEAMS": "ppcfetch.messages.chat",
    },
    "ppcfetch.operations.monitoring.alarm_news": _now_in("ppcfetch.retired.alarm_post", "post"),
    "ppcfetch.refresh.postgres.lists": "ppcfetch.following.lists",
    "ppcfetch.refresh.postgres.watches": "ppcfetch.following.watches",
    "ppcfetch.refresh.schedule": "ppcfetch.following.schedule",
    "ppcfetch.permits.line": {"note_search": "ppcfetch.retired.spending"},
    "ppcfetch.prices.offers": _now_in("ppcfetch.retired.offers", "amounts_of_offer", "is_discount"),
    "ppcfetch.prices.terms": _now_in("ppcfetch.retired.offers", "SALE"),
    "ppcfetch.reports.current_offers": _now_in(
        "ppcfetch.retired.offer_tables", "read_shops", "with_current_offers"
    ),
    "ppcfetch.reports.offers": _now_in(
        "ppcfetch.retired.offer_tables",
        "is_within",
        "read_offers",
        "read_offers_with",
        "span_of_moves",
    ),
    "ppcfetch.reports.report": _now_in("ppcfetch.retired.report_choices", "read_choices"),
    "ppcfetch.suggestions.answers": _now_in("ppcfetch.retired.catalogue", "without_hidden"),
    "ppcfetch.verdicts.accounts": _now_in("ppcfetch.retired.verdicts", "read_verdicts"),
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
    "web.domain_page.story": {
        "NEWS": "ppcfetch.events.history:HEADLINE_DAYS",
        "WEEKDAY": "ppcfetch.events.words",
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
    "web.lists.bar": {"PACE_OF": "ppcfetch.following.table"},
    "web.lists.changes": _now_in("ppcfetch.retired.list_pages", "request_outdated"),
    "web.lists.table": {
        "PAGE": "ppcfetch.following.table",
        **_now_in("ppcfetch.retired.list_pages", "page_of", "tabs_of"),
    },
    "web.messages": "web.inbox.messages",
    "web.own_account": "web.accounts.own_account",
    "web.pages.advertiser": {
        **_now_in("web.domain_page.paid_domains", "ANY_NUMBER", "CARDS", "SHARED_WORDS"),
        **_now_in("web.domain_page.paid_domains", "sentence_of", "shared_words"),
    },
    "web.pages.feeds": "web.inbox.feeds",
    "web.pages.name_search": "web.search.name_search",
    "web.pages.search": "web.search.views",
    "web.password_links": "web.accounts.password_links",
    "web.pictures": "web.pages.pictures",
    "web.rendering.charts": _now_in("ppcfetch.retired.sparkline", "Sparkline", "sparkline"),
    "web.rendering.costs": _now_in("ppcfetch.retired.list_pages", "cost_of_list"),
    "web.reports": _now_in(
        "web.reports.views", "blueprint", "compose", "preview", "share", "revoke", "show"
    ),
    "web.reports.form": _now_in("ppcfetch.retired.report_choices", "comment_among"),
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
