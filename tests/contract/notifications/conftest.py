"""Fixtures: a person, and a server that receives their mail."""

from collections.abc import Iterator

import pytest

from tests.contract.database_rig import RealRig
from tests.contract.notifications.messages_rig import Reader
from tests.support.servers.mail import Mailbox, mailbox


@pytest.fixture
def box() -> Iterator[Mailbox]:
    """Receive mail."""
    with mailbox() as made:
        yield made


@pytest.fixture
def reader(postgres: RealRig, box: Mailbox) -> Reader:
    """Return a person who watches nothing yet."""
    return Reader(postgres, box.port)
