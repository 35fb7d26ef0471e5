"""The site as gunicorn runs it."""

import atexit
import gc
from contextlib import ExitStack

from flask import Flask

from ppcfetch import logs
from ppcfetch.settings import load_settings
from ppcfetch.wiring.site import open_site
from ppcfetch.wiring.site_background import site_background
from web import create_app
from web.config import config_of

_OBJECTS_BETWEEN_COLLECTIONS = 50_000


def application(threads: int = 8) -> Flask:
    """Return the site. Its connections are closed when the process ends.

    Raises: ConfigurationError if it cannot work with these settings.
    """
    logs.configure(process="web")
    settings = load_settings()
    stack = ExitStack()
    atexit.register(stack.close)
    services = stack.enter_context(open_site(settings, threads=threads))
    stack.enter_context(site_background(settings))
    config = config_of(settings, services.limiter_storage)
    app = create_app(services, config, follows_origin=True)
    for template in app.jinja_env.list_templates():
        app.jinja_env.get_template(template)  # compiled now, not while the first visitor waits
    # A page makes thousands of objects, and by default a tenth of its time would go to collections.
    gc.freeze()
    gc.set_threshold(_OBJECTS_BETWEEN_COLLECTIONS)
    return app
