"""`ppcfetch setup` at a terminal, with the embedded database."""

import os
import re
import sys
from pathlib import Path

import pytest

from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from tests.e2e.terminal import CTRL_C, terminal
from tests.e2e.visitor import PASSWORD
from tests.support.archives.emulated import running_emulator
from tests.support.archives.sources import KEY
from tests.support.servers.embedded import short_folder

pytestmark = pytest.mark.proof

OWN = "ann@agency.example"


def test_ctrl_c_before_the_last_answer_leaves_nothing_and_after_it_everything():
    with short_folder() as home, running_emulator() as provider:
        home.chmod(0o700)
        own = {"PATH": os.environ["PATH"], "HOME": str(home), "PPCFETCH_SOURCE_URL": provider.url}

        def answer_until_mail(last):
            with terminal(sys.executable, "-m", "ppcfetch", "setup", cwd=home, env=own) as person:
                person.answer("Source (", "searchapi")
                person.answer("API key", KEY)
                person.answer("Country,", "")
                person.answer("Your e-mail address", OWN)
                person.answer("Choose a password", PASSWORD)
                person.answer("Repeat it", PASSWORD)
                person.answer("Mail server,", last)
                if last != CTRL_C:
                    person.wait_for("Saving")
                    person.press(CTRL_C)
                return person.end(), person.screen

        code, screen = answer_until_mail(CTRL_C)
        assert (code, list(home.iterdir())) == (1, [])
        assert "Nothing was saved." in screen

        code, screen = answer_until_mail("")
        assert code == 0, screen
        assert f"{OWN} has an account" in screen
        assert not [secret for secret in (KEY, PASSWORD) if secret in screen]
        assert f"PPCFETCH_DATA_DIR={home}/ppcfetch-data\n" in (home / ".env").read_text()
        # Under root, the database lies elsewhere if PostgreSQL's user cannot enter the folder.
        place = Path(re.search(r"Your data(?:base)? is in ([^\s,]*[^\s,.])", screen)[1])
        assert list(place.glob("**/data/PG_VERSION"))
        EmbeddedPostgres(home / "ppcfetch-data/postgres").destroy()
