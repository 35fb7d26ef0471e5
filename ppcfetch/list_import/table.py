"""Infer the layout of an imported table: its header row, domain columns and role columns.

Users upload arbitrary spreadsheets of domains, so `find_layout` guesses from the header names and a
sample of rows, which `sources` supplies. A role says whether a domain is the user's client or a
rival. Columns are identified by their zero-based index.
"""

import re
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache, cached_property

from ppcfetch.list_import.free_text import (
    is_comment,
    is_profile_site,
    scan_domains,
    short_excerpt,
    words,
)
from ppcfetch.list_import.roles import (
    may_mark_client,
    may_state_roles,
    parse_yes_no,
    role_in_text,
    role_of_label,
)
from ppcfetch.list_import.rows import Row, cell_at

DOMAIN_HEADERS = (
    *("domain", "domains", "domain name", "root domain", "website", "websites", "web site"),
    *("website url", "url", "urls", "host", "hostname", "site", "homepage", "webseite"),
    *("sites", "web", "www", "link", "internet", "domaine", "dominio", "domínio", "domein"),
    *("domena", "домен", "сайт", "ドメイン", "域名", "网站"),
)
"""Header names that indicate a column of domains, the best first."""
MAX_TITLE_ROWS = 50
MAX_HEADER_WORDS = 4
MAX_CELL_CHARS = 500
"""How many characters of a cell are inspected."""
MIN_REGULAR_FRACTION = 0.8
"""The fraction of rows that must have equal width for text without a known header to be a table."""

_OTHER_URL_WORDS = frozenset(
    {"mail", "email", "logo", "image", "profile", "linkedin", "facebook", "twitter"}
)
_NOT_IN_HEADER = _OTHER_URL_WORDS | {"the", "these", "our", "my", "are", "is", "please"}
"""Words that rule out a domain header: they suggest a sentence, or other URLs ("Logo URL")."""
_PERSON_HEADERS = frozenset({"owner", "contact", "kontakt", "manager", "user", "username", "login"})
"""Such columns hold names like k.bauer, and some surnames are also top-level domains."""
_AD_EXPORT_HEADERS = frozenset({"domain", "advertiser id", "ad id"})
"""The headers of ppcfetch's own ad exports, in which only `domain` is read, even if empty."""
_ROLE_HEADERS = frozenset({"role", "rolle", "rôle", "rol", "ruolo", "rola", "роль", "relationship"})
_CATEGORY_HEADERS = frozenset(
    {"type", "typ", "tipo", "kind", "category", "kategorie", "group", "status"}
)
"""Such a column can serve as the role column if any of its cells names a role."""
_GREETING_PATTERN = re.compile(r"(?:hi|hello|hey|dear|hallo|thanks)\b", re.IGNORECASE)
_PATH_PATTERN = re.compile(r"\w/[^/]")


@dataclass(frozen=True)
class Layout:
    """Where a table begins, and which of its columns have the domains."""

    header: Row | None
    domain_columns: Collection[int]
    """The columns to read domains from."""
    has_domain_header: bool
    """Whether a header such as "Website" identified `domain_columns`."""
    is_regular: bool
    """Whether most rows have the same number of cells, and more than one."""
    width: int
    has_domains: bool
    domain_row_count: int = 0
    """How many rows have a domain in a cell of its own."""
    role_column: int | None = None
    """The column whose cells say client or rival."""
    yes_no_columns: Mapping[int, bool] = field(default_factory=dict, hash=False)
    """For each yes/no column such as "Competitor?": whether yes means a rival."""
    columns_with_domains: Collection[int] = ()
    """All columns that contain domains, even those that are not read."""
    unclear_role_columns: Collection[int] = ()
    """The columns that may distinguish clients from rivals, but use no word for either."""
    client_hint_columns: Collection[int] = ()
    """The columns that may single out a client, which matters if all rows are read as rivals."""

    @property
    def names(self) -> Sequence[str]:
        """The cells of the header."""
        return self.header[1] if self.header else ()

    def name_of(self, column: int) -> str:
        """Return what a column is called: its header if that is unique, or else its number."""
        names = [short_excerpt(" ".join(name.split())) for name in self.names]
        name = cell_at(names, column)
        is_unique = [header_key(other) for other in names].count(header_key(name)) == 1
        has_letters = any(char.isalpha() for char in name)
        return name if is_unique and has_letters else str(column + 1)

    @property
    def states_roles_per_row(self) -> bool:
        """Whether there is a role column or a yes/no column."""
        return self.role_column is not None or bool(self.yes_no_columns)

    def role_in(self, cells: Sequence[str]) -> str:
        """Return a row's cell in the column of roles, or an empty string."""
        return "" if self.role_column is None else cell_at(cells, self.role_column).strip()

    @cached_property
    def header_roles(self) -> Mapping[int, bool]:
        """The role in each header that has one: True for "Competitor URL", False for "Client"."""
        roles = enumerate(map(role_in_text, self.names))
        return {index: role for index, role in roles if role is not None}

    @property
    def first_column_is_rivals(self) -> bool:
        """Whether the first column has the names of rivals, as in "Competitor, Website"."""
        return self.header_roles == {0: True} and bool(role_of_label(self.names[0]))

    def column_index(self, name: str) -> int | None:
        """Return a column's index, given its header or 1-based number; None if not found."""
        if re.fullmatch("[1-9][0-9]{0,2}", name):
            return int(name) - 1
        for index, header in enumerate(self.names):
            shortened = short_excerpt(" ".join(header.split()))
            if header_key(name) in {header_key(header), header_key(shortened)}:
                return index
        return None


@dataclass(frozen=True, slots=True)
class _DomainCell:
    domain: str
    page: str | None
    """The link, if it leads to a page within the site."""
    is_alone: bool
    """Whether there are no other words."""


type _DomainCells = Mapping[int, _DomainCell]
"""The cells of one row that have a domain, by column."""
type _Body = Sequence[tuple[Sequence[str], _DomainCells]]
"""The rows below the header that have a domain, each as (all cells, cells with a domain)."""


def header_key(name: str) -> str:
    """Normalise a column name for comparison: "Website_URL:" becomes "website url"."""
    return " ".join(re.findall(r"[^\W_]+", name[:MAX_CELL_CHARS].casefold()))


def find_layout(
    rows: Sequence[Row], requested: Collection[str] = (), hidden_columns: Collection[int] = ()
) -> Layout:
    """Infer a layout from the first rows. A row with a `requested` column name is the header."""
    parse_cell = cache(_parse_cell)
    domain_cells = [
        {col: cell for col, text in enumerate(cells) if (cell := parse_cell(text))}
        for _line, cells in rows
    ]
    header_index = _find_header(rows, domain_cells, set(map(header_key, requested)) - {""})
    header = None if header_index is None else rows[header_index]
    body = [
        (cells, domains)
        for (line, cells), domains in zip(rows, domain_cells, strict=True)
        if domains and (header is None or line > header[0]) and not is_comment(cells[0])
    ]
    # The table's width is the commonest among rows that have a domain in a cell of its own.
    widths = Counter(
        len(cells) for cells, domains in body if any(cell.is_alone for cell in domains.values())
    )
    width, row_count = widths.most_common(1)[0] if widths else (0, 0)
    names = header[1] if header else ()
    domain_columns, has_domain_header = _choose_domain_columns(names, body, hidden_columns)
    has_several_rows = row_count > 1 or (row_count == 1 and header is not None)
    other_texts = _texts_without_domains(body)
    return Layout(
        header=header,
        domain_columns=domain_columns,
        has_domain_header=has_domain_header,
        is_regular=width > 1 and has_several_rows and row_count >= MIN_REGULAR_FRACTION * len(body),
        width=len(names) if header and (has_domain_header or not width) else width,
        has_domains=bool(body),
        domain_row_count=widths.total(),
        role_column=_find_role_column(names, other_texts),
        yes_no_columns=_find_yes_no_columns(names, other_texts),
        columns_with_domains=frozenset(col for _cells, domains in body for col in domains),
        unclear_role_columns=[
            col for col, texts in other_texts.items() if may_state_roles(cell_at(names, col), texts)
        ],
        client_hint_columns=[
            col
            for col, texts in other_texts.items()
            if len(body) > 1 and may_mark_client(cell_at(names, col), texts)
        ],
    )


def _texts_without_domains(body: _Body) -> Mapping[int, Sequence[str]]:
    """Return the filled cells that have no domain, by column. These may state roles."""
    texts: dict[int, list[str]] = {}
    for cells, domains in body:
        for col, text in enumerate(cells):
            if text.strip() and col not in domains:
                texts.setdefault(col, []).append(text)
    return texts


def _find_role_column(names: Sequence[str], columns: Mapping[int, Sequence[str]]) -> int | None:
    """Return the index of the column that says client or rival, if any. The first rule wins."""
    keys = [header_key(name) for name in names]
    counts = {col: sum(role_in_text(text) is not None for text in columns[col]) for col in columns}
    role_cols = [col for col, key in enumerate(keys) if key in _ROLE_HEADERS]
    # 1. A "Role" column with any role words.
    for col in role_cols:
        if counts.get(col):
            return col
    # 2. A column with role words in at least half of its filled cells. One cell must be only a
    #    label, because a company may be called Rival Sports.
    for col in sorted(counts, key=lambda col: counts[col], reverse=True):
        is_mostly_roles = counts[col] >= len(columns[col]) / 2
        if is_mostly_roles and any(role_of_label(text) is not None for text in columns[col]):
            return col
    # 3. A "Type" or "Category" column with any role words.
    for col, key in enumerate(keys):
        if counts.get(col) and _CATEGORY_HEADERS.intersection(key.split()):
            return col
    # 4. A "Role" column without role words.
    return role_cols[0] if role_cols else None


def _find_yes_no_columns(
    names: Sequence[str], columns: Mapping[int, Sequence[str]]
) -> Mapping[int, bool]:
    """Return the columns that answer a header such as "Competitor?" with yes or no."""
    roles = {}
    for col, name in enumerate(names):
        role = role_of_label(name)
        if role is not None and col in columns:
            answer_count = sum(parse_yes_no(text) is not None for text in columns[col])
            if answer_count >= len(columns[col]) / 2:
                roles[col] = role
    return roles


def _parse_cell(text: str) -> _DomainCell | None:
    text = text[:MAX_CELL_CHARS]
    matches = [match for match in scan_domains(text) if match.domain]
    if not matches:
        return None
    page = matches[0].word if _PATH_PATTERN.search(matches[0].word) else None
    return _DomainCell(str(matches[0].domain), page, is_alone=len(matches) == len(words(text)))


def _header_rank(name: str) -> float | None:
    """Rank a header as the name of a domain column: 0 is best, and None means no match."""
    if header_key(name) in DOMAIN_HEADERS:
        return DOMAIN_HEADERS.index(header_key(name))
    parts = header_key(re.sub("(?<=[a-z])(?=[A-Z])", " ", name)).split()
    ranks = [DOMAIN_HEADERS.index(part) for part in parts if part in DOMAIN_HEADERS]
    if not ranks or len(parts) > MAX_HEADER_WORDS or _NOT_IN_HEADER.intersection(parts):
        return None
    if any(scan_domains(name[:MAX_CELL_CHARS])):
        return None
    # The name only contains a known word. If that word is better than "URL", as in "Company
    # Website", a fraction puts it just ahead of "URL". Otherwise it follows all exact names.
    url_rank = DOMAIN_HEADERS.index("url")
    if min(ranks) < url_rank:
        return url_rank - 1 / (min(ranks) + 2)
    return len(DOMAIN_HEADERS) + min(ranks)


def _find_header(
    rows: Sequence[Row], domain_cells: Sequence[_DomainCells], requested: Collection[str]
) -> int | None:
    """Return the index of the header row, or None if there is no header.

    Prefer a row with a requested name, then a multi-cell row with a name like "Website" above
    domains, then the row with the most filled cells, then an exact name, then the earliest row.
    """
    last_domain_row = {col: row for row, domains in enumerate(domain_cells) for col in domains}
    scores: dict[int, tuple[int, ...]] = {}
    is_below_data = False
    for row, (_line, cells) in enumerate(rows[:MAX_TITLE_ROWS]):
        if any(cell.is_alone for cell in domain_cells[row].values()):
            is_below_data = is_below_data or not is_comment(cells[0])
            continue
        if _GREETING_PATTERN.match(cells[0]):
            continue
        url_cols = [col for col, cell in enumerate(cells) if _header_rank(cell) is not None]
        if is_below_data:  # Here "Web Works" is probably a client, so require an exact name.
            url_cols = [col for col in url_cols if header_key(cells[col]) in DOMAIN_HEADERS]
        heads_domains = any(last_domain_row.get(col, -1) > row for col in url_cols)
        is_requested = any(header_key(cell) in requested and not cell.isdecimal() for cell in cells)
        filled_count = sum(bool(cell.strip()) for cell in cells)
        precedes_domains = not is_below_data and not domain_cells[row]
        if is_requested or heads_domains or (precedes_domains and (url_cols or filled_count > 1)):
            is_exact = any(header_key(cells[col]) in DOMAIN_HEADERS for col in url_cols)
            scores[row] = (is_requested, heads_domains and filled_count > 1, filled_count, is_exact)
    return max(scores, key=lambda row: scores[row], default=None)


def _choose_domain_columns(
    names: Sequence[str], body: _Body, hidden: Collection[int]
) -> tuple[Collection[int], bool]:
    """Return the indexes of the domain columns, and whether a header identified them.

    Use the single column with the best header, or else all columns that are mostly domains.
    A `hidden` column is used only if no visible column can take its place.
    """
    keys = [header_key(name) for name in names]
    if _AD_EXPORT_HEADERS.issubset(keys):
        return {keys.index("domain")}, True
    columns: dict[int, list[_DomainCell]] = {}
    filled_count: Counter[int] = Counter()
    for cells, domains in body:
        filled_count.update(col for col, text in enumerate(cells) if text.strip())
        for col, cell in domains.items():
            columns.setdefault(col, []).append(cell)
    # Ignore columns of links to LinkedIn and the like, unless there are no others.
    site_cols = {col for col, cells in columns.items() if not _are_profiles(cells)} or set(columns)
    ranks = {
        col: rank for col, name in enumerate(names) if (rank := _header_rank(name)) is not None
    }
    mostly_domains = {col for col in site_cols if len(columns[col]) > filled_count[col] / 2}
    person_cols = {col for col, key in enumerate(keys) if _PERSON_HEADERS.intersection(key.split())}
    # A hidden "Old site" must not beat the visible "Client" and "Competitor 1" by its header.
    hidden_count = max((len(columns[col]) for col in site_cols.intersection(hidden)), default=0)
    for col in mostly_domains.difference(hidden, person_cols):
        is_of_other_urls = _OTHER_URL_WORDS.intersection(cell_at(keys, col).split())
        alone_count = sum(cell.is_alone for cell in columns[col])
        if not is_of_other_urls and alone_count and alone_count >= hidden_count / 2:
            site_cols = site_cols.difference(hidden)
    if named_cols := site_cols & ranks.keys():
        # A good header loses if its column has under half as many domains as another candidate.
        top_count = max(len(columns[col]) for col in named_cols)
        is_sparse = {col: len(columns[col]) < top_count / 2 for col in named_cols}
        best = min(named_cols, key=lambda col: (is_sparse[col], col in hidden, ranks[col], col))
        return {best}, True
    # No column with domains has a fitting header. An empty "Website" column still beats domains
    # that are scattered through remarks.
    exact_cols = [col for col in ranks if keys[col] in DOMAIN_HEADERS]
    if exact_cols and not mostly_domains:
        return {min(exact_cols, key=ranks.__getitem__)}, True
    candidates = (mostly_domains - person_cols) or mostly_domains or site_cols
    return candidates.difference(hidden) or candidates, False


def _are_profiles(cells: Sequence[_DomainCell]) -> bool:
    """Return whether a column links to company profiles on a third-party site like LinkedIn."""
    profiles = [cell for cell in cells if cell.page and is_profile_site(cell.domain)]
    if len(profiles) > len(cells) / 2:
        return True
    # Links to different pages of a single site suggest a directory that we do not know.
    pages = {cell.page for cell in cells}
    return len({cell.domain for cell in cells}) == 1 and None not in pages and len(pages) > 1
