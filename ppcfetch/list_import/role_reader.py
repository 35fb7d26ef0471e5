"""Decide whether each domain in an imported list is a client (whom the user works for) or a rival.

`reader` passes in the lines in order. A role is True for a rival, False for a client, and None if
unknown. In order of precedence it comes from the row's own cells, the heading of its section (such
as "Competitors"), its column's header, and the title or sheet name. Exception: if several domain
columns differ in role, as in "Website, Competitor URL", a header overrides the row.

The user is warned about any role word that was not understood, and wherever it is unclear whether a
section of rivals has ended.
"""

import re
from collections.abc import Mapping, Sequence
from itertools import dropwhile
from typing import NamedTuple

from ppcfetch.formatting import _, number
from ppcfetch.list_import.free_text import may_have_domain, short_excerpt, words
from ppcfetch.list_import.roles import (
    is_plural_label,
    is_unqualified,
    mentions_client,
    mentions_rival,
    parse_yes_no,
    role_in_text,
    role_of_cell,
    role_of_label,
)
from ppcfetch.list_import.rows import cell_at
from ppcfetch.list_import.sections import RoleSection
from ppcfetch.list_import.sources import InputTable
from ppcfetch.list_import.table import (
    DOMAIN_HEADERS,
    MAX_CELL_CHARS,
    MAX_HEADER_WORDS,
    Layout,
    header_key,
)

_MAX_WARNINGS = 8
_COLON = re.compile(":(?!//)")
_POSSESSIVE = re.compile(r"\.\w+['’]s\b")
_JOINER = re.compile(r"[\W\d]*+(?:and|main|direct|indirect|local|new|\w)?\W*", re.IGNORECASE)
"""A word or symbol that only connects the items of an enumeration."""
_EMPTY_FIELD_VALUES = frozenset("-–—/?")
"""Placeholders that mean "none" in a filled-in form."""
_UNCLEAR_ROLE = _("Check {}: “{}” may name a role, but was not understood.")


class _InlineRole(NamedTuple):
    role: bool | None = None
    label_is_first: bool = False


class RoleReader:
    """Tracks the current title and section while a list is read from top to bottom."""

    def __init__(self) -> None:
        self._warnings: dict[str, str] = {}
        self._section: RoleSection | None = None
        self._ended_section_line: int | None = None
        """The first line of a section of rivals that has just ended."""
        self._last_line = 0
        self._spacing = 1
        """The gap above the latest line that inherited its role: 2 in a double-spaced e-mail."""
        self._title_role: bool | None = None
        self._roles_in_table: set[bool | None] = set()

    @property
    def notes(self) -> Sequence[str]:
        """The warnings to show to the user."""
        return [*self._warnings.values()]

    def begin_table(self, table: InputTable, *, is_read: bool) -> None:
        """Start a new table, taking its default role from the sheet name or header.

        `is_read` is False if none of the table's columns is being imported.
        """
        layout = table.layout
        self._section, self._title_role = None, role_of_label(table.title)
        self._ended_section_line, self._last_line = None, 0
        self._roles_in_table = set()
        if not is_read:
            if layout.has_domains and (mentions_rival(table.title) or self._title_role is False):
                message = _("The sheet “{}” was not read. Choose its column to add it.")
                self._warn(table.title, message.format(table.title))
            return
        if layout.states_roles_per_row:
            return
        for name in map(layout.name_of, layout.unclear_role_columns):
            message = _(
                "Check the column “{}”: it may say which domains are rivals, but was not"
                " understood. Write “client” or “rival” in it."
            )
            self._warn(name, message.format(name))
        if self._title_role is None:
            self._warn_if_role_ignored(_("the name of the sheet"), table.title)
        for column, name in enumerate(layout.names):
            has_domains = column in layout.columns_with_domains
            if column == 0 and not has_domains and layout.first_column_is_rivals:
                self._title_role = True
            elif not has_domains or role_in_text(name) is None:
                self._warn_if_role_ignored(_("the header"), name)

    def end_table(self, table: InputTable) -> None:
        """If a table had only rivals, warn of the columns that may mark one of them as a client."""
        if self._roles_in_table != {True}:
            return
        layout = table.layout
        for column in layout.client_hint_columns:
            if column != layout.role_column and column not in layout.yes_no_columns:
                name = layout.name_of(column)
                message = _(
                    "Check “{}”: it may mark a client, but all domains were read as rivals."
                )
                self._warn(name, message.format(name))

    def consume_heading(self, line: int, text: str, *, is_title: bool = False) -> bool:
        """Return whether a line is a heading such as "Our competitors", and remember its role."""
        if may_have_domain(text):
            if is_title:
                self._warn_if_role_ignored(_line_name(line), text)
            return False
        role, section = role_of_label(text), self._section
        if role is None:
            self._warn_if_role_ignored(_line_name(line), text)
            # Other text ends a section of rivals, except a header like "Website" at its very start.
            is_header = section and not section.last_text and header_key(text) in DOMAIN_HEADERS
            is_form_field = text.rstrip().endswith(":") or text.strip() in _EMPTY_FIELD_VALUES
            if is_form_field or (any(map(str.isalpha, text)) and not is_header):
                self._end_rival_section()
        elif is_title:
            self._title_role = role
        else:
            self._begin_section(RoleSection(role, header_key(text), line, line))
        return role is not None

    def role_of_line(self, line: int, text: str) -> bool | None:
        """Return the role of the domains in free text, such as "Rivals: a.example, b.example"."""
        if not may_have_domain(text):
            return None
        role, label_is_first = self._inline_role(line, text)
        text = text[:MAX_CELL_CHARS]
        if role is None:
            if self._section and not self._section.includes(line, text):
                self._end_rival_section()
            suggests_client = self._is_under_rivals and (
                mentions_client(text) or _compares_domains(text)
            )
            return self._inherit_role(line, text, suggests_client=suggests_client)
        # A label before the domains opens a section. A label after them applies to this line alone.
        if label_is_first:
            self._begin_section(RoleSection(role, "", line, line, is_sentence=True, last_text=text))
        elif self._section:
            self._section.add(line, text)
        return role

    def role_of_row(self, line: int, cells: Sequence[str], layout: Layout) -> bool | None:
        """Return the role given by a row's own cells, or else by the heading of its section."""
        role_text, row = layout.role_in(cells), " ".join(cells)
        flags = {column: cell_at(cells, column).strip() for column in layout.yes_no_columns}
        roles = {role_of_cell(role_text), *_roles_from_yes(flags, layout)} - {None}
        if not roles:  # A "no" counts only if neither the role column nor a "yes" gives a role.
            roles = _roles_from_no(flags, layout)
        if len(roles) == 1:
            return roles.pop()
        # The cells give no role, or contradict each other. Warn where that is suspicious.
        if unclear_text := role_text or " ".join(flags.values()).strip():
            message = _("Check line {}: “{}” is neither client nor rival.")
            self._warn(unclear_text, message.format(number(line), short_excerpt(unclear_text)))
        elif layout.yes_no_columns and all(layout.yes_no_columns.values()):
            return False  # The table flags only rivals, so a row without a flag is a client.
        elif self._section is None and layout.states_roles_per_row:
            message = _("Check line {}: it is the first row without a role.")
            self._warn("", message.format(number(line)))
        elif self._is_under_rivals or any(layout.header_roles.values()):
            has_client_column = False in layout.header_roles.values()
            if not has_client_column and _names_own_site(cells):
                self._warn_may_be_client(line)
        elif mentions_rival(row) and self._inline_role(line, row).role:
            return True
        self._inherit_role(line, row)
        return self._section.is_rival if self._section else None

    def role_in_column(self, column: int, layout: Layout, *, row_role: bool | None) -> bool | None:
        """Return the role of the domains in a column, given the role of their row."""
        by_header = layout.header_roles.get(column)
        header_roles = {layout.header_roles.get(index) for index in layout.columns_with_domains}
        if by_header is not None and len(header_roles) > 1:
            row_role = by_header
        by_title = None if True in header_roles else self._title_role
        role = next((role for role in (row_role, by_header, by_title) if role is not None), None)
        if column in layout.columns_with_domains:
            self._roles_in_table.add(role)
        return role

    @property
    def _is_under_rivals(self) -> bool:
        return bool(self._section.is_rival if self._section else self._title_role)

    def _begin_section(self, section: RoleSection) -> None:
        prior = self._section
        # If "Competitors" is repeated for each client, the line before it is probably a client.
        is_repeated = prior and section.heading and prior.heading == section.heading
        if prior and is_repeated and prior.is_rival and prior.last_text:
            self._warn_may_be_client(prior.last_line)
        self._section, self._ended_section_line = section, None

    def _end_rival_section(self) -> None:
        if self._section and self._section.is_rival:
            self._ended_section_line, self._section = self._section.first_line, None

    def _inherit_role(self, line: int, text: str, *, suggests_client: bool = False) -> bool | None:
        """Return the role of the current section or title, and warn if it may not apply."""
        section = self._section
        # The number of the previous line with a domain; 0 at the start of a section or table.
        if section is None:
            previous_line = self._last_line
        else:
            previous_line = section.last_line if section.last_text else 0
        # Warn only when the gap between lines grows, so a double-spaced list gets one warning.
        last_spacing = self._spacing
        self._spacing = line - previous_line if previous_line else 1
        if self._is_under_rivals and (suggests_client or self._spacing > last_spacing):
            self._warn_may_be_client(line)
        elif self._ended_section_line and not self._title_role:
            message = _("Check line {}: the rivals of line {} seem to end above it.")
            first_line = number(self._ended_section_line)
            self._warn(_line_name(line), message.format(number(line), first_line))
        self._ended_section_line, self._last_line = None, line + text.count("\n")
        if section:
            section.add(self._last_line, text)
        return section.is_rival if section else self._title_role

    def _inline_role(self, line: int, text: str) -> _InlineRole:
        """Parse a label that shares its line with domains, as in "Rivals: a.example"."""
        tokens = words(_COLON.sub(" ", text[:MAX_CELL_CHARS]))
        indexes = [index for index, token in enumerate(tokens) if may_have_domain(token)]
        if not 0 < len(indexes) < len(tokens):
            return _InlineRole()
        label = " ".join(token for token in tokens if not may_have_domain(token))
        role = role_of_label(label)
        label_is_first = role is not None and role is role_of_label(" ".join(tokens[: indexes[0]]))
        if role and not _calls_all_rivals(text, label, label_is_first=label_is_first):
            self._end_rival_section()
        elif label_is_first or (role is not None and len(indexes) == 1):
            return _InlineRole(role, label_is_first)
        self._warn_if_role_ignored(_line_name(line), label)
        return _InlineRole()

    def _warn_may_be_client(self, line: int) -> None:
        message = _("Check line {}: it was read as a rival, but may be a client.")
        self._warn(_line_name(line), message.format(number(line)))

    def _warn_if_role_ignored(self, where: str, text: str) -> None:
        if mentions_rival(text) or (self._is_under_rivals and role_in_text(text) is False):
            self._warn(text, _UNCLEAR_ROLE.format(where, short_excerpt(text.strip(" ,;"))))

    def _warn(self, key: str, message: str) -> None:
        """Record at most one warning per key; beyond the limit, add a single summary."""
        if len(self._warnings) < _MAX_WARNINGS:
            self._warnings.setdefault(key, message)
        elif key not in self._warnings:
            self._warnings[_UNCLEAR_ROLE] = _("Further roles were not understood either.")


def _line_name(line: int) -> str:
    return _("line {}").format(number(line))


def _roles_from_yes(flags: Mapping[int, str], layout: Layout) -> set[bool | None]:
    """Return the roles marked "yes", except under "Competitors", where it may mean "has some"."""
    ticked = (col for col, cell in flags.items() if parse_yes_no(cell))
    return {layout.yes_no_columns[col] for col in ticked if not is_plural_label(layout.names[col])}


def _roles_from_no(flags: Mapping[int, str], layout: Layout) -> set[bool | None]:
    """Return the roles implied by a "no": under "Client" a rival, under "New client" nothing."""
    roles: set[bool | None] = set()
    for column, cell in flags.items():
        if parse_yes_no(cell) is not False or not is_unqualified(layout.names[column]):
            continue
        is_rival = not layout.yes_no_columns[column]
        is_dash = not cell.strip("-\u2013")
        if not (is_rival and is_dash):  # A dash may also mean "unknown", so it implies no rival.
            roles.add(is_rival)
    return roles


def _names_own_site(cells: Sequence[str]) -> bool:
    """Return whether a short cell says something like "Alder (us)". Longer cells are remarks."""
    return any(len(cell.split()) <= MAX_HEADER_WORDS and mentions_client(cell) for cell in cells)


def _compares_domains(text: str) -> bool:
    """Return whether there are words between two domains, as in "a.example (vs b.example)"."""
    tokens = words(text)
    indexes = [index for index, token in enumerate(tokens) if may_have_domain(token)]
    between = tokens[indexes[0] : indexes[-1]] if indexes else ()
    return not all(may_have_domain(word) or _JOINER.fullmatch(word) for word in between)


def _calls_all_rivals(text: str, label: str, *, label_is_first: bool) -> bool:
    """Return whether a rival label applies to every domain on its line.

    It does not in "a.example competitors" or "Rivals: a.example. Website: b.example".
    """
    sides = _COLON.split(text, maxsplit=1)
    has_domains_around_colon = len(sides) > 1 and all(map(may_have_domain, sides))
    if text.rstrip().endswith(":") or has_domains_around_colon:
        return False
    if not label_is_first:
        return not is_plural_label(label) and not _POSSESSIVE.search(text)
    after_label = dropwhile(lambda word: not may_have_domain(word), words(_COLON.sub(" ", text)))
    return all(may_have_domain(word) or _JOINER.fullmatch(word) for word in after_label)
