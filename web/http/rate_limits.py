"""Rate limits for expensive or sensitive endpoints, enforced with Flask-Limiter.

`ENDPOINT_LIMITS` gives each limit a key function, which decides whose requests are counted
together: those of one user, API key or network. The counters are in Redis, shared by all site
processes.
"""

import hmac
import time
from collections.abc import Callable
from datetime import timedelta
from functools import wraps
from ipaddress import IPv6Address, ip_address, ip_network
from math import ceil
from typing import Any

import structlog
from flask import Flask, current_app, request
from flask_limiter import Limiter, RateLimitExceeded
from werkzeug.exceptions import TooManyRequests

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _, duration
from ppcfetch.infrastructure.redis.connections import make_pool
from web.http.visitor import current_session, current_user, key_owner, site

type View = Callable[..., Any]

IPV6_PREFIX_LENGTH = 64
"""An IPv6 visitor usually controls a whole /64 network, so its addresses share one counter."""
LIMITER_KEY_PREFIX = "{ppcfetch}:limit"
"""The key prefix of the counters. Our Redis users cannot access keys outside `{ppcfetch}:`."""
MAX_BILLED_ASSISTANT_CHECKS = 5
"""A user's AI assistants may request this many checks a day, if a provider bills them."""
BILLED_ASSISTANT_CHECKS = "assistants.billed_checks"
"""The name under which `count_request` counts those checks."""


def visitor_network() -> str:
    """Return the visitor's IPv4 address or IPv6 /64 network. ::ffff:192.0.2.1 counts as IPv4."""
    remote_addr = request.remote_addr or "unknown"
    try:
        address = ip_address(remote_addr)
    except ValueError:
        return remote_addr
    if isinstance(address, IPv6Address):
        return str(address.ipv4_mapped or ip_network((address, IPV6_PREFIX_LENGTH), strict=False))
    return remote_addr


def account_in_form() -> str:
    """Return an HMAC of the form's e-mail address, so that Redis never sees the address itself."""
    try:
        email = EmailAddress.parse(request.form.get("email", "")).canonical
    except NotAllowedNow:
        email = ""  # invalid addresses belong to no account, and share one counter
    return hmac.new(site().secret_key.encode(), email.encode(), "sha256").hexdigest()


def network_and_account() -> str:
    """Return a key that combines the visitor's network and the form's e-mail address."""
    return f"{visitor_network()} {account_in_form()}"


def user_or_network() -> str:
    """Return a key for the signed-in user, or else for the visitor's network."""
    user = current_user()
    return f"user {user.id}" if user else visitor_network()


def _session_or_network() -> str:
    """Like `user_or_network`, but also recognise a user who still lacks a second factor.

    A whole office may be setting up second factors from the same network.
    """
    session = current_session()
    return f"user {session.user.id}" if session else visitor_network()


def key_or_network() -> str:
    """Identify an API client by the ID of its API key, or else by its network."""
    owner = key_owner()
    return f"key {owner.key_id}" if owner else visitor_network()


ENDPOINT_LIMITS = (
    ("api.get_ad", "300 per minute", key_or_network),
    ("api.get_advertiser", "300 per minute", key_or_network),
    ("api.get_advertiser_check", "300 per minute", key_or_network),
    ("api.list_advertiser_ads", "300 per minute", key_or_network),
    ("api.list_advertiser_checks", "300 per minute", key_or_network),
    ("api.get_check", "300 per minute", key_or_network),
    ("api.get_domain", "300 per minute", key_or_network),
    ("api.get_suggestions", "300 per minute", key_or_network),
    ("api.list_ads", "300 per minute", key_or_network),
    ("api.list_running_ads", "300 per minute", key_or_network),
    ("api.list_checks", "300 per minute", key_or_network),
    ("api.list_lists", "300 per minute", key_or_network),
    ("api.search", "300 per minute", key_or_network),
    ("api.look_up", "30 per minute", key_or_network),
    ("api.list_offers", "30 per minute", user_or_network),
    ("api.get_list", "60 per minute", user_or_network),
    ("api.list_findings", "60 per minute", user_or_network),
    ("api.get_news", "30 per minute", user_or_network),
    ("api.create_list", "10 per minute;60 per hour", user_or_network),
    ("api.change_list", "10 per minute;60 per hour", user_or_network),
    ("api.delete_list", "60 per minute", user_or_network),
    ("api.read_all", "60 per minute;600 per hour", user_or_network),
    ("api.read_all_of_advertiser", "60 per minute;600 per hour", user_or_network),
    ("api.request_advertiser_check", "60 per minute;600 per hour", user_or_network),
    ("api.request_check", "60 per minute;600 per hour", user_or_network),
    ("assistants.serve", "600 per minute", key_or_network),
    # Signing in and managing an account.
    ("accounts.send_sign_in", "20 per minute;100 per hour", visitor_network),
    ("accounts.send_sign_in", "5 per minute;20 per hour", network_and_account),
    ("accounts.send_register", "10 per minute;20 per hour", visitor_network),
    ("accounts.send_register", "20 per hour", account_in_form),
    ("accounts.change_password", "5 per minute;20 per hour", user_or_network),
    ("address.request_change", "5 per minute;10 per hour", user_or_network),
    ("address.confirm", "20 per minute", user_or_network),
    ("second_factor.send_code", "20 per minute;100 per hour", visitor_network),
    ("second_factor.turn_on", "5 per minute;20 per hour", _session_or_network),
    ("second_factor.change", "5 per minute;20 per hour", user_or_network),
    ("own_account.delete", "5 per minute;20 per hour", user_or_network),
    ("own_account.create_key", "20 per minute", user_or_network),
    ("passwords.send", "10 per minute;20 per hour", visitor_network),
    ("passwords.send", "5 per hour", account_in_form),
    ("passwords.set_new", "20 per minute;100 per hour", visitor_network),
    # Checking and watching a domain, and classifying its advertisers.
    ("domains.refresh", "60 per minute;600 per hour", user_or_network),
    ("pages.mark_advertiser", "60 per minute", user_or_network),
    ("domains.judge", "60 per minute", user_or_network),
    ("domains.look_up_placements", "30 per minute", user_or_network),
    ("domains.read_previews", "60 per minute", user_or_network),
    ("domains.stop", "60 per minute", user_or_network),
    ("domains.watch", "60 per minute", user_or_network),
    ("domains.unwatch", "60 per minute", user_or_network),
    ("deciding.decide", "120 per minute;1200 per hour", user_or_network),
    # Brand alerts, and downloads of evidence.
    ("brands.index", "60 per minute", user_or_network),
    ("brands.show", "120 per minute", user_or_network),
    ("brands.look_up", "20 per minute;100 per hour", user_or_network),
    ("brands.save", "20 per minute;100 per hour", user_or_network),
    ("brands.review", "60 per minute", user_or_network),
    ("brands.delete", "60 per minute", user_or_network),
    ("cases.complete", "10 per minute;60 per hour", user_or_network),
    ("cases.download", "10 per minute;100 per hour", user_or_network),
    ("cases.review", "60 per minute", user_or_network),
    ("cases.show", "60 per minute", user_or_network),
    ("evidence.complete", "10 per minute;60 per hour", user_or_network),
    ("evidence.of_ad", "30 per minute", user_or_network),
    ("evidence.of_advertiser", "10 per minute;100 per hour", user_or_network),
    ("evidence.prepare", "60 per minute", user_or_network),
    # Lists of domains.
    ("lists.show", "120 per minute", user_or_network),
    ("lists.progress", "300 per minute", user_or_network),
    ("lists.download", "30 per minute", user_or_network),
    ("lists.review", "120 per minute", user_or_network),
    ("lists.judge", "30 per minute;300 per hour", user_or_network),
    ("lists.preview", "10 per minute;100 per hour", user_or_network),
    ("lists.create", "10 per minute;60 per hour", user_or_network),
    ("lists.add", "10 per minute;60 per hour", user_or_network),
    ("lists.check", "10 per minute", user_or_network),
    ("lists.cancel", "10 per minute", user_or_network),
    ("lists.change", "60 per minute", user_or_network),
    ("lists.download_offers", "30 per minute", user_or_network),
    ("lists.load_client_table", "30 per minute", visitor_network),
    ("lists.load_domains", "30 per minute", visitor_network),
    ("lists.load_offers", "30 per minute", visitor_network),
    ("lists.revoke_address", "60 per minute", user_or_network),
    ("lists.change_client_address", "30 per minute", user_or_network),
    ("lists.replace_address", "30 per minute", user_or_network),
    ("lists.offer_saving", "120 per minute", user_or_network),
    ("lists.save_ad", "60 per minute", user_or_network),
    ("lists.edit", "120 per minute", user_or_network),
    ("lists.set_role", "60 per minute", user_or_network),
    ("lists.set_role_everywhere", "60 per minute", user_or_network),
    ("lists.set_for_team", "60 per minute", user_or_network),
    ("lists.show_mentions", "60 per minute", user_or_network),
    ("lists.attach_alert", "60 per minute", user_or_network),
    ("lists.remove", "60 per minute", user_or_network),
    ("lists.delete", "60 per minute", user_or_network),
    ("lists.watch", "60 per minute", user_or_network),
    # Notifications by e-mail and webhook.
    ("messages.add", "10 per minute;60 per hour", user_or_network),
    ("messages.change", "60 per minute", user_or_network),
    ("messages.test", "3 per minute;10 per hour", user_or_network),
    ("messages.stop", "60 per minute", visitor_network),
    # Requests to Google's ad archive, and the operators' console.
    ("pages.request_preview", "60 per minute", user_or_network),
    ("pages.request_details", "60 per minute", user_or_network),
    ("ops.change_account", "10 per minute;60 per hour", user_or_network),
    ("ops.require_second_factor", "10 per minute;60 per hour", user_or_network),
    ("ops.invite", "20 per minute;200 per hour", user_or_network),
    ("api.request_suggestions", "20 per minute;200 per hour", user_or_network),
    ("pages.request_name_search", "20 per minute;200 per hour", user_or_network),
    ("pages.name_search", "600 per minute", user_or_network),
    # Pages and feeds that may be open to anonymous visitors.
    ("pages.search", "120 per minute", visitor_network),
    ("pages.domain_index", "120 per minute", visitor_network),
    ("pages.sitemap", "30 per minute", visitor_network),
    ("pages.sitemap_file", "120 per minute", visitor_network),
    ("pages.suggestions", "600 per minute", visitor_network),
    ("domains.download", "30 per minute", visitor_network),
    ("domains.download_chart", "30 per minute", visitor_network),
    ("domains.show_history", "120 per minute", visitor_network),
    ("pages.domain_feed", "120 per minute", visitor_network),
    ("pages.watch_feed", "30 per minute", visitor_network),
    # Client reports, and the inbox of watched domains.
    ("reports.change_logo", "10 per minute", user_or_network),
    ("reports.compose", "30 per minute", user_or_network),
    ("reports.preview", "60 per minute", user_or_network),
    ("reports.revoke", "60 per minute", user_or_network),
    ("reports.share", "30 per minute", user_or_network),
    ("reports.show", "30 per minute", visitor_network),
    ("reports.show_logo", "120 per minute", visitor_network),
    ("reports.show_style", "120 per minute", visitor_network),
    ("watch_list.show", "180 per minute", user_or_network),
    ("watch_list.download", "30 per minute", user_or_network),
    ("watch_list.add", "60 per minute", user_or_network),
    ("watch_list.renew_feed", "60 per minute", user_or_network),
    ("watch_list.mark_read", "60 per minute", user_or_network),
    ("watch_list.agree", "60 per minute", user_or_network),
    ("watch_list.check", "60 per minute", user_or_network),
)
"""The limits, as (endpoint, rate, key function). An endpoint may have several.

Sign-in attempts are counted before the slow password hash. They are never counted by account alone,
so that an attacker on another network cannot lock the account's owner out."""


def install(app: Flask, storage: str) -> None:
    """Wrap the registered views in their limits. `storage` is the URL of the counters' store."""
    limiter = _build_limiter(app, storage)
    for endpoint, limit, key_func in ENDPOINT_LIMITS:
        view: View = app.view_functions[endpoint]
        limited_view: View = limiter.limit(limit, key_func=key_func)(view)
        app.view_functions[endpoint] = _with_retry_message(limited_view, limiter)

    billed_checks = (
        BILLED_ASSISTANT_CHECKS,
        f"{MAX_BILLED_ASSISTANT_CHECKS} per day",
        user_or_network,
    )
    api_limits = [row for row in ENDPOINT_LIMITS if row[0].startswith("api.")]
    app.extensions["ppcfetch.counters"] = {
        name: _build_counter(limiter, name, limit, key_func)
        for name, limit, key_func in (*api_limits, billed_checks)
    }


def count_request(name: str) -> None:
    """Count an assistant's call as a request to an API endpoint, or as one of its billed checks.

    Raises: TooManyRequests.
    """
    current_app.extensions["ppcfetch.counters"][name]()


def _build_counter(limiter: Limiter, name: str, limit: str, key_func: Callable[[], str]) -> View:
    """Return a function that only counts its calls, in the counter of the endpoint `name`."""

    def counter() -> None:
        pass

    counter.__qualname__ = name  # Flask-Limiter finds a function's limits by its name.
    limited: View = limiter.shared_limit(limit, scope=name, key_func=key_func)(counter)
    return _with_retry_message(limited, limiter)


def _build_limiter(app: Flask, storage: str) -> Limiter:
    """Return the limiter. If its store is unavailable, it counts in this process."""
    options: dict[str, object] = {}
    if storage.startswith(("redis", "unix:")):
        # A limiter that waits for a dead store would cause an outage itself.
        timeout = timedelta(milliseconds=200)
        pool = make_pool(
            storage.replace("redis+unix:", "unix:"), timeout=timeout, connect_timeout=timeout
        )
        # The pool has the real address. The bare URL only selects the Redis backend.
        storage, options = "redis://", {"connection_pool": pool, "key_prefix": LIMITER_KEY_PREFIX}
    return Limiter(
        visitor_network,
        app=app,
        storage_uri=storage,
        storage_options=options,  # type: ignore[arg-type]  # the client takes more than it declares
        strategy="fixed-window",
        in_memory_fallback_enabled=True,
        default_limits=[],
    )


def _with_retry_message(view: View, limiter: Limiter) -> View:
    """Wrap a view so that exceeding its limit raises a 429 that says when to try again."""

    @wraps(view)
    def wrapper(**arguments: object) -> object:
        try:
            return view(**arguments)
        except RateLimitExceeded as error:
            limit = limiter.current_limit
            seconds = 60
            if limit:
                seconds = max(1, ceil(limit.window.reset_time - time.time()))
            structlog.get_logger().warning(
                "http.limited", route=str(request.url_rule), limit=str(error.limit.limit)
            )
        wait = duration(timedelta(seconds=seconds))
        message = _("You have tried this too often. Please try again in {}.").format(wait)
        raise TooManyRequests(message, retry_after=seconds)

    return wrapper
