"""Retired names of `ppcfetch.verdicts`."""

from sqlalchemy import Engine

from ppcfetch.audit import OperatorAction
from ppcfetch.database.engine import translated
from ppcfetch.errors import NotFound
from ppcfetch.verdicts.store import remove_marks


def unmark_advertiser(engine: Engine, advertiser_id: str, action: OperatorAction) -> int:
    """Remove everybody's verdict "somebody else" on an advertiser; return how many.

    Raises: NotFound.
    """
    with translated(), engine.begin() as connection:
        removed = remove_marks(connection, advertiser_id, action)
    if not removed:
        raise NotFound(f"nobody has marked {advertiser_id} as somebody else")
    return removed
