"""The catalogue on a real database."""

from collections.abc import Iterator

import pytest
from sqlalchemy import Engine

from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.infrastructure.database.engine import make_engine


@pytest.fixture
def engine(database_url: str) -> Iterator[Engine]:
    made = make_engine(database_url, application="test", pool_size=2)
    yield made
    made.dispose()


@pytest.fixture
def catalogue(database_url: str) -> Iterator[Catalogue]:
    made = make_engine(database_url, application="test", pool_size=2, read_only=True)
    yield Catalogue(made)
    made.dispose()
