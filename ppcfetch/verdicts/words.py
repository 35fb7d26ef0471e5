"""User-facing labels and reasons for verdicts, which say how an advertiser relates to a domain."""

from collections.abc import Iterator, Mapping

from ppcfetch.formatting import _, duration
from ppcfetch.verdicts.names import Likeness
from ppcfetch.verdicts.rule import SAME_START_MARGIN, AccountRecord, Verdict

VERDICT_LABELS: Mapping[Verdict | None, str] = {
    Verdict.OWN: _("Own account"),
    Verdict.PARTNER: _("Partner"),
    Verdict.OTHER: _("Somebody else"),
    None: _("Not reviewed"),
}
_LIKENESS_LABELS = {
    Likeness.SAME: _("name matches the domain"),
    Likeness.BEGINS: _("name begins like the domain"),
    Likeness.SIMILAR: _("name resembles the domain"),
}


def verdict_reasons(record: AccountRecord) -> Iterator[str]:
    """Yield the reasons for a verdict or suggestion, such as "name matches the domain"."""
    if record.likeness:
        yield _LIKENESS_LABELS[record.likeness]
    if record.is_newcomer and record.follows_established:
        yield _("began after an established advertiser")
    elif record.is_newcomer:
        yield _("began after the first check")
    if not record.share:
        return
    percent = _format_percent(record.share)
    if not (record.first_shown and record.last_shown):
        yield _("ran {} of the ads").format(percent)
    elif record.ad_span < SAME_START_MARGIN:
        yield _("ran {} of the ads, in less than a week").format(percent)
    else:
        yield _("ran {} of the ads, for about {}").format(percent, duration(record.ad_span))


def _format_percent(fraction: float) -> str:
    percent = int(fraction * 100)
    return f"{percent}%" if percent else _("under {}").format("1%")
