"""Create, open and revoke the secret links by which authors share client reports.

A link stores the HTML that its author saw. If a price in it later proves to be misread, `open`
returns the page without that claim, and with a correction. Legacy links have no stored page. They
hold only the report options, which `find` returns so that the report can be rebuilt.

PostgreSQL generates each secret, and queries use its hash, so the secret is in no statement that
could be logged. It is stored unhashed, so that the author can copy the link again.
"""

import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from hashlib import sha256
from typing import Any

import msgspec
from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.accounts.tokens import token_hash
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.followed import listed_domains_sql, visible_lists_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.user_limits import lock_user_limits
from ppcfetch.reports.corrections import Correction, correct_page
from ppcfetch.reports.dependencies import read_copy_change_kinds
from ppcfetch.reports.edits import Edits, lock_hidden_names, redact_texts, without_hidden_names
from ppcfetch.reports.hidden_domains import HiddenDomains
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.redaction import redact_stored_page
from ppcfetch.reports.report import ReportOptions, not_in_list_error, require_rivals
from ppcfetch.reports.saved_ads import SavedAd, read_saved
from ppcfetch.reports.stored_page import StoredPage
from ppcfetch.reports.withdrawals import read_invalid_parts

MAX_LINKS = 200
"""A user can have this many links per domain list."""

_LOCK_CLIENT_ENTRY = text(f"""
SELECT true FROM ({listed_domains_sql(":user")}) listed
WHERE list_id = :list AND domain = :client FOR SHARE
""")

_INSERT_LINK = text(f"""
INSERT INTO reports (
    user_id, list_id, client, first_day, last_day, rivals, sender, comment, with_changes,
    title, notes, findings, client_name, unticked, ticked, with_acts, edits
)
SELECT :user, :list, :client, :first, :last, CAST(:rivals AS text[]), :sender, :comment, :changes,
    :title, CAST(:notes AS jsonb), CAST(:findings AS text[]), :client_name,
    CAST(:unticked AS text[]), CAST(:ticked AS text[]), :acts, CAST(:edits AS jsonb)
WHERE (SELECT count(*) FROM reports WHERE user_id = :user AND list_id = :list) < {MAX_LINKS}
RETURNING id
""")

_ADD_STYLE = text("INSERT INTO report_styles VALUES (:style, :css) ON CONFLICT DO NOTHING")

_ADD_PAGE = text("""
INSERT INTO report_pages (report_id, style, markup, texts, moves)
VALUES (:id, :style, :markup, CAST(:texts AS text[]), CAST(:moves AS jsonb))
""")

_ADD_PICTURES = text("""
INSERT INTO report_pictures (report_id, picture, advertiser_id, user_id)
SELECT DISTINCT CAST(:id AS bigint), picture, advertiser_id, CAST(:user AS bigint) FROM ad_content
WHERE picture = ANY(CAST(:pictures AS bytea[]))
    AND domain = ANY(CAST(:rivals AS text[]) || CAST(:client AS text))
""")

# Erases from the new link every advertiser name that an operator has hidden. The same SQL function
# erases a name that is hidden later from existing links, including legacy links.
_REDACT_HIDDEN_NAMES = text("""
SELECT hide_in_links(advertiser_id, :id) FROM (SELECT DISTINCT advertiser_id FROM hidden_names) ids
""")

_SELECT_PAGE = text("""
SELECT markup, texts, moves, style, ARRAY(
    SELECT hash FROM report_pictures JOIN pictures ON hash = picture WHERE report_id = :id
) AS pictures
FROM report_pages WHERE report_id = :id
""")

_SELECT_STYLE = text("SELECT css FROM report_styles WHERE hash = :hash")

_SELECT_USER_LINKS = text(
    "SELECT * FROM reports WHERE user_id = :user AND list_id = :list ORDER BY id DESC"
)

# The user's links that may need a correction, so that the form need not open every link. Stored
# HTML names the facts that it depends on by keys, which this query searches for. The key
# `idle:oak.example/2026-09-22` means "no ads since that day". A misread ad's claim is `ad:<ID>`.
_SELECT_AFFECTED_LINKS = text("""
SELECT reports.* FROM reports JOIN report_pages ON report_id = id
WHERE user_id = :user AND list_id = :list AND (EXISTS (
    -- The page says "no ads since" a day, but the last day with ads has changed.
    SELECT FROM regexp_matches(markup, 'idle:([^/]+)/([0-9-]+)', 'g') AS idle
    JOIN domain_activity ON domain = idle[1]
    WHERE last_shown_on IS DISTINCT FROM CAST(idle[2] AS date)
) OR EXISTS (
    -- A claim was revised after the link was created, less an hour as the report was read earlier.
    SELECT FROM revised_claims revised
    LEFT JOIN events ON events.id = CAST(substring(claim FROM ':([0-9]+)$') AS bigint)
    WHERE revised.domain = ANY(rivals || client) AND revised_at > created_at - interval '1 hour'
        AND CASE
            -- A volume change by the end of the period always counts, since figures depend on it.
            WHEN act IS NOT NULL THEN day <= last_day
            -- A misread ad counts if the page quotes that rival naming the client.
            WHEN starts_with(claim, 'ad:') THEN strpos(markup, 'mention:' || revised.domain) > 0
            -- An event found after the link was created cannot be on the page.
            WHEN known_at > created_at THEN false
            -- Any other claim counts if the page has its key.
            ELSE strpos(markup, coalesce('event:' || events.id, claim)) > 0
        END
))
""")

_SELECT_BY_HASH = text(f"""
SELECT reports.* FROM reports JOIN users ON users.id = user_id AND disabled_at IS NULL
WHERE sha256(decode(secret, 'escape')) = :hash
    AND list_id IN (SELECT id FROM ({visible_lists_sql("reports.user_id")}) seen)
""")

_DELETE_LINK = text("DELETE FROM reports WHERE id = :id AND user_id = :user AND list_id = :list")


@dataclass(frozen=True, slots=True)
class ReportLink:
    """A report that anybody with the secret can read."""

    id: int
    options: ReportOptions
    secret: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class _OpenedLink:
    """A link's stored page, with the removals and corrections since the link was created."""

    author: int
    page: StoredPage
    style: bytes
    """The hash of its stylesheet."""
    removed: Collection[str]
    """The keys of the page's parts to omit, such as `elm.example` if that rival left the list."""
    pictures: Collection[bytes]
    """The hashes of the page's pictures that are still stored."""
    corrections: Sequence[Correction]
    """Notes on the claims that we have withdrawn, which are already removed from `page`."""


class ReportLinks:
    """The store of report links. Raises: DatabaseUnavailable from every method."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def create(self, options: ReportOptions, page: StoredPage | None = None, css: str = "") -> None:
        """Store a new link, with its page and that page's stylesheet. Raises: NotAllowedNow.

        Without a page, the link's report is rebuilt on each visit.
        """
        edits = msgspec.json.encode(options.edits, order="sorted").decode()
        parameters = {
            **options.values,  # user, list, client, rivals
            "sender": options.sender,
            "comment": options.comment,
            "changes": options.with_changes,
            "acts": options.with_volume_changes,  # Whether launches and stops are listed.
            "edits": edits if options.is_concise else None,  # NULL marks the older, longer layout.
            "title": options.title,
            "notes": json.dumps({ad.id: ad.note for ad in options.saved}),
            "findings": sorted(options.findings),
            "client_name": options.client_name,
            # The keys of the rows that the author excluded, and of the opt-in rows they included.
            "unticked": sorted(options.unticked),
            "ticked": None if options.ticked is None else sorted(options.ticked),
            "first": options.period.first,
            "last": options.period.last,
        }
        with translate_db_errors(), self._engine.begin() as connection:
            lock_hidden_names(connection)
            lock_user_limits(connection, options.user_id)
            if not connection.scalar(_LOCK_CLIENT_ENTRY, parameters):
                raise not_in_list_error(options.client)
            require_rivals(connection, options)
            link_id = connection.scalar(_INSERT_LINK, parameters)
            if link_id is None:
                sentence = _("You already have {} links for this list. Revoke one first.")
                raise NotAllowedNow(sentence.format(MAX_LINKS))
            if page:
                _add_page(connection, options.values | {"id": link_id}, page, css)
            connection.execute(_REDACT_HIDDEN_NAMES, {"id": link_id})

    def without_hidden_names(self, options: ReportOptions) -> ReportOptions:
        """Redact hidden advertiser names from the author's texts, as storing a link would."""
        texts = [options.title, options.comment, options.sender, options.client_name]
        texts += [ad.note for ad in options.saved]
        with translate_db_errors(), self._engine.connect() as connection:
            redacted = redact_texts(connection, options.list_id, texts)
        return replace(
            options,
            title=redacted[options.title],
            comment=redacted[options.comment],
            sender=redacted[options.sender],
            client_name=redacted[options.client_name],
            saved=[replace(ad, note=redacted[ad.note]) for ad in options.saved],
        )

    def of_list(self, list_id: int, user_id: int) -> Sequence[ReportLink]:
        """Return a user's links for a list, newest first, without their saved ads."""
        with translate_db_errors(), self._engine.connect() as connection:
            rows = connection.execute(_SELECT_USER_LINKS, {"list": list_id, "user": user_id})
            return [ReportLink(row.id, _options_from_row(row), row.secret) for row in rows]

    def find(self, secret: str) -> ReportOptions | None:
        """Return a link's options; None if the link is unknown or its author has lost access."""
        with translate_db_errors(), self._engine.connect() as connection:
            row = connection.execute(_SELECT_BY_HASH, {"hash": token_hash(secret)}).one_or_none()
            if row is None:
                return None
            saved = read_saved(connection, row.list_id, row.user_id) if row.notes else ()
            included = [
                replace(ad, note=row.notes[str(ad.id)]) for ad in saved if str(ad.id) in row.notes
            ]
            options = _options_from_row(row, included)
            return replace(
                options, edits=without_hidden_names(connection, row.list_id, options.edits)
            )

    def open(self, secret: str) -> _OpenedLink | None:
        """Return a link's corrected page; None for a legacy link, or where `find` returns None."""
        with translate_db_errors(), self._engine.connect() as connection:
            row = connection.execute(_SELECT_BY_HASH, {"hash": token_hash(secret)}).one_or_none()
            return _open_link(connection, row) if row else None

    def corrections_in(self, list_id: int, user_id: int) -> Mapping[int, Sequence[Correction]]:
        """Return the corrections in a user's links for a list, by link ID, where there are any."""
        with translate_db_errors(), self._engine.connect() as connection:
            rows = connection.execute(
                _SELECT_AFFECTED_LINKS, {"list": list_id, "user": user_id}
            ).all()
            opened = ((row.id, _open_link(connection, row)) for row in rows)
            return {
                link_id: link.corrections for link_id, link in opened if link and link.corrections
            }

    def find_style(self, digest: bytes) -> str | None:
        """Return the stylesheet of stored pages that has this hash."""
        with translate_db_errors(), self._engine.connect() as connection:
            css: str | None = connection.scalar(_SELECT_STYLE, {"hash": digest})
            return css

    def revoke(self, list_id: int, user_id: int, link_id: int) -> bool:
        """Delete one of a user's links; return whether it existed."""
        with translate_db_errors(), self._engine.begin() as connection:
            parameters = {"id": link_id, "list": list_id, "user": user_id}
            return bool(connection.execute(_DELETE_LINK, parameters).rowcount)


def _open_link(connection: Connection, link: Row[Any]) -> _OpenedLink | None:
    stored = connection.execute(_SELECT_PAGE, {"id": link.id}).one_or_none()
    if stored is None:
        return None
    page, options = StoredPage(stored.markup, stored.texts), _options_from_row(link)
    invalid = read_invalid_parts(connection, options, page, stored.moves)
    page = replace(page, texts=redact_stored_page(HiddenDomains(connection, options), page.texts))
    page, corrections = correct_page(page, invalid)
    return _OpenedLink(
        link.user_id, page, stored.style, invalid.removed, stored.pictures, corrections
    )


def _add_page(
    connection: Connection, link: Mapping[str, object], page: StoredPage, css: str
) -> None:
    parameters = {
        **link,
        "style": sha256(css.encode()).digest(),
        "css": css,
        "markup": page.markup,
        "texts": list(page.texts),
        # Record what kind of change each event is now ("price_cut"), to detect later revisions.
        "moves": json.dumps(read_copy_change_kinds(connection, page.dependencies)),
        "pictures": list(page.pictures),
    }
    for statement in (_ADD_STYLE, _ADD_PAGE, _ADD_PICTURES):
        connection.execute(statement, parameters)


def _options_from_row(row: Row[Any], saved: Sequence[SavedAd] = ()) -> ReportOptions:
    return ReportOptions(
        user_id=row.user_id,
        list_id=row.list_id,
        client=DomainName(row.client),
        period=ReportPeriod(row.first_day, row.last_day),
        listed_by=row.created_at,
        rivals=None if row.rivals is None else tuple(map(DomainName, row.rivals)),
        sender=row.sender,
        comment=row.comment,
        with_changes=row.with_changes,
        with_volume_changes=row.with_acts,
        title=row.title,
        saved=saved,
        findings=frozenset(row.findings),
        client_name=row.client_name,
        unticked=frozenset(row.unticked),
        ticked=None if row.ticked is None else frozenset(row.ticked),
        edits=msgspec.convert(row.edits or {}, Edits),
        is_concise=row.edits is not None,
    )
