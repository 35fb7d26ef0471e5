"""Work out which content the author of a client report has ticked.

The form has a checkbox for each row of news, each saved ad and each *finding*, which is a third
party that used the client's brand. If the author unticks a row, its key is remembered, so that the
row also stays out of later reports to that client.

Content that is unverified, or that reveals a rival whom the report does not name, has an *opt-in*
box, which is never ticked by default. The form sends three lists of keys:

- `ticked` has the ticked ordinary boxes.
- `confirmed` has the ticked opt-in boxes.
- `was_ticked` has the boxes of both kinds that were ticked when the form was rendered.

A *target* is a saved ad's ID, or a finding's advertiser ID or domain. It is the key of an ordinary
box, whereas the opt-in box of a target has a key from `_opt_in_key`.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from hashlib import sha256

from werkzeug.datastructures import MultiDict

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _, number, plural
from ppcfetch.news.queries.details import read_ads_by_key
from ppcfetch.reports.brand_use import BrandUse, read_brand_uses
from ppcfetch.reports.mention_rows import read_mentions_of_client
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.redaction import read_revealing_targets
from ppcfetch.reports.report import ReportOptions
from ppcfetch.reports.saved_ads import SavedAd
from web.http.visitor import services
from web.pages.ad import title_of
from web.reports.edit_fields import ROW_KEY

_MAX_FINDINGS = 100
"""This many findings get a checkbox."""
_MAX_PRETICKED = 12
"""Only this many findings, from the top of the list, can be ticked by default."""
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
    """How many findings get no checkbox, because there are too many."""
    other_saved: int
    """How many saved ads belong to domains outside the report."""
    unticked: Collection[str]
    """The keys that the author has deliberately left out, now or earlier."""
    note_hashes: str
    """Hashes of the saved ads' notes. The form sends them back, to detect concurrent edits."""


@dataclass(frozen=True, slots=True)
class _Content:
    """The saved ads and findings that get a checkbox, by target."""

    saved_ads: Mapping[str, SavedAd]
    findings: Mapping[str, BrandUse]
    other_saved: int
    more_findings: int
    revealing: set[str]
    """The targets that would reveal a rival whom the report does not name."""
    preticked: set[str]
    """The findings that are ticked by default."""
    opt_in_keys: Mapping[str, str]
    """The opt-in key of each finding and of each revealing saved ad."""

    def needs_opt_in(self, target: str) -> bool:
        """Return whether only an opt-in box can put a target into the report."""
        return target in self.opt_in_keys and target not in self.preticked


@dataclass(frozen=True, slots=True)
class _Submission:
    """The checkboxes as the author sent them."""

    ticked_now: set[str]
    """The rows and targets that are ticked, in either kind of box."""
    ticked_before: set[str]
    """The rows and targets that were ticked when the form was rendered."""
    confirmed: set[str]
    """The keys of the ticked opt-in boxes."""


def read_checkboxes(
    options: ReportOptions,
    form: MultiDict[str, str],
    unticked_earlier: Collection[str],
    *,
    with_defaults: bool,
) -> CheckboxState:
    """Combine the form's checkboxes with the keys that were unticked on earlier visits.

    `with_defaults` also ticks the `_default_targets`, unless they were unticked.
    Keys may be added to the form's field `confirmed`; see `_confirm_new_ticks`.

    Raises: NotAllowedNow if too many boxes are ticked or unticked.
    """
    content = _read_content(options)
    _confirm_new_ticks(form, content)
    submission = _parse_submission(form, content)
    unticked = _unticked_keys(content, submission, unticked_earlier)
    ad_keys = [saved.key for saved in content.saved_ads.values()]
    stored_ads = services().catalogue.read(read_ads_by_key, ad_keys)

    ticked_now = set(submission.ticked_now)
    if with_defaults:
        ticked_now |= _default_targets(content, stored_ads, options.period) - unticked

    def build_box(target: str, name: str, detail: str) -> Box:
        if target in content.revealing:
            detail += _(", linked to a company that this report does not name")
        is_opted_in = content.opt_in_keys.get(target) in submission.confirmed
        if content.needs_opt_in(target) or is_opted_in:
            return Box(content.opt_in_keys[target], name, detail, target in ticked_now, "confirmed")
        return Box(target, name, detail, target in ticked_now)

    saved_boxes = []
    for target, saved in content.saved_ads.items():
        if saved.key in stored_ads:
            title = title_of(stored_ads[saved.key])
            saved_boxes.append(build_box(target, title, saved.domain.unicode))
    finding_boxes = []
    for target, finding in content.findings.items():
        finding_boxes.append(build_box(target, finding.name, _describe_finding(finding)))

    chosen_options = replace(
        options,
        saved=[saved for target, saved in content.saved_ads.items() if target in ticked_now],
        findings=ticked_now.intersection(content.findings),
        unticked=_row_keys(unticked),
        confirmed=submission.confirmed,
    )
    return CheckboxState(
        options=chosen_options,
        saved=saved_boxes,
        findings=finding_boxes,
        more_findings=content.more_findings,
        other_saved=content.other_saved,
        unticked=unticked,
        note_hashes=" ".join(_note_hash(saved) for saved in content.saved_ads.values()),
    )


def _default_targets(
    content: _Content, stored_ads: Mapping[tuple[str, str, str], StoredAd], period: ReportPeriod
) -> set[str]:
    """Return the findings and saved ads that are ticked until the author unticks them."""
    targets = set(content.preticked)
    for target, saved in content.saved_ads.items():
        if _fits_period(saved, stored_ads.get(saved.key), period):
            targets.add(target)
    return targets - content.revealing


def require_same_notes(options: ReportOptions, form: MultiDict[str, str]) -> None:
    """Make sure that no ticked note has changed since the form was shown. Raises: NotAllowedNow."""
    shown_hashes = form.get("note_hashes", "").split()
    if shown_hashes and any(_note_hash(ad) not in shown_hashes for ad in options.saved):
        raise NotAllowedNow(_("A note has changed meanwhile. Read it, then create the link again."))


def _read_content(options: ReportOptions) -> _Content:
    """Read the saved ads and findings of a report, and decide which kind of box each gets."""
    domains = {options.client, *(options.rivals or ())}
    all_saved = services().saved_ads.of_list(options.list_id, options.user_id)
    saved_ads = {str(ad.id): ad for ad in all_saved if ad.domain in domains}
    all_findings = _read_findings(options)
    findings = {finding.target: finding for finding in all_findings[:_MAX_FINDINGS]}
    revealing = services().catalogue.read(read_revealing_targets, options, findings, saved_ads)

    opt_in_keys = {target: _opt_in_key(options.client, "use", target) for target in findings}
    # A revealing target gets a different key, so that a tick given while the report still named
    # the rival does not count.
    for target in revealing:
        opt_in_keys[target] = _opt_in_key(options.client, "hidden", target)
    # Findings accuse somebody, so only those marked "somebody else" are ticked by default.
    accused = {finding.target for finding in all_findings[:_MAX_PRETICKED] if finding.is_other}
    return _Content(
        saved_ads=saved_ads,
        findings=findings,
        other_saved=len(all_saved) - len(saved_ads),
        more_findings=len(all_findings) - len(findings),
        revealing=revealing,
        preticked=accused - revealing,
        opt_in_keys=opt_in_keys,
    )


def _read_findings(options: ReportOptions) -> Sequence[BrandUse]:
    """Return the brand uses, except by rivals that only name the client: those have other boxes."""
    read = services().catalogue.read
    findings = read(read_brand_uses, options)
    if not findings:
        return findings
    rivals: set[str | None] = set()
    for mention in read(read_mentions_of_client, options):
        rivals.update((mention.advertiser_id, mention.rival.name))
    return [finding for finding in findings if finding.to_client or finding.target not in rivals]


def _confirm_new_ticks(form: MultiDict[str, str], content: _Content) -> None:
    """Add to `confirmed` the opt-in boxes that a script or a URL has newly sent as `ticked`."""
    for target in set(form.getlist("ticked")).difference(form.getlist("was_ticked")):
        if content.needs_opt_in(target):
            form.add("confirmed", content.opt_in_keys[target])


def _parse_submission(form: MultiDict[str, str], content: _Content) -> _Submission:
    """Read the form's three lists of keys. Raises: NotAllowedNow."""
    confirmed = _row_keys(form.getlist("confirmed"))
    if len(confirmed) > _MAX_KEYS:
        raise NotAllowedNow(_("At most {} rows can be ticked.").format(number(_MAX_KEYS)))
    ticked_now = confirmed.union(form.getlist("ticked"))
    ticked_before = set(form.getlist("was_ticked"))

    # Translate the keys of opt-in boxes to their targets, which is how the report knows them.
    for target, opt_in_key in content.opt_in_keys.items():
        if opt_in_key in confirmed:
            ticked_now.add(target)
        elif target in ticked_now and content.needs_opt_in(target):
            # Since the form preticked this box, its finding has lost its verdict, or its rival
            # has been unticked. Ignore the tick, but record no untick.
            ticked_now.remove(target)
            ticked_before.discard(target)
        if opt_in_key in ticked_before:
            ticked_before.add(target)
    ticked_now = _with_collapsed_rows(form, ticked_now, ticked_before)
    return _Submission(ticked_now, ticked_before, confirmed)


def _with_collapsed_rows(
    form: MultiDict[str, str], ticked_now: set[str], ticked_before: set[str]
) -> set[str]:
    """Return the ticked keys, with each collapsed row following a change of its group's box.

    `oak.example/further` is the checkbox for all of a rival's collapsed rows, whose keys the field
    of that name lists. Each row is toggled too, so that none can surface in a link later.
    """
    for field in form:
        if not field.endswith("/further"):
            continue
        if field in ticked_before and field not in ticked_now:
            ticked_now = ticked_now.difference(form.getlist(field))
        elif field in ticked_now and field not in ticked_before:
            ticked_now = ticked_now.union(form.getlist(field))
    return ticked_now


def _unticked_keys(
    content: _Content, submission: _Submission, unticked_earlier: Collection[str]
) -> set[str]:
    """Return the keys unticked now or earlier, and not ticked again. Raises: NotAllowedNow."""
    # The author has unticked whatever was ticked when the form was rendered, and is not now. For an
    # opt-in box, we remember its target and not its key, although that looks like the key of a row.
    opt_in_keys = set(content.opt_in_keys.values())
    ticked_rows = _row_keys(submission.ticked_before) - opt_in_keys
    all_targets = {*content.saved_ads, *content.findings}
    ticked_targets = submission.ticked_before & all_targets
    unticked = {*unticked_earlier, *ticked_rows, *ticked_targets} - submission.ticked_now
    if len(unticked) > _MAX_KEYS:
        raise NotAllowedNow(_("At most {} rows can be unticked.").format(number(_MAX_KEYS)))
    return unticked


def _row_keys(keys: Collection[str]) -> set[str]:
    return {key for key in keys if ROW_KEY.fullmatch(key)}


def _describe_finding(finding: BrandUse) -> str:
    if finding.ads:
        return plural(finding.ads, "{} ad", "{} ads")
    return _("only its name")


def _opt_in_key(client: DomainName, kind: str, target: str) -> str:
    """Return the key of an opt-in box, shaped like a row key so that drafts can store it."""
    return f"{client.name}/{kind}{sha256(target.encode()).hexdigest()[:16]}"


def _fits_period(saved: SavedAd, stored: StoredAd | None, period: ReportPeriod) -> bool:
    """Return whether an ad was saved since a period began, and had been shown by its end."""
    if saved.saved_at < period.start:
        return False
    if stored is None or stored.ad.first_shown is None:
        return True
    return archive_day(stored.ad.first_shown) <= period.last


def _note_hash(saved: SavedAd) -> str:
    return sha256(f"{saved.id} {saved.note}".encode()).hexdigest()[:8]
