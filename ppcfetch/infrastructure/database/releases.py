"""Which release this process is, and whether the schema still lets that release work.

Releases are compared by the newest migration that each knows, because the code between two releases
has the version number of the first. The fact `oldest release` names the oldest one that may use the
schema. A migration raises that fact only if it cannot keep the previous release working.
"""

import socket
from dataclasses import dataclass
from importlib.metadata import version

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.errors import ReleaseOutdated
from ppcfetch.infrastructure.database import migrate
from ppcfetch.words import _

_OLDEST = text("SELECT value FROM facts WHERE name = 'oldest release'")


@dataclass(frozen=True, slots=True)
class Release:
    """A version number, and the newest migration that its code knows."""

    version: str
    revision: str

    def __str__(self) -> str:
        """Return the text by which processes make their release known."""
        return f"{self.version} schema {self.revision}"


THIS_RELEASE = Release(version("ppcfetch"), migrate.head())
"""Read once: an update may replace the files under a running process."""


def read_oldest_release(connection: Connection) -> Release | None:
    """Return the oldest release that may use the schema; None if the schema does not say."""
    stored = connection.scalar(_OLDEST)
    return None if stored is None else msgspec.json.decode(stored, type=Release)


def why_outdated(connection: Connection) -> str:
    """Return a sentence on why this release must not use the schema; empty if it may."""
    oldest = read_oldest_release(connection)
    if oldest is None or oldest.revision <= THIS_RELEASE.revision:
        return ""
    reason = _("The database has been upgraded and needs release {} or newer, but this is {}.")
    return reason.format(oldest, THIS_RELEASE)


def refuse_if_outdated(connection: Connection) -> None:
    """Return if this release may use the schema. Raises: ReleaseOutdated."""
    if reason := why_outdated(connection):
        raise ReleaseOutdated(reason)


def with_release(application: str) -> str:
    """Return a connection's name that tells other processes our release and host."""
    return f"{application} {THIS_RELEASE} {socket.gethostname()}"
