"""Gunicorn's configuration. Address, processes and threads are set on the command line."""

import gc
from importlib import import_module
from typing import Any

import structlog

from ppcfetch.infrastructure import logs

worker_class = "web.http.buffering_worker.BufferingWorker"
preload_app = False  # the app owns connections and threads; `on_starting` preloads only code
timeout = 30
graceful_timeout = 20
keepalive = 0  # required by BufferingWorker; proxies use a connection for each request anyway
worker_connections = 800  # a process may usually open 1,024 files
control_socket_disable = True  # otherwise all instances share a socket in the home folder
accesslog = None  # the site logs each request itself
loglevel = "warning"
limit_request_line = 0  # `RequestBuffer` limits the address and the headers together
limit_request_fields = 60
limit_request_field_size = 8190
forwarded_allow_ips = ""  # the site itself decides which proxies it trusts


def on_starting(server: Any) -> None:
    """Write gunicorn's messages to our log, and load the code that its processes will share."""
    logs.configure(process="web")
    server.log.error_log.handlers.clear()
    server.log.error_log.propagate = True
    import_module("web.wsgi")
    gc.freeze()  # Garbage collection writes to every object, which would defeat copy-on-write.


def when_ready(server: Any) -> None:
    """Log the listening addresses, which gunicorn only logs at its noisy info level."""
    for listener in server.LISTENERS:
        structlog.get_logger().info("site.listening", address=str(listener), server="gunicorn")
