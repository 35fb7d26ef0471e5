"""Fill in the defaults of the client report form, and parse what its author has entered.

An agency that reported to oak.example last month opens the form again. It finds the same client,
title, sender and rivals, with a current period. `parse_options` turns the submitted form into
`ReportOptions`. The checkboxes that choose the report's content are read in `checkboxes`.
"""

from collections.abc import Collection, Sequence

from flask import g
from werkzeug.datastructures import MultiDict

from ppcfetch.days import RollingPeriod
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.entries import describe_doubt, split_entries
from ppcfetch.errors import InvalidDomain
from ppcfetch.formatting import _
from ppcfetch.lists.roles import Roles
from ppcfetch.reports.choices import Choices
from ppcfetch.reports.edits import Edits, check_pin_limit, parse_edits
from ppcfetch.reports.named_rivals import read_named_rivals
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.report import (
    MAX_COMPARED,
    ReportOptions,
    parse_client_name,
    parse_comment,
    parse_sender,
    parse_title,
)
from ppcfetch.reports.saved_form import read_presets
from web.http.visitor import require_user, services
from web.lists.periods import parse_report_period, user_local_date
from web.reports.edit_fields import edits_in, presets_in


def prefill_form(
    list_id: int, roles: Roles, sent: MultiDict[str, str], *, is_posted: bool
) -> tuple[MultiDict[str, str], Collection[str]]:
    """Return the `sent` fields plus defaults, and the keys unticked earlier for the client.

    Fields missing from the URL come from the client's last report, or else from the domain list.
    A posted form gets no default texts or rivals, since its author may have removed them.
    """
    user = require_user()
    today = user_local_date()
    default_period = ReportPeriod.until(today)
    earlier_choices = _earlier_choices(list_id)
    clients = roles.clients or roles.rivals
    client = sent.get("client", _default_client(clients, earlier_choices)).strip().lower()
    previous = _choices_for_client(client, earlier_choices)

    form = MultiDict(
        {"client": client, "from": str(default_period.first), "to": str(default_period.last)}
    )
    if not is_posted:
        if previous:
            form["title"] = previous.title
            form["client_name"] = previous.client_name or _suggested_name(client, clients)
            form["sender"] = previous.sender
        else:
            form["title"] = ""
            form["client_name"] = _suggested_name(client, clients)
            form["sender"] = services().report_choices.latest_sender(user.id)
        if "rival" not in sent and "rivals" not in sent:
            form.setlist("rival", _preticked_rivals(list_id, roles, client))

    # The sent fields override the defaults, but the client keeps its normalised spelling.
    for name, values in sent.lists():
        form.setlist(name, values)
    form["client"] = client
    if sent.get("period") in RollingPeriod:
        first, last = RollingPeriod(sent["period"]).days_on(today)
        form["from"], form["to"] = str(first), str(last)
    elif "period" in sent:  # A period's button sends both days, as in `2026-05-01/2026-05-31`.
        form["from"], _slash, form["to"] = sent["period"].partition("/")
    if previous:
        return form, previous.unticked
    return form, ()


def _default_client(clients: Sequence[DomainName], earlier_choices: Sequence[Choices]) -> str:
    """Prefer a client that the user has reported to before, and else take the list's first."""
    for choices in earlier_choices:
        if choices.client in clients:
            return choices.client.name
    return clients[0].name if clients else ""


def _choices_for_client(client: str, earlier_choices: Sequence[Choices]) -> Choices | None:
    for choices in earlier_choices:
        if client in {choices.client.name, choices.client.unicode}:
            return choices
    return None


def _suggested_name(client: str, clients: Sequence[DomainName]) -> str:
    for domain in clients:
        if client in {domain.name, domain.unicode}:
            return services().report_choices.suggest_name(domain)
    return ""


def _preticked_rivals(list_id: int, roles: Roles, client: str) -> Sequence[str]:
    """Return the rivals that were last chosen for the client, or else the list's first rivals."""
    for domain in (*roles.clients, *roles.rivals):
        if client in {domain.name, domain.unicode}:
            chosen = services().catalogue.read(
                read_named_rivals, list_id, domain, require_user().id
            )
            if chosen is not None:
                return chosen
    return [rival.name for rival in roles.rivals[: MAX_COMPARED - 1]]


def describe_hidden_rivals(options: ReportOptions, form: MultiDict[str, str]) -> str | None:
    """Name the ticked rivals that were hidden elsewhere since the form was shown, if any."""
    still_ticked = set(form.getlist("was_rival")).intersection(options.rival_names or ())
    if not still_ticked:
        return None
    named = services().catalogue.read(
        read_named_rivals, options.list_id, options.client, options.user_id
    )
    if named is None or still_ticked.issubset(named):
        return None
    hidden = [DomainName(name).unicode for name in sorted(still_ticked.difference(named))]
    problem = _("Somebody has unticked {} meanwhile. Read the report again before you send it.")
    return problem.format(", ".join(hidden))


def parse_options(list_id: int, form: MultiDict[str, str]) -> ReportOptions:
    """Parse all options but the saved ads and findings. Raises: InvalidDomain, NotAllowedNow."""
    if doubt := describe_doubt(form.get("rivals", "")):
        raise InvalidDomain(doubt)
    client = DomainName.parse(form.get("client", ""))
    period = parse_report_period(form.get("from", ""), form.get("to", ""))
    return ReportOptions(
        user_id=require_user().id,
        list_id=list_id,
        client=client,
        period=period,
        rivals=sorted(set(map(DomainName.parse, rivals_in(form))) - {client}, key=str),
        sender=parse_sender(form.get("sender", "")),
        comment=parse_comment(form.get("comment", "")),
        title=parse_title(form.get("title", "")),
        client_name=parse_client_name(form.get("client_name", "")),
        edits=_parse_edits(list_id, form),
    )


def rivals_in(form: MultiDict[str, str]) -> Sequence[str]:
    """Return the rivals from the checkboxes (`rival`) and from the text area (`rivals`)."""
    return split_entries(" ".join(form.getlist("rival") + form.getlist("rivals")))


def _parse_edits(list_id: int, form: MultiDict[str, str]) -> Edits:
    """Validate the author's edits, counting pins that colleagues have added in the meantime."""
    edits = parse_edits(edits_in(form))
    old_pins = presets_in(form).pins
    if edits.pins - old_pins:
        presets = services().catalogue.read(read_presets, list_id, require_user().id)
        concurrent_pins = presets.pins - old_pins
        refusal = _("With a colleague’s new pins, that is more than {} of {}. Reload the page.")
        check_pin_limit(edits.pins | concurrent_pins, refusal)
    return services().report_choices.without_hidden_names(list_id, edits)


def _earlier_choices(list_id: int) -> Sequence[Choices]:
    """Return the user's choices for a list as they were before this request."""
    cache: dict[int, Sequence[Choices]] = g.setdefault("report_choices", {})
    if list_id not in cache:
        cache[list_id] = services().report_choices.of_list(list_id, require_user().id)
    return cache[list_id]
