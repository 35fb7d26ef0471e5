"""Read the product's sentences about running ads, and compare their numbers with a recount."""

import re
from collections import Counter
from datetime import date, datetime
from statistics import mean, median
from urllib.parse import parse_qs, urlsplit

from tests.contract.ad_volume.recount import DAY, direction, is_big, period_before, whole, written

_DAY = r"\d+ [A-Z][a-z]+(?: \d{4})?"
_WHEN = rf"(?:(?:on|between) (?:{_DAY}|\d+) and {_DAY}|on {_DAY})"
_FACT_LINE = re.compile(
    r"(?P<at_least>[Aa]t least )?"
    r"(?:(?P<count>\d+|under 1|No) running ads?|No count)(?P<average> on average)?"
    r"(?: (?:on|until) (?P<day>\d+ \w+ \d+))?(?P<outdated>, when we last looked)?"
    r"(?:(?:, | \()(?P<before>[^;.()]+?)\)?)?"
    r"(?:; (?P<remark>[^;.(]*?) ?(?P<provisional>\(provisional\)|provisional)?)?"
    r"(?:\. ?(?P<rest>.*))?"
)
_REMARK = re.compile(rf"(\d+) (left the archive|began|replaced) ({_WHEN})")
_SHIFT = re.compile(r"(text|image|video) ads went from (\d+) to (\d+)")
_LAUNCH = re.compile(
    rf"(?P<who>.+) (?:launched|started) (?:(?P<paid>\d+) of )?(?P<ads>.+?) ads?(?: for \S+)?"
    rf" (?P<when>{_WHEN})(?:, and now runs (?P<now>\d+) ads instead of (?P<before>\w+))?"
    r"(?:, (?:and went|taking the site) from (?P<from>\d+) to (?P<to>\d+) running ads?)?"
    r"(?: at the time)?"
    r"(?:; .* (?P<formats>(?:\w+ and )?\w+) ads (?:in|for) at least (?P<months>\d+) months)?"
)
_CUTBACK = re.compile(rf"\w+ cut back from (\d+) to (\d+) running ads? after ({_DAY}), as far .*")
_STOP = re.compile(
    rf".* no ad (?:since|between) ({_DAY})(?: and ({_DAY}))?; (\d+) had been running"
)
_RETURN = re.compile(rf"\w+ came back with (\d+) ads? ({_WHEN}), after (\d+) days without any .*")
_ACT_BEGINS = re.compile(r"(\w+ (launched|cut back|appears to|came back)|Agency started) ")
_ACT_GOES_ON = re.compile(
    r"[,;]? ?(\d|and now|and went|taking the|between|on \d|after|they |the site)"
)


def read_day(words, today):
    day, month, *year = words.split()
    return datetime.strptime(
        f"{day} {month[:3]} {year[0] if year else today.year}Z", "%d %b %Y%z"
    ).date()


def _read_days(when, today):
    """Return the first and last day of "on 4 May" or "between 4 and 6 May"."""
    first, _, last = when.split(" ", 1)[1].rpartition(" and ")
    end = read_day(last, today)
    if first.isdigit():
        return end.replace(day=int(first)), end
    return read_day(first, end) if first else end, end


def _by_format(words):
    return {name: int(ads) for ads, name in re.findall(r"(\d+) (text|image|video)", words)}


def check_fact_line(line, arrow, seen, period, *, today, is_over=False):
    """Check a line such as "53 running ads, up from about 28. 25 video ads began in the period".

    `arrow` is 1, 0 or -1. Return the first number.
    """
    first, last = period
    said, day = _FACT_LINE.fullmatch(line), min(last, seen.checked_on)
    assert said, line
    average = seen.average(first, last) if is_over else None
    ads = seen.count(day) if average is None else average
    assert (said["count"] or "–").replace("No", "0") == written(ads), line
    assert bool(said["average"]) == (average is not None), line
    is_current = (today if average is None else last) - day <= DAY
    assert read_day(said["day"], today) == day if said["day"] else is_current, line
    if began := re.search(r"(\d+) [^.]*began in the (whole )?period[^.]*", said["rest"] or ""):
        formats = Counter(ad.format for ad in seen.began(first, last))
        assert (began[1], _by_format(began[0])) == (str(formats.total()), formats), line
    if "no new ad" in (said["rest"] or ""):
        assert not list(seen.began(first, last)), line
    if ads is None or said["outdated"]:
        assert (said["before"], said["remark"], arrow) == (None, None, 0), line
        return ads
    earlier = period_before(first, last, is_over=is_over)
    _check_arrow(said, arrow, seen, (ads, day), earlier=earlier)
    _check_remark(said, seen, (first, day), earlier[0], today=today)
    for name, before, after in _SHIFT.findall(line.lower()):
        assert int(before) == _average_of(name, seen, *earlier), line
        starts = (day, first) if said["average"] else (day,)
        assert int(after) in {_average_of(name, seen, start, day) for start in starts}, line
    return ads


def check_line_since_start(line, arrow, seen, period, *, today):
    """Check a list's line for a short period, such as "21 running ads (45 on 10 Jan 2027)"."""
    start, day = period[0] - DAY, min(period[1], seen.checked_on)
    said, ads, before = _FACT_LINE.fullmatch(line), seen.count(day), seen.count(start)
    assert said, line
    assert (said["count"] or "–").replace("No", "0") == written(ads), line
    if ads is None or said["outdated"] or before is None or not (ads or before):
        assert (said["before"], arrow) == (None, 0), line
        return ads
    words, _, when = said["before"].partition(" on ")
    assert words == ("", "up from ", "down from ")[arrow] + str(before or "none"), line
    assert (read_day(when, today), arrow in {0, direction(before, ads)}) == (start, True), line
    return ads


def _average_of(ad_format, seen, first, last):
    days = (first + number * DAY for number in range((last - first).days + 1))
    return whole(mean(sum(ad.format == ad_format for ad in seen.running(day)) for day in days))


def _check_arrow(said, arrow, seen, counted, *, earlier):
    """Check the second number. An arrow never points against the numbers, nor is one missing."""
    (ads, day), before, line = counted, seen.average(*earlier), said[0]
    if before is None or not (before or ads or said["average"]):
        assert (said["before"], arrow) == (None, 0), line
        return
    if said["average"]:
        days = (earlier[1] - earlier[0]).days + 1
        names = (f"{earlier[0]:%B}", f"previous {days} days")
        assert said["before"] in {f"{name}: {written(before)}" for name in names}, line
    else:
        about = f"about {whole(before)}" if whole(before) else "under 1" if before else "none"
        assert (
            said["before"] == (f"{about} before", f"up from {about}", f"down from {about}")[arrow]
        )
    printed = direction(before, ads)
    assert arrow in {0, printed}, line
    is_latest = not said["average"] and day >= seen.checked_on - DAY
    usual = seen.average(seen.checked_on - 59 * DAY, seen.checked_on - 30 * DAY) or 0
    assert bool(said["at_least"]) == (is_latest and direction(usual, ads) < 0 < ads), line
    level = mean(seen.levels(*earlier))
    ends = [day - DAY, *[min(day - DAY, seen.checked_on - 11 * DAY)] * (printed < 0)]
    weeks = {direction(level, median(seen.levels(end - 6 * DAY, end))) for end in ends}
    expected = printed if said["average"] or weeks == {printed} else 0
    is_removed = any(earlier[0] <= when <= day for when in seen.removals())
    assert arrow == expected or (is_removed and expected < 0 == arrow), line
    if is_removed and arrow < 0:
        assert any(ad.number not in seen.missed for ad in seen.last_shown(earlier[0], day)), line


def _check_remark(said, seen, period, earliest, *, today):
    (first, day), words, line = period, said["remark"] or "", said[0]
    count, removed = seen.count(day), {when: len(ads) for when, ads in seen.removals().items()}
    gone = sum(ads for when, ads in removed.items() if first <= when <= day)
    if count and is_big(count, count + gone):
        assert "left the archive" in words, line
    if words.startswith("none since "):
        last_shown = max(ad.last_day for ad in seen.began(date.min, day))
        assert read_day(words.removeprefix("none since "), today) == last_shown < day, line
        assert bool(said["provisional"]) == (seen.checked_on - last_shown < 14 * DAY), line
        return
    if said["provisional"]:
        assert seen.ended(seen.checked_on - 16 * DAY, day), line
    if not words or _SHIFT.match(words):
        assert count != 0 or not seen.began(date.min, day), line
        return
    ads, verb, when = _REMARK.fullmatch(words).groups()
    start, end = _read_days(when, today)
    if verb == "left the archive":
        assert {start, end} <= removed.keys(), line
        assert start >= earliest or not count, line
        assert int(ads) == sum(ads for when, ads in removed.items() if start <= when <= end), line
    elif verb == "began":
        assert (int(ads), day - start < 7 * DAY) == (len(seen.began(start, end)), True), line
    else:
        ended, began = _known_to_have_ended(seen, start, end, today), seen.began(day - 6 * DAY, day)
        assert (min(ended), max(ended), day - start <= 3 * DAY) == (start, end, True), line
        assert int(ads) <= min(len(ended), len(began)), line


def _known_to_have_ended(seen, first, last, today):
    """Return the last day of each ad that has certainly ended within some days."""
    newest = max((ad.last_day for ad in seen.ended(date.min, today)), default=today)
    return [
        ad.last_day
        for ad in seen.ended(first, last)
        if ad.last_day <= newest - 2 * DAY or ad not in seen.running(seen.checked_on)
    ]


def check_act(sentence, link, seen, today, *, opened):
    """Check and return a volume change's figures. Its link must have `opened` so many ads."""
    query = {key: values[0] for key, values in parse_qs(urlsplit(link).query).items()}
    linked = [date.fromisoformat(one) for one in query.get("ended", "").split("..") if one]
    if said := _LAUNCH.fullmatch(sentence):
        ads, figures = _check_launch(said, seen, today)
    elif said := _CUTBACK.fullmatch(sentence):
        ads, figures = _check_cutback(said, linked, seen, today)
    elif said := _STOP.fullmatch(sentence):
        ads, figures = _check_stop(said, seen, today)
    else:
        said = _RETURN.fullmatch(sentence)
        assert said, sentence
        ads, figures = _check_return(said, seen, today)
    assert opened == len(ads), (sentence, link)
    return figures


def _check_launch(said, seen, today):
    first, last = _read_days(said["when"], today)
    formats = _by_format(said["ads"])
    ads = [ad for ad in seen.began(first, last) if ad.format in formats or not formats]
    assert (min(ad.first_day for ad in ads), max(ad.first_day for ad in ads)) == (first, last)
    before, now = len(seen.running(first - DAY)), seen.count(seen.checked_on)
    after = len(seen.running(min(last + 4 * DAY, seen.checked_on)))
    counts = said["from"] or (said["before"] or "").replace("none", "0"), said["to"] or said["now"]
    assert counts == ((str(before), str(after)) if after > before else ("", None)), said[0]
    assert said["now"] in {None, str(now)}, said[0]
    if formats:
        assert formats == Counter(ad.format for ad in ads), said[0]
    else:
        paid = sum(ad.advertiser == said["who"] for ad in ads)
        assert (int(said["ads"]), int(said["paid"] or said["ads"])) == (len(ads), paid), said[0]
    if said["months"]:
        earlier = seen.running(first - DAY) + seen.ended(
            first - 30 * int(said["months"]) * DAY, first
        )
        assert [ad for ad in earlier if ad.format in said["formats"] and ad not in ads] == []
    return ads, (first, before, after)


def _check_cutback(said, linked, seen, today):
    day, ads = read_day(said[3], today), seen.last_shown(*linked)
    steps = Counter(ad.last_day for ad in seen.ended(*linked))
    counts = seen.count(day), seen.count(max(steps) + 4 * DAY)
    assert steps[day] == max(steps.values()), (said[0], steps)
    assert (int(said[1]), int(said[2])) == counts, said[0]
    lost = set(seen.running(day)) - set(seen.running(max(steps) + 4 * DAY))
    assert all(ad in ads or ad.number in seen.missed for ad in lost), said[0]
    assert set(ads) <= lost, said[0]
    return ads, (day, *counts)


def _check_stop(said, seen, today):
    day = read_day(said[1], today)
    back = min((ad.first_day for ad in seen.began(day + DAY, today)), default=None)
    assert day == max(ad.last_day for ad in seen.began(date.min, day)), said[0]
    assert (said[2] and read_day(said[2], today)) == back, said[0]
    assert int(said[3]) == seen.count(day), said[0]
    return seen.running(day), (day, seen.count(day), 0)


def _check_return(said, seen, today):
    first, last = _read_days(said[2], today)
    ads = seen.began(first, last)
    pause = first - max(ad.last_day for ad in seen.began(date.min, first - DAY))
    assert (int(said[1]), int(said[3])) == (len(ads), pause.days - 1), said[0]
    return ads, (first, 0, len(ads))


def _shared_length(text, sentence):
    return next(n for n in range(len(sentence), -1, -1) if text.startswith(sentence[:n]))


def _in_the_past(sentence):
    """Return a launch as the report of an earlier period has it."""
    past = re.sub(
        r"now runs (\d+) ads instead of (\w+)", r"went from \2 to \1 running ads", sentence
    )
    return past.replace("from none", "from 0").replace(" at the time", "")


def acts_in(text, checked):
    """Return those of the `checked` sentences that a text has, whole or without later clauses.

    The text may have no other sentence about an act.
    """
    text = " ".join(text.split()).replace("came back and ", "").replace("Agency, ", "Agency ")
    known = {one[_ACT_BEGINS.search(one).start() :]: one for one in checked}
    known |= {_in_the_past(said): sentence for said, sentence in known.items()}
    found = []
    for begins in _ACT_BEGINS.finditer(text):
        said = text[begins.start() :][:300]
        same, sentence = max((_shared_length(said, one), one) for one in known or [""])
        shared = said[:same] if same == len(sentence) else said[:same].rstrip(" ,;")
        is_whole_clause = re.search(r"( ads?|\.example|[a-z] \d{4}|\d [A-Z]\w+)$", shared)
        assert shared == sentence or is_whole_clause, (said, sentence)
        assert sentence, said
        assert not _ACT_GOES_ON.match(said, len(shared)) or shared == sentence, (said, sentence)
        assert not said.startswith(", and now", len(shared)), (said, sentence)
        found.append(known[sentence])
    return found
