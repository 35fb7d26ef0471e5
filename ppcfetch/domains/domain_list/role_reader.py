"""Give the domains of a list their roles, and note every sign of a rival that was not understood.

A row's own cells count first, then the heading of its section, the header of its column, and the
title or the name of its sheet. Only the header of one among several columns of domains overrules
the row. Wherever rivals may or may not end, a note names the line.
"""

import re
from collections.abc import Mapping, Sequence
from itertools import dropwhile

from ppcfetch.domains.domain_list.free_text import may_have_domain, short, words
from ppcfetch.domains.domain_list.roles import (
    is_unqualified,
    mentions_client,
    mentions_rival,
    names_several,
    role_of_cell,
    role_of_label,
    says_rival,
    says_yes,
)
from ppcfetch.domains.domain_list.sections import Section
from ppcfetch.domains.domain_list.sources import Table
from ppcfetch.domains.domain_list.table import HEADERS, MAX_HEADER_WORDS, MAX_JUDGED, Layout, folded
from ppcfetch.words import _, number

_MAX_DOUBTS = 8
_COLON = re.compile(":(?!//)")
_POSSESSIVE = re.compile(r"\.\w+['’]s\b")
_JOINER = re.compile(r"[\W\d]*+(?:and|main|direct|indirect|local|new|\w)?\W*", re.IGNORECASE)
_NOBODY = frozenset("-–—/?")
"""What people write into a form's field that they leave empty."""
_UNUSED = _("Check {}: “{}” may name a role, but was not understood.")


class RoleReader:
    """Follows a list from top to bottom. A role is True for a rival and False for a client."""

    def __init__(self) -> None:
        self._doubts: dict[str, str] = {}
        self._section: Section | None = None
        self._ended: int | None = None
        """The first line of a section of rivals that has just ended."""
        self._last_line, self._spacing = 0, 1
        self._title: bool | None = None

    @property
    def notes(self) -> Sequence[str]:
        """What people should check."""
        return [*self._doubts.values()]

    def begin_table(self, table: Table, *, is_read: bool) -> None:
        """Forget the previous table, and take in the name of the sheet and the header."""
        layout = table.layout
        self._section, self._title = None, role_of_label(table.title)
        self._ended, self._last_line = None, 0
        if not is_read:
            if layout.has_domains and (mentions_rival(table.title) or self._title is False):
                sentence = _("The sheet “{}” was not read. Choose its column to add it.")
                self._note(table.title, sentence.format(table.title))
            return
        if layout.roles is not None or layout.marks:
            return
        if self._title is None:
            self._note_unused(_("the name of the sheet"), table.title)
        for place, name in enumerate(layout.names):
            if place == 0 and place not in layout.with_domains and layout.names_rivals:
                self._title = True
            elif place not in layout.with_domains or says_rival(name) is None:
                self._note_unused(_("the header"), name)

    def take_heading(self, line: int, text: str, *, is_title: bool = False) -> bool:
        """Return whether a line is a heading such as "Our competitors", and remember its role."""
        if may_have_domain(text):
            if is_title:
                self._note_unused(_line(line), text)
            return False
        role, section = role_of_label(text), self._section
        if role is None:
            self._note_unused(_line(line), text)
            is_header = section and not section.last_text and folded(text) in HEADERS
            is_form = text.rstrip().endswith(":") or text.strip() in _NOBODY
            if is_form or (any(map(str.isalpha, text)) and not is_header):
                self._end_rivals()
        elif is_title:
            self._title = role
        else:
            self._begin(Section(role, folded(text), line, line))
        return role is not None

    def of_line(self, line: int, text: str) -> bool | None:
        """Return the role of the domains in free text, such as "Rivals: a.example, b.example"."""
        if not may_have_domain(text):
            return None
        role, is_leading = self._label_in(line, text)
        text = text[:MAX_JUDGED]
        if role is not None and is_leading:
            self._begin(Section(role, "", line, line, is_sentence=True, last_text=text))
            return role
        if self._section and role is None and not self._section.reaches(line, text):
            self._end_rivals()
        if role is None:
            is_odd = self._is_under_rivals and (mentions_client(text) or _relates_domains(text))
            return self._inherit(line, text, is_odd=is_odd)
        if self._section:
            self._section.add(line, text)
        return role

    def of_row(self, line: int, cells: Sequence[str], layout: Layout) -> bool | None:
        """Return what a row's own cells say, or else the heading of its section."""
        said, row = layout.role_in(cells), " ".join(cells)
        marks = {place: "".join(cells[place : place + 1]).strip() for place in layout.marks}
        roles = {role_of_cell(said), *_ticked(marks, layout)} - {None} or _denied(marks, layout)
        if len(roles) == 1:
            return roles.pop()
        if text := said or " ".join(marks.values()).strip():
            sentence = _("Check line {}: “{}” is neither client nor rival.")
            self._note(text, sentence.format(number(line), short(text)))
        elif {*layout.marks.values()} == {True}:
            return False
        elif self._section is None and (layout.roles is not None or layout.marks):
            sentence = _("Check line {}: it is the first row without a role.")
            self._note("", sentence.format(number(line)))
        elif self._is_under_rivals or any(layout.rivals_by_header.values()):
            if False not in layout.rivals_by_header.values() and _names_own_site(cells):
                self._note_rival(line)
        elif mentions_rival(row) and self._label_in(line, row)[0]:
            return True
        self._inherit(line, row)
        return self._section.is_rival if self._section else None

    def of_cell(self, place: int, layout: Layout, *, of_row: bool | None) -> bool | None:
        """Return the role of the domains in one cell of a row."""
        headed = layout.rivals_by_header.get(place)
        headers = {*map(layout.rivals_by_header.get, layout.with_domains)}
        if headed is not None and len(headers) > 1:
            return headed
        title = None if True in headers else self._title
        return next((role for role in (of_row, headed, title) if role is not None), None)

    @property
    def _is_under_rivals(self) -> bool:
        return bool(self._section.is_rival if self._section else self._title)

    def _begin(self, section: Section) -> None:
        old = self._section
        # A heading that is repeated for each client probably follows that client's line.
        if old and old.is_rival and old.last_text and old.heading == section.heading != "":
            self._note_rival(old.last_line)
        self._section, self._ended = section, None

    def _end_rivals(self) -> None:
        if self._section and self._section.is_rival:
            self._ended, self._section = self._section.first_line, None

    def _inherit(self, line: int, text: str, *, is_odd: bool = False) -> bool | None:
        """Return the role of a line's section or title, with a note where either is in doubt."""
        section = self._section
        previous = (section.last_text and section.last_line) if section else self._last_line
        # A double-spaced list gets one note, and not one for each line.
        usual, self._spacing = self._spacing, line - previous if previous else 1
        if self._is_under_rivals and (is_odd or self._spacing > usual):
            self._note_rival(line)
        elif self._ended and not self._title:
            sentence = _("Check line {}: the rivals of line {} seem to end above it.")
            self._note(_line(line), sentence.format(number(line), number(self._ended)))
        self._ended, self._last_line = None, line + text.count("\n")
        if section:
            section.add(self._last_line, text)
        return section.is_rival if section else self._title

    def _label_in(self, line: int, text: str) -> tuple[bool | None, bool]:
        """Return the role that the words beside some domains give, and whether they come first."""
        parts = words(_COLON.sub(" ", text[:MAX_JUDGED]))
        places = [place for place, part in enumerate(parts) if may_have_domain(part)]
        if not 0 < len(places) < len(parts):
            return None, False
        label = " ".join(part for part in parts if not may_have_domain(part))
        role = role_of_label(label)
        is_leading = role is not None and role is role_of_label(" ".join(parts[: places[0]]))
        if role and not _calls_all_rivals(text, label, is_leading=is_leading):
            self._end_rivals()
        elif is_leading or (role is not None and len(places) == 1):
            return role, is_leading
        self._note_unused(_line(line), label)
        return None, False

    def _note_rival(self, line: int) -> None:
        sentence = _("Check line {}: it was read as a rival, but may be a client.")
        self._note(_line(line), sentence.format(number(line)))

    def _note_unused(self, where: str, text: str) -> None:
        if mentions_rival(text) or (self._is_under_rivals and says_rival(text) is False):
            self._note(text, _UNUSED.format(where, short(text.strip(" ,;"))))

    def _note(self, about: str, sentence: str) -> None:
        if len(self._doubts) < _MAX_DOUBTS:
            self._doubts.setdefault(about, sentence)
        elif about not in self._doubts:
            self._doubts[_UNUSED] = _("Further roles were not understood either.")


def _line(line: int) -> str:
    return _("line {}").format(number(line))


def _ticked(marks: Mapping[int, str], layout: Layout) -> set[bool | None]:
    """Return the roles that a row says yes to. A yes under "Competitors" may mean "has some"."""
    places = (place for place, mark in marks.items() if says_yes(mark))
    return {layout.marks[place] for place in places if not names_several(layout.names[place])}


def _denied(marks: Mapping[int, str], layout: Layout) -> set[bool | None]:
    """Return the roles that follow from a no. Whoever is no "New client" may be an old one."""
    places = (place for place, mark in marks.items() if says_yes(mark) is False)
    # A dash may also mean "unknown", which is too little to make a rival.
    places = (place for place in places if layout.marks[place] or marks[place].strip("-\u2013"))
    return {not layout.marks[place] for place in places if is_unqualified(layout.names[place])}


def _names_own_site(cells: Sequence[str]) -> bool:
    """Return whether a short cell says something like "Alder (us)". Longer cells are remarks."""
    return any(len(cell.split()) <= MAX_HEADER_WORDS and mentions_client(cell) for cell in cells)


def _relates_domains(text: str) -> bool:
    """Return whether words stand between two domains, as in "a.example (vs b.example)"."""
    parts = words(text)
    places = [place for place, part in enumerate(parts) if may_have_domain(part)]
    between = parts[places[0] : places[-1]] if places else ()
    return not all(may_have_domain(word) or _JOINER.fullmatch(word) for word in between)


def _calls_all_rivals(text: str, label: str, *, is_leading: bool) -> bool:
    """Return False for "a.example competitors" and "Rivals: a.example. Website: b.example"."""
    head, *rest = _COLON.split(text, maxsplit=1)
    if text.rstrip().endswith(":") or (rest and may_have_domain(head) and may_have_domain(rest[0])):
        return False
    if not is_leading:
        return not names_several(label) and not _POSSESSIVE.search(text)
    after_label = dropwhile(lambda word: not may_have_domain(word), words(_COLON.sub(" ", text)))
    return all(may_have_domain(word) or _JOINER.fullmatch(word) for word in after_label)
