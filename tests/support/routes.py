"""Every route of the site: who may use it, an address to try it with, and what it changes.

A new route needs a row here. Tests of permissions, caches, sizes and accessibility then include it.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from hashlib import sha256

from ppcfetch.accounts.tokens import token_hash
from ppcfetch.domains.domain_name import DomainName
from tests.support.assistant import ACCEPT, tool_call
from tests.support.site import (
    ADA,
    ADDRESS,
    ADVERTISER,
    BOB,
    DOMAIN,
    PASSWORD,
    SITE,
    Site,
    a_fetch,
    an_ad,
    token_in,
)

AD = f"/ads/{ADVERTISER}/{an_ad(1).creative_id}"
BRAND = f"/brands/{DOMAIN}"
CASE = f"{BRAND}/suspects/{ADVERTISER}"
BUSY = "busy.example"
"""A domain with an active check that Ada requested."""
CHECKED = "AR01234567890123456777"
"""An advertiser that was checked as a whole."""
PICTURE = b"RIFF....WEBPVP8 "
FEED = "6f1c7a52-6a55-4f0c-9a0e-0d5b1c1f7a11"
"""The secret in the address of Ada's feed."""
NEW_PASSWORD = "eleven quiet otters"
KEY, LINK = "ppcfetch_key-of-ada", "link-of-bob"
"""An API key that may request checks, and a link that sets a password."""


@dataclass(frozen=True, slots=True)
class Route:
    """A route, with an example that works for a signed-in person on a site with `DOMAIN`."""

    address: str
    """For a form, where it is sent."""
    changes: frozenset[str] | None = None
    """The tables that a form changes; None for a page, which never changes anything."""
    fields: Mapping[str, str] = field(default_factory=dict)
    """What the form contains."""
    is_private: bool = False
    """Whether only signed-in people may use it, or programs with a key."""
    question: object = None
    """What a program sends."""
    headers: Mapping[str, str] = field(default_factory=dict)
    """What a program says about itself."""
    notes: frozenset[str] = frozenset()
    """The tables that change when it is read: a visit of the watchlist, the last use of a key."""
    status: int | None = None
    """The status of a form that the example site refuses: it has no mail and no second factor."""
    writing_method: str = "POST"

    @property
    def is_for_programs(self) -> bool:
        """Whether only an API key opens it."""
        return self.address.startswith(("/api/v1/", "/mcp"))

    @property
    def method(self) -> str:
        """The method of its requests."""
        return "GET" if self.changes is None else self.writing_method


def private(address: str, *changes: str, **fields: str) -> Route:
    """Return a form that only signed-in people may send."""
    return Route(address, frozenset(changes), fields, is_private=True)


KEY_USED = frozenset({"api_keys"})
"""Keys remember when they were last used."""

METRICS = Route("/metrics", headers={"Authorization": f"Bearer {SITE.metrics_token}"})

ROUTES: Mapping[str, Route] = {
    "accounts.show_register": Route("/register"),
    "accounts.send_register": Route(
        "/register",
        frozenset({"audit", "users", "sessions"}),
        {"email": "eve@mail.example", "password": NEW_PASSWORD},
    ),
    "accounts.show_sign_in": Route("/login"),
    "accounts.send_sign_in": Route(
        "/login", frozenset({"audit", "sessions"}), {"email": ADA.email, "password": PASSWORD}
    ),
    "accounts.send_sign_out": Route("/logout", frozenset({"sessions"})),
    "accounts.show": Route("/account", is_private=True),
    "accounts.change_password": private(
        "/account/password",
        "address_changes",
        "audit",
        "users",
        "sessions",
        current=PASSWORD,
        password=NEW_PASSWORD,
    ),
    "accounts.sign_out_others": private("/account/sign-out-others", "sessions"),
    "address.request_change": Route(
        "/account/address", frozenset(), {"current": PASSWORD}, is_private=True, status=422
    ),
    "address.show_confirmation": Route(f"/account/address/{LINK}", is_private=True),
    "address.confirm": private(
        f"/account/address/{LINK}", "account_mail", "address_changes", "audit", "users"
    ),
    "assistants.serve": Route(
        "/mcp",
        KEY_USED,
        is_private=True,
        question=tool_call("get_domain", domain=DOMAIN.name),
        headers=ACCEPT,
    ),
    "api.get_ad": Route(f"/api/v1{AD}"),
    "api.get_advertiser": Route(f"/api/v1/advertisers/{ADVERTISER}"),
    "api.get_advertiser_check": Route(f"/api/v1/advertisers/{CHECKED}/checks/42"),
    "api.list_advertiser_ads": Route(f"/api/v1/advertisers/{CHECKED}/ads"),
    "api.list_advertiser_checks": Route(f"/api/v1/advertisers/{CHECKED}/checks"),
    "api.request_advertiser_check": private(
        f"/api/v1/advertisers/{ADVERTISER}/checks",
        *("api_keys", "domains", "fetches", "followers", "jobs"),
    ),
    "api.get_check": Route(f"/api/v1{ADDRESS}/checks/41"),
    "api.get_domain": Route(f"/api/v1{ADDRESS}"),
    "api.list_ads": Route(f"/api/v1{ADDRESS}/ads"),
    "api.list_running_ads": Route(f"/api/v1{ADDRESS}/running-ads"),
    "api.list_checks": Route(f"/api/v1{ADDRESS}/checks"),
    "api.look_up": Route(
        "/api/v1/lookup", frozenset({"api_keys"}), question={"domains": [DOMAIN.name]}
    ),
    "api.read_all": private(f"/api/v1{ADDRESS}/checks/41/read-all", "api_keys"),
    "api.read_all_of_advertiser": private(
        f"/api/v1/advertisers/{CHECKED}/checks/42/read-all", "api_keys"
    ),
    "api.request_check": private(
        "/api/v1/domains/new.example/checks", "api_keys", "domains", "fetches", "followers", "jobs"
    ),
    "api.create_list": Route(
        "/api/v1/lists",
        frozenset(("api_keys", "domains", "fetches", "jobs", "list_domains", "lists")),
        is_private=True,
        question={"name": "From a script", "domains": ["new.example"]},
    ),
    "api.change_list": Route(
        "/api/v1/lists/5",
        KEY_USED | {"lists"},
        is_private=True,
        question={"name": "Renamed"},
        writing_method="PATCH",
    ),
    "api.delete_list": Route(
        "/api/v1/lists/5?confirm=true",
        KEY_USED | {"lists", "list_domains", "offer_links", "reports"},
        is_private=True,
        status=204,
        writing_method="DELETE",
    ),
    "api.get_list": Route("/api/v1/lists/5", is_private=True, notes=KEY_USED),
    "api.get_news": Route("/api/v1/news", is_private=True, notes=KEY_USED),
    "api.list_offers": Route("/api/v1/lists/5/offers", is_private=True, notes=KEY_USED),
    "api.list_lists": Route("/api/v1/lists", is_private=True, notes=KEY_USED),
    "api.openapi": Route("/api/v1/openapi.json"),
    "api.get_suggestions": Route("/api/v1/suggestions?q=blue", is_private=True, notes=KEY_USED),
    "api.request_suggestions": Route(
        "/api/v1/suggestions",
        frozenset(("api_keys", "jobs", "suggestion_requests", "suggestions")),
        is_private=True,
        question={"q": "blue"},
    ),
    "api.search": Route("/api/v1/search?q=blue"),
    "api.list_findings": Route(f"/api/v1{BRAND}/findings", is_private=True, notes=KEY_USED),
    "brands.show": Route(BRAND, is_private=True),
    "brands.edit": Route(f"{BRAND}/settings", is_private=True),
    "brands.save": private(f"/brands/{BUSY}/settings", "brand_alerts", words="Busy"),
    "brands.look_up": private(
        "/brands/brand.example/look-up", "domains", "fetches", "followers", "jobs"
    ),
    "brands.index": Route("/brands", is_private=True),
    "brands.review": private(
        f"{BRAND}/reviews", "brand_findings", finding="bluebird.example", review="unrelated"
    ),
    "brands.delete": private(f"{BRAND}/delete", "brand_ads", "brand_alerts", "brand_findings"),
    "cases.complete": private(f"{CASE}/evidence", "jobs", what="countries"),
    "cases.download": Route(f"{CASE}/evidence.zip", is_private=True),
    "cases.review": private(f"{CASE}/review", "brand_findings", review="unrelated"),
    "cases.show": Route(CASE, is_private=True),
    "domains.show": Route(ADDRESS),
    "domains.show_history": Route(f"{ADDRESS}/history"),
    "domains.download": Route(f"{ADDRESS}/ads.csv"),
    "domains.download_chart": Route(f"{ADDRESS}/running-ads.csv"),
    "domains.list_ads": Route(f"{ADDRESS}/ads"),
    "domains.progress": Route(f"{ADDRESS}/progress"),
    "domains.ask_verdict": Route(f"{ADDRESS}/verdicts/{ADVERTISER}", is_private=True),
    "domains.judge": private(
        f"{ADDRESS}/verdicts", "audit", "verdicts", advertiser=ADVERTISER, verdict="own"
    ),
    "domains.refresh": private(
        "/domains/new.example/refresh", "domains", "fetches", "followers", "jobs"
    ),
    "domains.look_up_placements": private(f"{ADDRESS}/placements", "jobs"),
    "domains.read_previews": private(f"{ADDRESS}/previews", "jobs", "preview_backlog"),
    "domains.stop": private(f"/domains/{BUSY}/stop", "domains", "fetches", "jobs"),
    "deciding.decide": private(
        "/decisions", "brand_findings", only=f"unrelated finding/{DOMAIN}/bluebird.example"
    ),
    "domains.watch": private(f"/domains/{BUSY}/watch", "watches"),
    "domains.unwatch": private(f"{ADDRESS}/unwatch", "watches"),
    "evidence.complete": private(f"/advertisers/{ADVERTISER}/evidence", "jobs", what="countries"),
    "evidence.of_ad": Route(f"{AD}/evidence.zip", is_private=True),
    "evidence.of_advertiser": Route(f"/advertisers/{ADVERTISER}/evidence.zip", is_private=True),
    "evidence.prepare": Route(f"/advertisers/{ADVERTISER}/evidence", is_private=True),
    "health.livez": Route("/livez"),
    "health.metrics": METRICS,
    "health.readyz": Route("/readyz"),
    "help.index": Route("/help"),
    "help.show": Route("/help/downloads"),
    "own_account.create_key": private("/account/keys", "api_keys", name="reports"),
    "own_account.dismiss_restore_notice": private("/account/restore-notice/dismiss"),
    "own_account.delete": private(
        "/account/delete",
        *("api_keys", "followers", "list_domains", "lists", "sessions", "subscriptions"),
        *("brand_ads", "brand_alerts", "brand_findings", "reports", "users", "visits", "watches"),
        *("address_changes", "logos", "offer_links", "domains", "fetches", "jobs", "audit"),
        current=PASSWORD,
    ),
    "own_account.delete_key": private("/account/keys/1000/delete", "api_keys", accept_losses="yes"),
    "own_account.download": Route("/account/data.json", is_private=True),
    "lists.index": Route("/lists", is_private=True),
    "lists.new": Route("/lists/new", is_private=True),
    "lists.show": Route("/lists/5", is_private=True),
    "lists.progress": Route("/lists/5/progress", is_private=True),
    "lists.download": Route("/lists/5/domains.csv", is_private=True),
    "lists.preview": private("/lists/preview", domains="new.example"),
    "lists.create": private(
        "/lists",
        *("domains", "fetches", "jobs", "list_domains", "lists"),
        name="New",
        domains="new.example",
    ),
    "lists.add": private(
        "/lists/5/add",
        *("domains", "fetches", "jobs", "list_domains", "mention_queue"),
        domains="new.example",
    ),
    "lists.remove": private(
        "/lists/5/remove",
        "list_domains",
        "removed_list_domains",
        "offer_links",
        domains=BUSY,
        accept_losses="yes",
    ),
    "lists.download_offers": Route("/lists/5/offers.csv", is_private=True),
    "lists.load_client_table": Route("/reports/client-secret/table.csv"),
    "lists.load_domains": Route("/reports/table-secret/domains.csv"),
    "lists.load_offers": Route("/reports/secret/offers.csv"),
    "lists.revoke_address": private("/lists/5/addresses/revoke", "reports", kind="report", key="3"),
    "lists.replace_address": private("/lists/5/offers/address", "offer_links"),
    "lists.change_client_address": private(
        "/lists/5/table/address", "offer_links", client="unread.example"
    ),
    "lists.offer_saving": Route(f"{AD}/save", is_private=True),
    "lists.save_ad": private(f"{AD}/save", "saved_ads", list="5", note="Bold"),
    "lists.edit": Route("/lists/5/edit", is_private=True),
    "lists.set_role": private(
        "/lists/5/roles",
        "list_domains",
        "mention_queue",
        "offer_links",
        domains=BUSY,
        role="rival",
        accept_losses="yes",
    ),
    "lists.set_role_everywhere": private("/roles", "watches", domain=str(DOMAIN), role="rival"),
    "lists.set_for_team": private("/lists/5/team", team="no"),
    "lists.show_mentions": private("/lists/5/mentions", mentions="yes"),
    "lists.attach_alert": private("/lists/5/alerts", domain=BUSY, detach=""),
    "lists.change": private("/lists/5/change", "list_watches", "lists", refresh="weekly"),
    "lists.delete": private("/lists/5/delete", "list_domains", "lists", "offer_links", "reports"),
    "lists.check": private("/lists/5/check", "domains", "fetches", "jobs"),
    "lists.review": Route("/lists/5/review", is_private=True),
    "lists.judge": private(
        "/lists/5/verdicts", "audit", "verdicts", advertiser=f"{DOMAIN}/{ADVERTISER}", verdict="own"
    ),
    "lists.cancel": private("/lists/5/cancel"),
    "lists.watch": private("/lists/5/watch", "list_watches"),
    "messages.show": Route("/messages", is_private=True),
    "messages.add": private("/messages", "subscriptions", time="3", hour="7", channel="mail"),
    "messages.change": private("/messages/7/change", "subscriptions", time="daily"),
    "messages.pause": private("/messages/7/pause", "subscriptions"),
    "messages.resume": private("/messages/7/resume", "subscriptions"),
    "messages.delete": private("/messages/7/delete", "subscriptions", accept_losses="yes"),
    "messages.test": private("/messages/7/test", "jobs"),
    "messages.set_time_zone": private(
        "/messages/time-zone", "users", "subscriptions", zone="Europe/Berlin"
    ),
    "messages.ask_stop": Route("/messages/stop/secret"),
    "messages.stop": Route("/messages/stop/secret", frozenset({"subscriptions"})),
    "pages.about": Route("/about/data"),
    "pages.ad": Route(AD),
    "pages.advertiser": Route(f"/advertisers/{ADVERTISER}"),
    "pages.api": Route("/api"),
    "pages.compare": Route(f"/compare?domains={DOMAIN}+{BUSY}"),
    "pages.domain_feed": Route(f"{ADDRESS}/new.atom"),
    "pages.favicon": Route("/favicon.ico"),
    "pages.fetch": Route(f"{ADDRESS}/fetches/41"),
    "pages.home": Route("/", notes=frozenset({"visits"})),
    "pages.request_preview": private(
        f"{AD}/preview", "ad_content", "jobs", "preview_backlog", "revisions"
    ),
    "pages.request_details": private(f"{AD}/details", "jobs"),
    "pages.mark_advertiser": private(
        f"/advertisers/{ADVERTISER}/verdicts",
        "audit",
        "verdicts",
        domain=str(DOMAIN),
        verdict="own",
    ),
    "pages.name_search": Route("/search/archive?q=blue", is_private=True),
    "pages.request_name_search": private(
        "/search/archive", "jobs", "suggestion_requests", "suggestions", q="blue"
    ),
    "pages.privacy": Route("/privacy"),
    "pages.removal": Route("/removal"),
    "pages.robots": Route("/robots.txt"),
    "pages.search": Route("/search?q=blue"),
    "pages.sitemap": Route("/sitemap.xml"),
    "pages.sitemap_file": Route("/sitemap-first.xml"),
    "pages.domain_index": Route("/domains"),
    "pages.status": Route("/status"),
    "pages.terms": Route("/terms"),
    "pages.suggestions": Route("/suggest?q=blue"),
    "passwords.send": Route("/password", frozenset(), {"email": "eve@mail.example"}),
    "passwords.set_new": Route(
        f"/password/{LINK}",
        frozenset({"audit", "password_links", "sessions", "users"}),
        {"password": NEW_PASSWORD},
    ),
    "passwords.show_forgotten": Route("/password"),
    "passwords.show_new": Route(f"/password/{LINK}"),
    "pages.watch_feed": Route(f"/watch/{FEED}.json"),
    "reports.change_logo": private("/lists/5/report/logo", "logos", remove=""),
    "reports.compose": Route(f"/lists/5/report?client={DOMAIN}", is_private=True),
    "reports.preview": private(
        "/lists/5/report",
        *("report_choices", "report_drafts", "report_rivals"),
        **{"client": BUSY, "from": "2024-01-01", "to": "2024-01-31", "comment": "Hold"},
    ),
    "reports.revoke": private("/lists/5/report/links/3/revoke", "reports"),
    "reports.share": private(
        "/lists/5/report/links",
        *("reports", "report_choices", "report_pages", "report_rivals", "report_styles"),
        **{"client": BUSY, "from": "2024-01-01", "to": "2024-01-31"},
    ),
    "reports.show": Route("/reports/secret"),
    "reports.show_logo": Route(f"/reports/logos/{FEED}.webp"),
    "reports.show_style": Route(f"/reports/styles/{'ab' * 32}.css", status=404),
    "second_factor.ask_code": Route("/login/code"),
    "second_factor.send_code": Route("/login/code", frozenset(), {"code": "123456"}),
    "second_factor.show": Route("/account/second-factor", is_private=True),
    "second_factor.turn_on": Route(
        "/account/second-factor", frozenset(), {"secret": "A" * 32}, is_private=True, status=422
    ),
    "second_factor.change": Route(
        "/account/second-factor/change", frozenset(), is_private=True, status=422
    ),
    "watch_list.add": private(
        "/watch", "watches", "domains", "fetches", "jobs", domains="new.example"
    ),
    "watch_list.agree": private("/watch/agree"),
    "watch_list.check": private(
        "/watch/checks", "domains", "fetches", "followers", "jobs", domains="new.example"
    ),
    "watch_list.download": Route("/watch.csv", is_private=True),
    "watch_list.mark_read": private("/watch/read", "visits", position="0"),
    "watch_list.renew_feed": private("/watch/feed", "visits"),
    "watch_list.show": Route("/watch", is_private=True, notes=frozenset({"visits"})),
    "pictures.show": Route(f"/pictures/{sha256(PICTURE).hexdigest()}.webp"),
}
"""By endpoint."""

_KEY = """
INSERT INTO api_keys (id, user_id, name, prefix, key_hash, may_request)
VALUES (1000, :user, 'example', 'ppcfetch_key', :hash, true)
"""
_ALERT = f"""
WITH alert AS (
    INSERT INTO brand_alerts (user_id, domain, words, searches)
    VALUES (:user, :domain, '{{Bluebird}}', '{{bluebird}}') RETURNING id
), found AS (
    INSERT INTO brand_findings (alert_id, target, found_at, said_at)
    SELECT id, '{ADVERTISER}', now(), now() FROM alert
), quoted AS (
    INSERT INTO brand_ads
        (alert_id, advertiser_id, creative_id, word, quote, from_picture, found_at, is_new)
    SELECT id, advertiser_id, creative_id, 'Bluebird', 'Bluebird Parkas', false, now(), false
    FROM alert, ads WHERE ads.domain = :domain AND advertiser_id = '{ADVERTISER}' LIMIT 3
)
INSERT INTO brand_findings (alert_id, target, named, found_at)
SELECT id, 'bluebird.example', 'Bluebird', now() FROM alert
"""  # noqa: S608 -- our own ID
_LINK = "INSERT INTO password_links VALUES (:hash, :user, now() + interval '1 hour')"
_ADDRESS_LINK = """
INSERT INTO address_changes (user_id, old_email, new_email, token_hash, expires_at)
VALUES (:user, :old, 'ada@new.example', :hash, now() + interval '1 hour')
"""

DOWNLOAD = ROUTES["domains.download"]
PAGES = tuple(
    route
    for route in ROUTES.values()
    if route.changes is None
    and not route.address.endswith(".zip")
    and route not in (DOWNLOAD, METRICS)
)
ADDRESSES = (
    *(page.address for page in PAGES),
    DOWNLOAD.address,
    f"/advertisers/{CHECKED}",
    # redirects and errors
    "/search?q=x.example",
    "/search?q=192.0.2.1",
    "/domains/WWW.x.example",
    "/domains/x.example",
    "/advertisers/AR1",
    f"{ADDRESS}/refresh",
    "/nothing/here",
    "/static/nothing.css",
)
"""Of pages, and of requests that lead elsewhere."""


def store_examples(site: Site) -> None:
    """Store what the examples are about: a domain that Ada watches, and one that is being read."""
    site.store(a_fetch(), ads=[an_ad(number) for number in range(25)])
    site.say(an_ad(0), PICTURE)
    theirs = an_ad(30, advertiser_id=CHECKED, advertiser_name="Resale Ltd")
    site.store(a_fetch(id=42, domain=DomainName(CHECKED), found=1), ads=[theirs])
    site.run(_KEY, user=ADA.id, hash=token_hash(KEY))
    site.run(_ALERT, user=ADA.id, domain=DOMAIN.name)
    site.run(_LINK, user=BOB.id, hash=token_hash(LINK))
    site.run(_ADDRESS_LINK, user=ADA.id, old=ADA.email, hash=token_hash(LINK))
    site.run(
        "INSERT INTO subscriptions (id, user_id, channel, address, rhythm, stop_token, next_at)"
        " VALUES (7, :ada, 'mail', '', 'weekly', 'secret', now())",
        ada=ADA.id,
    )
    site.run("INSERT INTO visits (user_id, feed) VALUES (:ada, :feed)", ada=ADA.id, feed=FEED)
    ada = site.signed_in()
    form = {"csrf_token": token_in(ada.get("/account").text)}
    for path in (f"{ADDRESS}/watch", f"/domains/{BUSY}/refresh"):
        assert ada.post(path, data=form).status_code == 303
    store_list(site, str(DOMAIN), BUSY, "unread.example")
    site.run("UPDATE list_domains SET is_rival = true WHERE domain = :domain", domain=DOMAIN.name)
    site.run("INSERT INTO logos VALUES (:user, :secret, 'RIFF')", user=ADA.id, secret=FEED)
    site.run(
        "INSERT INTO offer_links VALUES (5, :user, 'secret', now(), 'table-secret',"
        " jsonb_build_object(CAST(:client AS text), 'client-secret'))",
        user=ADA.id,
        client=BUSY,
    )
    site.run(
        "INSERT INTO reports"
        " VALUES (3, :ada, 5, :client, current_date - 9, current_date, 'secret')",
        ada=ADA.id,
        client=str(DOMAIN),
    )


def store_list(site: Site, *domains: str) -> None:
    """Store Ada's list 5 with these domains."""
    site.run("INSERT INTO lists (id, user_id, name) VALUES (5, :user, 'Shops')", user=ADA.id)
    site.run(
        "INSERT INTO list_domains SELECT 5, unnest(CAST(:domains AS text[]))",
        domains=list(domains),
    )
