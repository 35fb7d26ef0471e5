"""The rows about rivals in an e-mail, a report, a history and a file, and what each claims."""

import csv
import re
from dataclasses import dataclass, replace
from io import StringIO

from lxml import html

from fixtures.emulator.market.script import Direction
from tests.support.links import as_the_client_reads

_DAY = r"\d+ [A-Z]\w+(?: \d{4})?"
_QUOTE = re.compile("“.*?”")
_FORMER = re.compile(
    r"\(was: (?P<listed>.*)\)|changed “(?P<quoted>.*?)”(?= to “)"
    r"|, (?:and earlier said|beside) “(?P<older>.*?)”"
    r"|, after a temporary cut to (?P<cut>.*?)(?=: “|\.?†?$)"
    r"| from (?P<amount>(?:up to )?(?:(?! from )[^“”])+?)(?= to (?:(?! from )[^“”])*(?:: “.*)?$)"
)
"""What a row says of the time before a change."""
_ASIDE = re.compile(rf" \([−+]\d+%\)|(?:, last seen)? on {_DAY}|\b[Ww]as:? (?:CHF )?\S*\d\S*")
_DIRECTIONS = {
    Direction.DISCOUNT_UP: r"[Bb]igger discount|\braised (?:its|the|a) discount",
    Direction.DISCOUNT_DOWN: r"[Ss]maller discount|\blowered (?:its|the|a) discount",
    Direction.PRICE_UP: r"[Pp]rice (?:rise|restored)|[Hh]igher price|\braised\b|\bback to\b",
    Direction.PRICE_DOWN: r"[Pp]rice cut|(?i:lower) price|\bcut\b",
}
_ALSO = re.compile(r"; the same goes for (.*?)(?:(?: and )?\d+ more(?: offers?)?)?\.?†?$")
_QUOTED_TOO = re.compile(
    r"; (?:also (?=“|\d+ more)|(?:the same change is|that amount is also new) in ).*"
)
_DATES = re.compile(rf" \((?:since|until) {_DAY}\)")
_STORY = re.compile(
    rf"(?: on {_DAY})?, then (?P<steps>.*)"
    r"|(?P<ran>(?:, which was|; the new words were) advertised)?(?: for| in a sale of)"
    r" \w+ days?, \d.*"
)
_BEGUN_AND_ENDED = re.compile("[^“]*(?<!also) advertised “")
_ENDED = re.compile(
    r"\b[Ee]nded\b|\bstopped using\b|\b[Nn]o longer advertises\b|\bmay have dropped\b"
)
_ACTIVITY = re.compile(r"\brunning ads?\b|\b(launched|started) [\d,]+ [\w, ]*ads\b|public archive")
"""Rows about numbers of ads, which no market's script has an opinion on."""
_ONLY_A_COUNT = re.compile(r"(?:\[.*\] )?(?:[Aa]nd )?\d+ (?:new ads?|more|further)\b")


@dataclass(frozen=True)
class Row:
    """One piece of news about a rival."""

    rival: str
    text: str
    now: str
    """The text without whatever it says of the time before."""
    is_opening: bool = False
    """Whether it is an e-mail's first sentence, which a row may repeat."""
    was: str = ""
    """The former wording that it quotes."""
    also: tuple[str, ...] = ()
    """The other things that share the row, or the words in which they differ."""
    is_doubted: bool = False

    @property
    def direction(self):
        own = _QUOTE.sub("", self.text)
        return next((one for one, said in _DIRECTIONS.items() if re.search(said, own)), None)

    @property
    def says_spread(self):
        """Whether it only counts ads with an offer. No script knows those counts."""
        return "doubled the share" in self.text or self.text.startswith("Offer spread")

    @property
    def says_ended(self):
        return bool(_ENDED.search(_QUOTE.sub("", self.text)))


def rows_of_mail(text, rivals):
    """Return the sentences whose evidence names a rival, and every line that begins with one."""
    rows, text = [], re.sub(r"(?<=\S)\n {4}(?=\S)", " ", text.replace("\r\n", "\n"))
    opening, _, rest = text.partition("\n\n")
    opening = re.sub(r"\n(?!  \|)", " ", opening)
    for place, line in enumerate(re.split(r"\n(?!  \|)", f"{opening}\n{rest}")):
        sentence, *evidence = line.split("\n  | ")
        named = evidence[-1].split()[-1] if evidence else sentence
        for rival in [one for one in rivals if one in named][:1]:
            if evidence or not place or sentence.startswith(rival):
                words = sentence.replace(f" ({rival})", "").removeprefix(f"{rival}: ")
                rows += rows_in(rival, words, is_opening=not place)
    return [row for row in rows if not _ONLY_A_COUNT.match(row.text)]


def rows_of_report(page, rivals, *, are_folded=False):
    """Return the items under each rival's heading in *What your rivals did*: open or folded."""
    rows, rival = [], None
    folded = f"{'boolean' if are_folded else 'not'}(ancestor::details[not(@open)])"
    wanted = f"*[self::h3 or self::li[{folded}]][not(ancestor::li or @class='ad')]"
    for element in as_the_client_reads(page).xpath(f"//*[@id='changes']//{wanted}"):
        if element.tag == "h3":
            rival = next((one for one in rivals if one in _text(element)), rival)
        elif rival:
            rows += _rows_of_item(rival, element)
    return rows


def rows_behind_mail(page, rivals):
    """Return the updates that an e-mail only counts: the smaller ones, and those under a launch."""
    rows = []
    for item in html.fromstring(page).xpath("//ul[@class='inbox-events']/li[p[@class='move']]"):
        fold, name = item.xpath("string(../../summary)"), item.text_content().split()[0].lower()
        rival = next((one for one in rivals if one.startswith(name)), None)
        if rival and "smaller" in fold:
            rows += _rows_of_item(rival, item)
        elif rival and not fold:
            rows += _rows_under_launch(rival, item)
    return rows


def _rows_under_launch(rival, item):
    members = map(_text, item.xpath(".//details[contains(summary, 'new wording')]/div"))
    return [Row(rival, one, one) for one in members]


def _rows_of_item(rival, item):
    under = _rows_under_launch(rival, item)
    for members in item.xpath(".//details"):
        members.drop_tree()
    return rows_in(rival, _text(item)) + under


def rows_of_week(told, day, rivals):
    """Return the updates of an e-mail, whether it quotes them or counts and links them."""
    page = dict(told.inboxes).get(day)
    return rows_of_mail(told.mails[day], rivals) + (rows_behind_mail(page, rivals) if page else [])


def all_rows_of_report(page, rivals):
    """Return each rival's biggest rows, and the further ones that open on the page."""
    return rows_of_report(page, rivals) + rows_of_report(page, rivals, are_folded=True)


def rows_of_history(page, rival):
    """Return the events on one page of a domain's history."""
    events = html.fromstring(page).xpath("//main/ul[@class='events']/li/span[last()]")
    return [row for one in events for row in rows_in(rival, _text(one))]


def rows_of_file(text):
    """Return the lines of a list's offers that name a move."""
    return [
        replace(
            row_of_move(line["domain"], line["move"], line["headline"], line["old_headline"]),
            is_doubted=line.get("is_doubted") == "true",
        )
        for line in csv.DictReader(StringIO(text.removeprefix("\N{BOM}")))
        if line["move"]
    ]


def row_of_move(rival, kind, now, was):
    """Return the row for a kind of move as programs name it, such as `price_cut`."""
    text = f"{kind.replace('_', ' ').capitalize()}: {now}"
    return Row(rival, text + f" (was: {was})" * bool(was), text, was=was or "")


def rows_in(rival, text, *, is_opening=False):
    """Return the row for a sentence, or one for each step of the story that it tells."""
    if _ACTIVITY.search(text):
        return [
            Row(rival, one, one, is_opening)
            for one in re.findall("the new ads include (“.*?”)", text)
        ]
    return [replace(one, is_doubted="†" in text) for one in _steps(rival, text, is_opening)]


def _steps(rival, text, is_opening):
    also = (
        tuple(filter(None, re.split(", | and ", found[1]))) if (found := _ALSO.search(text)) else ()
    )
    if found := _QUOTED_TOO.search(text):
        also = tuple(_QUOTE.findall(found[0]))
    text = _DATES.sub("", _QUOTED_TOO.sub("", text))
    text = re.sub(rf"; (?:the offer|those words) began on {_DAY}", "", _ALSO.sub("", text))
    story = _STORY.search(_QUOTE.sub(lambda one: "_" * len(one[0]), text))
    first = replace(row_of(rival, text[: story.start()] if story else text), also=also)
    rows = [replace(first, is_opening=is_opening)]
    if story is None:
        return rows
    has_ended = story["ran"] or _BEGUN_AND_ENDED.match(text)
    steps = ["ended it" if has_ended else f"put it back to {first.was}"]
    if story["steps"]:
        steps = re.findall(rf"(.+?) on {_DAY}(?:, | and |\.?†?$)", text[story.start("steps") :])
    for step in steps:
        if step == "ended it":
            rows.append(Row(rival, f"ended “{rows[-1].now}”", rows[-1].now, is_opening, also=also))
        else:
            now = f"{_without_amounts(first.now)} {step}"
            rows.append(Row(rival, step, now, is_opening, rows[-1].now, also))
    return rows


def row_of(rival, text):
    """Return the row for a sentence about one move."""
    said = text if "(was: " in text else _ASIDE.sub("", text)
    found = _FORMER.search(said)
    return Row(rival, text, _FORMER.sub("", said), was=found[found.lastgroup] if found else "")


def _without_amounts(text):
    """Return a row's words without the numbers that may be amounts: all but those of models."""
    named, _to, _amount = text.partition(": “")[0].rpartition(" to ")
    return named + re.sub(r"\d[\d.,]*", "", text.partition(": “")[2]) or re.sub(r"\d", "", text)


def _text(element):
    for aside in element.xpath(".//small | .//time | .//details"):
        aside.drop_tree()
    return " ".join(element.text_content().split())
