"""The programs that tests fork behave like programs that were started in the test's folder."""

import pytest

from tests.e2e.loopback import ask

pytestmark = pytest.mark.proof


def test_the_site_reads_the_settings_file_of_the_test_and_not_that_of_the_clone(deployment):
    (deployment.folder / ".env").write_text("PPCFETCH_READERS=signed-in\n")

    deployment.start_site()

    assert ask(f"{deployment.site}/domains").status_code == 303
