"""Infer the layout of an imported table: its header row, domain columns and role columns.

Users upload whatever spreadsheet they have, such as this one:

    Accounts, spring 2026
    Company   Website       LinkedIn                   Type
    Oak       oak.example   linkedin.com/company/oak   Client
    Elm       elm.example   linkedin.com/company/elm   Competitor

From the first rows, `find_layout` concludes that the second row is the header, that the domains to
import are under "Website", and that "Type" gives each domain's role. Columns count from 0.
"""

import re
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache, cached_property
from typing import NamedTuple

from ppcfetch.list_import.free_text import (
    is_comment,
    is_profile_site,
    scan_domains,
    short_excerpt,
    words,
)
from ppcfetch.list_import.role_columns import find_role_column, find_yes_no_columns
from ppcfetch.list_import.roles import (
    Role,
    may_mark_client,
    may_state_roles,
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
_GOOD_HEADER_COUNT = DOMAIN_HEADERS.index("url")
"""The names before "URL" clearly mean a site. The others may also head links of other kinds."""
MAX_TITLE_ROWS = 50
"""The header is sought among this many rows."""
MAX_HEADER_WORDS = 4
MAX_CELL_CHARS = 500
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
_GREETING_PATTERN = re.compile(r"(?:hi|hello|hey|dear|hallo|thanks)\b", re.IGNORECASE)
_PATH_PATTERN = re.compile(r"\w/[^/]")
_CAMEL_CASE_GAP = re.compile("(?<=[a-z])(?=[A-Z])")


@dataclass(frozen=True)
class Layout:
    """Where a table begins, and which of its columns have the domains."""

    header: Row | None
    domain_columns: Collection[int]
    has_domain_header: bool
    """Whether a header such as "Website" identified `domain_columns`."""
    is_regular: bool
    """Whether most rows have the same number of cells, and more than one."""
    width: int
    has_domains: bool
    domain_row_count: int = 0
    """How many rows have a domain in a cell of its own."""
    role_column: int | None = None
    yes_no_columns: Mapping[int, Role] = field(default_factory=dict, hash=False)
    """For each yes/no column such as "Competitor?": the role that a yes means."""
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
        if is_unique and has_letters:
            return name
        return str(column + 1)

    @property
    def states_roles_per_row(self) -> bool:
        """Whether there is a role column or a yes/no column."""
        return self.role_column is not None or bool(self.yes_no_columns)

    def role_in(self, cells: Sequence[str]) -> str:
        """Return a row's cell in the column of roles, or an empty string."""
        if self.role_column is None:
            return ""
        return cell_at(cells, self.role_column).strip()

    @cached_property
    def header_roles(self) -> Mapping[int, Role]:
        """The role of each column whose header names one, such as "Competitor URL"."""
        roles = {}
        for column, name in enumerate(self.names):
            if role := role_in_text(name):
                roles[column] = role
        return roles

    def has_header_for(self, role: Role) -> bool:
        """Return whether the header of any column names a role."""
        return role in self.header_roles.values()

    @property
    def first_column_is_rivals(self) -> bool:
        """Whether the first column has the names of rivals, as in "Competitor, Website"."""
        only_first_has_role = list(self.header_roles) == [0]
        return only_first_has_role and role_of_label(self.names[0]) is Role.RIVAL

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


class _DataRow(NamedTuple):
    """A row below the header that has a domain."""

    cells: Sequence[str]
    domain_cells: _DomainCells


class _HeaderScore(NamedTuple):
    """How much a row looks like the header. Scores are compared field by field."""

    has_requested_name: bool
    heads_table: bool
    """Whether it has several cells, one of them a name like "Website" with domains below it."""
    filled_count: int
    has_exact_name: bool


class _HeaderRank(NamedTuple):
    """Sorts the best name first: "Website", "Company Website", "URL", "Link", "Company URL"."""

    is_vague: bool
    has_other_words: bool
    position: int
    """The position of the name, or of its best word, in `DOMAIN_HEADERS`."""


def header_key(name: str) -> str:
    """Normalise a column name for comparison: "Website_URL:" becomes "website url"."""
    return " ".join(re.findall(r"[^\W_]+", name[:MAX_CELL_CHARS].casefold()))


def find_layout(
    rows: Sequence[Row], requested: Collection[str] = (), hidden_columns: Collection[int] = ()
) -> Layout:
    """Infer a layout from the first rows. A row with a `requested` column name is the header."""
    domain_cells = _find_domain_cells(rows)
    requested_keys = {header_key(name) for name in requested} - {""}
    header = _find_header(rows, domain_cells, requested_keys)
    header_line, names = header or (None, ())
    body = []
    for (line, cells), domains in zip(rows, domain_cells, strict=True):
        is_below_header = header_line is None or line > header_line
        if domains and is_below_header and not is_comment(cells[0]):
            body.append(_DataRow(cells, domains))
    domain_columns, has_domain_header = _choose_domain_columns(names, body, hidden_columns)

    # The table's width is the commonest among rows that have a domain in a cell of its own.
    widths = Counter(len(row.cells) for row in body if _has_lone_domain(row.domain_cells))
    width, regular_count = 0, 0
    if widths:
        width, regular_count = widths.most_common(1)[0]
    has_several_rows = regular_count > 1 or (regular_count == 1 and header is not None)
    is_mostly_regular = regular_count >= MIN_REGULAR_FRACTION * len(body)
    is_regular = width > 1 and has_several_rows and is_mostly_regular
    if header and (has_domain_header or not width):  # A trusted header overrules the rows.
        width = len(names)

    other_texts = _texts_without_domains(body)
    unclear_role_columns, client_hint_columns = [], []
    for column, texts in other_texts.items():
        if may_state_roles(cell_at(names, column), texts):
            unclear_role_columns.append(column)
        if len(body) > 1 and may_mark_client(cell_at(names, column), texts):
            client_hint_columns.append(column)

    return Layout(
        header=header,
        domain_columns=domain_columns,
        has_domain_header=has_domain_header,
        is_regular=is_regular,
        width=width,
        has_domains=bool(body),
        domain_row_count=widths.total(),
        role_column=find_role_column([header_key(name) for name in names], other_texts),
        yes_no_columns=find_yes_no_columns(names, other_texts),
        columns_with_domains=frozenset(_domains_by_column(body)),
        unclear_role_columns=unclear_role_columns,
        client_hint_columns=client_hint_columns,
    )


def _find_domain_cells(rows: Sequence[Row]) -> list[_DomainCells]:
    parse_cell = cache(_parse_cell)  # Tables repeat many of their cells.
    all_rows: list[_DomainCells] = []
    for _line, cells in rows:
        domain_cells = {}
        for column, text in enumerate(cells):
            if cell := parse_cell(text):
                domain_cells[column] = cell
        all_rows.append(domain_cells)
    return all_rows


def _parse_cell(text: str) -> _DomainCell | None:
    text = text[:MAX_CELL_CHARS]
    matches = [match for match in scan_domains(text) if match.domain]
    if not matches:
        return None
    first = matches[0]
    page = first.word if _PATH_PATTERN.search(first.word) else None
    return _DomainCell(str(first.domain), page, is_alone=len(matches) == len(words(text)))


def _has_lone_domain(domain_cells: _DomainCells) -> bool:
    return any(cell.is_alone for cell in domain_cells.values())


def _domains_by_column(body: Sequence[_DataRow]) -> dict[int, list[_DomainCell]]:
    columns: dict[int, list[_DomainCell]] = {}
    for row in body:
        for column, cell in row.domain_cells.items():
            columns.setdefault(column, []).append(cell)
    return columns


def _find_header(
    rows: Sequence[Row], domain_cells: Sequence[_DomainCells], requested_keys: Collection[str]
) -> Row | None:
    last_domain_row = {}
    for index, domains in enumerate(domain_cells):
        for column in domains:
            last_domain_row[column] = index

    scores: dict[int, _HeaderScore] = {}
    is_below_data = False
    for index, (_line, cells) in enumerate(rows[:MAX_TITLE_ROWS]):
        if _has_lone_domain(domain_cells[index]):
            if not is_comment(cells[0]):
                is_below_data = True
            continue
        if _GREETING_PATTERN.match(cells[0]):
            continue

        named_columns = list(_rank_headers(cells))
        exact_columns = [column for column in named_columns if _is_exact_name(cells[column])]
        if is_below_data:  # Here "Web Works" is probably a client, so require an exact name.
            named_columns = exact_columns
        heads_domains = any(last_domain_row.get(column, -1) > index for column in named_columns)
        has_requested_name = any(
            header_key(cell) in requested_keys and not cell.isdecimal() for cell in cells
        )
        filled_count = sum(bool(cell.strip()) for cell in cells)
        precedes_domains = not is_below_data and not domain_cells[index]
        resembles_header = bool(named_columns) or filled_count > 1
        # A header has the name that the user asked for, or a name like "Website" above domains.
        # Failing that, a row above all data will do if it has such a name or several cells.
        if has_requested_name or heads_domains or (precedes_domains and resembles_header):
            scores[index] = _HeaderScore(
                has_requested_name,
                heads_table=heads_domains and filled_count > 1,
                filled_count=filled_count,
                has_exact_name=bool(exact_columns),
            )

    if not scores:
        return None
    return rows[max(scores, key=lambda index: scores[index])]


def _is_exact_name(name: str) -> bool:
    return header_key(name) in DOMAIN_HEADERS


def _rank_headers(names: Sequence[str]) -> dict[int, _HeaderRank]:
    """Return the rank of each column whose name suggests domains."""
    ranks = {}
    for column, name in enumerate(names):
        is_exact = _is_exact_name(name)
        if is_exact:
            position = DOMAIN_HEADERS.index(header_key(name))
        elif positions := _known_word_positions(name):
            position = min(positions)
        else:
            continue
        ranks[column] = _HeaderRank(position >= _GOOD_HEADER_COUNT, not is_exact, position)
    return ranks


def _known_word_positions(name: str) -> list[int]:
    """Return where a header's words are in `DOMAIN_HEADERS`; nothing if it is no likely header."""
    parts = header_key(_CAMEL_CASE_GAP.sub(" ", name)).split()
    positions = [DOMAIN_HEADERS.index(part) for part in parts if part in DOMAIN_HEADERS]
    if not positions or len(parts) > MAX_HEADER_WORDS or _NOT_IN_HEADER.intersection(parts):
        return []
    if any(scan_domains(name[:MAX_CELL_CHARS])):
        return []
    return positions


def _choose_domain_columns(
    names: Sequence[str], body: Sequence[_DataRow], hidden: Collection[int]
) -> tuple[Collection[int], bool]:
    """Return the indexes of the domain columns, and whether a header identified them.

    Use the single column with the best header, or else guess all columns that are mostly domains.
    A `hidden` column is used only if no visible column can take its place.
    """
    keys = [header_key(name) for name in names]
    if _AD_EXPORT_HEADERS.issubset(keys):
        return {keys.index("domain")}, True

    domains = _domains_by_column(body)
    # Ignore columns of links to LinkedIn and the like, unless there are no others.
    candidates = {column for column, cells in domains.items() if not _are_profiles(cells)}
    if not candidates:
        candidates = set(domains)
    filled = _count_filled_cells(body)
    mostly_domains = {column for column in candidates if len(domains[column]) > filled[column] / 2}
    likely_sites = {
        column for column in mostly_domains if not _header_has_word(keys, column, _PERSON_HEADERS)
    }

    # A hidden "Old site" must not beat the visible "Client" and "Competitor 1" by its header.
    hidden_count = max((len(domains[column]) for column in candidates & set(hidden)), default=0)
    for column in likely_sites.difference(hidden):
        lone_count = sum(cell.is_alone for cell in domains[column])
        can_replace_hidden = lone_count > 0 and lone_count >= hidden_count / 2
        if can_replace_hidden and not _header_has_word(keys, column, _OTHER_URL_WORDS):
            candidates = candidates.difference(hidden)
            break

    ranks = _rank_headers(names)
    if named_columns := candidates & ranks.keys():
        # A good header loses if its column has under half as many domains as another candidate.
        top_count = max(len(domains[column]) for column in named_columns)
        well_filled = [column for column in named_columns if len(domains[column]) >= top_count / 2]
        best = min(well_filled, key=lambda column: (column in hidden, ranks[column], column))
        return {best}, True

    # No column with domains has a fitting header. An empty "Website" column still beats domains
    # that are scattered through remarks.
    exact_columns = [column for column in ranks if keys[column] in DOMAIN_HEADERS]
    if exact_columns and not mostly_domains:
        return {min(exact_columns, key=lambda column: ranks[column])}, True

    guessed = likely_sites or mostly_domains or candidates
    visible = guessed.difference(hidden)
    return visible or guessed, False


def _count_filled_cells(body: Sequence[_DataRow]) -> Counter[int]:
    counts: Counter[int] = Counter()
    for row in body:
        counts.update(column for column, text in enumerate(row.cells) if text.strip())
    return counts


def _header_has_word(keys: Sequence[str], column: int, wanted: frozenset[str]) -> bool:
    return not wanted.isdisjoint(cell_at(keys, column).split())


def _are_profiles(cells: Sequence[_DomainCell]) -> bool:
    """Return whether a column links to company profiles on a third-party site like LinkedIn."""
    profiles = [cell for cell in cells if cell.page and is_profile_site(cell.domain)]
    if len(profiles) > len(cells) / 2:
        return True
    # Links to different pages of a single site suggest a directory that we do not know.
    pages = {cell.page for cell in cells}
    return len({cell.domain for cell in cells}) == 1 and None not in pages and len(pages) > 1


def _texts_without_domains(body: Sequence[_DataRow]) -> Mapping[int, Sequence[str]]:
    texts: dict[int, list[str]] = {}
    for row in body:
        for column, text in enumerate(row.cells):
            if text.strip() and column not in row.domain_cells:
                texts.setdefault(column, []).append(text)
    return texts
