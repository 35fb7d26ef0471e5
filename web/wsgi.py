"""The WSGI entry point for gunicorn and other servers."""

import atexit
import gc
import sys
from collections.abc import Iterable
from contextlib import ExitStack
from functools import cache, partial
from threading import Lock
from typing import Any, overload
from wsgiref.types import StartResponse, WSGIEnvironment

from flask import Flask

from ppcfetch.infrastructure import logs
from ppcfetch.queue.sweep import try_task
from ppcfetch.settings import load_settings
from ppcfetch.wiring.site import open_site
from ppcfetch.wiring.site_background import site_background
from web import create_app
from web.config import build_site_config
from web.http import origin

_GC_THRESHOLD = 50_000
_THREAD_SWITCH_SECONDS = 0.001
_creation_lock = Lock()


@overload
def application(threads: int = ...) -> Flask: ...
@overload
def application(threads: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]: ...
def application(threads: Any = 8, start_response: StartResponse | None = None) -> Any:
    """Return the site. Its connections are closed when the process ends.

    A server that is given `web.wsgi:application` without brackets calls this for each request
    instead, with the WSGI environ in `threads`. The first request then creates the site.
    Raises: ConfigurationError if the settings are unusable.
    """
    if start_response is None:
        return _create_site(threads)
    with _creation_lock:
        site = _default_site()
    return site(threads, start_response)


@cache
def _default_site() -> Flask:
    return application()


def _create_site(threads: int) -> Flask:
    logs.configure(process="web")
    settings = load_settings()
    stack = ExitStack()
    atexit.register(stack.close)
    services = stack.enter_context(open_site(settings, threads=threads))
    stack.enter_context(site_background(settings))
    config = build_site_config(settings, services.limiter_storage)
    app = create_app(services, config, follows_origin=True, threads=threads)
    # Workers must learn whether the site is public even if no visitor comes.
    try_task("configuration", partial(origin.update_config, app))
    for template in app.jinja_env.list_templates():
        app.jinja_env.get_template(template)  # compiled now, not while the first visitor waits
    # A page creates thousands of objects; by default, GC would take a tenth of its time.
    gc.freeze()
    gc.set_threshold(_GC_THRESHOLD)
    # After each statement, a page waits for any thread that is building a long list to give up the
    # interpreter. By default that takes 5 ms each time.
    sys.setswitchinterval(_THREAD_SWITCH_SECONDS)
    return app
