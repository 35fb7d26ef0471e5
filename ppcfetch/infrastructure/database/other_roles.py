"""Revoke the privileges that other PostgreSQL roles would get on our tables by default.

Roles belong to a whole server, which ppcfetch may share with other installations and programs.
`migrate` calls this module at every installation, upgrade and restore. Privileges that an
administrator has granted explicitly are left alone, and `ppcfetch doctor` lists their roles.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql, verbatim_sql

SHARED_ROLE = "ppcfetch_reader"
"""The role that the first migration creates, and that all installations on a server share.

The early migrations still let it read our whole schema. It is never dropped and keeps its members,
because another installation may still use it.
"""


def revoke_shared_role(connection: Connection) -> None:
    """Revoke the privileges of `SHARED_ROLE` in this database, even on other programs' tables."""
    # Each row is a statement that revokes the role's privileges on one object. An ACL is the list
    # of the privileges that have been granted on an object.
    revocations = t"""
        WITH rights (schema, acl, statement) AS (
            -- Tables, views and sequences, with the rights on their single columns.
            SELECT relnamespace, relacl || attacl,
                format('REVOKE ALL ON %s', CAST(pg_class.oid AS regclass))
            FROM pg_class
            LEFT JOIN pg_attribute ON attrelid = pg_class.oid AND attacl IS NOT NULL
            UNION ALL
            -- Schemas.
            SELECT oid, nspacl, format('REVOKE ALL ON SCHEMA %I', nspname)
            FROM pg_namespace
            UNION ALL
            -- The default privileges on a schema's future tables.
            SELECT defaclnamespace, defaclacl, format(
                'ALTER DEFAULT PRIVILEGES FOR ROLE %s IN SCHEMA %s REVOKE ALL ON TABLES',
                CAST(defaclrole AS regrole), CAST(defaclnamespace AS regnamespace)
            )
            FROM pg_default_acl
            WHERE defaclobjtype = 'r' AND defaclnamespace <> 0
        )
        SELECT DISTINCT format('%s FROM %s CASCADE', statement, CAST(grantee AS regrole))
        FROM rights
        CROSS JOIN aclexplode(acl)
        WHERE grantee = to_regrole({SHARED_ROLE})
            AND pg_has_role(grantor, 'USAGE')  -- Only whoever has granted a right can revoke it.
            AND has_schema_privilege(schema, 'USAGE')
            -- Skip the schema of any other installation, which may be older and still use the role.
            -- Every installation has the table page_log.
            AND schema NOT IN (
                SELECT relnamespace FROM pg_class
                WHERE relname = 'page_log' AND oid <> to_regclass('page_log')
            )
    """
    for statement in run_sql(connection, revocations).scalars().all():
        run_sql(connection, verbatim_sql(statement))


@contextmanager
def without_default_privileges(connection: Connection, names: Sequence[str]) -> Iterator[None]:
    """After the block, make the tables in `names` that it created private to their owner.

    Some hosts set default privileges that open every new table to the anonymous role of a web API.
    """
    relation_ids = t"""
        SELECT CAST(oid AS bigint)
        FROM pg_class
        WHERE relnamespace = to_regnamespace(quote_ident(current_schema()))
    """
    existing_ids = list(run_sql(connection, relation_ids).scalars())
    yield
    _revoke_on_new_relations(connection, list(names), existing_ids)


def _revoke_on_new_relations(
    connection: Connection, our_names: list[str], existing_ids: list[int]
) -> None:
    # Each row is a statement that revokes one role's privileges on a new table, view or sequence.
    revocations = t"""
        SELECT DISTINCT format(
            'REVOKE ALL ON %s FROM %s',
            CAST(oid AS regclass),
            coalesce(CAST(CAST(nullif(grantee, 0) AS regrole) AS text), 'PUBLIC')  -- 0 is PUBLIC
        )
        FROM pg_class created
        CROSS JOIN aclexplode(relacl)
        WHERE relnamespace = to_regnamespace(quote_ident(current_schema()))
            AND CAST(oid AS bigint) <> ALL(CAST({existing_ids} AS bigint[]))
            AND grantee <> relowner
            -- Only our tables and their sequences: another program may have created some meanwhile.
            AND (
                relname = ANY({our_names})
                OR (relkind = 'S' AND EXISTS (
                    SELECT FROM pg_depend
                    JOIN pg_class owning_table ON owning_table.oid = refobjid
                    WHERE classid = CAST('pg_class' AS regclass) AND objid = created.oid
                        AND refclassid = CAST('pg_class' AS regclass)
                        AND owning_table.relname = ANY({our_names})
                ))
            )
    """
    for statement in run_sql(connection, revocations).scalars().all():
        run_sql(connection, verbatim_sql(statement))
