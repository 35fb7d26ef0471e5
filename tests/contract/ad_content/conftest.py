"""Fixtures: domains whose previews are read."""

import pytest

from tests.contract.ad_content.content_rig import Content
from tests.contract.database_rig import RealRig


@pytest.fixture
def content(postgres: RealRig) -> Content:
    """Return a database without rows, and an archive of previews in memory."""
    return Content(postgres)
