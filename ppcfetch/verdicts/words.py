"""What people read about whose account an advertiser is, wherever they read it."""

from collections.abc import Iterator, Mapping

from ppcfetch.verdicts.names import Likeness
from ppcfetch.verdicts.rule import TOGETHER, Record, Verdict
from ppcfetch.words import _, duration

VERDICTS: Mapping[Verdict | None, str] = {
    Verdict.OWN: _("Own account"),
    Verdict.PARTNER: _("Partner"),
    Verdict.OTHER: _("Somebody else"),
    None: _("Not reviewed"),
}
_NAMES = {
    Likeness.SAME: _("name matches the domain"),
    Likeness.BEGINS: _("name begins like the domain"),
    Likeness.SIMILAR: _("name resembles the domain"),
}


def facts_of(record: Record) -> Iterator[str]:
    """Yield what a verdict or a suggestion rests on, as parts of a sentence."""
    if record.likeness:
        yield _NAMES[record.likeness]
    if record.is_newcomer and record.follows_established:
        yield _("began after an established advertiser")
    elif record.is_newcomer:
        yield _("began after the first check")
    if not record.share:
        return
    share = _share(record.share)
    if not (record.first_shown and record.last_shown):
        yield _("ran {} of the ads").format(share)
    elif record.paid_for < TOGETHER:
        yield _("ran {} of the ads, in less than a week").format(share)
    else:
        yield _("ran {} of the ads, for about {}").format(share, duration(record.paid_for))


def _share(share: float) -> str:
    percent = int(share * 100)
    return f"{percent}%" if percent else _("under {}").format("1%")
