"""Access control: validate the Host header and the endpoint before every request.

An endpoint is public, for signed-in users, or for operators (the site's administrators). Endpoints
that are not listed here are refused, so a new view must be added to one of the sets. Guests (see
`ppcfetch.guests`) are refused the endpoints that reveal what other people have looked up.

GET requests change nothing, with one exception: the inbox records the visit.
"""

import re
from collections.abc import Collection
from http import HTTPStatus

from flask import Flask, redirect, request, url_for
from werkzeug.exceptions import Forbidden, SecurityError
from werkzeug.wrappers import Response

from web.http.return_path import SIGN_IN_ENDPOINTS, return_url
from web.http.targets import is_about_advertiser
from web.http.unsent import is_long_form
from web.http.visitor import (
    RefusedToGuest,
    current_session,
    current_user,
    is_guest,
    is_identified_by_key,
    keep_private,
    sends_key,
    site,
    unauthorized,
)

_PORT_PATTERN = re.compile(r":\d+$")

ALWAYS_OPEN = SIGN_IN_ENDPOINTS | frozenset(
    {
        "accounts.send_sign_out",
        "api.openapi",
        "health.livez",
        "health.metrics",
        "health.readyz",
        "help.index",
        "help.show",
        "messages.ask_stop",
        "messages.stop",
        "pages.favicon",
        "pages.robots",
        "pages.watch_feed",
        "pictures.show",
        "lists.load_client_table",
        "lists.load_domains",
        "lists.load_offers",
        "reports.show",
        "reports.show_logo",
        "reports.show_style",
    }
)
"""Endpoints that need no sign-in, even if the site is restricted to signed-in users.

Pictures, reports and personal feeds are protected by URLs that only their intended readers know."""
PUBLIC = ALWAYS_OPEN | frozenset(
    {
        "api.get_ad",
        "api.get_advertiser",
        "api.get_advertiser_check",
        "api.get_check",
        "api.get_domain",
        "api.list_ads",
        "api.list_running_ads",
        "api.list_advertiser_ads",
        "api.list_advertiser_checks",
        "api.list_checks",
        "api.look_up",
        "api.search",
        "domains.download",
        "domains.download_chart",
        "domains.list_ads",
        "domains.progress",
        "domains.show",
        "domains.show_history",
        "pages.about",
        "pages.ad",
        "pages.advertiser",
        "pages.api",
        "pages.compare",
        "pages.domain_feed",
        "pages.domain_index",
        "pages.fetch",
        "pages.home",
        "pages.privacy",
        "pages.removal",
        "pages.search",
        "pages.sitemap",
        "pages.sitemap_file",
        "pages.status",
        "pages.suggestions",
        "pages.terms",
    }
)
"""Endpoints open to anonymous visitors, subject to the settings; see `allows_anonymous`."""
BROWSING = frozenset(
    {
        "api.get_advertiser",
        "api.get_suggestions",
        "api.list_findings",
        "api.look_up",
        "api.request_suggestions",
        "api.search",
        "lists.attach_alert",
        "pages.advertiser",
        "pages.domain_index",
        "pages.name_search",
        "pages.request_name_search",
        "pages.sitemap",
        "pages.sitemap_file",
    }
)
"""Endpoints that reveal which domains users looked up. Only the team may use them, unless
the site is public; see `visitor.may_browse`."""
_BROWSING_BLUEPRINTS = frozenset({"brands", "cases", "evidence"})
"""Brand alerts search the ads of all domains, and evidence names every domain of an ad."""
_ENDING_PAUSED_WORK = frozenset({"brands.delete", "domains.unwatch"})
"""A guest may still delete a paused brand alert, and end the paused watch of an advertiser."""
SIGNED_IN = frozenset(
    {
        "accounts.change_password",
        "accounts.show",
        "accounts.sign_out_others",
        "address.confirm",
        "address.request_change",
        "address.show_confirmation",
        "api.change_list",
        "api.create_list",
        "api.delete_list",
        "api.get_list",
        "api.get_news",
        "api.get_suggestions",
        "api.list_findings",
        "api.list_lists",
        "api.list_offers",
        "api.read_all",
        "api.read_all_of_advertiser",
        "api.request_advertiser_check",
        "api.request_check",
        "api.request_suggestions",
        "assistants.serve",
        "brands.delete",
        "brands.edit",
        "brands.index",
        "brands.look_up",
        "brands.review",
        "brands.save",
        "brands.show",
        "cases.complete",
        "cases.download",
        "cases.review",
        "cases.show",
        "deciding.decide",
        "domains.ask_verdict",
        "domains.judge",
        "domains.look_up_placements",
        "domains.read_previews",
        "domains.refresh",
        "domains.stop",
        "domains.unwatch",
        "domains.watch",
        "evidence.complete",
        "evidence.of_ad",
        "evidence.of_advertiser",
        "evidence.prepare",
        "lists.add",
        "lists.attach_alert",
        "lists.show_mentions",
        "lists.cancel",
        "lists.change",
        "lists.check",
        "lists.create",
        "lists.delete",
        "lists.download",
        "lists.download_offers",
        "lists.edit",
        "lists.index",
        "lists.judge",
        "lists.new",
        "lists.offer_saving",
        "lists.preview",
        "lists.progress",
        "lists.remove",
        "lists.replace_address",
        "lists.change_client_address",
        "lists.revoke_address",
        "lists.review",
        "lists.save_ad",
        "lists.set_for_team",
        "lists.set_role",
        "lists.set_role_everywhere",
        "lists.show",
        "lists.watch",
        "messages.add",
        "messages.change",
        "messages.delete",
        "messages.pause",
        "messages.resume",
        "messages.set_time_zone",
        "messages.show",
        "messages.test",
        "own_account.create_key",
        "own_account.delete",
        "own_account.delete_key",
        "own_account.dismiss_restore_notice",
        "own_account.download",
        "pages.name_search",
        "pages.request_details",
        "pages.request_name_search",
        "pages.mark_advertiser",
        "pages.request_preview",
        "reports.change_logo",
        "reports.compose",
        "reports.preview",
        "reports.revoke",
        "reports.share",
        "second_factor.change",
        "second_factor.show",
        "second_factor.turn_on",
        "watch_list.add",
        "watch_list.agree",
        "watch_list.check",
        "watch_list.download",
        "watch_list.mark_read",
        "watch_list.renew_feed",
        "watch_list.show",
    }
)
"""Endpoints that require a signed-in user or, where `is_identified_by_key`, an API key."""
_USER_ENDPOINTS = PUBLIC | SIGNED_IN
_SECOND_FACTOR_SETUP = frozenset({"second_factor.show", "second_factor.turn_on"})
"""The only protected endpoints available to a user who must still set up a second factor."""
OPERATOR_BLUEPRINT = "ops"
"""The blueprint of the operators' console, which is closed to everybody else."""

ANY_HOST_ENDPOINTS = frozenset({"health.livez", "health.metrics", "health.readyz"})
"""Endpoints that accept any Host header, because monitoring systems connect by IP address."""


def install(app: Flask) -> None:
    """Add the hooks that validate each request's host name and then its endpoint."""

    @app.before_request
    def validate_host() -> None:
        accepts_any_host = request.endpoint in ANY_HOST_ENDPOINTS
        if not accepts_any_host and not is_trusted(request.host, site().trusted_hosts):
            raise SecurityError("unknown host name")

    app.before_request(_authorise_request)


def _authorise_request() -> Response | None:
    """Return None to allow the request, or a redirect to sign-in or to second-factor setup.

    A form with much typed text (`is_long_form`) is refused rather than redirected, so that the
    error page can give the text back.

    Raises: Unauthorized, Forbidden.
    """
    endpoint = request.endpoint
    if is_identified_by_key():
        _check_api_key(endpoint)
    elif _needs_second_factor_setup(endpoint):
        if is_long_form():
            raise Forbidden("set up a second factor first")
        if endpoint in _SECOND_FACTOR_SETUP:
            return None
        return _redirect_window(url_for("second_factor.show"))

    if endpoint is None:  # Flask reports its own routing error.
        return None
    if allows_anonymous(endpoint):
        return None
    keep_private()
    refuse_if_hidden_from_guest(endpoint)
    if _allows_current_user(endpoint):
        return None
    return _ask_to_sign_in(endpoint)


def _ask_to_sign_in(endpoint: str) -> Response:
    """Redirect a refused visitor to the sign-in page. Raises: Forbidden if that would not help."""
    if sends_key():  # A program would follow a redirect, and take the sign-in page for its file.
        raise Forbidden("An API key does not open this address. Sign in with a browser.")
    next_url = return_url()
    could_signing_in_help = endpoint in _USER_ENDPOINTS or _is_anonymous_console_visit()
    if could_signing_in_help and next_url and not is_long_form():
        return _redirect_window(url_for("accounts.show_sign_in", next=next_url))
    raise Forbidden("sign in first")


def refuse_if_hidden_from_guest(endpoint: str) -> None:
    """Raise RefusedToGuest if an endpoint would show a guest what other people have looked up."""
    if _is_browsing(endpoint) and is_guest():
        raise RefusedToGuest


def _check_api_key(endpoint: str | None) -> None:
    user = current_user()  # This refuses an invalid key, even where no key is needed.
    if user is None and endpoint is not None and not allows_anonymous(endpoint):
        raise unauthorized("This needs an API key. Create one on your account page.")


def _allows_current_user(endpoint: str) -> bool:
    if request.blueprint == OPERATOR_BLUEPRINT:
        user = current_user()
        if user and user.operator:
            return True
    return endpoint in _USER_ENDPOINTS and current_user() is not None


def _redirect_window(url: str) -> Response:
    """Redirect the whole window. htmx would embed a normal redirect's target in the open page."""
    if "HX-Request" in request.headers:
        return Response(status=HTTPStatus.NO_CONTENT, headers={"HX-Redirect": url})
    return redirect(url, HTTPStatus.SEE_OTHER)


def _is_anonymous_console_visit() -> bool:
    """Return whether a signed-out visitor opens the console. Its htmx updates do not count."""
    is_update = "HX-Request" in request.headers
    return request.blueprint == OPERATOR_BLUEPRINT and not is_update and not current_user()


def _needs_second_factor_setup(endpoint: str | None) -> bool:
    """Return whether the visitor must set up a second factor before using an endpoint.

    This includes the public start page, which would otherwise look as if signing in had failed.
    """
    if endpoint is None or (allows_anonymous(endpoint) and endpoint != "pages.home"):
        return False
    session = current_session()
    return session is not None and session.awaits_setup


def allows_anonymous(endpoint: str) -> bool:
    """Return whether the site's settings allow this request without signing in."""
    if endpoint in ALWAYS_OPEN:
        return True
    if endpoint not in PUBLIC or site().signed_in_only:
        return False
    return site().public or not _is_browsing(endpoint)


def _is_browsing(endpoint: str) -> bool:
    """Return whether this request would reveal which domains users have looked up."""
    if endpoint in _ENDING_PAUSED_WORK:
        return False
    blueprint = endpoint.partition(".")[0]
    if endpoint in BROWSING or blueprint in _BROWSING_BLUEPRINTS:
        return True
    return is_about_advertiser()  # An advertiser's pages name its domains.


def is_trusted(host: str, names: Collection[str]) -> bool:
    """Return whether `host` is in `names`, ignoring ports. Empty `names` trusts every host."""
    return not names or _without_port(host) in {_without_port(name) for name in names}


def _without_port(host: str) -> str:
    return _PORT_PATTERN.sub("", host.lower())
