"""A line that fails to set the only country is found, however it was mistyped."""

import pytest

from ppcfetch.settings import describe_mistyped_country


@pytest.mark.parametrize(
    ("lines", "is_unread"),
    [
        ("PPCFETCH_ONLY_COUNTRY: GB", True),
        ("PPCFETCH_ONLY_COUNTY=GB", True),
        ("ONLY_COUNTRY=GB", True),
        ('PPCFETCH_ONLY_COUNTRY="GB', True),
        ("PPCFETCH_ONLY_COUNTRY=${NO_SUCH_VARIABLE}", True),
        ("PPCFETCH_ONLY_COUNTRY=GB\nPPCFETCH_ONLY_COUNTRY=", True),
        ("PPCFETCH_ONLY_COUNTRY: GB\nPPCFETCH_ONLY_COUNTRY=GB", False),
        ("PPCFETCH_ONLY_COUNTRY: all", False),
        ("# PPCFETCH_ONLY_COUNTRY=GB", False),
    ],
)
def test_a_lost_country_is_named_by_its_line(lines, is_unread, tmp_path, monkeypatch):
    (tmp_path / ".env").write_text(lines)
    monkeypatch.chdir(tmp_path)

    assert describe_mistyped_country().startswith(".env, line 1") is is_unread
