"""Give the PostgreSQL logins of the website and the workers only the privileges that they need.

An operator can run the site and the workers under separate logins. A compromised worker then cannot
read a password hash or create an API key, for example.

`TABLE_PRIVILEGES` lists the privileges. `ppcfetch db grant` applies them to a login, and each
schema upgrade renews them. The module `other_roles` keeps all other roles out.
"""

from enum import StrEnum
from typing import Any, NamedTuple

from sqlalchemy import Connection, CursorResult, exc

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.database.engine import maintenance_engine, translate_db_errors
from ppcfetch.infrastructure.database.sql import join_sql, run_sql, verbatim_sql


class LoginPurpose(StrEnum):
    """The part of ppcfetch that a PostgreSQL login is for."""

    SITE = "site"
    WORKERS = "workers"


class Rights(NamedTuple):
    """Each login's privileges on one table or view, in the syntax of GRANT."""

    site: str
    workers: str

    def for_purpose(self, purpose: LoginPurpose) -> str:
        """Return the privileges of the site's login or of the workers' login."""
        return self.site if purpose == LoginPurpose.SITE else self.workers


NONE = ""
READ = "SELECT"
READ_INSERT = "SELECT, INSERT"
READ_UPDATE = "SELECT, UPDATE"
READ_DELETE = "SELECT, DELETE"
WRITE = "SELECT, INSERT, UPDATE, DELETE"
_READ_MAIL_ERRORS = "SELECT (created_at, error)"
# Workers may update only these columns of `events`. They need all but the first three to correct an
# event about a change in an ad's text or offer.
_UPDATE_EVENTS = (
    "UPDATE (position, act, is_undone, kind, day, away_since, advertiser_id, ads, creative_ids,"
    " old_creative_id, is_offer, is_doubted, move, is_superseded, is_withdrawn)"
)
_READ_EXCEPT_NOTE = "SELECT (list_id, domain, advertiser_id, creative_id, user_id, saved_at)"
_READ_EXCEPT_PASSWORD = (
    "SELECT (id, email, operator, colleague, created_at, disabled_at, time_zone)"  # noqa: S105 -- columns
)

# Each entry is Rights(website, workers).
TABLE_PRIVILEGES = {
    # Data from Google's ad archive
    "ad_content": Rights(WRITE, WRITE),
    "ad_days": Rights(READ, WRITE),
    "ad_details": Rights(f"{READ_DELETE}, UPDATE", WRITE),
    "ad_pauses": Rights(READ, READ_INSERT),
    "ad_versions": Rights(READ, WRITE),
    "ads": Rights(READ, WRITE),
    "advertisers": Rights(f"{READ_INSERT}, UPDATE", WRITE),
    "domain_activity": Rights(READ, WRITE),
    "domain_advertisers": Rights(READ, WRITE),
    "domain_summaries": Rights(READ, WRITE),
    "domains": Rights(WRITE, WRITE),
    "earlier_pictures": Rights(READ_DELETE, WRITE),
    "events": Rights(READ, f"{READ_INSERT}, {_UPDATE_EVENTS}"),
    "hidden_names": Rights(WRITE, WRITE),
    "offer_ads": Rights(READ, WRITE),
    "offer_queue": Rights(READ, WRITE),
    "offer_runs": Rights(READ, WRITE),
    "owner_accounts": Rights(READ, READ),
    "phrase_keys": Rights(READ, WRITE),
    "phrase_rules": Rights(READ, WRITE),
    "phrases": Rights(READ_UPDATE, WRITE),
    "sightings": Rights(READ, WRITE),
    "picture_addresses": Rights(READ, WRITE),
    "pictures": Rights(READ, WRITE),
    "preview_backlog": Rights(WRITE, WRITE),
    "preview_claims": Rights(READ, WRITE),
    "resumed_ads": Rights(READ, READ_INSERT),
    "revised_claims": Rights(READ, WRITE),
    "revisions": Rights(WRITE, WRITE),
    "suggestions": Rights(WRITE, WRITE),
    "removals": Rights(READ, READ),
    "takedowns": Rights(READ, READ),
    "unlisted_domains": Rights(WRITE, READ),
    # Jobs and the queue
    "blocks": Rights(READ, WRITE),
    "complete_checks": Rights(READ, READ),
    "check_sizes": Rights(READ, READ),
    "event_queue": Rights(READ, WRITE),
    "fetch_times": Rights(READ, READ_INSERT),
    "fetches": Rights(WRITE, WRITE),
    "followers": Rights(WRITE, WRITE),
    "incomplete_checks": Rights(READ, READ),
    "jobs": Rights(WRITE, WRITE),
    "failing_hosts": Rights(READ, WRITE),
    "outages": Rights(READ, WRITE),
    "page_log": Rights(READ, WRITE),
    "pauses": Rights(WRITE, WRITE),
    "quota": Rights(READ, WRITE),
    "pending_ads": Rights(READ, WRITE),
    "recoveries": Rights(READ, READ_INSERT),
    "request_count": Rights(READ, WRITE),
    "spending": Rights(READ, WRITE),
    "stopped_checks": Rights(READ, READ),
    "suggestion_requests": Rights(READ_INSERT, WRITE),
    "turns": Rights(WRITE, WRITE),
    "wording_queue": Rights(READ_INSERT, WRITE),
    "undecided_jobs": Rights(READ, READ),
    "worker_runs": Rights(READ, WRITE),
    "workers": Rights(READ, WRITE),
    # Operations
    "alarms": Rights(WRITE, WRITE),
    "alembic_version": Rights(READ, READ),
    "audit": Rights(READ_INSERT, f"{READ_INSERT}, DELETE"),
    "facts": Rights(WRITE, WRITE),
    "failed_chores": Rights(WRITE, WRITE),
    # Accounts: workers must not be able to create credentials
    "account_mail": Rights(WRITE, _READ_MAIL_ERRORS),
    "address_changes": Rights(WRITE, NONE),
    "api_keys": Rights(WRITE, NONE),
    "password_links": Rights(WRITE, READ_DELETE),
    "second_factors": Rights(WRITE, NONE),
    "sessions": Rights(WRITE, READ_DELETE),
    "users": Rights(WRITE, _READ_EXCEPT_PASSWORD),
    # Users' lists, alerts and reports
    "brand_ads": Rights(WRITE, WRITE),
    "brand_alerts": Rights(WRITE, READ_UPDATE),
    "brand_findings": Rights(WRITE, WRITE),
    "brand_queue": Rights(READ_INSERT, WRITE),
    "list_alerts": Rights(WRITE, READ),
    "list_domains": Rights(WRITE, READ),
    "list_watches": Rights(WRITE, READ),
    "lists": Rights(WRITE, READ),
    "logos": Rights(WRITE, NONE),
    "mention_queue": Rights(READ_INSERT, WRITE),
    "mentions": Rights(READ, WRITE),
    "offer_links": Rights(WRITE, NONE),
    "removed_list_domains": Rights(READ_INSERT, NONE),
    "report_choices": Rights(WRITE, NONE),
    "report_drafts": Rights(WRITE, NONE),
    "report_pages": Rights(READ_INSERT, NONE),
    "report_pictures": Rights(READ_INSERT, READ),
    "report_presets": Rights(WRITE, NONE),
    "report_rivals": Rights(WRITE, NONE),
    "report_styles": Rights(READ_INSERT, NONE),
    "reports": Rights(WRITE, NONE),
    "standstills": Rights(READ, WRITE),
    "watch_agreements": Rights(WRITE, WRITE),
    "watch_notices": Rights(READ, WRITE),
    "saved_ads": Rights(WRITE, _READ_EXCEPT_NOTE),
    "subscriptions": Rights(WRITE, READ_UPDATE),
    "team_domains": Rights(READ, READ),
    "verdicts": Rights(WRITE, READ),
    "visits": Rights(WRITE, READ),
    "watches": Rights(WRITE, READ),
}
"""Every upgrade applies this list. Tables of other programs in the same schema are left alone."""

_NAME_HIDING_FUNCTIONS = ("hide_in_drafts", "hide_in_links")
"""These remove a hidden advertiser name from reports. A login runs them when it hides a name or
stores a report."""
_DEFINER_FUNCTIONS = (
    *_NAME_HIDING_FUNCTIONS,
    "drop_picture_of_links",
    "note_misread_mention",
    "note_revised_event",
)
"""Our SECURITY DEFINER functions, which run with the owner's privileges. The last three are trigger
functions, which fire even if the login may not execute them."""


def grant(url: str, login: str, purpose: LoginPurpose) -> None:
    """Give an existing login the site's or the workers' privileges. This is safe to repeat.

    Raises: ConfigurationError if there is no such login, or we may not grant; DatabaseUnavailable.
    """
    advice = "run this as the owner of the tables, after `ppcfetch db upgrade`"
    engine = maintenance_engine(url)
    with translate_db_errors(), engine.begin() as connection:
        role = _select_role(connection, login).one_or_none()
        if role is None:
            raise ConfigurationError(
                f"PostgreSQL has no login {login}: create it first, with createuser --pwprompt"
            )
        if role.is_superuser:
            raise ConfigurationError(f"{login} is a superuser, whom nothing can limit")
        if role.is_owner:
            raise ConfigurationError(f"{login} owns the tables: create another login to limit")
        if not _owns_tables(connection):
            raise ConfigurationError(f"our user owns no tables of ppcfetch: {advice}")
        try:
            _replace_privileges(connection, login, purpose)
            _restrict_functions(connection)
        except exc.ProgrammingError as error:
            reason = str(error.orig).partition("\n")[0]
            raise ConfigurationError(f"{reason}: {advice}") from None


def renew_grants(connection: Connection) -> None:
    """Reset the privileges of the site's and the workers' logins to `TABLE_PRIVILEGES`.

    The schema must be the newest. For anybody but the owner of the tables this does nothing.
    """
    if not _owns_tables(connection):
        return
    for login, purpose in _find_managed_logins(connection).items():
        _replace_privileges(connection, login, purpose)
    _restrict_functions(connection)


def _find_managed_logins(connection: Connection) -> dict[str, LoginPurpose]:
    """Return the logins that `grant` has set up, in this release or any other.

    They are recognised by which of three tables they may insert into. The site's login has `jobs`
    and `users`, and the workers' login has `jobs` and `ads`. A login with all three is not ours.
    """
    insert_privileges = t"""
        SELECT pg_get_userbyid(grantee) AS login, array_agg(CAST(relname AS text)) AS tables
        FROM pg_class
        CROSS JOIN aclexplode(relacl)  -- one row for each privilege granted on the table
        WHERE oid IN (to_regclass('jobs'), to_regclass('users'), to_regclass('ads'))
            AND privilege_type = 'INSERT'
            AND grantee NOT IN (0, relowner)  -- 0 is PUBLIC
        GROUP BY grantee
        ORDER BY grantee
    """
    purposes = {}
    for row in run_sql(connection, insert_privileges):
        if set(row.tables) == {"jobs", "users"}:
            purposes[row.login] = LoginPurpose.SITE
        elif set(row.tables) == {"jobs", "ads"}:
            purposes[row.login] = LoginPurpose.WORKERS
    return purposes


def _select_role(connection: Connection, login: str) -> CursorResult[*tuple[Any, ...]]:
    """Select one row about a login, or no row if it does not exist."""
    # Whoever owns the table `jobs` is taken to own all our tables.
    owner = t"(SELECT relowner FROM pg_class WHERE oid = to_regclass('jobs'))"
    role = t"""
        SELECT rolname AS name, current_schema() AS schema, rolsuper AS is_superuser,
            pg_has_role(oid, {owner}, 'USAGE') AS is_owner
        FROM pg_roles
        WHERE rolname = {login}
    """
    return run_sql(connection, role)


def _owns_tables(connection: Connection) -> bool:
    return "jobs" in _read_owned_tables(connection)


def _read_owned_tables(connection: Connection) -> list[str]:
    """Return the tables and views in the current schema that the connected user owns."""
    owned_tables = t"""
        SELECT relname
        FROM pg_class
        WHERE relnamespace = to_regnamespace(quote_ident(current_schema()))
            AND relkind IN ('r', 'p', 'v')  -- table, partitioned table, view
            AND pg_has_role(relowner, 'USAGE')
    """
    return list(run_sql(connection, owned_tables).scalars())


def _replace_privileges(connection: Connection, login: str, purpose: LoginPurpose) -> None:
    """Replace a login's privileges on our tables and sequences with those for its purpose."""
    role = _select_role(connection, login).one()
    grantee = t"{role.name:identifier}"
    schema = t"{role.schema:identifier}"
    statements = [
        t"GRANT USAGE ON SCHEMA {schema} TO {grantee}",
        t"ALTER DEFAULT PRIVILEGES IN SCHEMA {schema} REVOKE ALL ON TABLES FROM {grantee}",
    ]
    for table in _read_owned_tables(connection):
        if table not in TABLE_PRIVILEGES:
            continue
        statements.append(t"REVOKE ALL ON {table:identifier} FROM {grantee} CASCADE")
        rights = TABLE_PRIVILEGES[table].for_purpose(purpose)
        if rights != NONE:
            statements.append(t"GRANT {verbatim_sql(rights)} ON {table:identifier} TO {grantee}")

    for sequence in _select_owned_sequences(connection, login).all():
        privileges = t"USAGE, SELECT ON SEQUENCE {sequence.name:identifier}"
        if sequence.is_needed:
            statements.append(t"GRANT {privileges} TO {grantee}")
        else:  # An existing login may have rights on every sequence in the schema.
            statements.append(t"REVOKE {privileges} FROM {grantee} CASCADE")
    run_sql(connection, join_sql(t";", statements))


def _select_owned_sequences(connection: Connection, login: str) -> CursorResult[*tuple[Any, ...]]:
    """Select the name of each sequence that we own, and whether the login needs it."""
    our_tables = list(TABLE_PRIVILEGES)
    belongs_to_needed_table = t"""EXISTS (
        SELECT FROM pg_depend  -- links a sequence to the table whose rows it numbers
        JOIN pg_class owning_table ON owning_table.oid = refobjid
        WHERE classid = CAST('pg_class' AS regclass) AND objid = sequence.oid
            AND refclassid = CAST('pg_class' AS regclass)
            AND (
                owning_table.relname = ANY({our_tables})
                OR has_any_column_privilege(CAST({login} AS name), owning_table.oid, 'INSERT')
            )
    )"""
    owned_sequences = t"""
        SELECT relname AS name,
            -- Every login needs `positions`, which belongs to no table.
            relname = 'positions' OR {belongs_to_needed_table} AS is_needed
        FROM pg_class sequence
        WHERE relnamespace = to_regnamespace(quote_ident(current_schema()))
            AND relkind = 'S'
            AND pg_has_role(relowner, 'USAGE')
    """
    return run_sql(connection, owned_sequences)


def _restrict_functions(connection: Connection) -> None:
    """Let only the roles that need them execute our SECURITY DEFINER functions."""
    hiding_roles = verbatim_sql(", ".join(_read_name_hiding_roles(connection)))
    function_names = list(_DEFINER_FUNCTIONS)
    # One row per function, with the roles other than its owner that may execute it.
    definer_functions = t"""
        SELECT proname AS name,
            CAST(CAST(oid AS regprocedure) AS text) AS signature,
            ARRAY(
                SELECT CAST(CAST(grantee AS regrole) AS text)
                FROM aclexplode(proacl)
                WHERE grantee NOT IN (0, proowner)  -- 0 is PUBLIC
            ) AS grantees
        FROM pg_proc
        WHERE pronamespace = to_regnamespace(quote_ident(current_schema()))
            AND proname = ANY({function_names})
            AND pg_has_role(proowner, 'USAGE')
    """
    for function in run_sql(connection, definer_functions).all():
        privilege = t"EXECUTE ON FUNCTION {verbatim_sql(function.signature)}"
        grantees = verbatim_sql(", ".join(["PUBLIC", *function.grantees]))
        run_sql(connection, t"REVOKE {privilege} FROM {grantees} CASCADE")
        if function.name in _NAME_HIDING_FUNCTIONS:
            run_sql(connection, t"GRANT {privilege} TO {hiding_roles}")


def _read_name_hiding_roles(connection: Connection) -> list[str]:
    """Return the quoted roles that may write `advertisers` or `reports`, whoever set them up."""
    writing_roles = t"""
        SELECT coalesce(CAST(CAST(nullif(grantee, 0) AS regrole) AS text), 'PUBLIC')  -- 0 is PUBLIC
        FROM pg_class
        JOIN pg_attribute ON attrelid = pg_class.oid
        -- `relacl` lists the privileges on the whole table, and `attacl` those on one column.
        CROSS JOIN aclexplode(relacl || attacl)
        WHERE pg_class.oid IN (to_regclass('advertisers'), to_regclass('reports'))
            AND privilege_type IN ('INSERT', 'UPDATE')
        UNION
        SELECT 'pg_write_all_data'  -- This built-in role may write every table.
    """
    return list(run_sql(connection, writing_roles).scalars())
