"""Prefill the client report form, and parse it into `ReportOptions`.

The author ticks the news rows, saved ads and findings (third parties that used the client's brand)
to include. A *target* is a saved ad's ID, or a finding's advertiser ID or domain. `views` passes in
three lists of keys:

- `ticked` has the ordinary boxes, whose key is a target or the key of a row.
- `confirmed` has the *opt-in* boxes, for content that is unverified or reveals an unticked rival.
  Their keys come from `_opt_in_key`, or are those of rows.
- `was_ticked` has the boxes that were ticked when the form was rendered.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from hashlib import sha256

from flask import g
from werkzeug.datastructures import MultiDict

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.days import archive_day, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.entries import describe_doubt, split_entries
from ppcfetch.errors import InvalidDomain, NotAllowedNow
from ppcfetch.formatting import _, number, plural
from ppcfetch.lists.roles import Roles
from ppcfetch.news.queries.selection import read_ads_by_key
from ppcfetch.reports.brand_use import BrandUse, read_brand_uses
from ppcfetch.reports.choices import Choices
from ppcfetch.reports.edits import Edits, check_pin_limit, parse_edits
from ppcfetch.reports.hidden_domains import HiddenDomains
from ppcfetch.reports.mention_rows import read_mentions_of_client
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.redaction import redact_brand_uses, redact_saved_ads
from ppcfetch.reports.report import (
    MAX_COMPARED,
    ReportOptions,
    parse_client_name,
    parse_comment,
    parse_sender,
    parse_title,
)
from ppcfetch.reports.saved_ads import SavedAd
from web.http.visitor import require_user, services
from web.pages.ad import title_of
from web.reports.edit_fields import ROW_KEY, edits_in, presets_in

_MAX_FINDINGS, _MAX_PRETICKED = 100, 12
"""How many findings get a checkbox, and how many a verdict of *Somebody else* ticks by default."""
_MAX_KEYS = 5_000
"""At most this many unticked keys are stored per client, and as many confirmed keys per draft."""


@dataclass(frozen=True, slots=True)
class Box:
    """The checkbox of a saved ad or a finding."""

    key: str
    name: str
    detail: str
    is_ticked: bool
    field: str = "ticked"
    """The name of the checkbox. The ticks in `confirmed` are saved with the draft."""


@dataclass(frozen=True, slots=True)
class CheckboxState:
    """The state of the form's checkboxes, and the report options that result from it."""

    options: ReportOptions
    saved: Sequence[Box]
    findings: Sequence[Box]
    more_findings: int
    other_saved: int
    """How many saved ads belong to domains outside the report."""
    unticked: Collection[str]
    """The keys that the author has deliberately left out, now or earlier."""
    note_hashes: str
    """Hashes of the saved ads' notes. The form sends them back, to detect concurrent edits."""


@dataclass(frozen=True, slots=True)
class _Ticks:
    """The submitted checkboxes. `ticked` and `was_ticked` include the targets of opt-in boxes."""

    ticked: set[str]
    was_ticked: set[str]
    confirmed: set[str]
    opted_in: set[str]
    """The targets whose opt-in key is in `confirmed`."""


def prefill_form(
    list_id: int, roles: Roles, sent: MultiDict[str, str], *, is_posted: bool
) -> tuple[MultiDict[str, str], Collection[str]]:
    """Return the `sent` fields plus defaults, and the keys unticked earlier for the client.

    Fields missing from the URL come from the client's last report, or else from the domain list.
    """
    user = require_user()
    default = ReportPeriod.until(archive_today())
    earlier = _earlier_choices(list_id)
    clients = roles.clients or roles.rivals
    candidates = [*(entry.client for entry in earlier if entry.client in clients), *clients]
    client = sent.get("client", candidates[0].name if candidates else "").strip().lower()
    previous = next(
        (entry for entry in earlier if client in {entry.client.name, entry.client.unicode}), None
    )
    form = MultiDict({"client": client, "from": str(default.first), "to": str(default.last)})
    if not is_posted:
        form["title"] = previous.title if previous else ""
        previous_name = previous.client_name if previous else ""
        form["client_name"] = previous_name or _suggested_name(client, clients)
        form["sender"] = (
            previous.sender if previous else services().report_choices.latest_sender(user.id)
        )
        if "rival" not in sent and "rivals" not in sent:
            form.setlist("rival", _preticked_rivals(list_id, roles, client))
    for name, values in sent.lists():
        form.setlist(name, values)
    form["client"] = client
    if "period" in sent:
        form["from"], _slash, form["to"] = sent["period"].partition("/")
    return form, previous.unticked if previous else ()


def _preticked_rivals(list_id: int, roles: Roles, client: str) -> Sequence[str]:
    """Return the rivals that were last chosen for the client, or else the list's first rivals."""
    for domain in (*roles.clients, *roles.rivals):
        if client in {domain.name, domain.unicode}:
            chosen = services().report_choices.named_rivals(list_id, domain, require_user().id)
            if chosen is not None:
                return chosen
    return [rival.name for rival in roles.rivals[: MAX_COMPARED - 1]]


def describe_hidden_rivals(options: ReportOptions, form: MultiDict[str, str]) -> str | None:
    """Name the ticked rivals that were hidden elsewhere since the form was shown, if any."""
    still_ticked = set(form.getlist("was_rival")).intersection(options.rival_names or ())
    if not still_ticked:
        return None
    named = services().report_choices.named_rivals(options.list_id, options.client, options.user_id)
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
    period = ReportPeriod.parse(form.get("from", ""), form.get("to", ""), archive_today())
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


def _revealing(
    hidden: HiddenDomains, uses: Mapping[str, BrandUse], saved: Mapping[str, SavedAd]
) -> set[str]:
    harmless = {use.target for use in redact_brand_uses(hidden, list(uses.values()))}
    harmless |= {str(ad.id) for ad in redact_saved_ads(hidden, list(saved.values()))}
    return {*uses, *saved} - harmless


def read_checkboxes(
    options: ReportOptions, form: MultiDict[str, str], unticked: Collection[str], *, suggests: bool
) -> CheckboxState:
    """Combine the form's checkboxes with the keys `unticked` earlier. Raises: NotAllowedNow.

    `suggests` also ticks recently saved ads and confirmed findings, unless they were unticked.
    """
    # Collect the saved ads and the findings (`uses` of the brand) that get a checkbox.
    read = services().catalogue.read
    domains = {options.client, *(options.rivals or ())}
    all_saved = services().saved_ads.of_list(options.list_id, options.user_id)
    saved = {str(ad.id): ad for ad in all_saved if ad.domain in domains}
    all_uses = _read_findings(options)
    uses = {use.target: use for use in all_uses[:_MAX_FINDINGS]}

    # A target that reveals an unticked rival gets a different key, so that a tick given while the
    # report still named that rival does not count.
    revealing = read(lambda connection: _revealing(HiddenDomains(connection, options), uses, saved))
    opt_in_keys = {target: _opt_in_key(options.client, "use", target) for target in uses}
    opt_in_keys |= {target: _opt_in_key(options.client, "hidden", target) for target in revealing}
    # Findings accuse somebody, so only those marked "somebody else" are ticked by default.
    preticked = {use.target for use in all_uses[:_MAX_PRETICKED] if use.is_other} - revealing
    opt_ins = {target: key for target, key in opt_in_keys.items() if target not in preticked}
    _confirm_new_ticks(form, opt_ins)

    ticks = _read_ticks(form, opt_in_keys, needs_opt_in=opt_ins)
    ticked = _with_collapsed_rows(form, ticks.ticked, ticks.was_ticked)

    # Left out: unticked earlier or in this submission, and not ticked again.
    rows = set(filter(ROW_KEY.fullmatch, ticks.was_ticked)).difference(opt_in_keys.values())
    shown_as_ticked = ticks.was_ticked & {*saved, *uses, *rows}
    left_out = {*unticked, *shown_as_ticked} - ticked
    if len(left_out) > _MAX_KEYS:
        raise NotAllowedNow(_("At most {} rows can be unticked.").format(number(_MAX_KEYS)))
    ads = read(read_ads_by_key, [ad.key for ad in saved.values()])
    if suggests:
        recent = {
            key for key, ad in saved.items() if _fits_period(ad, ads.get(ad.key), options.period)
        }
        ticked |= (recent | preticked) - left_out - revealing

    def build_box(target: str, name: str, detail: str) -> Box:
        if target in revealing:
            detail += _(", linked to a company that this report does not name")
        if target in opt_ins or target in ticks.opted_in:
            return Box(opt_in_keys[target], name, detail, target in ticked, "confirmed")
        return Box(target, name, detail, target in ticked)

    return CheckboxState(
        options=replace(
            options,
            saved=[ad for key, ad in saved.items() if key in ticked],
            findings=ticked & set(uses),
            unticked=set(filter(ROW_KEY.fullmatch, left_out)),
            ticked=ticks.confirmed,
        ),
        saved=[
            build_box(key, title_of(ads[ad.key]), ad.domain.unicode)
            for key, ad in saved.items()
            if ad.key in ads
        ],
        findings=[build_box(target, use.name, _describe_use(use)) for target, use in uses.items()],
        more_findings=len(all_uses) - len(uses),
        other_saved=len(all_saved) - len(saved),
        unticked=left_out,
        note_hashes=" ".join(map(_note_hash, saved.values())),
    )


def require_same_notes(options: ReportOptions, form: MultiDict[str, str]) -> None:
    """Make sure that no ticked note has changed since the form was shown. Raises: NotAllowedNow."""
    shown_hashes = form.get("note_hashes", "").split()
    if shown_hashes and any(_note_hash(ad) not in shown_hashes for ad in options.saved):
        raise NotAllowedNow(_("A note has changed meanwhile. Read it, then create the link again."))


def _read_ticks(
    form: MultiDict[str, str], opt_in_keys: Mapping[str, str], needs_opt_in: Collection[str]
) -> _Ticks:
    """Read the checkboxes. `opt_in_keys` maps targets to their keys. Raises: NotAllowedNow."""
    confirmed = set(filter(ROW_KEY.fullmatch, form.getlist("confirmed")))
    if len(confirmed) > _MAX_KEYS:
        raise NotAllowedNow(_("At most {} rows can be ticked.").format(number(_MAX_KEYS)))
    ticked, was_ticked = confirmed.union(form.getlist("ticked")), set(form.getlist("was_ticked"))
    opted_in = {target for target, key in opt_in_keys.items() if key in confirmed}
    was_opted_in = {target for target, key in opt_in_keys.items() if key in was_ticked}
    # Since the form preticked a box, its finding may have lost its verdict, or its rival may have
    # been unticked. Ignore that tick, but record no untick.
    outdated = ticked.intersection(needs_opt_in) - opted_in
    return _Ticks(
        ticked=(ticked - outdated) | opted_in,
        was_ticked=(was_ticked - outdated) | was_opted_in,
        confirmed=confirmed,
        opted_in=opted_in,
    )


def _read_findings(options: ReportOptions) -> Sequence[BrandUse]:
    """Return the brand uses, except by rivals that only name the client: those have other boxes."""
    read = services().catalogue.read
    uses = read(read_brand_uses, options)
    if not uses:
        return uses
    mentions = read(read_mentions_of_client, options)
    rivals = {key for mention in mentions for key in (mention.advertiser_id, mention.rival.name)}
    return [use for use in uses if use.to_client or use.target not in rivals]


def _parse_edits(list_id: int, form: MultiDict[str, str]) -> Edits:
    """Validate the author's edits, counting pins that colleagues have added in the meantime."""
    edits, old_pins = parse_edits(edits_in(form)), presets_in(form).pins
    if edits.pins - old_pins:
        presets = services().report_choices.presets(list_id, require_user().id)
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


def _suggested_name(client: str, clients: Sequence[DomainName]) -> str:
    match = next((domain for domain in clients if client in {domain.name, domain.unicode}), None)
    return services().report_choices.suggest_name(match) if match else ""


def _opt_in_key(client: DomainName, kind: str, target: str) -> str:
    """Return the key of an opt-in box, shaped like a row key so that drafts can store it."""
    return f"{client.name}/{kind}{sha256(target.encode()).hexdigest()[:16]}"


def _confirm_new_ticks(form: MultiDict[str, str], keys: Mapping[str, str]) -> None:
    """Add to `confirmed` the opt-in boxes that a script or a URL has newly sent as `ticked`."""
    new = set(form.getlist("ticked")).difference(form.getlist("was_ticked"))
    for target in new & keys.keys():
        form.add("confirmed", keys[target])


def _with_collapsed_rows(
    form: MultiDict[str, str], ticked: set[str], was_ticked: set[str]
) -> set[str]:
    """Return the ticked keys, with each collapsed row following a change of its group's checkbox.

    `oak.example/further` is the checkbox for all of a rival's collapsed rows, whose keys the field
    of that name lists. Each row is toggled too, so that none can surface in a link later.
    """
    for box in (field for field in form if field.endswith("/further")):
        if box in was_ticked - ticked:
            ticked = ticked.difference(form.getlist(box))
        elif box in ticked - was_ticked:
            ticked = ticked.union(form.getlist(box))
    return ticked


def _describe_use(use: BrandUse) -> str:
    return plural(use.ads, "{} ad", "{} ads") if use.ads else _("only its name")


def _fits_period(saved: SavedAd, stored: StoredAd | None, period: ReportPeriod) -> bool:
    """Return whether an ad was saved since a period began, and had been shown by its end."""
    first = stored.ad.first_shown if stored else None
    return saved.saved_at >= period.start and (first is None or archive_day(first) <= period.last)


def _note_hash(saved: SavedAd) -> str:
    return sha256(f"{saved.id} {saved.note}".encode()).hexdigest()[:8]
