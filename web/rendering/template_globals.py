"""Register the functions and values that every Jinja template can use.

The app calls `install` at start-up. "The archive" is Google's public ad archive, and the site's
"source" is how it is read: directly, or through a paid provider such as SerpApi.
"""

from collections.abc import MutableMapping
from datetime import datetime
from typing import Any, override

from flask import Flask, current_app, request
from flask.templating import Environment
from jinja2 import StrictUndefined

from ppcfetch.ad_volume.comparison_sentences import LATE_ADS_NOTE
from ppcfetch.archive.only_country import (
    country_note,
    country_phrase,
    no_ads_note,
    placement_restriction,
)
from ppcfetch.archive.pace import RequestKind, read_pace
from ppcfetch.archive.sources.source import Feature
from ppcfetch.catalogue.extent import format_minimum
from ppcfetch.catalogue.figures import AsOf
from ppcfetch.catalogue.words import AD_KIND_LABELS, FORMAT_LABELS, count_ads, public_error
from ppcfetch.days import archive_day, archive_today
from ppcfetch.formatting import (
    TRANSLATIONS,
    _,
    ago,
    country,
    day,
    duration,
    number,
    plural,
    sanitise_text,
)
from ppcfetch.news.sentences.line import DOUBT_NOTE
from ppcfetch.reports.user_text import direction_of
from ppcfetch.wiring.site_security import is_local_link
from web.http.flash import pop_flash
from web.http.forms import form_token
from web.http.permissions import allows_anonymous
from web.http.return_path import return_url
from web.http.visitor import is_guest, may_browse, services, site
from web.pages.pictures import picture_address
from web.rendering.agreements import first_checks_of, watch_limit
from web.rendering.charts import staircase, step_labels
from web.rendering.costs import (
    allowance_refusal,
    cost_of_alert,
    describe_request_wait,
    estimate_check_cost,
    estimate_list_cost,
    estimate_retry_cost,
)
from web.rendering.formatting import (
    ad_text,
    archive_ad,
    archive_advertiser,
    day_near,
    exact_time_tag,
    gettext,
    language_tag,
    link_to_advertiser,
    name_or,
    shown_tag,
    start_tag,
    time_tag,
    video_address,
)
from web.rendering.next_check import next_check, next_check_of_list
from web.rendering.outsiders import outsiders_refusal

ARCHIVE = _("Google’s public ad archive (the Ads Transparency Center)")
EMULATOR = _("an emulator of Google’s public ad archive (the Ads Transparency Center)")
THEMES = frozenset({"light", "dark"})


class _Environment(Environment):
    @override
    def make_globals(self, d: MutableMapping[str, Any] | None) -> MutableMapping[str, Any]:
        """Give templates the plain globals. Jinja's ChainMap is slow to copy at every import."""
        return super().make_globals(d) if d else self.globals


def install(app: Flask) -> None:
    """Configure Jinja, and add translations, global helpers and the per-request context."""
    app.jinja_environment = _Environment
    app.jinja_env.trim_blocks = True
    app.jinja_env.undefined = StrictUndefined
    app.jinja_env.add_extension("jinja2.ext.i18n")
    app.jinja_env.install_gettext_translations(TRANSLATIONS, newstyle=True)  # type: ignore[attr-defined]  # added by the extension
    app.jinja_env.globals.update(_=gettext, gettext=gettext)
    app.jinja_env.filters["country"] = country
    app.jinja_env.globals.update(
        DOUBT_NOTE=DOUBT_NOTE,
        LATE_ADS_NOTE=LATE_ADS_NOTE,
        ad_text=ad_text,
        ago=ago,
        archive_ad=archive_ad,
        archive_advertiser=archive_advertiser,
        archive_day=archive_day,
        csrf_token=form_token,
        count_ads=count_ads,
        country_note=lambda: country_note(site().only_country),
        day=day,
        day_near=day_near,
        direction_of=direction_of,
        duration=duration,
        exact_time_tag=exact_time_tag,
        format_minimum=format_minimum,
        formats=FORMAT_LABELS,
        is_local_link=is_local_link,
        is_quiet=is_quiet,
        kinds=AD_KIND_LABELS,
        cost_of_alert=cost_of_alert,
        first_checks_of=first_checks_of,
        watch_limit=watch_limit,
        allowance_refusal=allowance_refusal,
        outsiders_refusal=outsiders_refusal,
        quote_for=estimate_check_cost,
        quote_for_retry=estimate_retry_cost,
        quote_for_list=estimate_list_cost,
        language_tag=language_tag,
        name_or=name_or,
        next_check=next_check,
        next_check_of_list=next_check_of_list,
        no_ads_label=_no_ads_label,
        no_ads_note=lambda: no_ads_note(site().only_country),
        look_up_wait=describe_request_wait,
        number=number,
        outage=_describe_outage,
        picture_address=picture_address,
        plain=sanitise_text,
        plural=plural,
        public_error=public_error,
        has_open_feed=_has_open_feed,
        is_guest=is_guest,
        link_to_advertiser=link_to_advertiser,
        shown_tag=shown_tag,
        source_lacks=source_lacks,
        staircase=staircase,
        step_labels=step_labels,
        start_tag=start_tag,
        static=static,
        take_note=pop_flash,
        time_tag=time_tag,
        video_address=video_address,
        why_no_look_up=lambda code: placement_restriction(site().only_country, code),
    )
    app.context_processor(_request_context)


def static(name: str) -> str:
    """Return the URL of a static file."""
    path: str = current_app.extensions["ppcfetch.assets"][name]
    return site().prefix + path


def is_quiet(last_shown: datetime | None) -> bool:
    """Return whether an ad was last shown at least 30 days ago; False if it has no date."""
    return last_shown is not None and archive_day(last_shown) <= AsOf(archive_today()).active_cutoff


def source_lacks(feature: str) -> str:
    """Return a notice if the source lacks a feature, such as "details"; otherwise empty."""
    return site().source.lacking(Feature[feature.upper()])


def _describe_outage(request_kind: str = RequestKind.SEARCHES) -> str:
    """Explain why all archive requests of one kind are failing; empty if they work."""
    return services().catalogue.read(read_pace, RequestKind(request_kind)).outage


def _no_ads_label() -> str:
    """Return the short label for an empty chart."""
    if code := site().only_country:
        return _("No ads listed for {}").format(country_phrase(code))
    return _("No ads in the archive")


def _has_open_feed() -> bool:
    """Return whether a feed reader, which cannot sign in, may follow the page's subject."""
    return allows_anonymous("pages.domain_feed")


def archive_name() -> str:
    """Return what this site calls the archive."""
    return EMULATOR if site().invented else ARCHIVE


def _request_context() -> dict[str, object]:
    theme = request.cookies.get("theme")
    return {
        "theme": theme if theme in THEMES else None,
        "here": return_url(),
        "contact": site().contact,
        "invented": site().invented,  # a demo with emulated ads
        "provider": site().source if site().source.is_billed else None,
        "is_closed": site().is_closed,
        "source_problem": site().source_problem,
        "only_country": site().only_country,
        "is_drill": site().is_drill,  # a rehearsal of restoring a backup
        "source_advice": site().source_advice,
        "may_browse": may_browse(),
        "is_public": site().public,
        "registration": site().registration,
        "signed_in_only": site().signed_in_only,
        "archive_name": archive_name(),
        "window_seconds": int(site().stale_window.total_seconds()),
    }
