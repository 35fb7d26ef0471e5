"""Retired names of `ppcfetch.verdicts`."""

from collections.abc import Collection, Mapping

from sqlalchemy import Connection, Engine

from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.audit import OperatorAction
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_verdicts_and_owners
from ppcfetch.verdicts.store import AdvertiserKey, remove_marks


def read_verdicts(
    connection: Connection, keys: Collection[AdvertiserKey], viewer: int | None
) -> Mapping[AdvertiserKey, Verdict | None]:
    """Return whose account each of some advertisers is for a viewer."""
    return read_verdicts_and_owners(connection, keys, viewer)[0]


def read_owners(
    connection: Connection, keys: Collection[AdvertiserKey], viewer: int | None
) -> set[AdvertiserKey]:
    """Return the advertisers that speak for their domain's owner, or stand in for a domain."""
    followed = {key for key in keys if key[0] == key[1]}
    return followed.union(read_verdicts_and_owners(connection, {*keys} - followed, viewer)[1])


def unmark_advertiser(engine: Engine, advertiser_id: str, action: OperatorAction) -> int:
    """Remove everybody's verdict "somebody else" on an advertiser; return how many.

    Raises: NotFound.
    """
    with translate_db_errors(), engine.begin() as connection:
        removed = remove_marks(connection, advertiser_id, action)
    if not removed:
        raise NotFound(f"nobody has marked {advertiser_id} as somebody else")
    return removed
