"""Find a table's header, and choose its columns by their names and their content."""

import re
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache, cached_property

from ppcfetch.domains.domain_list.free_text import PLATFORMS, find, is_comment, short, words
from ppcfetch.domains.domain_list.roles import role_of_label, says_rival, says_yes
from ppcfetch.domains.domain_list.rows import Row

HEADERS = (
    *("domain", "domains", "domain name", "root domain", "website", "websites", "web site"),
    *("website url", "url", "urls", "host", "hostname", "site", "homepage", "webseite"),
    *("sites", "web", "www", "link", "internet", "domaine", "dominio", "domínio", "domein"),
    *("domena", "домен", "сайт", "ドメイン", "域名", "网站"),
)
"""Names of the column that is used if none is named, the best first."""
MAX_TITLE_ROWS = 50
MAX_HEADER_WORDS = 4
MAX_JUDGED = 500
"""Characters of a cell that count for the choice."""
REGULAR = 0.8
"""The share of rows that must look alike for a text without a known header to be a table."""

_NOT_IN_HEADER = frozenset(
    {"the", "these", "our", "my", "are", "is", "please"}
    | {"mail", "email", "logo", "image", "profile", "linkedin", "facebook", "twitter"}
)
"""Words of a sentence, and of a column with addresses of something else."""
_OF_PEOPLE = frozenset({"owner", "contact", "kontakt", "manager", "user", "username", "login"})
"""Such columns have names like k.bauer, and some surnames are endings as well."""
_OF_ADS = frozenset({"domain", "advertiser id", "ad id"})
"""Our own downloads of ads. Where `domain` is empty, no other column stands in for it."""
_OF_ROLES = frozenset({"role", "rolle", "rôle", "rol", "ruolo", "rola", "роль", "relationship"})
_OF_KINDS = frozenset({"type", "typ", "tipo", "kind", "category", "kategorie", "group", "status"})
"""Such a column has the roles if one of its cells says one."""
_GREETING = re.compile(r"(?:hi|hello|hey|dear|hallo|thanks)\b", re.IGNORECASE)
_PAGE = re.compile(r"\w/[^/]")


@dataclass(frozen=True)
class Layout:
    """Where a table begins, and which of its columns have the domains."""

    header: Row | None
    chosen: Collection[int]
    """Places of columns, counted from 0."""
    is_named: bool
    """Whether the header says that the chosen column has domains."""
    is_regular: bool
    """Whether the rows look like a table even without such a header."""
    width: int
    has_domains: bool
    listed: int = 0
    """How many rows have a domain in a cell of its own."""
    roles: int | None = None
    """The place of the column whose cells say client or rival."""
    marks: Mapping[int, bool] = field(default_factory=dict, hash=False)
    """The places of yes-or-no columns, and whether a yes means a rival."""
    with_domains: Collection[int] = ()
    """The places of all columns with domains, chosen or not."""

    @property
    def names(self) -> Sequence[str]:
        """The cells of the header."""
        return self.header[1] if self.header else ()

    def name_of(self, place: int) -> str:
        """Return what a column is called: its header if that is unique, or else its number."""
        names = [short(" ".join(name.split())) for name in self.names]
        is_unique = place < len(names) and [*map(folded, names)].count(folded(names[place])) == 1
        is_word = is_unique and any(char.isalpha() for char in names[place])
        return names[place] if is_word else str(place + 1)

    def role_in(self, cells: Sequence[str]) -> str:
        """Return a row's cell in the column of roles, or an empty string."""
        return "" if self.roles is None else "".join(cells[self.roles : self.roles + 1]).strip()

    @cached_property
    def rivals_by_header(self) -> Mapping[int, bool]:
        """Whether a column is of rivals, if its header says so, as "Competitor URL" does."""
        said = enumerate(map(says_rival, self.names))
        return {place: role for place, role in said if role is not None}

    @property
    def names_rivals(self) -> bool:
        """Whether the first column has the names of rivals, as in "Competitor, Website"."""
        return self.rivals_by_header == {0: True} and bool(role_of_label(self.names[0]))

    def place_of(self, name: str) -> int | None:
        """Return the place of the column with a name or a number."""
        if re.fullmatch("[1-9][0-9]{0,2}", name):
            return int(name) - 1
        for place, own in enumerate(self.names):
            if folded(name) in {folded(own), folded(short(" ".join(own.split())))}:
                return place
        return None


@dataclass(frozen=True, slots=True)
class _Cell:
    """A cell with a domain."""

    domain: str
    page: str | None
    """The link, if it leads to a page within the site."""
    is_alone: bool
    """Whether there are no other words."""


def folded(name: str) -> str:
    """Return the name of a column without what people vary."""
    return " ".join(re.findall(r"[^\W_]+", name[:MAX_JUDGED].casefold()))


def find_layout(rows: Sequence[Row], wanted: Collection[str] = ()) -> Layout:
    """Return the layout that the first rows suggest. A row with a `wanted` name is the header."""
    judge = cache(_judge)
    found = [
        {place: cell for place, text in enumerate(cells) if (cell := judge(text))}
        for _line, cells in rows
    ]
    at = _header_at(rows, found, {*map(folded, wanted)} - {""})
    header = None if at is None else rows[at]
    body = [
        (cells, domains)
        for (line, cells), domains in zip(rows, found, strict=True)
        if domains and (header is None or line > header[0]) and not is_comment(cells[0])
    ]
    widths = Counter(
        len(cells) for cells, domains in body if any(one.is_alone for one in domains.values())
    )
    width, alike = widths.most_common(1)[0] if widths else (0, 0)
    names = header[1] if header else ()
    chosen, is_named = _choose(names, body)
    others: dict[int, list[str]] = {}
    for cells, domains in body:
        for place, text in enumerate(cells):
            if text.strip() and place not in domains:
                others.setdefault(place, []).append(text)
    return Layout(
        header,
        chosen,
        is_named,
        is_regular=width > 1 and alike + bool(header) > 1 and alike >= REGULAR * len(body),
        width=len(header[1]) if header and (is_named or not width) else width,
        has_domains=bool(body),
        listed=widths.total(),
        roles=_place_of_roles(names, others),
        marks=_marks(names, others),
        with_domains=frozenset(place for _cells, domains in body for place in domains),
    )


def _place_of_roles(names: Sequence[str], columns: Mapping[int, Sequence[str]]) -> int | None:
    """Return the column in which most filled cells say client or rival, or one named for that.

    One cell must be a bare label, because a company may be called Rival Sports.
    """
    said = {at: sum(says_rival(text) is not None for text in columns[at]) for at in columns}
    named = [at for at, name in enumerate(names) if folded(name) in _OF_ROLES]
    kinds = [at for at, name in enumerate(names) if _OF_KINDS & {*folded(name).split()}]
    places = [at for at in named if said.get(at)]
    places += [
        at
        for at in sorted(said, key=said.__getitem__, reverse=True)
        if 2 * said[at] >= len(columns[at])
        and any(role_of_label(text) is not None for text in columns[at])
    ]
    return next(iter(places + [at for at in kinds if said.get(at)] + named), None)


def _marks(names: Sequence[str], columns: Mapping[int, Sequence[str]]) -> Mapping[int, bool]:
    """Return the columns that answer a header such as "Competitor?" with yes or no."""
    return {
        at: role
        for at, name in enumerate(names)
        if (role := role_of_label(name)) is not None and at in columns
        if 2 * sum(says_yes(text) is not None for text in columns[at]) >= len(columns[at])
    }


def _judge(text: str) -> _Cell | None:
    text = text[:MAX_JUDGED]
    found = [one for one in find(text) if one.domain]
    if not found:
        return None
    page = found[0].word if _PAGE.search(found[0].word) else None
    return _Cell(str(found[0].domain), page, is_alone=len(found) == len(words(text)))


def _rank(name: str) -> float | None:
    """Return how well a name fits a column of domains, 0 at best; None if it does not."""
    if folded(name) in HEADERS:
        return HEADERS.index(folded(name))
    parts = folded(re.sub("(?<=[a-z])(?=[A-Z])", " ", name)).split()
    ranks = [HEADERS.index(part) for part in parts if part in HEADERS]
    if not ranks or len(parts) > MAX_HEADER_WORDS or _NOT_IN_HEADER.intersection(parts):
        return None
    if any(find(name[:MAX_JUDGED])):
        return None
    url = HEADERS.index("url")  # Company Website is better than URL, and worse than Website
    return url - 1 / (min(ranks) + 2) if min(ranks) < url else len(HEADERS) + min(ranks)


def _header_at(
    rows: Sequence[Row], found: Sequence[Mapping[int, _Cell]], wanted: Collection[str]
) -> int | None:
    """Return which row is the header: the one that names a column of domains, or the widest."""
    last_domain = {place: at for at, domains in enumerate(found) for place in domains}
    candidates, after_data = [], False
    for at, (_line, cells) in enumerate(rows[:MAX_TITLE_ROWS]):
        if any(cell.is_alone for cell in found[at].values()):
            after_data = after_data or not is_comment(cells[0])
            continue
        if _GREETING.match(cells[0]):
            continue
        named = [place for place, cell in enumerate(cells) if _rank(cell) is not None]
        if after_data:  # a client called Web Works must not turn the rows above into titles
            named = [place for place in named if folded(cells[place]) in HEADERS]
        leads = any(last_domain.get(place, -1) > at for place in named)
        is_wanted = any(folded(cell) in wanted and not cell.isdecimal() for cell in cells)
        filled = sum(bool(cell.strip()) for cell in cells)
        if is_wanted or leads or (not after_data and not found[at] and (named or filled > 1)):
            is_exact = any(folded(cells[place]) in HEADERS for place in named)
            candidates.append((is_wanted, leads and filled > 1, filled, is_exact, -at))
    return -max(candidates)[-1] if candidates else None


def _choose(
    names: Sequence[str], body: Sequence[tuple[Sequence[str], Mapping[int, _Cell]]]
) -> tuple[Collection[int], bool]:
    """Return the best named column, or else all that consist of domains; and which of the two."""
    if _OF_ADS.issubset(header := [*map(folded, names)]):
        return {header.index("domain")}, True
    columns: dict[int, list[_Cell]] = {}
    filled: Counter[int] = Counter()
    for cells, domains in body:
        filled.update(place for place, text in enumerate(cells) if text.strip())
        for place, cell in domains.items():
            columns.setdefault(place, []).append(cell)
    sites = {place for place, cells in columns.items() if not _are_profiles(cells)} or {*columns}
    ranks = {place: rank for place, name in enumerate(names) if (rank := _rank(name)) is not None}
    mostly = {place for place in sites if 2 * len(columns[place]) > filled[place]}
    if named := sites & ranks.keys():
        most = max(len(columns[place]) for place in named)
        return {min(named, key=lambda at: (2 * len(columns[at]) < most, ranks[at], at))}, True
    exact = [place for place in ranks if folded(names[place]) in HEADERS]
    if exact and not mostly:
        return {min(exact, key=ranks.__getitem__)}, True
    people = {place for place, name in enumerate(names) if _OF_PEOPLE & {*folded(name).split()}}
    return mostly - people or mostly or sites, False


def _are_profiles(cells: Sequence[_Cell]) -> bool:
    """Return whether a column links to pages about companies, all at somebody else's site."""
    if 2 * sum(bool(cell.page) and cell.domain in PLATFORMS for cell in cells) > len(cells):
        return True
    pages = {cell.page for cell in cells}
    return len({cell.domain for cell in cells}) == 1 and None not in pages and len(pages) > 1
