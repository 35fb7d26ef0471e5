"""Compare a client with its rivals. A report has a bounded size, however long the list is."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

from sqlalchemy import Connection, text

from ppcfetch.catalogue.figures import SUMS
from ppcfetch.days import start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.reporting.reports.chapter import Chapter, read_chapter
from ppcfetch.reporting.reports.edits import Edits
from ppcfetch.reporting.reports.period import Period
from ppcfetch.reporting.reports.saved_ads import SavedAd
from ppcfetch.reporting.reports.typed import parse_line, parse_lines
from ppcfetch.tracking.scope import followed_by, listed_for
from ppcfetch.words import _

COMPARED = 200
"""Domains whose ads are counted: the client, and the rivals with the most stored ads."""
RIVALS = 8
"""Those with the most ads in the period, which are in the chart and have a chapter."""
NAMED = 20
"""Unchecked domains that are named."""
MAX_TITLE, MAX_SENDER, MAX_COMMENT = 100, 100, 2_000
"""In characters."""
ARCHIVED = timedelta(days=365)
"""How long the archive keeps an ad after it was last shown."""

_LISTED = f"""
SELECT domain, ads, created_at, checked_at, coalesce(checked_at >= :start, false) AS is_known
FROM ({followed_by(":user", "CAST(:list AS bigint)")}) listed LEFT JOIN domains USING (domain)
WHERE since <= coalesce(CAST(:listed_by AS timestamptz), 'infinity')
    AND (domain = :client OR coalesce(domain = ANY(CAST(:rivals AS text[])), true))
"""

_BASIS = text(f"""
SELECT count(*) AS listed, count(*) FILTER (WHERE NOT is_known) AS unchecked,
    (array_agg(domain ORDER BY domain) FILTER (WHERE NOT is_known))[1 : {NAMED}] AS names,
    bool_or(domain = :client) AS has_client, now() AS made_at
FROM ({_LISTED}) listed
""")

_STANDINGS = text(f"""
SELECT domain, created_at, checked_at, counted.active, counted.new FROM (
    SELECT * FROM ({_LISTED}) listed WHERE is_known
    ORDER BY domain = :client DESC, ads DESC, domain LIMIT {COMPARED}
) compared
CROSS JOIN LATERAL (
    SELECT {SUMS} FROM ad_days
    WHERE domain = compared.domain AND advertiser_id = '' AND day > :quiet
) counted
ORDER BY counted.active DESC, domain
""")

_BEFORE = text(f"""
SELECT domain, counted.active FROM unnest(CAST(:domains AS text[])) AS asked (domain)
CROSS JOIN LATERAL (
    SELECT {SUMS} FROM ad_days WHERE domain = asked.domain AND advertiser_id = '' AND day > :quiet
) counted
""")

_NAMED = text(f"SELECT domain FROM ({_LISTED}) listed")

_NOT_LISTED = text(f"""
SELECT unnest(CAST(:rivals AS text[]))
EXCEPT SELECT domain FROM ({listed_for(":user")}) listed WHERE list_id = :list
""")


@dataclass(frozen=True, slots=True)
class Brief:
    """What a report is to be about."""

    user_id: int
    """Its author, whose verdicts it shows."""
    list_id: int
    client: DomainName
    period: Period
    listed_by: datetime | None = None
    """Domains that joined the list later are left out."""
    rivals: Sequence[DomainName] | None = None
    """None stands for all other domains of the list, as in links of earlier releases."""
    sender: str = ""
    comment: str = ""
    with_changes: bool = True
    """Whether it is a `CompetitorReport`. Links of earlier releases stay a `Report`."""
    title: str = ""
    saved: Sequence[SavedAd] = ()
    """The ticked saved ads, with the notes that the client is to read."""
    findings: Collection[str] = ()
    """The ticked advertisers and domains that used the brand."""
    client_name: str = ""
    """What the report calls the client. If empty, it uses the domain."""
    unticked: Collection[str] = ()
    """The keys of the rows about rivals that are left out."""
    ticked: Collection[str] | None = None
    """The keys of the unconfirmed rows that are let in. Links of earlier releases have all."""
    with_acts: bool = True
    """Whether it lists launches, stops and the like, and the offers in most ads.

    Links of earlier releases do not, and have the lowest prices.
    """
    edits: Edits = field(default_factory=Edits)
    is_concise: bool = True
    """Whether a rival has three rows with their ads, and only its main offers.

    Links of earlier releases keep six rows and the newest ads, and get no row for many prices.
    """

    @property
    def values(self) -> dict[str, object]:
        """Whose report it is and whom it names, for statements."""
        return {
            "user": self.user_id,
            "list": self.list_id,
            "client": self.client.name,
            "rivals": None if self.rivals is None else [rival.name for rival in self.rivals],
        }


@dataclass(frozen=True, slots=True)
class Standing:
    """A domain's ads in the period."""

    domain: DomainName
    checked_at: datetime
    ads: int
    new: int
    chapter: Chapter | None
    before: int | None = None
    """Its ads in the period before; None if the archive had dropped some before we first looked."""


@dataclass(frozen=True, slots=True)
class Report:
    """What a client reads."""

    brief: Brief
    made_at: datetime
    standings: Sequence[Standing]
    """The most ads first."""
    listed: int
    unchecked: int
    """Domains without a complete check since the period began. They have no standing."""
    unchecked_names: Sequence[DomainName]

    @property
    def client(self) -> Standing | None:
        """The client's standing, None if it is unchecked."""
        return next((one for one in self.standings if one.domain == self.brief.client), None)


def read_report(connection: Connection, brief: Brief) -> Report:
    """Return a report. Raises: NotAllowedNow if it names a domain that its list lacks."""
    report = read_standings(connection, brief)
    rivals = [one.domain for one in report.standings if one.domain != brief.client][:RIVALS]
    standings = [
        replace(one, chapter=read_chapter(connection, one.domain, brief.period, brief.user_id))
        if one.domain in {brief.client, *rivals}
        else one
        for one in report.standings
    ]
    return replace(report, standings=standings)


def read_standings(connection: Connection, brief: Brief) -> Report:
    """Return the same without chapters."""
    values = {
        **brief.values,
        "listed_by": brief.listed_by,
        "start": start_of(brief.period.first),
        **brief.period.values,
    }
    basis = connection.execute(_BASIS, values).one()
    if not basis.has_client:
        raise not_listed(brief.client)
    if brief.listed_by is None:
        require_rivals(connection, brief)
    rows = connection.execute(_STANDINGS, values).all()
    earlier = brief.period.before
    known = [row.domain for row in rows if row.created_at - ARCHIVED <= start_of(earlier.first)]
    found = connection.execute(_BEFORE, {"domains": known, **earlier.values})
    before = {row.domain: row.active for row in found}
    standings = [
        Standing(
            DomainName(row.domain),
            row.checked_at,
            row.active,
            row.new,
            None,
            before.get(row.domain),
        )
        for row in rows
    ]
    names = [DomainName(name) for name in basis.names or ()]
    return Report(brief, basis.made_at, standings, basis.listed, basis.unchecked, names)


def read_shown_saved(connection: Connection, brief: Brief) -> Sequence[SavedAd]:
    """Return the ticked saved ads, except those of a rival that has left the list."""
    named = read_named(connection, brief) if brief.saved else set()
    return [one for one in brief.saved if one.domain.name in named]


def read_named(connection: Connection, brief: Brief) -> set[str]:
    """Return the client and those rivals of a report that have not left the list."""
    values = brief.values | {"listed_by": brief.listed_by, "start": brief.period.start}
    return set(connection.scalars(_NAMED, values))


def require_rivals(connection: Connection, brief: Brief) -> None:
    """Make sure that the rivals are in the list, and not too many. Raises: NotAllowedNow."""
    if len(brief.rivals or ()) >= COMPARED:
        raise NotAllowedNow(_("Choose at most {} rivals.").format(COMPARED - 1))
    if missing := connection.scalar(_NOT_LISTED, brief.values):
        raise not_listed(DomainName(missing))


def parse_title(typed: str) -> str:
    """Return a title on one line. Raises: NotAllowedNow."""
    return parse_line(typed, MAX_TITLE, _("The title has {} characters, but at most {} fit."))


def parse_client_name(typed: str) -> str:
    """Return the client's name on one line. Raises: NotAllowedNow."""
    refusal = _("The client’s name has {} characters, but at most {} fit.")
    return parse_line(typed, MAX_TITLE, refusal)


def parse_sender(typed: str) -> str:
    """Return the sender's name on one line. Raises: NotAllowedNow."""
    refusal = _("The sender’s name has {} characters, but at most {} fit.")
    return parse_line(typed, MAX_SENDER, refusal)


def parse_comment(typed: str) -> str:
    """Return a comment with its line breaks. Raises: NotAllowedNow."""
    return parse_lines(typed, MAX_COMMENT, _("The comment has {} characters, but at most {} fit."))


def not_listed(client: DomainName) -> NotAllowedNow:
    """Return the error for a domain that the list does not have."""
    return NotAllowedNow(_("{} is not in this list.").format(client.unicode))
