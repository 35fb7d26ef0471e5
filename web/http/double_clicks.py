"""Make double clicks harmless, by replaying the response to a form's first submission.

After a double click a browser shows only the second response, but the first submission has already
used up the one-time link, code or session. So its response is cached briefly in Redis.

A submission is a duplicate only if all fields match, including the CSRF token (new on every page),
and it carries the cookie that the first one sent or received. Errors are not cached, and without
Redis each submission is handled separately.
"""

import hmac
import json
from collections.abc import Callable
from contextlib import suppress
from functools import wraps
from http import HTTPStatus

from flask import Flask, Response, g, make_response, request

from ppcfetch.errors import StreamUnavailable
from web.http.forms import CSRF_COOKIE, TOKEN_FIELD, is_cross_site, limit_form_size
from web.http.visitor import cookie, keep_private, services, session_token, site

ONE_TIME_ENDPOINTS = frozenset(
    {
        "accounts.change_password",
        "accounts.send_register",
        "accounts.send_sign_in",
        "accounts.send_sign_out",
        "address.confirm",
        "address.request_change",
        "brands.delete",
        "lists.create",
        "lists.delete",
        "lists.replace_address",
        "lists.save_ad",
        "messages.add",
        "messages.delete",
        "messages.test",
        "ops.change_account",
        "ops.invite",
        "ops.require_second_factor",
        "own_account.create_key",
        "own_account.delete",
        "own_account.delete_key",
        "passwords.send",
        "passwords.set_new",
        "reports.share",
        "second_factor.change",
        "second_factor.send_code",
        "second_factor.turn_on",
        "watch_list.renew_feed",
    }
)
"""Endpoints where a duplicate would be refused, or would create a second link, key or the like."""


def install(app: Flask) -> None:
    """Replay duplicates. Call this before adding hooks that would reject an ended session."""

    @app.before_request
    def replay_duplicate() -> Response | None:
        if request.endpoint not in ONE_TIME_ENDPOINTS or is_cross_site(request):
            return None
        limit_form_size()
        if not request.form.get(TOKEN_FIELD):
            return None
        cache = services().form_responses
        with suppress(StreamUnavailable):  # Redis is down
            key = _submission_key()
            # Wait for an earlier submission's response, or reserve the key for this one.
            if cached := cache.claim(key):
                return _replay_response(cached)
            g.form_claim = cache, key
        return None

    @app.teardown_request
    def release_reservation(_error: BaseException | None) -> None:
        # If the key is still reserved, nothing was cached. Let a duplicate be handled normally.
        if "form_claim" in g:
            cache, key = g.pop("form_claim")
            with suppress(StreamUnavailable):
                cache.release(key)


def cache_form_responses(app: Flask) -> None:
    """Wrap the `ONE_TIME_ENDPOINTS` views to cache their responses. They must already exist."""
    for endpoint in ONE_TIME_ENDPOINTS:
        app.view_functions[endpoint] = _with_caching(app.view_functions[endpoint])


def _with_caching(view: Callable[..., object]) -> Callable[..., Response]:
    @wraps(view)
    def wrapper(**arguments: object) -> Response:
        old_token = _browser_token()
        response = make_response(view(**arguments))
        if "form_claim" in g and response.status_code < HTTPStatus.BAD_REQUEST:
            cache, key = g.pop("form_claim")
            # The view may have changed the session, and the duplicate may carry either cookie.
            tokens = [old_token, _browser_token()]
            body, headers = response.get_data(as_text=True), list(response.headers)
            with suppress(StreamUnavailable):
                cache.keep(key, json.dumps([tokens, body, response.status, headers]).encode())
        return response

    return wrapper


def _replay_response(cached: bytes) -> Response | None:
    """Rebuild a cached response, or return None if it belongs to another browser."""
    tokens, body, status, headers = json.loads(cached)
    own_token = _browser_token().encode()
    if not any(hmac.compare_digest(own_token, token.encode()) for token in tokens):
        return None
    keep_private()
    return Response(body, status, [(name, value) for name, value in headers])


def _browser_token() -> str:
    """Return the browser's session token, even if only just issued, or else its CSRF cookie."""
    return session_token() or cookie(CSRF_COOKIE)


def _submission_key() -> bytes:
    form = json.dumps(["double click", request.url, list(request.form.lists())])
    return hmac.digest(site().secret_key.encode(), form.encode(), "sha256")
