"""Select the domains for the inbox's table of running ads, which `web.inbox.rivals` caches."""

from collections.abc import Sequence
from datetime import date

from sqlalchemy import Connection

from ppcfetch.ad_volume.busiest import read_busiest
from ppcfetch.catalogue.revisions import read_revisions
from ppcfetch.verdicts.store import read_user_verdicts


def read_busiest_with_version(
    connection: Connection, domains: Sequence[str], viewer: int | None, today: date, *, most: int
) -> tuple[Sequence[str], object]:
    """Return up to `most` domains with the most running ads, and a cache version for their rows."""
    busiest = [domain.name for domain in read_busiest(connection, domains, today, most)]
    if not busiest:
        return (), None
    # Hashed, because there may be thousands of verdicts.
    verdicts = hash(frozenset(read_user_verdicts(connection, busiest, viewer).items()))
    return busiest, (today, read_revisions(connection, busiest), verdicts)
