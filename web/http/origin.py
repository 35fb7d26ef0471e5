"""Keep the site's configuration in step with what the database records about its data.

The database's origin says whether its ads are real or invented by the emulator, and whether it is a
copy for a restore rehearsal (a drill). This overrides the start-up settings. The same periodic
query detects that this release has become too old for the schema, and that the site is closed after
a restore. In turn, the site records whether it is public, which may depend on the origin.
"""

from contextlib import suppress
from dataclasses import replace
from threading import Lock
from time import monotonic

from flask import Flask, request

from ppcfetch.archive.postgres.origin import AdKind, DataOrigin, read_origin
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.guests import is_recorded_as_public
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.wiring.addresses import PUBLIC_ARCHIVE
from ppcfetch.wiring.site import Services
from web.config import SiteConfig
from web.domain_page.cache import PageCache

_RECHECK_SECONDS = 3.0
_HEALTH_PATHS = frozenset({"/livez", "/readyz"})


def install(app: Flask) -> None:
    """Add the hook that updates the configuration. Call this before adding hooks that read it.

    The database may hold real ads or have been restored. So until it has been read once, every
    request except monitoring fails while it is down. Later, the last configuration stays in use.
    """
    initial: SiteConfig = app.extensions["ppcfetch.site"]
    app.extensions["ppcfetch.initial_site"] = initial
    app.extensions["ppcfetch.site"] = initial.without_demo_access()
    lock = Lock()
    recheck_at: float | None = None  # None until the database has been read once

    @app.before_request
    def update_config_if_due() -> None:
        nonlocal recheck_at
        if request.path in _HEALTH_PATHS:
            return
        if recheck_at is None:
            try:
                update_config(app)
                recheck_at = monotonic() + _RECHECK_SECONDS
            except DatabaseUnavailable:
                if request.path != "/metrics":
                    raise
        elif monotonic() >= recheck_at and lock.acquire(blocking=False):
            try:
                with suppress(DatabaseUnavailable):
                    update_config(app)
                recheck_at = monotonic() + _RECHECK_SECONDS
            finally:
                lock.release()


def update_config(app: Flask) -> None:
    """Update the configuration from the database now. Raises: DatabaseUnavailable."""
    services: Services = app.extensions["ppcfetch.services"]
    origin, outdated, was_public = services.catalogue.read(
        lambda db: (read_origin(db), why_outdated(db), is_recorded_as_public(db))
    )
    config = _apply_origin(app.extensions["ppcfetch.initial_site"], origin)
    config = replace(config, outdated=outdated)
    if config != app.extensions["ppcfetch.site"]:
        app.extensions["ppcfetch.site"] = config
        app.extensions["ppcfetch.pages"] = PageCache(services.catalogue)
    if config.public != was_public:
        with suppress(DatabaseUnavailable):  # A database that only reads must still serve pages.
            services.record_whether_public(config.public)


def _apply_origin(initial: SiteConfig, origin: DataOrigin) -> SiteConfig:
    config = replace(
        initial,
        source_problem=origin.problem,
        source_advice=origin.advice,
        only_country=origin.only_country,
        is_drill=origin.drill is not None,
        is_closed=origin.closed_since is not None,
    )
    if origin.kind is AdKind.INVENTED:
        return replace(config, invented=True, archive_site=None)
    if origin.kind is AdKind.REAL:
        restricted = config.without_demo_access()
        return replace(restricted, invented=False, archive_site=PUBLIC_ARCHIVE, examples=())
    return config
