"""Give an act the figures that a reader can check in the chart and in the act's list of ads.

The rules find acts by levels, which no page shows. Every count of a domain repeats this for its
stored acts too, because ads that are listed late change the past.
"""

from collections.abc import Mapping
from dataclasses import replace
from itertools import accumulate, pairwise

from ppcfetch.activity.acts import DatedAct
from ppcfetch.activity.counts import TODAY, Series
from ppcfetch.activity.rules import usual_level
from ppcfetch.activity.thresholds import CUTBACK_SHARE, MONTH, RUNNING, STRAY_SHARE, WEEK
from ppcfetch.archive.ad import AdFormat
from ppcfetch.news_kinds import Kind


def recount(by_format: Mapping[AdFormat, Series], total: Series, found: DatedAct) -> DatedAct:
    """Return an act with its counts, and a cutback with its days. `total` adds up the formats."""
    if not 0 < found.day <= TODAY:
        return found
    if found.kind is Kind.ADS_CUT_BACK:
        found = _dated_by_largest_step(total, found)
    kind, day, act = found
    last = min(day + act.days - 1, TODAY)
    before, after = total.running[day], total.running[min(last + RUNNING + 1, TODAY)]
    if kind is Kind.ADS_STOPPED:
        return found._replace(act=replace(act, before=before, after=0))
    if kind is Kind.ADS_CUT_BACK:
        return found._replace(act=replace(act, before=before, after=after))
    started = {
        name: ads for name, one in by_format.items() if (ads := sum(one.began[day : last + 1]))
    }
    if kind is Kind.ADS_RESUMED:
        # A rare ad that has ended a stop counts only while it runs, so its act keeps its figure.
        after = sum(started.values()) + sum(total.resumed[day : last + 1]) or act.after
        return found._replace(act=replace(act, before=0, after=after, started=started))
    if kind is Kind.FORMAT_NEW:
        new = sorted(act.new_formats or act.started)
        # A list of ads has one format or all, so several new formats are told with the others.
        started = {name: ads for name, ads in started.items() if len(new) > 1 or name in new}
        act = replace(act, new_formats=() if sorted(started) == new else tuple(new))
    before = total.running[day - 1]
    return found._replace(
        act=replace(act, before=before, after=after, started=started or act.started)
    )


def _dated_by_largest_step(total: Series, cutback: DatedAct) -> DatedAct:
    """Return a cutback that lasts from its largest step to its last one that matters."""
    levels, last = total.whole, min(cutback.day + cutback.act.days - 1, TODAY)
    usual = usual_level(levels, last)
    halved = max((day for day in range(last + 1) if levels[day] > CUTBACK_SHARE * usual), default=0)
    if not usual or not MONTH <= halved <= TODAY - WEEK:
        return cutback
    # Only what stays lost is a step, and nothing above the usual level, such as an overlap.
    days = range(halved - MONTH, halved + WEEK + 1)
    highest = list(accumulate((min(levels[day], usual) for day in reversed(days)), max))[::-1]
    steps = {day: high - low for day, (high, low) in zip(days, pairwise(highest), strict=False)}
    first = max(steps, key=steps.__getitem__)
    if not steps[first]:
        return cutback
    end = max(halved, *(day for day, ads in steps.items() if ads >= STRAY_SHARE * steps[first]))
    wait = cutback.act.established_after + cutback.day - first
    act = replace(cutback.act, days=end - first + 1, established_after=wait)
    return cutback._replace(day=first, act=act)
