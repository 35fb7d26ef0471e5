"""Create, open and revoke the secret links by which authors share client reports.

A link stores the HTML that its author saw. If a price in it later proves to be misread, `open`
returns the page without that claim, and with a correction. Legacy links have no stored page. They
hold only the report options, which `find` returns so that the report can be rebuilt.

PostgreSQL generates each secret, and queries use its hash, so the secret is in no statement that
could be logged. It is stored unhashed, so that the author can copy the link again.

Some columns have older names: `with_acts` says whether launches and stops are listed, `events.act`
holds the details of one of those, and `moves` has the kinds of the copy changes on a page.
"""

import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from hashlib import sha256
from typing import Any

import msgspec
from sqlalchemy import Connection, Engine, Row

from ppcfetch.accounts.tokens import token_hash
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.followed import editable_lists_sql, visible_list_entries_sql, visible_lists_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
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


@dataclass(frozen=True, slots=True)
class ReportLink:
    """A report that anybody with the secret can read."""

    id: int
    options: ReportOptions
    secret: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class OpenedLink:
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
        with translate_db_errors(), self._engine.begin() as connection:
            lock_hidden_names(connection)
            lock_user_limits(connection, options.user_id)
            lock_client = t"""
                SELECT true FROM ({visible_list_entries_sql(options.user_id)}) listed
                WHERE list_id = {options.list_id} AND domain = {options.client.name}
                FOR SHARE
            """
            if not run_sql(connection, lock_client).scalar():
                raise not_in_list_error(options.client)
            require_rivals(connection, options)

            link_id = _insert_link(connection, options)
            if link_id is None:
                sentence = _("You already have {} links for this list. Revoke one first.")
                raise NotAllowedNow(sentence.format(MAX_LINKS))
            if page:
                _add_page(connection, link_id, options, page, css=css)

            # Erase from the new link every advertiser name that an operator has hidden. When a name
            # is hidden later, the same SQL function erases it from all links, even legacy ones.
            erase_hidden_names = t"""
                SELECT hide_in_links(advertiser_id, {link_id})
                FROM (SELECT DISTINCT advertiser_id FROM hidden_names) hidden_advertisers
            """
            run_sql(connection, erase_hidden_names)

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
        query = t"""
            SELECT * FROM reports WHERE user_id = {user_id} AND list_id = {list_id} ORDER BY id DESC
        """
        with translate_db_errors(), self._engine.connect() as connection:
            rows = run_sql(connection, query)
            return [ReportLink(row.id, _options_from_row(row), row.secret) for row in rows]

    def find(self, secret: str) -> ReportOptions | None:
        """Return a link's options; None if the link is unknown or its author has lost access."""
        with translate_db_errors(), self._engine.connect() as connection:
            row = _read_link(connection, secret)
            if row is None:
                return None

            # The link records its saved ads as notes by ID. An ad that is no longer saved is gone.
            saved_ads = []
            if row.notes:
                for ad in read_saved(connection, row.list_id, row.user_id):
                    if str(ad.id) in row.notes:
                        saved_ads.append(replace(ad, note=row.notes[str(ad.id)]))

            options = _options_from_row(row, saved_ads)
            edits = without_hidden_names(connection, row.list_id, options.edits)
            return replace(options, edits=edits)

    def open(self, secret: str) -> OpenedLink | None:
        """Return a link's corrected page; None for a legacy link, or where `find` returns None."""
        with translate_db_errors(), self._engine.connect() as connection:
            row = _read_link(connection, secret)
            if row is None:
                return None
            return _open_link(connection, row)

    def corrections_in(self, list_id: int, user_id: int) -> Mapping[int, Sequence[Correction]]:
        """Return the corrections in a user's links for a list, by link ID, where there are any."""
        corrections = {}
        with translate_db_errors(), self._engine.connect() as connection:
            for row in _read_affected_links(connection, list_id, user_id):
                link = _open_link(connection, row)
                if link and link.corrections:
                    corrections[row.id] = link.corrections
        return corrections

    def find_style(self, digest: bytes) -> str | None:
        """Return the stylesheet of stored pages that has this hash."""
        query = t"SELECT css FROM report_styles WHERE hash = {digest}"
        with translate_db_errors(), self._engine.connect() as connection:
            css: str | None = run_sql(connection, query).scalar()
            return css

    def revoke(self, list_id: int, user_id: int, link_id: int) -> bool:
        """Delete one of a user's links; return whether it existed."""
        query = t"""
            DELETE FROM reports WHERE id = {link_id} AND user_id = {user_id} AND list_id = {list_id}
        """
        with translate_db_errors(), self._engine.begin() as connection:
            return bool(run_sql(connection, query).rowcount)


def read_linked_reports(
    connection: Connection, user_id: int, list_ids: list[int], last_days: list[date]
) -> Mapping[tuple[int, DomainName | None, date, date], bool]:
    """Find the reports that end on one of `last_days` and already have a secret link.

    Map each (list ID, client, first day, last day) to whether the user has created such a link.
    Somebody else's link counts only if both users may edit the list.
    """
    query = t"""
        SELECT list_id, client, first_day, last_day, bool_or(user_id = {user_id}) AS is_own
        FROM reports
        JOIN users author ON author.id = reports.user_id AND author.disabled_at IS NULL
        WHERE list_id = ANY(CAST({list_ids} AS bigint[]))
            AND last_day = ANY(CAST({last_days} AS date[]))
            AND (user_id = {user_id} OR (
                list_id IN (SELECT id FROM ({editable_lists_sql(user_id)}) of_user)
                AND list_id IN (SELECT id FROM ({editable_lists_sql(t"author.id")}) of_author)
            ))
        GROUP BY list_id, client, first_day, last_day
    """
    return {
        (row.list_id, DomainName(row.client), row.first_day, row.last_day): row.is_own
        for row in run_sql(connection, query, plan_once=True)
    }


def _insert_link(connection: Connection, options: ReportOptions) -> int | None:
    """Store a link's options and return its ID; None if the author has too many links."""
    notes = json.dumps({ad.id: ad.note for ad in options.saved})
    # A null in `ticked` or `edits` marks a report in an older layout; see `_options_from_row`.
    confirmed = None
    if options.confirmed is not None:
        confirmed = sorted(options.confirmed)
    edits = None
    if options.is_concise:
        edits = msgspec.json.encode(options.edits, order="sorted").decode()

    query = t"""
        INSERT INTO reports (
            user_id, list_id, client,
            first_day, last_day, rivals,
            title, sender, client_name, comment,
            with_changes, with_acts,
            notes, findings,
            unticked, ticked,
            edits
        )
        SELECT {options.user_id}, {options.list_id}, {options.client.name},
            {options.period.first}, {options.period.last}, CAST({options.rival_names} AS text[]),
            {options.title}, {options.sender}, {options.client_name}, {options.comment},
            {options.with_changes}, {options.with_volume_changes},
            CAST({notes} AS jsonb), CAST({sorted(options.findings)} AS text[]),
            CAST({sorted(options.unticked)} AS text[]), CAST({confirmed} AS text[]),
            CAST({edits} AS jsonb)
        WHERE (
            SELECT count(*) FROM reports
            WHERE user_id = {options.user_id} AND list_id = {options.list_id}
        ) < {MAX_LINKS:literal}
        RETURNING id
    """
    return run_sql(connection, query).scalar()


def _read_link(connection: Connection, secret: str) -> Row[Any] | None:
    query = t"""
        SELECT reports.*
        FROM reports
        JOIN users ON users.id = reports.user_id AND users.disabled_at IS NULL
        WHERE sha256(decode(secret, 'escape')) = {token_hash(secret)}
            AND list_id IN (SELECT id FROM ({visible_lists_sql(t"reports.user_id")}) visible_lists)
    """
    return run_sql(connection, query).one_or_none()


def _read_affected_links(connection: Connection, list_id: int, user_id: int) -> Sequence[Row[Any]]:
    """Return the user's links that may need a correction, so that not every link must be opened.

    A page's stored HTML (`markup`) names the facts that it relies on by keys such as `event:12`;
    see `dependencies`. The query searches the HTML for those keys.
    """
    # A key that begins `idle:oak.example/2026-09-22` means "Oak has had no ads since that day".
    last_day_with_ads_has_changed = t"""
        SELECT FROM regexp_matches(report_pages.markup, 'idle:([^/]+)/([0-9-]+)', 'g') AS idle_key
        JOIN domain_activity ON domain_activity.domain = idle_key[1]
        WHERE domain_activity.last_shown_on IS DISTINCT FROM CAST(idle_key[2] AS date)
    """
    claim_was_revised = t"""
        SELECT FROM revised_claims
        LEFT JOIN events ON events.id = CAST(substring(claim FROM ':([0-9]+)$') AS bigint)
        WHERE revised_claims.domain = ANY(reports.rivals || reports.client)
            -- Allow an hour, because the report was read before its link was created.
            AND revised_claims.revised_at > reports.created_at - interval '1 hour'
            AND CASE
                -- A launch, stop or the like by the period's end always counts, because the
                -- figures depend on it.
                WHEN events.act IS NOT NULL THEN events.day <= reports.last_day
                -- A misread ad counts if the page quotes that rival naming the client.
                WHEN starts_with(claim, 'ad:')
                    THEN strpos(report_pages.markup, 'mention:' || revised_claims.domain) > 0
                -- An event found after the link was created cannot be on the page.
                WHEN events.known_at > reports.created_at THEN false
                -- Any other claim counts if the page has its key.
                ELSE strpos(report_pages.markup, coalesce('event:' || events.id, claim)) > 0
            END
    """
    query = t"""
        SELECT reports.*
        FROM reports
        JOIN report_pages ON report_pages.report_id = reports.id
        WHERE reports.user_id = {user_id} AND reports.list_id = {list_id}
            AND (EXISTS ({last_day_with_ads_has_changed}) OR EXISTS ({claim_was_revised}))
    """
    return run_sql(connection, query).all()


def _open_link(connection: Connection, link: Row[Any]) -> OpenedLink | None:
    query = t"""
        SELECT markup, texts, moves, style, ARRAY(
            SELECT hash FROM report_pictures JOIN pictures ON hash = picture
            WHERE report_id = {link.id}
        ) AS pictures
        FROM report_pages WHERE report_id = {link.id}
    """
    stored = run_sql(connection, query).one_or_none()
    if stored is None:
        return None

    options = _options_from_row(link)
    page = StoredPage(stored.markup, stored.texts)
    invalid = read_invalid_parts(connection, options, page, reported_kinds=stored.moves)
    redacted_texts = redact_stored_page(HiddenDomains(connection, options), page.texts)
    page, corrections = correct_page(replace(page, texts=redacted_texts), invalid)
    return OpenedLink(
        author=link.user_id,
        page=page,
        style=stored.style,
        removed=invalid.removed,
        pictures=stored.pictures,
        corrections=corrections,
    )


def _add_page(
    connection: Connection, link_id: int, options: ReportOptions, page: StoredPage, *, css: str
) -> None:
    style = sha256(css.encode()).digest()
    # Record what kind of change each event is now ("price_cut"), to detect later revisions.
    reported_kinds = json.dumps(read_copy_change_kinds(connection, page.dependencies))
    run_sql(connection, t"INSERT INTO report_styles VALUES ({style}, {css}) ON CONFLICT DO NOTHING")

    insert_page = t"""
        INSERT INTO report_pages (report_id, style, markup, texts, moves)
        VALUES ({link_id}, {style}, {page.markup}, CAST({list(page.texts)} AS text[]),
            CAST({reported_kinds} AS jsonb))
    """
    run_sql(connection, insert_page)

    domains = t"CAST({options.rival_names} AS text[]) || CAST({options.client.name} AS text)"
    insert_pictures = t"""
        INSERT INTO report_pictures (report_id, picture, advertiser_id, user_id)
        SELECT DISTINCT CAST({link_id} AS bigint), picture, advertiser_id,
            CAST({options.user_id} AS bigint)
        FROM ad_content
        WHERE picture = ANY(CAST({list(page.pictures)} AS bytea[])) AND domain = ANY({domains})
    """
    run_sql(connection, insert_pictures)


def _options_from_row(row: Row[Any], saved: Sequence[SavedAd] = ()) -> ReportOptions:
    # Older links have null in `rivals`, `ticked` or `edits`. That is not the same as empty,
    # because it makes a rebuilt report keep its old content and layout; see `ReportOptions`.
    rivals = None
    if row.rivals is not None:
        rivals = tuple(DomainName(name) for name in row.rivals)
    confirmed = None
    if row.ticked is not None:
        confirmed = frozenset(row.ticked)

    return ReportOptions(
        user_id=row.user_id,
        list_id=row.list_id,
        client=DomainName(row.client),
        period=ReportPeriod(row.first_day, row.last_day),
        sent_at=row.created_at,
        rivals=rivals,
        sender=row.sender,
        comment=row.comment,
        with_changes=row.with_changes,
        with_volume_changes=row.with_acts,
        title=row.title,
        saved=saved,
        findings=frozenset(row.findings),
        client_name=row.client_name,
        unticked=frozenset(row.unticked),
        confirmed=confirmed,
        edits=msgspec.convert(row.edits or {}, Edits),
        is_concise=row.edits is not None,
    )
