"""Find the columns of an imported table that say whether each row is a client or a rival.

A table may have a column "Type" with cells such as "Client", or a column "Competitor?" with yes and
no. In both functions, `texts` has each column's filled cells, except those with a domain.
"""

from collections.abc import Mapping, Sequence

from ppcfetch.list_import.roles import Role, parse_yes_no, role_in_text, role_of_label

_ROLE_HEADERS = frozenset({"role", "rolle", "rôle", "rol", "ruolo", "rola", "роль", "relationship"})
_CATEGORY_HEADERS = frozenset(
    {"type", "typ", "tipo", "kind", "category", "kategorie", "group", "status"}
)
"""Such a column can serve as the role column if any of its cells names a role."""


def find_role_column(header_keys: Sequence[str], texts: Mapping[int, Sequence[str]]) -> int | None:
    """Return the index of the column that says client or rival, if any. The first rule wins."""
    role_counts = {}
    for column, cells in texts.items():
        role_counts[column] = sum(role_in_text(cell) is not None for cell in cells)
    named_role = [column for column, key in enumerate(header_keys) if key in _ROLE_HEADERS]

    # 1. A "Role" column with any role words.
    for column in named_role:
        if role_counts.get(column):
            return column
    # 2. A column with role words in at least half of its filled cells. One cell must be only a
    #    label, because a company may be called Rival Sports.
    for column in sorted(role_counts, key=lambda column: role_counts[column], reverse=True):
        is_mostly_roles = role_counts[column] >= len(texts[column]) / 2
        if is_mostly_roles and any(role_of_label(cell) for cell in texts[column]):
            return column
    # 3. A "Type" or "Category" column with any role words.
    for column, key in enumerate(header_keys):
        if role_counts.get(column) and _CATEGORY_HEADERS.intersection(key.split()):
            return column
    # 4. A "Role" column without role words.
    if named_role:
        return named_role[0]
    return None


def find_yes_no_columns(
    names: Sequence[str], texts: Mapping[int, Sequence[str]]
) -> Mapping[int, Role]:
    """Return the columns that answer a header such as "Competitor?", with the role of a yes."""
    roles = {}
    for column, name in enumerate(names):
        role = role_of_label(name)
        if role is not None and column in texts:
            answer_count = sum(parse_yes_no(cell) is not None for cell in texts[column])
            if answer_count >= len(texts[column]) / 2:
                roles[column] = role
    return roles
