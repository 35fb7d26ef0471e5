"""Saving an ad to a list with a note, and the saved ads on a list's page."""

from collections.abc import Mapping
from http import HTTPStatus

from flask import redirect, render_template, request, url_for
from werkzeug.wrappers import Response as Answer

from ppcfetch.catalogue.pages.ad import AdPage
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.reporting.evidence.kept import MAX_KEPT, is_over_limit
from ppcfetch.reporting.reports.saved_ads import MAX_NOTE, SavedAds
from ppcfetch.tracking.lists.lists import KeptList
from ppcfetch.tracking.news.reading.selection import read_ads_by_key
from ppcfetch.words import _, number
from web.http.notes import Note, leave_note
from web.http.visitor import require_user, services
from web.lists import blueprint

_SHOWN = 6
"""On a list's page, until all are asked for."""


@blueprint.get("/ads/<advertiser_id>/<creative_id>/save")
def offer_saving(advertiser_id: str, creative_id: str) -> str:
    """Show the notes that an ad has in a person's lists, and a form for one more list."""
    return _form(services().catalogue.ad(advertiser_id, creative_id))


@blueprint.post("/ads/<advertiser_id>/<creative_id>/save")
def save_ad(advertiser_id: str, creative_id: str) -> Answer | tuple[str, int]:
    """Save an ad to a list, change its note there, or remove it. A refusal keeps what was typed."""
    user, ad = require_user(), services().catalogue.ad(advertiser_id, creative_id)
    list_id = services().lists.get(request.form.get("list", 0, type=int), user.id).id
    note, said = request.form.get("note", ""), _("The ad is saved.")
    try:
        if "remove" in request.form:
            saved_ads().remove(list_id, user.id, ad)
            said = _("The ad is removed from this list and its reports.")
        elif "change" in request.form:
            saved_ads().change_note(list_id, user.id, ad, note)
            said = _("The note is saved. Links to reports keep the one that they were made with.")
        else:
            saved_ads().save(list_id, user.id, ad, note)
    except NotAllowedNow as refusal:
        return _form(ad, str(refusal)), HTTPStatus.BAD_REQUEST
    if services().catalogue.read(is_over_limit, advertiser_id, creative_id, user.id):
        sentence = _("Its picture may be deleted, since your account already keeps {} pictures.")
        said += " " + sentence.format(number(MAX_KEPT))
    response = redirect(
        url_for("lists.show", list_id=list_id, _anchor="saved"), HTTPStatus.SEE_OTHER
    )
    leave_note(response, Note(said))
    return response


def saved_ads() -> SavedAds:
    """Return the site's saved ads. Raises: NotFound if it has none."""
    saved = services().saved_ads
    if saved is None:
        raise NotFound("this site saves no ads")
    return saved


def saved_ads_of(kept: KeptList) -> Mapping[str, object]:
    """Return the values of `lists/saved_ads.html`."""
    saved = saved_ads().of_list(kept.id, require_user().id) if kept.can_edit else ()
    shown = saved if request.args.get("saved") == "all" else saved[:_SHOWN]
    ads = services().catalogue.read(read_ads_by_key, [one.key for one in shown]) if shown else {}
    return {
        "saved_ads": [(one, ads[one.key]) for one in shown if one.key in ads],
        "more_saved_ads": len(saved) - len(shown),
    }


def _form(ad: AdPage, problem: str | None = None) -> str:
    return render_template(
        "lists/save_ad.html",
        stored=ad.newest,
        places=saved_ads().places_for(ad, require_user().id),
        typed={request.form.get("list", 0, type=int): request.form.get("note", "")},
        problem=problem,
        max_note=MAX_NOTE,
    )
