"""Least-privilege grants on each table for the website, the workers and the read-only role.

`TABLE_PRIVILEGES` lists the privileges. `ppcfetch db grant` applies them to a PostgreSQL login, and
each schema upgrade renews them. The website switches to the read-only "reader" role to show pages.
"""

from enum import StrEnum
from typing import NamedTuple

from sqlalchemy import Connection, exc, text

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.database.engine import (
    READER_ROLE,
    maintenance_engine,
    translate_db_errors,
)


class LoginPurpose(StrEnum):
    """The part of ppcfetch that a PostgreSQL login is for."""

    SITE = "site"
    WORKERS = "workers"


class Rights(NamedTuple):
    """Each role's privileges on one table or view, in the syntax of GRANT."""

    reader: str
    site: str
    workers: str


NONE = ""
READ = "SELECT"
ADD = "SELECT, INSERT"
CHANGE = "SELECT, UPDATE"
PRUNE = "SELECT, DELETE"
WRITE = "SELECT, INSERT, UPDATE, DELETE"
_READ_MAIL_ERRORS = "SELECT (created_at, error)"
# The columns of `events` that workers may revise for a move (a change in an ad's text or offer).
_MOVE_COLUMNS = (
    "kind, day, away_since, advertiser_id, ads, creative_ids, old_creative_id, is_offer,"
    " is_doubted, move, is_superseded, is_withdrawn"
)
_READ_EXCEPT_NOTE = "SELECT (list_id, domain, advertiser_id, creative_id, user_id, saved_at)"
_READ_EXCEPT_PASSWORD = (
    "SELECT (id, email, operator, colleague, created_at, disabled_at, time_zone)"  # noqa: S105 -- columns
)

# Each entry is Rights(reader role, website, workers).
TABLE_PRIVILEGES = {
    # Data from Google's ad archive
    "ad_content": Rights(READ, WRITE, WRITE),
    "ad_days": Rights(READ, READ, WRITE),
    "ad_details": Rights(READ, f"{PRUNE}, UPDATE", WRITE),
    "ad_pauses": Rights(READ, READ, ADD),
    "ad_versions": Rights(READ, READ, WRITE),
    "ads": Rights(READ, READ, WRITE),
    "advertisers": Rights(READ, f"{ADD}, UPDATE", WRITE),
    "domain_activity": Rights(READ, READ, WRITE),
    "domain_advertisers": Rights(READ, READ, WRITE),
    "domain_summaries": Rights(READ, READ, WRITE),
    "domains": Rights(READ, WRITE, WRITE),
    "earlier_pictures": Rights(READ, PRUNE, WRITE),
    "events": Rights(READ, READ, f"{ADD}, UPDATE (position, act, is_undone, {_MOVE_COLUMNS})"),
    "hidden_names": Rights(NONE, WRITE, WRITE),
    "offer_ads": Rights(READ, READ, WRITE),
    "offer_queue": Rights(READ, READ, WRITE),
    "offer_runs": Rights(READ, READ, WRITE),
    "owner_accounts": Rights(READ, READ, READ),
    "phrase_keys": Rights(READ, READ, WRITE),
    "phrase_rules": Rights(READ, READ, WRITE),
    "phrases": Rights(READ, CHANGE, WRITE),
    "sightings": Rights(READ, READ, WRITE),
    "picture_addresses": Rights(READ, READ, WRITE),
    "pictures": Rights(READ, READ, WRITE),
    "preview_backlog": Rights(READ, WRITE, WRITE),
    "preview_claims": Rights(READ, READ, WRITE),
    "resumed_ads": Rights(READ, READ, ADD),
    "revised_claims": Rights(READ, READ, WRITE),
    "revisions": Rights(READ, WRITE, WRITE),
    "suggestions": Rights(READ, WRITE, WRITE),
    "removals": Rights(READ, READ, READ),
    "takedowns": Rights(READ, READ, READ),
    "unlisted_domains": Rights(READ, WRITE, READ),
    # Jobs and the queue
    "blocks": Rights(READ, READ, WRITE),
    "complete_checks": Rights(READ, READ, READ),
    "check_sizes": Rights(READ, READ, READ),
    "event_queue": Rights(READ, READ, WRITE),
    "fetch_times": Rights(READ, READ, ADD),
    "fetches": Rights(READ, WRITE, WRITE),
    "followers": Rights(READ, WRITE, WRITE),
    "incomplete_checks": Rights(READ, READ, READ),
    "jobs": Rights(READ, WRITE, WRITE),
    "failing_hosts": Rights(READ, READ, WRITE),
    "outages": Rights(READ, READ, WRITE),
    "page_log": Rights(READ, READ, WRITE),
    "pauses": Rights(READ, WRITE, WRITE),
    "quota": Rights(READ, READ, WRITE),
    "pending_ads": Rights(READ, READ, WRITE),
    "recoveries": Rights(READ, READ, ADD),
    "request_count": Rights(READ, READ, WRITE),
    "spending": Rights(READ, READ, WRITE),
    "stopped_checks": Rights(READ, READ, READ),
    "suggestion_requests": Rights(READ, ADD, WRITE),
    "turns": Rights(READ, WRITE, WRITE),
    "wording_queue": Rights(READ, ADD, WRITE),
    "undecided_jobs": Rights(READ, READ, READ),
    "worker_runs": Rights(READ, READ, WRITE),
    "workers": Rights(READ, READ, WRITE),
    # Operations
    "alarms": Rights(READ, WRITE, WRITE),
    "alembic_version": Rights(READ, READ, READ),
    "audit": Rights(READ, ADD, f"{ADD}, DELETE"),
    "facts": Rights(READ, WRITE, WRITE),
    "failed_chores": Rights(READ, WRITE, WRITE),
    # Accounts: workers must not be able to create credentials
    "account_mail": Rights(_READ_MAIL_ERRORS, WRITE, _READ_MAIL_ERRORS),
    "address_changes": Rights(NONE, WRITE, NONE),
    "api_keys": Rights(READ, WRITE, NONE),
    "password_links": Rights(READ, WRITE, PRUNE),
    "second_factors": Rights("SELECT (user_id)", WRITE, NONE),
    "sessions": Rights(READ, WRITE, PRUNE),
    "users": Rights(_READ_EXCEPT_PASSWORD, WRITE, _READ_EXCEPT_PASSWORD),
    # Users' lists, alerts and reports
    "brand_ads": Rights(READ, WRITE, WRITE),
    "brand_alerts": Rights(READ, WRITE, CHANGE),
    "brand_findings": Rights(READ, WRITE, WRITE),
    "brand_queue": Rights(READ, ADD, WRITE),
    "list_alerts": Rights(READ, WRITE, READ),
    "list_domains": Rights(READ, WRITE, READ),
    "list_watches": Rights(READ, WRITE, READ),
    "lists": Rights(READ, WRITE, READ),
    "logos": Rights(NONE, WRITE, NONE),
    "mention_queue": Rights(READ, ADD, WRITE),
    "mentions": Rights(READ, READ, WRITE),
    "offer_links": Rights(NONE, WRITE, NONE),
    "report_choices": Rights(NONE, WRITE, NONE),
    "report_drafts": Rights(NONE, WRITE, NONE),
    "report_pages": Rights(NONE, ADD, NONE),
    "report_pictures": Rights(READ, ADD, READ),
    "report_presets": Rights(NONE, WRITE, NONE),
    "report_styles": Rights(NONE, ADD, NONE),
    "reports": Rights(NONE, WRITE, NONE),
    "standstills": Rights(READ, READ, WRITE),
    "watch_agreements": Rights(READ, WRITE, WRITE),
    "watch_notices": Rights(READ, READ, WRITE),
    "saved_ads": Rights(_READ_EXCEPT_NOTE, WRITE, _READ_EXCEPT_NOTE),
    "subscriptions": Rights(
        "SELECT (id, user_id, list_id, next_at, mail_failing_since)", WRITE, CHANGE
    ),
    "team_domains": Rights(READ, READ, READ),
    "verdicts": Rights(READ, WRITE, READ),
    "visits": Rights(READ, WRITE, READ),
    "watches": Rights(READ, WRITE, READ),
}
"""Every upgrade applies this list. Tables of other programs in the same schema are left alone."""

_HIDING_FUNCTIONS = ("hide_in_drafts", "hide_in_links")
"""These are called when a login hides an advertiser's name, or stores a report."""
_DEFINER_FUNCTIONS = (
    *_HIDING_FUNCTIONS,
    "drop_picture_of_links",
    "note_misread_mention",
    "note_revised_event",
)
"""Our functions that run with the owner's rights. Our triggers fire without a right to execute."""

# One row per function, with the roles other than its owner that may execute it.
_SELECT_DEFINER_FUNCTIONS = text("""
SELECT proname AS name, CAST(CAST(oid AS regprocedure) AS text) AS signature, ARRAY(
    SELECT CAST(CAST(grantee AS regrole) AS text) FROM aclexplode(proacl)
    WHERE grantee NOT IN (0, proowner)  -- 0 is PUBLIC
) AS grantees
FROM pg_proc
WHERE pronamespace = to_regnamespace(quote_ident(current_schema()))
    AND proname = ANY(:names) AND pg_has_role(proowner, 'USAGE')
""").bindparams(names=[*_DEFINER_FUNCTIONS])

# The roles that may write `advertisers` or `reports`, whoever has set them up.
_SELECT_HIDING_ROLES = text("""
SELECT coalesce(CAST(CAST(nullif(grantee, 0) AS regrole) AS text), 'PUBLIC')
FROM pg_class JOIN pg_attribute ON attrelid = pg_class.oid
CROSS JOIN aclexplode(relacl || attacl)  -- the rights on the table, and on single columns
WHERE pg_class.oid IN (to_regclass('advertisers'), to_regclass('reports'))
    AND privilege_type IN ('INSERT', 'UPDATE')
UNION SELECT 'pg_write_all_data'
""")

# Creates the reader role if it is missing, and makes our user a member. Roles are server-wide, so
# an upgrade of another database may be creating it concurrently.
_CREATE_READER_ROLE = f"""
DO $$
BEGIN
    IF to_regrole('{READER_ROLE}') IS NULL THEN
        CREATE ROLE {READER_ROLE} NOLOGIN;
    ELSIF pg_has_role('{READER_ROLE}', 'USAGE') THEN
        RETURN;
    END IF;
    EXECUTE format('GRANT {READER_ROLE} TO %I', current_user);
EXCEPTION
    WHEN duplicate_object OR unique_violation THEN NULL;
    WHEN insufficient_privilege THEN
        RAISE WARNING 'may not create or use {READER_ROLE}; readers rely on read-only transactions';
END
$$
"""

# Here and below, whoever owns the table `jobs` is taken to own all our tables.
_SELECT_ROLE = text("""
SELECT quote_ident(rolname) AS quoted, quote_ident(current_schema()) AS schema, rolsuper,
    pg_has_role(oid, (SELECT relowner FROM pg_class WHERE oid = to_regclass('jobs')), 'USAGE')
        AS is_owner,
    pg_has_role(oid, to_regrole(:reader), 'MEMBER') AS is_reader
FROM pg_roles WHERE rolname = :name
""").bindparams(reader=READER_ROLE)

_SELECT_OWNED_RELATIONS = text("""
SELECT quote_ident(relname) AS name, relkind = 'S' AS is_sequence FROM pg_class
WHERE relnamespace = to_regnamespace(quote_ident(current_schema()))
    AND relkind IN ('r', 'p', 'v', 'S') AND pg_has_role(relowner, 'USAGE')
""")

# Finds the logins that `grant` set up in any release, by their INSERT privileges: the site has
# `jobs` and `users`, and workers have `jobs` and `ads`. A login with all three is not ours.
_SELECT_MANAGED_LOGINS = text("""
SELECT pg_get_userbyid(grantee) AS name, bool_or(relname = 'users') AS is_site
FROM pg_class CROSS JOIN aclexplode(relacl)
WHERE oid IN (to_regclass('jobs'), to_regclass('users'), to_regclass('ads'))
    AND privilege_type = 'INSERT' AND grantee NOT IN (0, relowner)
GROUP BY grantee HAVING bool_or(relname = 'jobs') AND count(DISTINCT relname) = 2
""")


def grant(url: str, login: str, part: LoginPurpose) -> None:
    """Give an existing login the site's or the workers' privileges. This is safe to repeat.

    Raises: ConfigurationError if there is no such login, or we may not grant; DatabaseUnavailable.
    """
    advice = "run this as the owner of the tables, after `ppcfetch db upgrade`"
    engine = maintenance_engine(url)
    with translate_db_errors(), engine.begin() as connection:
        role = connection.execute(_SELECT_ROLE, {"name": login}).one_or_none()
        if role is None:
            raise ConfigurationError(
                f"PostgreSQL has no login {login}: create it first, with createuser --pwprompt"
            )
        if role.rolsuper:
            raise ConfigurationError(f"{login} is a superuser, whom nothing can limit")
        if role.is_owner:
            raise ConfigurationError(f"{login} owns the tables: create another login to limit")
        if not _owns_tables(connection):
            raise ConfigurationError(f"our user owns no tables of ppcfetch: {advice}")
        try:
            _replace_privileges(connection, login, part)
            _restrict_functions(connection)
            if role.is_reader is False:  # None where the server has no such role
                _run_script(connection, f"GRANT {READER_ROLE} TO {role.quoted}")
        except exc.ProgrammingError as error:
            reason = str(error.orig).partition("\n")[0]
            raise ConfigurationError(f"{reason}: {advice}") from None


def renew_grants(connection: Connection) -> None:
    """Reset the privileges of the reader role and the site and worker logins to `TABLE_PRIVILEGES`.

    The schema must be the newest. For anybody but the owner of the tables this does nothing.
    """
    if not _owns_tables(connection):
        return
    _run_script(connection, _CREATE_READER_ROLE)
    _replace_privileges(connection, READER_ROLE, "reader")
    for login in connection.execute(_SELECT_MANAGED_LOGINS).all():
        _replace_privileges(
            connection, login.name, LoginPurpose.SITE if login.is_site else LoginPurpose.WORKERS
        )
    _restrict_functions(connection)


def _restrict_functions(connection: Connection) -> None:
    """Reserve the functions that run with the owner's rights for the roles that need them."""
    hiding_roles = ", ".join(connection.scalars(_SELECT_HIDING_ROLES))
    for function in connection.execute(_SELECT_DEFINER_FUNCTIONS).all():
        right = f"EXECUTE ON FUNCTION {function.signature}"
        grantees = ", ".join(["PUBLIC", *function.grantees])
        _run_script(connection, f"REVOKE {right} FROM {grantees} CASCADE")
        if function.name in _HIDING_FUNCTIONS:
            _run_script(connection, f"GRANT {right} TO {hiding_roles}")


def _owns_tables(connection: Connection) -> bool:
    return "jobs" in connection.scalars(_SELECT_OWNED_RELATIONS).all()


def _replace_privileges(connection: Connection, role_name: str, purpose: str) -> None:
    """Replace a role's privileges, if the role exists. `purpose` names a field of `Rights`."""
    role = connection.execute(_SELECT_ROLE, {"name": role_name}).one_or_none()
    if role is None:
        return
    statements = [
        f"GRANT USAGE ON SCHEMA {role.schema} TO {role.quoted}",
        f"ALTER DEFAULT PRIVILEGES IN SCHEMA {role.schema} REVOKE ALL ON TABLES FROM {role.quoted}",
    ]
    for relation in connection.execute(_SELECT_OWNED_RELATIONS).all():
        if relation.name in TABLE_PRIVILEGES:
            statements.append(f"REVOKE ALL ON {relation.name} FROM {role.quoted} CASCADE")
            if rights := getattr(TABLE_PRIVILEGES[relation.name], purpose):
                statements.append(f"GRANT {rights} ON {relation.name} TO {role.quoted}")
        elif relation.is_sequence and role_name != READER_ROLE:
            statements.append(f"GRANT USAGE, SELECT ON SEQUENCE {relation.name} TO {role.quoted}")
    _run_script(connection, ";".join(statements))


def _run_script(connection: Connection, script: str) -> None:
    connection.exec_driver_sql(script, execution_options={"no_parameters": True})
