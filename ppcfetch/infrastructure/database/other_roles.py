"""Keep the PostgreSQL roles of other installations and programs out of our tables.

Roles belong to a whole server, which ppcfetch may share. Every installation, upgrade and restore
uses this module, through `migrate`. Rights that an administrator has granted to other roles stay,
and `ppcfetch doctor` names those roles.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from sqlalchemy import Connection, text

from ppcfetch.infrastructure.database.grants import run_script

SHARED_ROLE = "ppcfetch_reader"
"""The role that the first migration creates, and that all installations on a server share.

The early migrations still let it read our whole schema. It is never dropped and keeps its members,
because another installation may still use it.
"""

# One row per statement that takes a right in this database away from the shared role.
_SELECT_SHARED_ROLE_REVOCATIONS = text("""
WITH rights (schema, acl, statement) AS (
    -- Tables, views and sequences, with the rights on their single columns.
    SELECT relnamespace, relacl || attacl,
        format('REVOKE ALL ON %s', CAST(pg_class.oid AS regclass))
    FROM pg_class LEFT JOIN pg_attribute ON attrelid = pg_class.oid AND attacl IS NOT NULL
    UNION ALL
    SELECT oid, nspacl, format('REVOKE ALL ON SCHEMA %I', nspname) FROM pg_namespace
    UNION ALL
    -- The default privileges on a schema's future tables.
    SELECT defaclnamespace, defaclacl, format(
        'ALTER DEFAULT PRIVILEGES FOR ROLE %s IN SCHEMA %s REVOKE ALL ON TABLES',
        CAST(defaclrole AS regrole), CAST(defaclnamespace AS regnamespace)
    )
    FROM pg_default_acl WHERE defaclobjtype = 'r' AND defaclnamespace <> 0
)
SELECT DISTINCT format('%s FROM %s CASCADE', statement, CAST(grantee AS regrole))
FROM rights CROSS JOIN aclexplode(acl)
WHERE grantee = to_regrole(:role)
    AND pg_has_role(grantor, 'USAGE')  -- Only whoever has granted a right can revoke it.
    AND has_schema_privilege(schema, 'USAGE')
    AND schema NOT IN (  -- An older installation in another schema still reads through the role.
        SELECT relnamespace FROM pg_class
        WHERE relname = 'page_log' AND oid <> to_regclass('page_log')
    )
""").bindparams(role=SHARED_ROLE)

_SELECT_RELATION_IDS = text("""
SELECT CAST(oid AS bigint) FROM pg_class
WHERE relnamespace = to_regnamespace(quote_ident(current_schema()))
""")

# One row per statement that takes another role's rights on a new table, view or sequence away.
_SELECT_INHERITED_REVOCATIONS = text("""
SELECT DISTINCT format(
    'REVOKE ALL ON %s FROM %s', CAST(oid AS regclass),
    coalesce(CAST(CAST(nullif(grantee, 0) AS regrole) AS text), 'PUBLIC')
)
FROM pg_class created CROSS JOIN aclexplode(relacl)
WHERE relnamespace = to_regnamespace(quote_ident(current_schema()))
    AND CAST(oid AS bigint) <> ALL(CAST(:older AS bigint[])) AND grantee <> relowner
    -- Another program may have created a table meanwhile. A sequence counts with its table.
    AND (relname = ANY(:ours) OR relkind = 'S' AND EXISTS (
        SELECT FROM pg_depend JOIN pg_class numbered ON numbered.oid = refobjid
        WHERE (classid, objid, refclassid) = (created.tableoid, created.oid, numbered.tableoid)
            AND numbered.relname = ANY(:ours)
    ))
""")


def revoke_shared_role(connection: Connection) -> None:
    """Take away the rights of `SHARED_ROLE` in this database, also on other programs' tables."""
    for statement in connection.scalars(_SELECT_SHARED_ROLE_REVOCATIONS).all():
        run_script(connection, statement)


@contextmanager
def without_default_privileges(connection: Connection, names: Sequence[str]) -> Iterator[None]:
    """Leave only the owner any rights on the tables with these names that the block creates.

    Some hosts set default privileges that open every new table to the anonymous role of a web API.
    """
    older = connection.scalars(_SELECT_RELATION_IDS).all()
    yield
    parameters = {"older": list(older), "ours": list(names)}
    for statement in connection.scalars(_SELECT_INHERITED_REVOCATIONS, parameters).all():
        run_script(connection, statement)
