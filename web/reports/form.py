"""The form of a report: what it offers, what is ticked at first, and the brief that it makes."""

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from hashlib import sha256

from flask import g
from werkzeug.datastructures import MultiDict

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.days import archive_day, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.reporting.reports.brand_use import BrandUse, read_brand_uses
from ppcfetch.reporting.reports.choices import Choices, ReportChoices
from ppcfetch.reporting.reports.edits import Edits, parse_edits, require_few_pins
from ppcfetch.reporting.reports.mention_rows import read_mentions_of_client
from ppcfetch.reporting.reports.period import Period
from ppcfetch.reporting.reports.report import (
    COMPARED,
    Brief,
    parse_client_name,
    parse_comment,
    parse_sender,
    parse_title,
)
from ppcfetch.reporting.reports.saved_ads import SavedAd
from ppcfetch.tracking.lists.roles import Roles
from ppcfetch.tracking.news.reading.selection import read_ads_by_key
from ppcfetch.words import _, number, plural
from web.http.visitor import require_user, services
from web.lists.saved_ads import saved_ads
from web.pages.ad import title_of
from web.reports.edit_fields import ROW_KEY, edits_in, presets_in

_OFFERED, _TICKED = 100, 12
"""Findings that have a box, and those that a verdict of *Somebody else* ticks."""
_UNTICKED = 5_000
"""What is remembered as unticked for one client."""


@dataclass(frozen=True, slots=True)
class Box:
    """A saved ad or a finding that can be ticked."""

    key: str
    name: str
    detail: str
    is_ticked: bool
    field: str = "ticked"
    """The name of the checkbox. The ticks in `confirmed` are saved with the draft."""


@dataclass(frozen=True, slots=True)
class Ticks:
    """The boxes of a report, and its brief with what is ticked."""

    brief: Brief
    saved: Sequence[Box]
    findings: Sequence[Box]
    more_findings: int
    other_saved: int
    """Saved ads of domains that the report does not name."""
    unticked: Collection[str]
    """What the author has left out on purpose, now or earlier."""
    note_hashes: str
    """Of the notes on offer. The form sends them back, to tell whether one has changed since."""


def report_choices() -> ReportChoices:
    """Return the site's remembered choices. Raises: NotFound if it has none."""
    choices = services().report_choices
    if choices is None:
        raise NotFound("this site has no reports")
    return choices


def fill_in(
    list_id: int, roles: Roles, sent: MultiDict[str, str], *, is_posted: bool
) -> tuple[MultiDict[str, str], Collection[str]]:
    """Return the fields of the form, and what was unticked for its client before.

    What an address does not say comes from the client's last report, or else from the list.
    """
    user, usual = require_user(), Period.until(archive_today())
    earlier = _earlier_choices(list_id)
    clients = roles.clients or roles.rivals
    likely = [*(one.client for one in earlier if one.client in clients), *clients]
    client = sent.get("client", likely[0].name if likely else "").strip().lower()
    last = next((one for one in earlier if client in {one.client.name, one.client.unicode}), None)
    form = MultiDict({"client": client, "from": str(usual.first), "to": str(usual.last)})
    if not is_posted:
        form["title"] = last.title if last else ""
        form["client_name"] = (last and last.client_name) or _suggested_name(client, clients)
        form["sender"] = last.sender if last else report_choices().latest_sender(user.id)
        if "rival" not in sent and "rivals" not in sent:
            rivals = last.rivals if last else roles.rivals[: COMPARED - 1]
            form.setlist("rival", [one.name for one in rivals])
    for name, values in sent.lists():
        form.setlist(name, values)
    form["client"] = client
    if "period" in sent:
        form["from"], _slash, form["to"] = sent["period"].partition("/")
    return form, last.unticked if last else ()


def brief_of(list_id: int, form: MultiDict[str, str]) -> Brief:
    """Return a brief without saved ads and findings. Raises: InvalidDomain, NotAllowedNow."""
    client = DomainName.parse(form.get("client", ""))
    period = Period.parse(form.get("from", ""), form.get("to", ""), archive_today())
    return Brief(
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
    """Return the rivals that are ticked or typed."""
    return re.findall(r"[^\s,;]+", " ".join(form.getlist("rival") + form.getlist("rivals")))


def read_ticks(
    brief: Brief, form: MultiDict[str, str], unticked: Collection[str], *, suggests: bool
) -> Ticks:
    """Return what is ticked. If it `suggests`, also what is recent and was never unticked."""
    read, named = services().catalogue.read, {brief.client, *(brief.rivals or ())}
    every = saved_ads().of_list(brief.list_id, brief.user_id)
    saved = {str(one.id): one for one in every if one.domain in named}
    found = read(read_brand_uses, brief)
    if found:  # A rival that only names the client has its box at the top of the form.
        mentions = read(read_mentions_of_client, brief)
        rivals = {key for one in mentions for key in (one.advertiser_id, one.rival.name)}
        found = [one for one in found if one.to_client or one.target not in rivals]
    uses = {one.target: one for one in found[:_OFFERED]}
    keys = {target: _key_of_use(brief.client, target) for target in uses}
    judged = {use.target for use in found[:_TICKED] if use.is_other}
    _confirm_new_ticks(form, {target: keys[target] for target in uses.keys() - judged})
    confirmed = set(filter(ROW_KEY.fullmatch, form.getlist("confirmed")))
    if len(confirmed) > _UNTICKED:
        raise NotAllowedNow(_("At most {} rows can be ticked.").format(number(_UNTICKED)))
    ticked = confirmed.union(form.getlist("ticked"))
    offered = set(form.getlist("was_ticked"))
    accused = {target for target, key in keys.items() if key in confirmed}
    # The form of an earlier release sends ticks that it only suggested. Those are no unticks.
    suggested = (ticked & uses.keys()) - judged - accused
    ticked = (ticked - suggested) | accused
    offered = (offered - suggested) | {target for target, key in keys.items() if key in offered}
    for box in (one for one in form if one.endswith("/further")):
        # A box for further rows switches each of them, so that none can move up into a link later.
        if box in offered - ticked:
            ticked -= set(form.getlist(box))
        elif box in ticked - offered:
            ticked |= set(form.getlist(box))
    rows = set(filter(ROW_KEY.fullmatch, offered)).difference(keys.values())
    left_out = {*unticked, *offered & {*saved, *uses, *rows}} - ticked
    if len(left_out) > _UNTICKED:
        raise NotAllowedNow(_("At most {} rows can be unticked.").format(number(_UNTICKED)))
    ads = read(read_ads_by_key, [one.key for one in saved.values()])
    if suggests:
        recent = {
            key for key, one in saved.items() if _belongs(one, ads.get(one.key), brief.period)
        }
        ticked |= (recent | judged) - left_out
    return Ticks(
        brief=replace(
            brief,
            saved=[one for key, one in saved.items() if key in ticked],
            findings=ticked & set(uses),
            unticked=set(filter(ROW_KEY.fullmatch, left_out)),
            ticked=confirmed,
        ),
        saved=[
            Box(key, title_of(ads[one.key]), one.domain.unicode, key in ticked)
            for key, one in saved.items()
            if one.key in ads
        ],
        findings=[
            _box_of_use(use, target, "ticked", ticked)
            if target in judged and target not in accused
            else _box_of_use(use, keys[target], "confirmed", ticked)
            for target, use in uses.items()
        ],
        more_findings=len(found) - len(uses),
        other_saved=len(every) - len(saved),
        unticked=left_out,
        note_hashes=" ".join(map(_note_hash, saved.values())),
    )


def require_same_notes(brief: Brief, form: MultiDict[str, str]) -> None:
    """Make sure that no ticked note has changed since the form was shown. Raises: NotAllowedNow."""
    shown = form.get("note_hashes", "").split()
    if shown and any(_note_hash(one) not in shown for one in brief.saved):
        raise NotAllowedNow(_("A note has changed meanwhile. Read it, then create the link again."))


def _parse_edits(list_id: int, form: MultiDict[str, str]) -> Edits:
    edits, before = parse_edits(edits_in(form)), presets_in(form).pins
    if edits.pins - before:
        since = report_choices().presets(list_id, require_user().id).pins - before
        refusal = _("With a colleague’s new pins, that is more than {} of {}. Reload the page.")
        require_few_pins(edits.pins | since, refusal)
    return report_choices().without_hidden_names(list_id, edits)


def _earlier_choices(list_id: int) -> Sequence[Choices]:
    """Return the person's choices for a list as they were before this request."""
    read: dict[int, Sequence[Choices]] = g.setdefault("report_choices", {})
    if list_id not in read:
        read[list_id] = report_choices().of_list(list_id, require_user().id)
    return read[list_id]


def _suggested_name(client: str, clients: Sequence[DomainName]) -> str:
    known = next((one for one in clients if client in {one.name, one.unicode}), None)
    return report_choices().suggest_name(known) if known else ""


def _key_of_use(client: DomainName, target: str) -> str:
    """Return the key of a tick that accuses somebody. A draft keeps it like the key of any row."""
    return f"{client.name}/use{sha256(target.encode()).hexdigest()[:16]}"


def _confirm_new_ticks(form: MultiDict[str, str], keys: Mapping[str, str]) -> None:
    """Give the form the key of each target that a program or an address has newly `ticked`."""
    new = set(form.getlist("ticked")).difference(form.getlist("was_ticked"))
    for target in new & keys.keys():
        form.add("confirmed", keys[target])


def _box_of_use(use: BrandUse, key: str, field: str, ticked: Collection[str]) -> Box:
    detail = plural(use.ads, "{} ad", "{} ads") if use.ads else _("only its name")
    return Box(key, use.name, detail, use.target in ticked, field)


def _belongs(saved: SavedAd, stored: StoredAd | None, period: Period) -> bool:
    """Return whether an ad was saved since a period began, and had been shown by its end."""
    first = stored.ad.first_shown if stored else None
    return saved.saved_at >= period.start and (first is None or archive_day(first) <= period.last)


def _note_hash(saved: SavedAd) -> str:
    return sha256(f"{saved.id} {saved.note}".encode()).hexdigest()[:8]
