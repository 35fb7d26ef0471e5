"""Decide whether each domain in an imported list is a client (whom the user works for) or a rival.

A user may paste this, and expects oak.example to become a client and the other two rivals:

    Client: oak.example
    Competitors
    - elm.example
    - ash.example

A heading such as "Competitors" opens a *section*, whose lines inherit its role. A table can also
have a *title*, which is the name of its sheet or a line above its header. In a table, the role
comes from the first of these that gives one: the row's own cells, its section, its column's header,
and the title. There is one exception: if the domain columns differ in role, as in "Website,
Competitor URL", a header that names a role overrides the row.

Where a role is doubtful, the user gets a warning. Most warnings concern rivals, because nobody is
asked to review the advertisers of a client that was mistaken for a rival.
"""

from collections.abc import Mapping, Sequence

from ppcfetch.formatting import _
from ppcfetch.list_import.free_text import may_have_domain
from ppcfetch.list_import.inline_labels import (
    InlineLabel,
    compares_domains,
    covers_whole_line,
    find_inline_label,
)
from ppcfetch.list_import.role_warnings import RoleWarnings, line_name
from ppcfetch.list_import.roles import (
    Role,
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

_EMPTY_FIELD_VALUES = frozenset("-–—/?")


class RoleReader:
    """Tracks the current title and section, while it is given a list's lines in order.

    Each line goes to `read_heading` first. Free text then goes to `read_line`. A table's row goes
    to `read_row` and its cells to `read_cell`, between `begin_table` and `end_table`. These methods
    return None for a domain whose role the list does not give.
    """

    def __init__(self) -> None:
        self.warnings = RoleWarnings()
        self._title_role: Role | None = None
        self._section: RoleSection | None = None
        self._ended_rivals_line: int | None = None
        """Where a section of rivals began that has ended since the latest domain."""
        self._previous_line = 0
        """The number of the latest line without a role of its own; 0 at the start of a table."""
        self._previous_gap = 1
        """The distance from that line to the one before: 2 in a double-spaced e-mail."""
        self._roles_in_table: set[Role | None] = set()

    def begin_table(self, table: InputTable, *, is_imported: bool) -> None:
        """Start a new table, and take its default role from the sheet's name or the header."""
        self._title_role = role_of_label(table.title)
        self._section = None
        self._ended_rivals_line = None
        self._previous_line = 0
        self._roles_in_table = set()

        layout = table.layout
        if not is_imported:
            title_names_role = mentions_rival(table.title) or self._title_role is Role.CLIENT
            if layout.has_domains and title_names_role:
                self.warnings.unread_sheet(table.title)
            return
        if layout.states_roles_per_row:
            return

        for column in layout.unclear_role_columns:
            self.warnings.unclear_column(layout.name_of(column))
        if self._title_role is None:
            self._warn_if_role_ignored(_("the name of the sheet"), table.title)
        for column, name in enumerate(layout.names):
            has_domains = column in layout.columns_with_domains
            if column == 0 and not has_domains and layout.first_column_is_rivals:
                self._title_role = Role.RIVAL
            elif not has_domains or role_in_text(name) is None:
                self._warn_if_role_ignored(_("the header"), name)

    def end_table(self, table: InputTable) -> None:
        """If a table had only rivals, warn of the columns that may mark one of them as a client."""
        if self._roles_in_table != {Role.RIVAL}:
            return
        layout = table.layout
        for column in layout.client_hint_columns:
            if column != layout.role_column and column not in layout.yes_no_columns:
                self.warnings.column_may_mark_client(layout.name_of(column))

    def read_heading(self, line: int, text: str, *, is_title: bool = False) -> bool:
        """If a line is a heading such as "Our competitors", remember its role and return True.

        Call this first for every line, since other text can end a section of rivals.
        """
        if may_have_domain(text):
            if is_title:
                self._warn_if_role_ignored(line_name(line), text)
            return False

        role = role_of_label(text)
        if role is None:
            self._warn_if_role_ignored(line_name(line), text)
            if self._interrupts_section(text):
                self._end_rival_section()
            return False

        if is_title:
            self._title_role = role
        else:
            self._begin_section(
                RoleSection(role, heading=header_key(text), first_line=line, last_line=line)
            )
        return True

    def read_line(self, line: int, text: str) -> Role | None:
        """Return the role of the domains in free text, such as "Rivals: a.example, b.example"."""
        if not may_have_domain(text):
            return None
        label = self._read_label(line, text)
        text = text[:MAX_CELL_CHARS]

        if label is None or label.role is None:
            if self._section and not self._section.includes(line, text):
                self._end_rival_section()
            suggests_client = False
            if self._inherited_role is Role.RIVAL:
                suggests_client = mentions_client(text) or compares_domains(text)
            self._continue_section(line, text, suggests_client=suggests_client)
            return self._inherited_role

        # A label before the domains opens a section. A label after them applies to this line alone.
        if label.is_before_domains:
            section = RoleSection(
                label.role,
                heading="",
                first_line=line,
                last_line=line,
                is_sentence=True,
                last_text=text,
            )
            self._begin_section(section)
        elif self._section:
            self._section.add(line, text)
        return label.role

    def read_row(self, line: int, cells: Sequence[str], layout: Layout) -> Role | None:
        """Return the role given by a row's own cells, or else by the heading of its section."""
        role_cell = layout.role_in(cells)
        answers = {column: cell_at(cells, column).strip() for column in layout.yes_no_columns}
        stated_roles = _stated_roles(role_cell, answers, layout)
        if len(stated_roles) == 1:
            return stated_roles.pop()

        row_text = " ".join(cells)
        unclear_text = role_cell or " ".join(answers.values()).strip()
        if unclear_text:
            # The cells are filled in, but give no role or contradict each other.
            self.warnings.unclear_cell(line, unclear_text)
        elif role := self._read_unmarked_row(line, cells, layout):
            return role

        self._continue_section(line, row_text)
        if self._section is None:
            return None  # `read_cell` tries the column's header before the title.
        return self._section.role

    def read_cell(self, column: int, layout: Layout, *, row_role: Role | None) -> Role | None:
        """Return the role of the domains in one cell, given what `read_row` returned."""
        header_role = layout.header_roles.get(column)
        column_roles = {layout.header_roles.get(index) for index in layout.columns_with_domains}
        role: Role | None
        if header_role is not None and len(column_roles) > 1:
            # Under "Website, Competitor URL", one row has domains of both roles.
            role = header_role
        elif row_role is not None:
            role = row_role
        elif header_role is not None:
            role = header_role
        elif Role.RIVAL in column_roles:
            role = None  # The rivals have a column of their own, so the title does not apply here.
        else:
            role = self._title_role

        if column in layout.columns_with_domains:
            self._roles_in_table.add(role)
        return role

    @property
    def _inherited_role(self) -> Role | None:
        if self._section:
            return self._section.role
        return self._title_role

    def _read_unmarked_row(self, line: int, cells: Sequence[str], layout: Layout) -> Role | None:
        """Return the role implied for a row without a filled role cell; warn if it is doubtful."""
        if set(layout.yes_no_columns.values()) == {Role.RIVAL}:
            return Role.CLIENT  # The table ticks only its rivals.

        if layout.states_roles_per_row and self._section is None:
            self.warnings.row_without_role(line)
            return None

        is_among_rivals = self._inherited_role is Role.RIVAL or layout.has_header_for(Role.RIVAL)
        if is_among_rivals:
            if not layout.has_header_for(Role.CLIENT) and _names_own_site(cells):
                self.warnings.may_be_client(line)
            return None

        row_text = " ".join(cells)
        if mentions_rival(row_text):
            label = self._read_label(line, row_text)
            if label and label.role is Role.RIVAL:
                return Role.RIVAL
        return None

    def _read_label(self, line: int, text: str) -> InlineLabel | None:
        """Return a line's label if it gives all of the line's domains a role."""
        label = find_inline_label(text)
        if label is None:
            return None
        is_for_some_rivals_only = label.role is Role.RIVAL and not covers_whole_line(label, text)
        is_for_all_domains = label.is_before_domains or label.domain_count == 1
        if label.role is not None and is_for_all_domains and not is_for_some_rivals_only:
            return label

        if is_for_some_rivals_only:
            self._end_rival_section()
        self._warn_if_role_ignored(line_name(line), label.text)
        return None

    def _begin_section(self, section: RoleSection) -> None:
        previous = self._section
        if previous and previous.role is Role.RIVAL and previous.has_domains:
            # If "Competitors" is repeated for each client, the line before it is probably a client.
            if section.heading and section.heading == previous.heading:
                self.warnings.may_be_client(previous.last_line)
        self._section = section
        self._ended_rivals_line = None

    def _interrupts_section(self, text: str) -> bool:
        """Return whether a line with neither a domain nor a role ends a section of rivals."""
        is_form_field = text.rstrip().endswith(":") or text.strip() in _EMPTY_FIELD_VALUES
        if is_form_field:
            return True
        is_below_heading = self._section is not None and not self._section.has_domains
        if is_below_heading and header_key(text) in DOMAIN_HEADERS:
            return False  # The section begins with a header such as "Website".
        return any(map(str.isalpha, text))

    def _end_rival_section(self) -> None:
        if self._section and self._section.role is Role.RIVAL:
            self._ended_rivals_line = self._section.first_line
            self._section = None

    def _continue_section(self, line: int, text: str, *, suggests_client: bool = False) -> None:
        """Record a line without a role of its own, and warn if the inherited one may be wrong."""
        # A blank line may end the rivals. Warn only when the gap between lines grows, so that a
        # double-spaced list gets one warning.
        gap = self._gap_above(line)
        has_wider_gap = gap > self._previous_gap
        if self._inherited_role is Role.RIVAL and (suggests_client or has_wider_gap):
            self.warnings.may_be_client(line)
        elif self._ended_rivals_line and self._title_role is not Role.RIVAL:
            self.warnings.rivals_ended(line, self._ended_rivals_line)

        self._ended_rivals_line = None
        self._previous_gap = gap
        self._previous_line = line + text.count("\n")  # A row's cells may have several lines.
        if self._section:
            self._section.add(self._previous_line, text)

    def _gap_above(self, line: int) -> int:
        """Return the distance to the previous domain's line; 1 as a section or table begins."""
        if self._section is None and self._previous_line:
            return line - self._previous_line
        if self._section is not None and self._section.has_domains:
            return line - self._section.last_line
        return 1

    def _warn_if_role_ignored(self, place: str, text: str) -> None:
        if mentions_rival(text):
            self.warnings.unclear_text(place, text)
        elif self._inherited_role is Role.RIVAL and role_in_text(text) is Role.CLIENT:
            self.warnings.unclear_text(place, text)


def _stated_roles(role_cell: str, answers: Mapping[int, str], layout: Layout) -> set[Role]:
    """Return the roles that a row states. `answers` has its cells in the yes/no columns."""
    roles = set()
    if cell_role := role_of_cell(role_cell):
        roles.add(cell_role)
    for column, answer in answers.items():
        # Under the plural "Competitors", a yes may mean "has some".
        if parse_yes_no(answer) and not is_plural_label(layout.names[column]):
            roles.add(layout.yes_no_columns[column])
    if roles:
        return roles

    # Failing that, a no implies the other role: under "Client", but not under "New client".
    for column, answer in answers.items():
        is_no = parse_yes_no(answer) is False  # None would mean neither yes nor no.
        if is_no and is_unqualified(layout.names[column]):
            is_dash = not answer.strip("-\u2013")
            if layout.yes_no_columns[column] is Role.RIVAL:
                roles.add(Role.CLIENT)
            elif not is_dash:  # A dash may also mean "unknown", so it implies no rival.
                roles.add(Role.RIVAL)
    return roles


def _names_own_site(cells: Sequence[str]) -> bool:
    """Return whether a short cell says something like "Alder (us)". Longer cells are remarks."""
    return any(len(cell.split()) <= MAX_HEADER_WORDS and mentions_client(cell) for cell in cells)
