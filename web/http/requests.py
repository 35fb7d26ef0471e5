"""Let views request work from Google's ad archive, within the site's configured limits.

The work is queued for the workers: a check (an update of a domain's ads) or a search by name.
"""

from flask import request

from ppcfetch.archive.sources.source import Feature
from ppcfetch.errors import NotAllowedNow
from ppcfetch.watches.requests import UserActions
from web.http.visitor import services, site


def check_service() -> UserActions:
    """Return the service that starts checks, configured for the current form or API request."""
    site_services, config = services(), site()
    is_api = request.blueprint == "api"
    return UserActions(
        catalogue=site_services.catalogue,
        lists=site_services.lists,
        watches=site_services.watches,
        checks=site_services.checks,
        imports=site_services.imports,
        publisher=site_services.publisher,
        window=config.stale_window,  # the age at which a domain needs a new check
        depth=config.depth,  # how far back in the archive a check reads
        at_once=config.fetches_at_once,
        pages_per_day=config.pages_per_day,
        # A form states the highest cost, in paid searches, that the user was shown. An API client
        # is unattended: it cannot be shown a cost.
        accepts=None if is_api else request.form.get("max_searches", type=int),
        is_unattended=is_api,
    )


def require_feature(feature: Feature) -> None:
    """Raise NotAllowedNow, with the reason, if the configured archive source lacks a feature."""
    if reason := site().source.lacking(feature):
        raise NotAllowedNow(reason)


def queue_name_search(text: str, user_id: int) -> None:
    """Request the archive's suggestions for a name. Raises: InvalidName, NotAllowedNow."""
    require_feature(Feature.NAME_SEARCH)
    services().suggestions.request(text, user_id, pages_per_day=site().pages_per_day)
