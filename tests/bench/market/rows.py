"""The rows about rivals that a person sees in an e-mail and in a report, and what each claims."""

import re
from dataclasses import dataclass

from lxml import html

from fixtures.emulator.market.script import Direction

_AMOUNT = r"(?:CHF |[^\s\d(]{1,2})?\d[\d.,]*(?: ?(?:%|€|kr))?(?:/mo)?"
_FORMER = re.compile(
    rf"\(was: .*\)|\b[Ww]as:? {_AMOUNT}|{_AMOUNT} ?→|\bfrom {_AMOUNT}(?= to )|[−+]\d+ ?%"
)
"""What a row says of the time before a change, and the size of the change."""
_DIRECTIONS = {
    Direction.DISCOUNT_UP: r"[Bb]igger discount|\braised (?:\S+ ){1,2}discount",
    Direction.DISCOUNT_DOWN: r"[Ss]maller discount|\b(?:cut|lowered) (?:\S+ ){1,2}discount",
    Direction.PRICE_DOWN: r"[Pp]rice cut|(?i:lower) price|\b(?:cut|lowered)\b",
    Direction.PRICE_UP: r"[Pp]rice rise|[Hh]igher price|\braised\b",
}
_ENDED = re.compile(r"\b[Ee]nded\b|^(?:Last seen|No longer)")
_ONLY_A_COUNT = re.compile(r"(?:\[.*\] )?(?:[Aa]nd )?\d+ (?:new ads?|more|further)\b")
_FOLDED = ".//del | .//time | .//svg | .//details[not(@open)] | .//*[@hidden]"


@dataclass(frozen=True)
class Row:
    """One piece of news about a rival."""

    rival: str
    text: str
    now: str
    """The text without whatever it says of the time before."""
    is_opening: bool = False
    """Whether it is an e-mail's first sentence, which a row may repeat."""

    @property
    def direction(self):
        return next((one for one, said in _DIRECTIONS.items() if re.search(said, self.text)), None)

    @property
    def says_ended(self):
        return bool(_ENDED.search(self.text))


def rows_of_mail(text, rivals):
    """Return the first sentence if it names a rival, and every line that begins with one."""
    opening, _, rest = text.replace("\r\n", "\n").partition("\n\n")
    opening = " ".join(opening.split())
    rows = [
        _row(rival, opening.replace(f"({rival})", "").replace(rival, ""), is_opening=True)
        for rival in rivals
        if rival in opening
    ][:1]
    for line in re.sub(r"(?<=\S)\n {2,}", " ", rest).splitlines():
        rival, _, news = line.partition(": ")
        if rival in rivals:
            rows.append(_row(rival, news))
    return [row for row in rows if not _ONLY_A_COUNT.match(row.text)]


def rows_of_report(page, rivals):
    """Return the items under each rival's heading in *What your rivals did*, unless folded away."""
    rows, rival = [], None
    shown = "*[self::h3 or self::li][not(ancestor::details[not(@open)] or ancestor::li)]"
    for element in html.fromstring(page).xpath(f"//*[@id='changes']//{shown}"):
        text = _text(element)
        if element.tag == "h3":
            rival = next((one for one in rivals if one in text), rival)
            continue
        for former in element.xpath(_FOLDED):
            former.drop_tree()
        if rival and _text(element) and not _ONLY_A_COUNT.match(text):
            rows.append(Row(rival, text, _FORMER.sub("", _text(element))))
    return rows


def _row(rival, text, *, is_opening=False):
    return Row(rival, text, _FORMER.sub("", text), is_opening)


def _text(element):
    return " ".join(element.text_content().split())
