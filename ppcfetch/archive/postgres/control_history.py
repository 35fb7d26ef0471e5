"""Stores whether the control domain has had ads in the country that the site is restricted to.

The control domain is searched to verify empty results; see `archive.control_query`. Without this
shared record, a new worker would mistake an outage for a badly chosen control domain. It would fail
one check after another, at up to four searches each, instead of cooling down.
"""

from contextlib import suppress

from sqlalchemy import Engine

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.facts import write_fact_if_changed
from ppcfetch.infrastructure.database.sql import run_sql


class PostgresControlHistory:
    """A `ControlHistory` that retains only the latest (domain, country) pair."""

    def __init__(self, database: Engine) -> None:
        self._database = database

    def add(self, pair: tuple[DomainName, str], /) -> None:
        """Record the pair. A database outage is ignored, so as not to lose a paid response."""
        domain, country = pair
        with (
            suppress(DatabaseUnavailable),
            translate_db_errors(),
            self._database.begin() as connection,
        ):
            write_fact_if_changed(connection, "control domain with ads", f"{domain} {country}")

    def __contains__(self, pair: tuple[DomainName, str], /) -> bool:
        """Return whether the domain has had ads in the country. Raises: DatabaseUnavailable."""
        domain, country = pair
        stored_pair = f"{domain} {country}"
        query = t"""
            SELECT EXISTS (
                SELECT FROM facts WHERE name = 'control domain with ads' AND value = {stored_pair}
            )
        """
        with translate_db_errors(), self._database.begin() as connection:
            return bool(run_sql(connection, query).scalar())
