"""Identify the running release, and check that the database schema still supports it.

Releases are compared by their newest migration, because unreleased code still has the previous
release's version number. The row `oldest release` in the table `facts` names the oldest release
that may use the schema. Only a migration that breaks the previous release changes that row.
"""

import socket
from dataclasses import dataclass
from importlib.metadata import version

import msgspec
from sqlalchemy import Connection

from ppcfetch.errors import ReleaseOutdated
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.facts import read_fact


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
    stored = read_fact(connection, "oldest release")
    return None if stored is None else msgspec.json.decode(stored, type=Release)


def why_outdated(connection: Connection) -> str:
    """Return a sentence on why this release must not use the schema; empty if it may."""
    oldest = read_oldest_release(connection)
    if oldest is None or oldest.revision <= THIS_RELEASE.revision:
        return ""
    reason = _("The database has been upgraded and needs release {} or newer, but this is {}.")
    return reason.format(oldest, THIS_RELEASE)


def refuse_if_outdated(connection: Connection) -> None:
    """Raise ReleaseOutdated if this release is too old for the schema."""
    if reason := why_outdated(connection):
        raise ReleaseOutdated(reason)


def with_release(application: str) -> str:
    """Append our release and host to a connection's name, where other processes can see them."""
    return f"{application} {THIS_RELEASE} {socket.gethostname()}"
