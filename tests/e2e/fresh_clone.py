"""From a fresh clone to a colleague who sees a client's ads. Only `make package` runs this file."""

import os
import re
import shutil
import subprocess
import sys
from contextlib import ExitStack, closing

import pytest

from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from ppcfetch.wiring.local_stack import free_port
from tests.e2e.terminal import CTRL_C, terminal
from tests.e2e.visitor import PASSWORD, Visitor
from tests.support.archives.emulated import running_emulator
from tests.support.archives.sources import KEY, billed, set_plan
from tests.support.programs import require
from tests.support.servers.embedded import short_folder
from tests.support.servers.mail import mailbox
from tests.support.source import ROOT
from tests.support.waiting import wait_until

OWN, COLLEAGUE, CLIENT = "ann@agency.example", "bob@agency.example", "ads-250.example"
RIVAL = "ads-2250.example"


@pytest.fixture
def clone():
    """Return a folder with the files of the repository as they are now, and nothing else."""
    require("git", found=shutil.which("git") and (ROOT / ".git").exists())
    listing = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    with short_folder() as folder:
        for name in subprocess.check_output(listing, cwd=ROOT, text=True).split("\0"):
            if (ROOT / name).is_file():
                (folder / "clone" / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(ROOT / name, folder / "clone" / name)
        yield folder / "clone"
        EmbeddedPostgres(folder / "data/postgres").destroy()


def answer_setup(person, mail_port):
    person.answer("Source (", "serpapi", timeout=900)
    person.answer("API key", "a-wrong-key")
    person.wait_for("SerpApi does not accept the key")
    person.answer("Source (", "serpapi")
    person.answer("API key", KEY)
    person.answer("Country,", "")
    person.answer("Your e-mail address", OWN)
    person.answer("Choose a password", PASSWORD)
    person.answer("Repeat it", PASSWORD)
    person.answer("Mail server,", f"127.0.0.1:{mail_port}")
    person.answer("User name", "none")
    person.answer("Send mail from", "")
    assert person.end() == 0, person.screen


def invite_and_join(operator, colleague, box):
    """Let the operator make a client's list for the team and invite; return the list's path."""
    operator.log_in(OWN, PASSWORD)
    path = operator.create_list("Client", CLIENT)
    operator.submit(f"{path}/edit", action=f"{path}/team")
    operator.submit(
        "/ops/people", action="/ops/people", email=COLLEAGUE, colleague="on", current=PASSWORD
    )
    wait_until(lambda: len(box.mails) > 1, describe="the invitation has arrived")
    invitation = box.mails[box.recipients.index(COLLEAGUE)].get_body(["plain"]).get_content()
    assert OWN in invitation
    link = re.search(rf"{operator.site}(/password/\S+)", invitation)[1]
    colleague.submit(link, password=PASSWORD)
    return path


def look_up_and_watch(person, provider):
    """Watch a domain that is larger than a look-up, and agree to its price in the inbox."""
    path, before = f"/domains/{RIVAL}", billed(provider)
    person.submit(path, action=f"{path}/refresh")
    person.submit("/", action="/watch", domains=RIVAL, role="rival")
    wait_until(lambda: person.get("/").select("#questions"), describe="the inbox asks", rest=0.5)
    assert billed(provider) - before == 20
    person.submit("/", action="/watch/agree")
    wait_until(
        lambda: "All ads (2,250)" in person.get(f"{path}?shown=active").get_text(),
        describe="the rest is read",
        rest=0.5,
    )


@pytest.mark.timeout(1200)
def test_two_commands_lead_to_a_colleague_who_sees_a_clients_ads(clone):
    with running_emulator() as provider, mailbox() as box, ExitStack() as stack:
        set_plan(provider, per_month=5_000, key=KEY)
        port = free_port()
        plain = {name: value for name, value in os.environ.items() if not name.startswith("MAKE")}
        plain |= {"PYTHON": sys.executable, "PPCFETCH_TRANSCRIBE": "false"}
        place = {
            "PPCFETCH_SOURCE_URL": provider.url,
            "PPCFETCH_PORT": str(port),
            "PPCFETCH_DATA_DIR": str(clone.parent / "data"),
        }
        with terminal("make", "setup", cwd=clone, env=plain | place) as person:
            answer_setup(person, box.port)
        assert "Searches left: 5,000" in person.screen
        assert (billed(provider), box.recipients) == (0, [OWN])
        assert provider.url in (clone / ".env").read_text()  # before a worker could ask SerpApi

        with terminal("make", "run", cwd=clone, env=plain) as person:
            site = f"http://127.0.0.1:{port}"
            person.wait_for(f"ppcfetch is running at {site}")
            operator, colleague = (stack.enter_context(closing(Visitor(site))) for _ in range(2))
            path = invite_and_join(operator, colleague, box)
            wait_until(
                lambda: "250" in [cell.text.strip() for cell in colleague.get(path).select("td")],
                describe="the colleague sees the client's ads in the list",
                rest=0.5,
            )
            look_up_and_watch(colleague, provider)
            accounts = operator.get("/ops/people").get_text()
            person.press(CTRL_C)
            person.wait_for("Your data is kept")

    assert "demo" not in accounts
    assert not (clone / "var").exists()
