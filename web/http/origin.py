"""Pages call ads invented if the database says so, whatever the site was started with.

The site learns in the same way that it is a drill, or that its release is too old for the schema.
"""

from contextlib import suppress
from dataclasses import replace
from threading import Lock
from time import monotonic

from flask import Flask, request

from ppcfetch.archive.postgres.origin import AdKind, Origin, read_origin
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.wiring.addresses import PUBLIC_ARCHIVE
from web.config import SiteConfig
from web.domain_page.cache import PageCache

_RECHECK_SECONDS = 3.0
_WITHOUT_DATABASE = frozenset({"/livez", "/readyz"})


def install(app: Flask, catalogue: Catalogue) -> None:
    """Keep the site's settings in line with its database. Install it before what reads them."""
    started: SiteConfig = app.extensions["ppcfetch.site"]
    lock = Lock()
    recheck_at = 0.0

    @app.before_request
    def follow_origin() -> None:
        nonlocal recheck_at
        if monotonic() < recheck_at or request.path in _WITHOUT_DATABASE:
            return
        if not lock.acquire(blocking=not recheck_at):  # Only the first reading is waited for.
            return
        try:
            if monotonic() < recheck_at:
                return
            with suppress(DatabaseUnavailable):
                origin, outdated = catalogue.read(lambda db: (read_origin(db), why_outdated(db)))
                config = replace(_config_for(started, origin), outdated=outdated)
                if config != app.extensions["ppcfetch.site"]:
                    app.extensions["ppcfetch.site"] = config
                    app.extensions["ppcfetch.pages"] = PageCache(catalogue)
            recheck_at = monotonic() + _RECHECK_SECONDS
        finally:
            lock.release()


def _config_for(started: SiteConfig, origin: Origin) -> SiteConfig:
    config = replace(
        started,
        source_problem=origin.problem,
        source_advice=origin.advice,
        only_country=origin.only_country,
        is_drill=origin.drill is not None,
    )
    if origin.kind is AdKind.INVENTED:
        return replace(config, invented=True, archive_site=None)
    if origin.kind is AdKind.REAL:
        public = started.public and not started.is_public_as_demo
        return replace(
            config, invented=False, archive_site=PUBLIC_ARCHIVE, examples=(), public=public
        )
    return config
