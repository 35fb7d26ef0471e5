"""The use cases that start checks, with the limits of this site."""

from flask import request

from ppcfetch.archive.sources.source import Feature
from ppcfetch.errors import ConfigurationError, NotAllowedNow
from ppcfetch.tracking.watches.requests import Requests
from web.http.visitor import services, site


def requests() -> Requests:
    """Return what forms and API operations call."""
    made, config = services(), site()
    is_api = request.blueprint == "api"
    return Requests(
        catalogue=made.catalogue,
        lists=made.lists,
        watches=made.watches,
        fetches=made.fetches,
        imports=made.imports,
        publisher=made.publisher,
        window=config.stale_window,
        reach=config.reach,
        at_once=config.fetches_at_once,
        pages_per_day=config.pages_per_day,
        accepts=None if is_api else request.form.get("max_searches", type=int),
        is_unattended=is_api,
    )


def require_feature(feature: Feature) -> None:
    """Raise NotAllowedNow, with the reason, if the site's source lacks a feature."""
    if missing := site().source.lacking(feature):
        raise NotAllowedNow(missing)


def ask_by_name(text: str, user_id: int) -> None:
    """Request the archive's suggestions for a name. Raises: InvalidName, NotAllowedNow."""
    require_feature(Feature.NAME_SEARCH)
    suggestions = services().suggestions
    if suggestions is None:
        raise ConfigurationError("the site's services lack `suggestions`")
    suggestions.request(text, user_id, pages_per_day=site().pages_per_day)
