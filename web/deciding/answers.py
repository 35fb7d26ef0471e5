"""Store what a person says of one row, or of the selected ones."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from http import HTTPStatus

from flask import redirect, request, url_for
from werkzeug.exceptions import BadRequest
from werkzeug.wrappers import Response

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_target
from ppcfetch.errors import NotFound
from ppcfetch.reporting.inbox.decisions import MAX_QUESTIONS, PAGE
from ppcfetch.tracking.brands.findings import Review
from ppcfetch.words import _, plural
from web.deciding import blueprint
from web.deciding.rows import FINDING, PAYER, REVIEWS, is_in_place
from web.domain_page.selection import one_of
from web.http.notes import Note, leave_note
from web.http.visitor import require_user, services
from web.rendering.formatting import safe_path

MAX_KEYS = 2 * PAGE * MAX_QUESTIONS

_Keys = Sequence[tuple[DomainName, str]]


@blueprint.post("/decisions")
def decide() -> Response:
    """Store the answer. A row's button sends it before the row's keys as `only`."""
    said, rows = request.form.get("answer"), request.form.getlist("row")
    if "only" in request.form:
        said, _space, keys = request.form["only"].partition(" ")
        rows = [keys]
    answer, chosen = one_of(Review, said), _parse(rows)
    if answer is None or (answer is Review.UNRELATED and chosen[PAYER]):
        raise BadRequest(_("Choose one of the verdicts that the page offers."))
    _review(chosen[FINDING], answer)
    _judge(chosen[PAYER], answer)
    if is_in_place():
        return Response(status=HTTPStatus.NO_CONTENT)
    back = safe_path(request.form.get("next"), url_for("pages.home"))
    response = redirect(back, HTTPStatus.SEE_OTHER)
    marked = plural(len(rows), "{} company was marked", "{} companies were marked")
    note = f"{marked} “{REVIEWS[answer]}”." if rows else _("Select at least one company first.")
    leave_note(response, Note(note))
    return response


def _parse(rows: Iterable[str]) -> Mapping[str, _Keys]:
    """Return the keys of each kind. Raises: BadRequest, InvalidDomain."""
    keys = {tuple(key.split("/")) for row in rows for key in row.replace("\0", "").split()}
    chosen: dict[str, list[tuple[DomainName, str]]] = {FINDING: [], PAYER: []}
    if len(keys) > MAX_KEYS:
        raise BadRequest(_("Choose a verdict for at most {} advertisers.").format(PAGE))
    for kind, *named in sorted(keys):
        match named:
            case [domain, target] if kind in chosen:
                chosen[kind].append((DomainName.parse(domain), target))
            case _other:
                raise BadRequest(_("The form does not name an advertiser and a domain."))
    return chosen


def _review(findings: _Keys, answer: Review) -> None:
    targets = defaultdict(list)
    for brand, target in findings:
        targets[brand].append(parse_target(target))
    for brand, own in targets.items():
        if (alerts := services().alerts) is None:
            raise NotFound("this site has no brand alerts")
        alerts.review(require_user().id, brand, own, answer)


def _judge(payers: _Keys, answer: Review) -> None:
    user = require_user().id
    if answer.verdict:
        services().verdicts.set_all(payers, answer.verdict, user)
        return
    for domain, advertiser_id in payers:
        services().verdicts.remove(domain, advertiser_id, user)
