"""Read the product's sentences about running ads, and compare their numbers with a recount."""

import re
from collections import Counter
from datetime import date, datetime
from urllib.parse import parse_qs, urlsplit

from tests.contract.activity.recount import DAY, change_in_words, is_big

_DAY = r"\d+ [A-Z][a-z]+(?: \d{4})?"
_WHEN = rf"(?:on {_DAY}|between (?:{_DAY}|\d+) and {_DAY})"
_FACT_LINE = re.compile(
    r"(?:(?P<count>\d+) running ads?|(?P<zero>No) running ads|No count)"
    r"(?: on (?P<day>\d+ \w+ \d+))?"
    r"(?:[,;] (?P<words>.+?))?(?: in 30 days)?(?: \(provisional\))?(?:\. ?(?P<rest>.*))?"
)
_HAPPENED = re.compile(rf"(?:(\d+) began)?(?: and )?(?:(\d+) ended)? ({_WHEN})")
_LAUNCH = re.compile(
    rf"(?P<who>.+) (?:launched|started) (?:(?P<paid>\d+) of )?(?P<ads>.+?) ads(?: for \S+)?"
    rf" (?P<when>{_WHEN})(?:, and now runs (?P<now>\d+) ads instead of (?P<before>\w+))?"
    r"(?:; .* (?P<formats>(?:\w+ and )?\w+) ads (?:in|for) at least (?P<months>\d+) months)?"
)
_CUTBACK = re.compile(rf"\w+ cut back from (\d+) to (\d+) running ads? after ({_DAY}), as far .*")
_STOP = re.compile(
    rf".* no ad (?:since|between) ({_DAY})(?: and ({_DAY}))?; (\d+) had been running"
)
_RETURN = re.compile(rf"\w+ came back with (\d+) ads? ({_WHEN}), after (\d+) days without any .*")
_ACT_BEGINS = re.compile(r"(\w+ (launched|cut back|appears to|came back)|Agency started) ")
_ACT_GOES_ON = re.compile(r"[,;]? ?(\d|and now|and went|between|on \d|after|they |the site)")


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


def check_fact_line(line, seen, period, today):
    """Check a line such as "53 running ads, up about 90%. 25 video ads began in the period"."""
    first, last = period
    said, day = _FACT_LINE.fullmatch(line), min(last, seen.checked_on)
    assert said, line
    count = int(said["count"]) if said["count"] else 0 if said["zero"] else None
    assert count == seen.count(day), line
    assert read_day(said["day"], today) == day if said["day"] else today - day <= DAY, line
    if count is not None and first <= day and said["words"] != "when we last looked":
        _check_remark(said["words"] or "", seen, (first, day), today)
    if ended := re.search(r"The count includes (\d+) that had just ended", said["rest"] or ""):
        assert int(ended[1]) == len(_known_to_have_ended(seen, day - 3 * DAY, day, today)), line
    if began := re.search(r"(No|\d+) [^.]*began in the (whole )?period.*", said["rest"] or ""):
        formats = Counter(ad.format for ad in seen.began(first, last))
        assert (began[1], _by_format(began[0])) == (str(formats.total() or "No"), formats), line


def _check_remark(words, seen, period, today):
    first, last = period
    count, before, after = seen.count(last), seen.median_level(first - DAY), seen.median_level(last)
    since = first - 7 * DAY if count else date.min
    removed = {when: len(ads) for when, ads in seen.removals().items() if since <= when <= last}
    gone = sum(removed.values())
    if is_big(count, count + gone):
        said = re.fullmatch(rf"(\d+) left the archive ({_WHEN})", words)
        assert said, (words, removed)
        assert (int(said[1]), *_read_days(said[2], today)) == (gone, min(removed), max(removed))
    elif not count:
        last_shown = max(ad.last_day for ad in seen.began(date.min, last))
        assert words.startswith("none since "), words
        assert read_day(words.removeprefix("none since "), today) == last_shown, words
    else:
        before = max(after, before - gone) if after < before else before
        _check_change(words, seen, period, today, medians=(before, after))


def _check_change(words, seen, period, today, *, medians):
    (first, last), (before, after) = period, medians
    count, earlier = seen.count(last), seen.count(first - DAY)
    is_level = earlier is not None and not is_big(before, after)
    is_far = is_big(count, after) or (not after and is_big(before, after))
    began = seen.began(last - 7 * DAY, last)
    ended = _known_to_have_ended(seen, last - 7 * DAY, last, today)
    is_usual = is_level and not is_big(earlier, count) and not is_big(len(began), len(ended))
    has_moved = is_level and not is_far and is_big(earlier, count) and is_big(before, count)
    if _is_over(seen, last) or (is_far and not is_usual):
        _check_what_happened(words, seen, last, today)
    elif has_moved and (count > earlier) == (count > before):
        assert words == f"{'up' if count > earlier else 'down'} from {earlier or 'none'}"
    else:
        assert words == change_in_words(before, after), (words, before, after)


def _is_over(seen, day):
    """Return whether the ads that still count on a day are known to have ended."""
    later = day + 4 * DAY
    is_removed = any(day <= when <= later for when in seen.removals())
    return later <= seen.checked_on and seen.count(later) == 0 and not is_removed


def _known_to_have_ended(seen, first, last, today):
    """Return the last day of each ad that has certainly ended within some days."""
    newest = max((ad.last_day for ad in seen.ended(date.min, today)), default=today)
    return [
        ad.last_day
        for ad in seen.ended(first, last)
        if ad.last_day <= newest - 2 * DAY or ad not in seen.running(seen.checked_on)
    ]


def _check_what_happened(words, seen, last, today):
    began = [ad.first_day for ad in seen.began(last - 7 * DAY, last)]
    ended = _known_to_have_ended(seen, last - 7 * DAY, last, today)
    said = _HAPPENED.fullmatch(words)
    assert said, (words, seen.count(last), seen.median_level(last))
    assert (int(said[1] or 0), int(said[2] or 0)) == (len(began), len(ended)), words
    assert _read_days(said[3], today) == (min(began + ended), max(began + ended)), words


def check_act(sentence, link, seen, today, *, opened):
    """Check an act's numbers, and that its link has `opened` so many ads. Return its figures."""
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
    if formats:
        assert formats == Counter(ad.format for ad in ads), said[0]
        adds_up = before + len(ads) == now and today - first <= 30 * DAY
        counts = (str(now), str(before or "none")) if adds_up else (None, None)
        assert (said["now"], said["before"]) == counts, said[0]
    else:
        paid = sum(ad.advertiser == said["who"] for ad in ads)
        assert (int(said["ads"]), int(said["paid"] or said["ads"])) == (len(ads), paid), said[0]
    if said["months"]:
        earlier = seen.running(first - DAY) + seen.ended(
            first - 30 * int(said["months"]) * DAY, first
        )
        assert [ad for ad in earlier if ad.format in said["formats"] and ad not in ads] == []
    return ads, (first, before, len(seen.running(min(last + 4 * DAY, seen.checked_on))))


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


def acts_in(text, checked):
    """Return those of the `checked` sentences that a text has, whole or without later clauses.

    The text may have no other sentence about an act.
    """
    text = " ".join(text.split()).replace("came back and ", "").replace("Agency, ", "Agency ")
    known = {one[_ACT_BEGINS.search(one).start() :]: one for one in checked}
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
