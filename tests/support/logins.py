"""The limited logins under which tests run the site and the workers."""

from threading import Lock

import psycopg
from sqlalchemy import make_url

from ppcfetch.infrastructure.database.grants import LoginPurpose, grant
from tests.support.servers.embedded import libpq

_CHANGING_ROLES = Lock()
_IS_GRANTED = "SELECT 1 WHERE has_table_privilege(%s, to_regclass('jobs'), 'INSERT')"


def as_login(url, part):
    """Return the address of the same database for a login with the rights of this part."""
    login = f"test_{part}"
    with _CHANGING_ROLES, psycopg.connect(libpq(url), autocommit=True) as server:
        if not server.execute("SELECT 1 FROM pg_roles WHERE rolname = %s", [login]).fetchone():
            if server.info.server_version >= 160_000:
                server.execute("SET scram_iterations = 1")  # a third of the cost of connecting
            server.execute(f"CREATE ROLE {login} LOGIN PASSWORD 'any'")
        if not server.execute(_IS_GRANTED, [login]).fetchone():
            grant(
                url, login, LoginPurpose(part)
            )  # makes every connection plan its statements again
    return make_url(url).set(username=login, password="any").render_as_string(hide_password=False)
