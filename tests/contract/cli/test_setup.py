"""`ppcfetch setup` with a real database, an emulated provider and a real mail server."""

import sys
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

import click
import pytest
from click.testing import CliRunner

from ppcfetch.accounts.passwords import Passwords
from ppcfetch.cli.setup.command import setup
from ppcfetch.errors import ArchiveUnavailable, ConfigurationError, KeyRefused
from ppcfetch.settings import load_settings
from ppcfetch.wiring.demo_shops import DEMO_EMAIL
from tests.contract.cli.commands_rig import Commands
from tests.support.archives.emulated import running_emulator
from tests.support.archives.sources import KEY, PROVIDERS, billed, set_plan
from tests.support.servers import mail, proxies

pytestmark = pytest.mark.filterwarnings("ignore:Requiring AUTH")

OWN, PASSWORD = "ann@agency.example", "a plain sentence of words"
SCRIPT = {"source": "serpapi", "source_key": KEY, "user_email": OWN, "user_password": PASSWORD}
SITE, MENDED = "https://ppc.agency.example", "anne@agency.example"
ACCOUNTS = "SELECT email, operator, disabled_at IS NOT NULL FROM users ORDER BY id"


@click.command(context_settings={"ignore_unknown_options": True})
@click.argument("arguments", nargs=-1)
def at_a_terminal(arguments):
    """Run the command with typed input. tests/e2e/test_setup.py uses a real terminal."""
    sys.stdin.isatty = lambda: True
    setup.main(arguments, standalone_mode=False)


@dataclass
class Folder:
    commands: Commands
    file: Path

    def script(self, *arguments, **variables):
        environment = {f"PPCFETCH_{name.upper()}": one for name, one in variables.items()}
        return CliRunner(env=environment).invoke(setup, arguments)

    def type(self, *lines):
        return CliRunner().invoke(at_a_terminal, input="".join(f"{line}\n" for line in lines))

    def accounts(self):
        return [tuple(row) for row in self.commands.database.run(ACCOUNTS)]


@pytest.fixture(scope="module")
def running():
    with running_emulator() as server:
        yield server


@pytest.fixture
def provider(running):
    set_plan(running, per_month=5_000, left=4_321, key=KEY)
    return running


@pytest.fixture
def folder(commands, provider, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    commands.settings["PPCFETCH_SOURCE"] = "google"
    file = tmp_path / ".env"
    file.write_text(
        f"# mine\nPPCFETCH_DATABASE_URL='{commands.database_url}'\n\n"
        f"PPCFETCH_SOURCE_URL={provider.url}\nOTHER=1 # stays"
    )
    return Folder(commands, file)


@pytest.mark.quick_cases("serpapi")
@pytest.mark.parametrize("source", PROVIDERS)
def test_a_script_sets_everything_up_without_a_billed_search(folder, provider, source):
    before = folder.file.read_text()
    with mail.mailbox(auth=True) as box:
        login = f"{quote(mail.USER, safe='')}:{quote(mail.PASSWORD, safe='')}"
        url = f"smtp://{login}@127.0.0.1:{box.port}"
        done = folder.script(**SCRIPT | {"source": source}, mail_url=url)

    settings = load_settings()
    assert "Searches left: 4,321" in done.output
    assert "Next: run `ppcfetch up`, and sign in at http://127.0.0.1:8000" in done.output
    assert not [secret for secret in (KEY, PASSWORD, login) if secret in done.output]
    assert (billed(provider), box.recipients) == (0, [OWN])
    assert (settings.source, settings.source_key.get_secret_value()) == (source, KEY)
    assert (settings.mail_server.password, settings.alarm_mail) == (mail.PASSWORD, OWN)
    assert folder.accounts() == [(OWN, True, False)]
    assert folder.file.read_text().startswith(f"{before}\n")
    assert PASSWORD not in folder.file.read_text()
    assert folder.file.stat().st_mode & 0o777 == 0o600


@pytest.mark.proof
def test_the_settings_with_which_the_source_was_tested_are_saved(folder):
    with proxies.running(proxies.forward) as [proxy]:
        tested = {"proxies": proxy.address(), "archive_control_domain": "ads-40.example"}
        done = folder.script(**SCRIPT | tested | {"source": "google"})
        assert folder.script().exit_code == 0  # A second run keeps them.

    settings = load_settings()
    assert (done.exit_code, proxy.asked) == (0, 2)
    assert (settings.egresses, settings.archive_control_domain) == ((proxy.name,), "ads-40.example")
    assert proxies.PASSWORD not in done.output


@pytest.mark.proof
def test_each_wrong_answer_gets_its_cause_and_another_try(folder):
    with mail.mailbox(auth=True) as box:
        server = f"127.0.0.1:{box.port}"
        done = folder.type(
            "bing", "serpapi", "", "serpapi", "wrong-key", "serpapi", KEY, "Narnia", "Cuba", "uk",
            "ann", DEMO_EMAIL, OWN, "short", PASSWORD, "another", PASSWORD, PASSWORD,
            "smtp://host", "127.0.0.1:99999", "127.0.0.1:1", "none", "", "no address",
            "", "", "", SITE,
            server, mail.USER, "wrong", "", "", "", mail.PASSWORD, "",
        )  # fmt: skip

    causes = [line for line in done.stderr.splitlines() if line.startswith("That did not work")]
    expected = [
        "must be one of", "none was given", "does not accept the key", "is not a country",
        "cannot search in Cuba", "not a valid e-mail",
        "the demo's address", "at least 12", "passwords differ", "only the mail server's name",
        "port up to 65535", "SITE_URL", "refused", "535",
    ]  # fmt: skip
    assert [part for part, cause in zip(expected, causes, strict=True) if part not in cause] == []
    assert (done.exit_code, box.recipients) == (0, [OWN])
    assert load_settings().site_url == SITE
    assert not [secret for secret in (KEY, PASSWORD, mail.PASSWORD) if secret in done.output]


@pytest.mark.proof
def test_a_second_run_changes_one_answer_and_keeps_the_rest(folder, provider):
    with mail.mailbox() as box:
        folder.script(**SCRIPT, mail_url=f"smtp://127.0.0.1:{box.port}")
        first = folder.file.read_text()
        assert folder.type(*[""] * 7).exit_code == 0
        assert folder.file.read_text() == first

        set_plan(provider, key="new-key")
        folder.type("", "new-key", *[""] * 5)
    assert folder.file.read_text() == first.replace(KEY, "new-key")
    assert (len(box.mails), len(folder.accounts())) == (1, 1)

    assert "No mail will be sent." in folder.script("--no-mail").output
    assert "MAIL" not in folder.file.read_text()


@pytest.mark.proof
def test_a_second_run_mends_a_mistyped_address_also_for_alarms(folder):
    with mail.mailbox() as box:
        folder.script(**SCRIPT, mail_url=f"smtp://127.0.0.1:{box.port}")
        done = folder.type("", "", "", MENDED, "y", "", "", MENDED)

    assert folder.accounts() == [(MENDED, True, False)]
    assert (load_settings().alarm_mail, box.recipients) == (MENDED, [OWN, MENDED])
    assert f"Alarms go to {MENDED}" in done.output


@pytest.mark.proof
def test_a_second_operator_is_added_only_with_a_word_about_the_first(folder):
    folder.script(**SCRIPT)

    typed = folder.type("", "", "", MENDED, "n", PASSWORD, PASSWORD, "")
    scripted = folder.script(**SCRIPT | {"user_email": "bob@agency.example"})

    assert [operator for _, operator, _ in folder.accounts()] == [True] * 3
    assert all(f"{OWN} stays an operator" in one.output for one in (typed, scripted))


@pytest.mark.proof
def test_a_provider_that_is_down_blocks_only_a_change_of_the_source(folder):
    with running_emulator() as soon_gone:
        folder.script(**SCRIPT, source_url=soon_gone.url)

    kept, changed = folder.script(), folder.script(source_key="another")

    assert (kept.exit_code, "does not answer now" in kept.stderr) == (0, True)
    assert isinstance(changed.exception, ArchiveUnavailable)


@pytest.mark.proof
@pytest.mark.parametrize(
    ("wrong", "error", "cause"),
    [
        ({"source_key": "wrong"}, KeyRefused, "does not accept the key"),
        ({"source_key": "a\\b"}, ConfigurationError, "PPCFETCH_SOURCE_KEY cannot be saved"),
        ({"user_password": ""}, ConfigurationError, "PPCFETCH_USER_PASSWORD is missing"),
        ({"mail_url": "host:25"}, ConfigurationError, "must begin with smtp://"),
    ],
)
def test_a_wrong_answer_of_a_script_stores_nothing(folder, wrong, error, cause):
    before = folder.file.read_text()

    refused = folder.script(**SCRIPT | wrong).exception

    assert isinstance(refused, error)
    assert cause in str(refused)
    assert (folder.file.read_text(), folder.accounts()) == (before, [])


def test_a_data_folder_that_cannot_be_made_is_named_before_any_question(folder):
    folder.file.write_text("")

    refused = folder.script("--data-dir=.env/ads").exception

    assert f"{folder.file} is no folder" in str(refused)


@pytest.mark.proof
def test_the_key_of_one_provider_is_not_sent_to_another(folder):
    folder.script(**SCRIPT)

    assert "PPCFETCH_SOURCE_KEY is missing" in str(folder.script("--source=searchapi").exception)
    assert "Google answers." in folder.script("--source=google").output
    assert KEY not in folder.file.read_text()


def test_a_variable_that_would_replace_an_answer_is_named(folder):
    done = folder.script("--source=searchapi", **SCRIPT)

    assert "Unset PPCFETCH_SOURCE in this shell" in done.stderr


@pytest.mark.proof
def test_invented_ads_are_not_mixed_with_real_ones(folder):
    folder.commands.run("db", "kind", "invented")
    folder.commands.database.run("INSERT INTO domains (domain, ads) VALUES ('shop.example', 3)")

    assert "holds the demo's invented ads" in str(folder.script(**SCRIPT).exception)


@pytest.mark.proof
def test_a_new_address_takes_the_demo_account_over(folder):
    folder.commands.run("user", "add", DEMO_EMAIL, "--operator", "--link")

    folder.script(**SCRIPT)

    [(stored,)] = folder.commands.database.run("SELECT password_hash FROM users")
    assert folder.accounts() == [(OWN, True, False)]
    assert Passwords().verify(stored, PASSWORD)
    assert not folder.commands.database.run("SELECT FROM password_links")


@pytest.mark.proof
def test_beside_an_account_of_ones_own_the_demo_account_is_disabled(folder):
    folder.commands.run("user", "add", DEMO_EMAIL, "--operator", "--link")
    folder.commands.run("user", "add", OWN, "--link")

    folder.script(**SCRIPT)

    assert folder.accounts() == [(DEMO_EMAIL, True, True), (OWN, True, False)]


def stored_country(folder):
    """Return the database's country, and the saved setting."""
    facts = dict(map(tuple, folder.commands.database.run("SELECT name, value FROM facts")))
    return facts.get("only country"), load_settings().only_country


@pytest.mark.proof
def test_the_country_can_be_changed_until_the_first_check(folder):
    assert "Unset" not in folder.script(**SCRIPT, only_country="Germany").output
    assert stored_country(folder) == ("DE", "DE")
    folder.script("--only-country", "all")
    assert stored_country(folder) == (None, None)
    assert "the choice is final" in folder.type("", "", "UK", "", "").output
    folder.commands.database.run("INSERT INTO domains (domain, ads) VALUES ('oak.com', 3)")

    for other in ("all", "FR"):
        refused = folder.script("--only-country", other)
        assert "This database is for the United Kingdom" in str(refused.exception)
    again = folder.type("", "", "", "")

    assert (again.exit_code, "Country" in again.output) == (0, False)
    assert stored_country(folder) == ("GB", "GB")


@pytest.mark.proof
def test_a_script_at_a_terminal_is_not_asked_for_a_country(folder):
    environment = {f"PPCFETCH_{name.upper()}": answer for name, answer in SCRIPT.items()}
    done = CliRunner(env=environment).invoke(at_a_terminal, ["--no-mail"])

    assert (done.exit_code, "Country," in done.output) == (0, False)
    assert load_settings().only_country is None


def test_setup_warns_of_a_control_domain_without_ads_in_the_country(folder):
    answers = SCRIPT | {"source": "google", "archive_control_domain": "plum-socks.example"}
    done = folder.script(**answers, only_country="GB")

    assert "set PPCFETCH_ARCHIVE_CONTROL_DOMAIN" in done.stderr
    assert load_settings().only_country == "GB"
