"""Whether the control domain has had ads in the only country, for all workers and their successors.

A worker that did not know would take a source's outage for a wrong setting. It would fail one check
after another, each for up to four searches, when it should rest.
"""

from contextlib import suppress

from sqlalchemy import Engine, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.infrastructure.database.engine import translated

_NOTE = text("""
INSERT INTO facts (name, value) VALUES ('control domain with ads', :found)
ON CONFLICT (name) DO UPDATE SET value = excluded.value WHERE facts.value <> excluded.value
""")
_IS_NOTED = text("""
SELECT EXISTS (SELECT FROM facts WHERE name = 'control domain with ads' AND value = :found)
""")


class PostgresControlHistory:
    """The protocol `ControlHistory`, with the latest pair only."""

    def __init__(self, database: Engine) -> None:
        self._database = database

    def add(self, found: tuple[DomainName, str], /) -> None:
        """Note that the domain has ads in the country. An outage must not cost the paid answer."""
        domain, country = found
        with suppress(DatabaseUnavailable), translated(), self._database.begin() as connection:
            connection.execute(_NOTE, {"found": f"{domain} {country}"})

    def __contains__(self, found: tuple[DomainName, str], /) -> bool:
        """Return whether the domain has had ads in the country. Raises: DatabaseUnavailable."""
        domain, country = found
        with translated(), self._database.begin() as connection:
            return bool(connection.scalar(_IS_NOTED, {"found": f"{domain} {country}"}))
