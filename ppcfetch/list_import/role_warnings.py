"""Collect the warnings about clients and rivals that a user sees after importing a list."""

from collections.abc import Sequence

from ppcfetch.formatting import _, number
from ppcfetch.list_import.free_text import short_excerpt

_MAX_WARNINGS = 8
_UNCLEAR_ROLE = _("Check {}: “{}” may name a role, but was not understood.")


def line_name(line: int) -> str:
    """Return how a message refers to a line: "line 1,200"."""
    return _("line {}").format(number(line))


class RoleWarnings:
    """Keeps one warning per subject, such as a line, a column or an unclear text."""

    def __init__(self) -> None:
        self._by_subject: dict[str, str] = {}

    @property
    def messages(self) -> Sequence[str]:
        """The warnings, in the order in which they arose."""
        return list(self._by_subject.values())

    def unread_sheet(self, title: str) -> None:
        """Warn that a sheet was skipped, although its name mentions a role."""
        message = _("The sheet “{}” was not read. Choose its column to add it.")
        self._add(title, message.format(title))

    def unclear_column(self, name: str) -> None:
        """Warn of a column with values such as "Us" and "Direct"."""
        message = _(
            "Check the column “{}”: it may say which domains are rivals, but was not"
            " understood. Write “client” or “rival” in it."
        )
        self._add(name, message.format(name))

    def column_may_mark_client(self, name: str) -> None:
        """Warn of a column that may single out the client in a table of rivals."""
        message = _("Check “{}”: it may mark a client, but all domains were read as rivals.")
        self._add(name, message.format(name))

    def unclear_text(self, place: str, text: str) -> None:
        """Warn that a role word was ignored. `place` is "the header" or "line 3", for example."""
        self._add(text, _UNCLEAR_ROLE.format(place, short_excerpt(text.strip(" ,;"))))

    def unclear_cell(self, line: int, text: str) -> None:
        """Warn that the cells which should state a row's role do not give a single one."""
        message = _("Check line {}: “{}” is neither client nor rival.")
        self._add(text, message.format(number(line), short_excerpt(text)))

    def row_without_role(self, line: int) -> None:
        """Warn of the first row whose role was left blank."""
        message = _("Check line {}: it is the first row without a role.")
        self._add("", message.format(number(line)))  # All such rows share one subject.

    def may_be_client(self, line: int) -> None:
        """Warn that a line may have been mistaken for a rival."""
        message = _("Check line {}: it was read as a rival, but may be a client.")
        self._add(line_name(line), message.format(number(line)))

    def rivals_ended(self, line: int, heading_line: int) -> None:
        """Warn that a line is the first one after a section of rivals."""
        message = _("Check line {}: the rivals of line {} seem to end above it.")
        self._add(line_name(line), message.format(number(line), number(heading_line)))

    def _add(self, subject: str, message: str) -> None:
        if subject in self._by_subject:
            return
        if len(self._by_subject) < _MAX_WARNINGS:
            self._by_subject[subject] = message
        else:
            self._by_subject[_UNCLEAR_ROLE] = _("Further roles were not understood either.")
