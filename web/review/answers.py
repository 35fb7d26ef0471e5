"""The view that stores a user's answer, such as "partner", for one or several review rows.

A row is about one company, and sends space-separated keys of the form `kind/domain/target`. The
kind is `finding` if the target uses the domain's brand, and `payer` if it advertises the domain.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from http import HTTPStatus

from flask import redirect, request, url_for
from werkzeug.exceptions import BadRequest
from werkzeug.wrappers import Response

from ppcfetch.brand_alerts.findings import Review
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_target
from ppcfetch.formatting import _, plural
from ppcfetch.inbox.decisions import MAX_QUESTIONS, REVIEW_PAGE_SIZE
from web.domain_page.selection import parse_enum
from web.http.flash import FlashMessage, set_flash
from web.http.visitor import require_user, services
from web.rendering.formatting import safe_path
from web.review import blueprint
from web.review.rows import FINDING, PAYER, REVIEW_LABELS, is_htmx_request

MAX_KEYS = 2 * REVIEW_PAGE_SIZE * MAX_QUESTIONS

type _Keys = Sequence[tuple[DomainName, str]]


@blueprint.post("/decisions")
def decide() -> Response:
    """Store the answer for the ticked rows, or for one row sent as `only="<answer> <keys>"`."""
    raw_answer, rows = request.form.get("answer"), request.form.getlist("row")
    if "only" in request.form:
        raw_answer, _space, keys = request.form["only"].partition(" ")
        rows = [keys]
    answer, keys_by_kind = parse_enum(Review, raw_answer), _parse_keys(rows)
    if answer is None or (answer is Review.UNRELATED and keys_by_kind[PAYER]):
        raise BadRequest(_("Choose one of the verdicts that the page offers."))
    _store_reviews(keys_by_kind[FINDING], answer)
    _store_verdicts(keys_by_kind[PAYER], answer)
    if is_htmx_request():
        return Response(status=HTTPStatus.NO_CONTENT)
    next_url = safe_path(request.form.get("next"), url_for("pages.home"))
    response = redirect(next_url, HTTPStatus.SEE_OTHER)
    if rows:
        marked = plural(len(rows), "{} company was marked", "{} companies were marked")
        message = f"{marked} “{REVIEW_LABELS[answer]}”."
    else:
        message = _("Select at least one company first.")
    set_flash(response, FlashMessage(message))
    return response


def _parse_keys(rows: Iterable[str]) -> Mapping[str, _Keys]:
    """Return the rows' (domain, target) pairs by kind. Raises: BadRequest, InvalidDomain."""
    keys = {tuple(key.split("/")) for row in rows for key in row.replace("\0", "").split()}
    keys_by_kind: dict[str, list[tuple[DomainName, str]]] = {FINDING: [], PAYER: []}
    if len(keys) > MAX_KEYS:
        raise BadRequest(_("Choose a verdict for at most {} advertisers.").format(REVIEW_PAGE_SIZE))
    for kind, *parts in sorted(keys):
        match parts:
            case [domain, target] if kind in keys_by_kind:
                keys_by_kind[kind].append((DomainName.parse(domain), target))
            case _other:
                raise BadRequest(_("The form does not name an advertiser and a domain."))
    return keys_by_kind


def _store_reviews(findings: _Keys, answer: Review) -> None:
    suspects_by_brand = defaultdict(list)
    for brand, target in findings:
        suspects_by_brand[brand].append(parse_target(target))
    for brand, suspects in suspects_by_brand.items():
        services().alerts.review(require_user().id, brand, suspects, answer)


def _store_verdicts(advertisers: _Keys, answer: Review) -> None:
    user_id = require_user().id
    if answer.verdict:
        services().verdicts.set_all(advertisers, answer.verdict, user_id)
        return
    for domain, advertiser_id in advertisers:
        services().verdicts.remove(domain, advertiser_id, user_id)
