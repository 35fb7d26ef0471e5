"""Find the acts in a year of levels. Days are indexes of `counts.Series`.

A launch or a fall must show among the regular listed ads, and among all stored ads as well. So
neither rare ads, nor a vanished account, nor a list that ends early can make one. The figures of
an act are levels until `recount` replaces them.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from statistics import median_high, median_low

from ppcfetch.activity import thresholds as limits
from ppcfetch.activity.acts import FALLS, Act, DatedAct
from ppcfetch.activity.counts import TODAY, Series, add_up
from ppcfetch.activity.thresholds import MONTH, RUNNING, SETTLED, WEEK
from ppcfetch.archive.ad import AdFormat
from ppcfetch.news_kinds import Kind


@dataclass(frozen=True, slots=True)
class _Year:
    by_format: Mapping[AdFormat, Series]
    total: Series
    known: list[DatedAct]

    def between(self, first: int, last: int, *kinds: Kind) -> list[DatedAct]:
        return [one for one in self.known if one.kind in kinds and first <= one.day <= last]


def find_acts(
    by_format: Mapping[AdFormat, Series], known: Sequence[DatedAct] = (), since: int = 0
) -> list[DatedAct]:
    """Return the acts from a day on that are established and not yet known, the earliest first."""
    year = _Year(by_format, add_up(by_format.values()), list(known))
    # Ads that had left the archive may have kept a stop in doubt for a month.
    doubted = range(max(since - MONTH, 0), max(since, 0))
    for day in (one for one in doubted if not any(year.total.listed[one + 1 :])):
        year.known.extend(filter(None, [_stop(year, day)]))
    for day in range(max(since, 0), TODAY + 1):
        for rule in (_return, _new_format, _launch, _stop, _cutback):
            if found := rule(year, day):
                year.known.append(found)
    return year.known[len(known) :]


def with_late_ads(by_format: Mapping[AdFormat, Series], known: DatedAct) -> DatedAct:
    """Return a known act with the further ads of its week that have been listed since."""
    if known.kind not in {Kind.ADS_LAUNCHED, Kind.FORMAT_NEW} or not 0 <= known.day < TODAY:
        return known
    year = _Year(by_format, add_up(by_format.values()), [])
    formats = known.act.started if known.kind is Kind.FORMAT_NEW else by_format
    now = _batch(year, known.day, formats.keys() & by_format.keys())
    if sum(now.started.values()) <= known.ads:
        return known
    after = max(now.after, known.act.after)
    return known._replace(act=replace(known.act, started=now.started, days=now.days, after=after))


def is_undone(total: Series, known: DatedAct) -> bool:
    """Return whether ads that were listed late show that a known fall did not follow its day."""
    if known.kind not in FALLS or known.day < 0:
        return False
    last = known.day + known.act.days - 1
    weeks = slice(last + 1, last + 1 + SETTLED)
    if known.kind is Kind.ADS_STOPPED:
        return any(total.listed[weeks][: limits.SHORTEST_STOP])
    if known.day > TODAY - SETTLED:
        return False
    levels = total.whole
    return median_low(levels[weeks]) > limits.UNDONE_SHARE * usual_level(levels, known.day)


def find_return(by_format: Mapping[AdFormat, Series], fall: DatedAct) -> DatedAct | None:
    """Return the first ads after a stop as a return; None for a cutback."""
    if fall.kind is not Kind.ADS_STOPPED:
        return None
    year = _Year(by_format, add_up(by_format.values()), [fall])
    return next(filter(None, (_return(year, day) for day in range(fall.day + 1, TODAY + 1))), None)


def lasting_stop(acts: Iterable[DatedAct]) -> DatedAct | None:
    """Return the stop that no return has ended, if there is one."""
    turns = (one for one in acts if one.kind in {Kind.ADS_STOPPED, Kind.ADS_RESUMED})
    latest = max(turns, key=lambda turn: (turn.day, turn.kind in FALLS), default=None)
    return latest if latest and latest.kind is Kind.ADS_STOPPED else None


def _has_grown(before: int, after: int) -> bool:
    """Return whether a level has risen as much as a launch requires."""
    return after >= max(limits.LAUNCH_GROWTH * before, before + limits.MANY_ADS)


def _return(year: _Year, day: int) -> DatedAct | None:
    """Any ad ends a stop. Without a stop, it takes a few ads after a month without any."""
    total = year.total
    if not total.listed[day]:
        return None
    after = max(total.listed[day : day + WEEK])
    if (stop := lasting_stop(year.known)) and stop.day < day:
        last_shown = stop.day
    elif (
        after >= limits.FEW_ADS
        and not any(_before(total.stored, day, MONTH))
        and any(total.stored[:day])
        and not year.between(day - MONTH, day + MONTH, Kind.ADS_RESUMED)
    ):
        last_shown = max(one for one in range(day) if total.stored[one])
    else:
        return None
    days = total.listed.index(after, day) - day + 1
    started = _started(year, year.by_format, day, days)
    return DatedAct(Kind.ADS_RESUMED, day, Act(0, after, started, days, day - last_shown - 1))


def _new_format(year: _Year, day: int) -> DatedAct | None:
    """A few ads start within a week in a format that was long unused, beside other ads."""
    if not (year.total.starts[day] and limits.FORMAT_KNOWN <= day <= TODAY - RUNNING):
        return None
    told = year.between(day - MONTH, day + MONTH, Kind.FORMAT_NEW, Kind.ADS_LAUNCHED)
    unused = [
        name
        for name, own in year.by_format.items()
        if name is not AdFormat.UNKNOWN
        and not any(_before(own.stored, day, limits.FORMAT_UNUSED))
        and sum(own.starts[day : day + WEEK]) >= limits.FEW_ADS
        and not any(name in one.act.started for one in told)
    ]
    if not any(year.by_format[name].starts[day] for name in unused):
        return None
    act = replace(_batch(year, day, unused), absent_days=min(day, limits.FORMAT_UNUSED))
    found, launch = DatedAct(Kind.FORMAT_NEW, day, act), _launch(year, day)
    is_part_of_launch = launch is not None and 2 * found.ads < launch.ads
    was_advertising = _recent_level(year.total.listed, day) > 0
    return found if was_advertising and not is_part_of_launch else None


def _launch(year: _Year, day: int) -> DatedAct | None:
    """Unusually many ads start within a week, and the level rises with them."""
    starts = year.total.starts
    if not (starts[day] and MONTH <= day <= TODAY - RUNNING):
        return None
    week, earlier = starts[day : day + WEEK], _before(starts, day, limits.PACE_DAYS)
    usual_week = WEEK * sum(earlier) / len(earlier)
    if (
        sum(week) < max(limits.MANY_ADS, limits.LAUNCH_PACE * usual_week)
        or week[0] < limits.STRAY_SHARE * max(week)
        or year.between(day - limits.LAUNCH_GAP + 1, day + limits.LAUNCH_GAP - 1, Kind.ADS_LAUNCHED)
    ):
        return None
    formats = year.between(day - WEEK, day, Kind.FORMAT_NEW)
    if any(day < one.day + one.act.days and 2 * one.ads >= sum(week) for one in formats):
        return None  # A new format stands for the launch of its ads.
    rises = year.between(day - MONTH, day + WEEK, *{one.kind for one in year.known} - FALLS)
    told = max((one.act.after for one in rises), default=0)
    may_replace = 2 * max(_before(starts, day, limits.REPLACED_WITHIN)) >= sum(week)
    for end in range(day + (WEEK if may_replace else RUNNING), min(day + WEEK, TODAY) + 1):
        if all(
            _has_grown(
                max(told, _recent_level(levels, day)),
                min(median_high(levels[day:end]), levels[end - 1]),
            )
            for levels in (year.total.regular, year.total.stored)
        ):
            return DatedAct(Kind.ADS_LAUNCHED, day, _batch(year, day, year.by_format))
    return None


def _stop(year: _Year, day: int) -> DatedAct | None:
    """No ad at all is shown for two weeks, after a few had been running."""
    total = year.total
    if not total.listed[day] or any(total.listed[day + 1 : day + 1 + SETTLED]):
        return None
    # An ad that has left the archive may have been the last one shown, and may be listed again.
    shown = range(day, min(day + WEEK, TODAY))
    last = max((one for one in shown if total.unlisted[one]), default=day)
    weeks = slice(last + 1, last + 1 + SETTLED)
    listed, before = (_recent_level(one, day + 1) for one in (total.regular, total.whole))
    few = max(1, limits.BIG_SHARE * listed)
    if any(total.listed[weeks]) or any(total.unlisted[weeks]):
        return None
    if max(total.stored[weeks], default=0) > few:  # So many may still run, unseen.
        return None
    day, before = last, min(before, listed + 1)
    wait = _wait_for_fall(total, day, before)
    if before < limits.FEW_ADS or day + wait > TODAY:
        return None
    if year.between(day - SETTLED, TODAY, Kind.ADS_STOPPED):
        return None
    return DatedAct(Kind.ADS_STOPPED, day, Act(before, 0, established_after=wait))


def _cutback(year: _Year, day: int) -> DatedAct | None:
    """For the two weeks after a day, half the usual level or less is left, but some ads run."""
    total, weeks = year.total, slice(day + 1, day + 1 + SETTLED)
    if not (
        MONTH <= day <= TODAY - SETTLED
        and all(stays_low(levels, day) for levels in (total.regular, total.stored))
        and median_low(total.listed[weeks])
        and any(total.listed[weeks][-RUNNING - 1 :])
    ):
        return None
    before, after = usual_level(total.regular, day), median_high(total.regular[weeks])
    fell = max(one for one in range(day + 1) if total.regular[one] > limits.CUTBACK_SHARE * before)
    wait = _wait_for_fall(total, fell, before - after)
    if (
        fell + wait > TODAY
        or year.between(fell - limits.USUAL_DAYS, fell + limits.USUAL_DAYS, Kind.ADS_CUT_BACK)
        or year.between(fell, day, Kind.ADS_STOPPED)
    ):
        return None
    rare = median_high(total.drawn[weeks]) - after
    act = Act(before + rare, after + rare, established_after=wait)
    return DatedAct(Kind.ADS_CUT_BACK, fell, act)


def stays_low(levels: Sequence[int], day: int) -> bool:
    """Return whether the two weeks after a day are as low as a cutback requires."""
    usual, highest = usual_level(levels, day), max(levels[day + 1 : day + 1 + SETTLED])
    return highest <= min(limits.CUTBACK_SHARE * usual, usual - limits.MANY_ADS)


def _wait_for_fall(total: Series, day: int, lost: int) -> int:
    """Return the days until a fall is certain.

    An advertiser that replaces as many ads every month may have done so again, while the archive
    holds the new ones back.
    """
    length = limits.REPLACED_WITHIN
    started = min(sum(_before(total.starts, end + 1, length)) for end in (day, day - length))
    is_steady = all(_before(total.listed, day, limits.USUAL_DAYS))
    return limits.STALL if is_steady and started >= limits.REPLACED_SHARE * lost else SETTLED


def _batch(year: _Year, day: int, formats: Iterable[AdFormat]) -> Act:
    """Return the ads of some formats that start in the week from a day, without later strays."""
    formats = list(formats)
    week = [sum(_started(year, formats, one, 1).values()) for one in range(day, day + WEEK)]
    days = max(at for at, ads in enumerate(week, 1) if ads >= limits.STRAY_SHARE * max(week))
    levels = year.total.drawn
    return Act(
        before=_recent_level(levels, day),
        # The highest level that three days have reached, as a replacement overlaps for one or two.
        after=min(sorted(levels[day : day + WEEK])[-RUNNING:]),
        started=_started(year, formats, day, days),
        days=days,
        established_after=RUNNING,
    )


def _started(year: _Year, formats: Iterable[AdFormat], day: int, days: int) -> dict[AdFormat, int]:
    counts = {name: sum(year.by_format[name].starts[day : day + days]) for name in formats}
    return {name: ads for name, ads in counts.items() if ads}


def _recent_level(levels: Sequence[int], day: int) -> int:
    """Return the highest level that seven days of the month before a day have reached."""
    month = sorted(_before(levels, day, MONTH))
    return month[-WEEK] if len(month) >= WEEK else 0


def usual_level(levels: Sequence[int], day: int) -> int:
    """Return the median level of the eight weeks up to a day."""
    return median_low(_before(levels, day + 1, limits.USUAL_DAYS))


def _before(series: Sequence[int], day: int, days: int) -> Sequence[int]:
    return series[max(day - days, 0) : max(day, 0)]
