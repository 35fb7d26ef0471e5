"""The ppcfetch website and API, as a Flask application.

`create_app` installs the request hooks of `web.http` and registers the blueprints of all
subpackages. In production it is called by `web.wsgi`.
"""

from flask import Flask
from werkzeug.middleware.proxy_fix import ProxyFix

from ppcfetch.wiring.site import Services
from ppcfetch.wiring.site_server import THREADS
from web.accounts import password_links, second_factor
from web.accounts import views as account
from web.config import SiteConfig
from web.domain_page.cache import PageCache
from web.domain_page.polling import SharedProgress
from web.http import (
    after_restore,
    assets,
    double_clicks,
    errors,
    flash,
    forms,
    health,
    no_oauth,
    origin,
    outdated,
    permissions,
    prefix,
    rate_limits,
    responses,
    slots,
    targets,
    visitor,
)
from web.inbox import menu
from web.rendering import template_globals
from web.routes import BLUEPRINTS

MAX_BODY_BYTES = 64 * 1024
MAX_FORM_PARTS = 50


def create_app(
    services: Services, site: SiteConfig, *, follows_origin: bool = False, threads: int = THREADS
) -> Flask:
    """Return the site as a WSGI application. It connects to nothing before the first request.

    With `follows_origin`, parts of `site` are kept up to date from the database, such as whether
    the stored ads are real or come from the emulator; see `web.http.origin`. `threads` is the
    number of requests that the process serves at once.
    """
    app = Flask(__name__, static_folder=None)
    app.config.from_mapping(
        MAX_CONTENT_LENGTH=MAX_BODY_BYTES,
        MAX_FORM_MEMORY_SIZE=MAX_BODY_BYTES,
        MAX_FORM_PARTS=MAX_FORM_PARTS,
        PREFERRED_URL_SCHEME="https" if site.https else "http",
    )
    app.extensions["ppcfetch.services"] = services
    app.extensions["ppcfetch.site"] = site
    app.extensions["ppcfetch.assets"] = assets.hashed_static_urls()
    app.extensions["ppcfetch.progress"] = SharedProgress(services.catalogue.state)
    app.extensions["ppcfetch.pages"] = PageCache(services.catalogue)

    # The order matters: `before_request` hooks run as installed, and `after_request` in reverse.
    errors.install(app, account.FORMS | password_links.FORMS | second_factor.FORMS)
    if follows_origin:
        origin.install(app)
    visitor.install(app)
    # HSTS binds a whole host and its subdomains. Under a path, they belong to another site.
    sends_hsts = site.https and not site.prefix
    responses.install(app, https=sends_hsts)
    outdated.install(app)
    after_restore.install(app)
    double_clicks.install(app)
    permissions.install(app)
    no_oauth.install(app)
    forms.install(app)
    flash.install(app)
    health.install(app, services)
    template_globals.install(app)
    targets.install(app)
    menu.install(app)

    for blueprint in BLUEPRINTS:
        app.register_blueprint(blueprint)
    # These two wrap the views, so they come after the blueprints.
    rate_limits.install(app, site.limiter_storage)
    double_clicks.cache_form_responses(app)

    # WSGI middleware, from the innermost to the outermost.
    slots.install(app, threads)
    static_urls = app.extensions["ppcfetch.assets"]
    with_static_files = assets.StaticFiles(app.wsgi_app, static_urls, https=sends_hsts)
    with_prefix = prefix.UnderPrefix(with_static_files, site.prefix, app.url_map)
    hops = site.proxy_hops
    app.wsgi_app = ProxyFix(with_prefix, x_for=hops, x_proto=hops, x_host=hops)  # type: ignore[method-assign]
    return app
