"""Views for bookmarking an ad in a domain list with a note, for the list's page and reports."""

from collections.abc import Mapping
from http import HTTPStatus

from flask import render_template, request, url_for
from werkzeug.wrappers import Response

from ppcfetch.catalogue.pages.ad import AdPage
from ppcfetch.errors import NotAllowedNow
from ppcfetch.evidence.kept import MAX_KEPT_PICTURES, is_over_limit
from ppcfetch.formatting import _, number
from ppcfetch.lists.lists import UserDomainList
from ppcfetch.news.queries.details import read_ads_by_key
from ppcfetch.reports.saved_ads import MAX_NOTE
from web.http.visitor import is_guest, require_user, services
from web.lists import blueprint
from web.lists.responses import redirect_to
from web.pages.visible_ad import read_visible_ad

_INITIAL_ADS = 6
"""A list's page shows this many saved ads until the user expands the section."""


@blueprint.get("/ads/<advertiser_id>/<creative_id>/save")
def offer_saving(advertiser_id: str, creative_id: str) -> str:
    """Show an ad's notes in the user's lists, and a form for saving it to another list."""
    return _render_form(read_visible_ad(advertiser_id, creative_id))


@blueprint.post("/ads/<advertiser_id>/<creative_id>/save")
def save_ad(advertiser_id: str, creative_id: str) -> Response | tuple[str, int]:
    """Save an ad to a list, change its note, or remove it. On error, show the filled form again."""
    user, ad = require_user(), read_visible_ad(advertiser_id, creative_id)
    list_id = services().lists.get(request.form.get("list", 0, type=int), user.id).id
    note = request.form.get("note", "")
    is_new = "remove" not in request.form and "change" not in request.form
    if is_new and is_guest() and not ad.sightings:
        problem = _("To save this ad, first add its domain to one of your lists.")
        return _render_form(ad, problem), HTTPStatus.BAD_REQUEST
    try:
        if "remove" in request.form:
            services().saved_ads.remove(list_id, user.id, ad)
            message = _("The ad is removed from this list and its reports.")
        elif "change" in request.form:
            services().saved_ads.change_note(list_id, user.id, ad, note)
            message = _(
                "The note is saved. Links to reports keep the one that they were made with."
            )
        else:
            services().saved_ads.save(list_id, user.id, ad, note)
            message = _("The ad is saved.")
    except NotAllowedNow as error:
        return _render_form(ad, str(error)), HTTPStatus.BAD_REQUEST
    if services().catalogue.read(is_over_limit, advertiser_id, creative_id, user.id):
        warning = _("Its picture may be deleted, since your account already keeps {} pictures.")
        message += " " + warning.format(number(MAX_KEPT_PICTURES))
    return redirect_to(url_for("lists.show", list_id=list_id, _anchor="saved"), message)


def saved_ads_context(domain_list: UserDomainList) -> Mapping[str, object]:
    """Return the template context of `lists/saved_ads.html`. Only editors see saved ads."""
    user_id = require_user().id
    if not domain_list.can_edit:
        return {"saved_ads": [], "more_saved_ads": 0}
    saved = services().saved_ads.of_list(domain_list.id, user_id)
    entries = saved[:_INITIAL_ADS]
    if request.args.get("saved") == "all":
        entries = saved
    keys = [entry.key for entry in entries]
    ads = services().catalogue.read(read_ads_by_key, keys) if keys else {}
    return {
        "saved_ads": [(entry, ads[entry.key]) for entry in entries if entry.key in ads],
        "more_saved_ads": len(saved) - len(entries),
    }


def _render_form(ad: AdPage, problem: str | None = None) -> str:
    return render_template(
        "lists/save_ad.html",
        stored=ad.newest,
        places=services().saved_ads.places_for(ad, require_user().id),
        typed={request.form.get("list", 0, type=int): request.form.get("note", "")},
        problem=problem,
        max_note=MAX_NOTE,
    )
