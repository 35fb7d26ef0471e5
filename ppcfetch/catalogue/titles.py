"""What people call the targets of checks."""

from collections.abc import Collection, Mapping

from sqlalchemy import Connection, text

from ppcfetch.domain_name import DomainName
from ppcfetch.words import plain

_NAMES = text("SELECT advertiser_id, name FROM advertisers WHERE advertiser_id = ANY(:ids)")


def read_names(connection: Connection, targets: Collection[DomainName]) -> Mapping[str, str | None]:
    """Return the names of the known advertisers among some targets, by ID."""
    ids = [target.name for target in targets if target.advertiser_id]
    rows = connection.execute(_NAMES, {"ids": ids}) if ids else ()
    return {row.advertiser_id: row.name for row in rows}


def read_titles(
    connection: Connection, targets: Collection[DomainName]
) -> Mapping[DomainName, str]:
    """Return each domain as people write it, and each advertiser's name or else its ID."""
    names = read_names(connection, targets)
    return {target: plain(names.get(target.name)) or target.unicode for target in targets}
