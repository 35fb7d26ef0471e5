"""`ppcfetch setup`: the wizard that switches an installation from the demo to real ads.

Somebody has tried the demo and now wants real ads. The wizard asks for a source of ads (Google or a
paid provider), an optional country, an operator (administrator) account and a mail server.
`Questions` prompts for and tests each answer. This module orders the questions, and writes the
database and the settings file only after the last answer.
"""

import os
import signal
import sys
from collections.abc import Mapping
from contextlib import ExitStack, suppress
from functools import cached_property, partial
from pathlib import Path

import click

from ppcfetch.accounts.address_changes import AddressChanges
from ppcfetch.accounts.first_operator import first_operator, set_up_operator
from ppcfetch.accounts.users import EmailAddress, Users
from ppcfetch.archive.only_country import parse_only_country
from ppcfetch.archive.postgres.country import choose_country, is_country_final, read_only_country
from ppcfetch.archive.postgres.origin import is_demo_in_use, require_same_country
from ppcfetch.cli.files import refuse_dash
from ppcfetch.cli.setup.questions import REAL_SOURCES, Questions
from ppcfetch.cli.setup.settings_file import SettingsFile
from ppcfetch.cli.terminal import audit_entry, prefix_errors
from ppcfetch.cli.up import DEMO_LOGIN
from ppcfetch.cli.volumes import require_lasting_folder
from ppcfetch.errors import ConfigurationError, InvalidFilter, NotAllowedNow
from ppcfetch.infrastructure.audit import AuditAction
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.engine import Engine, translate_db_errors
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.infrastructure.local_servers import running
from ppcfetch.infrastructure.local_servers.system_user import find_data_root
from ppcfetch.settings import PREFIX, Settings, settings_in_environment
from ppcfetch.settings.parsing import data_folder
from ppcfetch.wiring.addresses import find_source
from ppcfetch.wiring.connections import open_engine
from ppcfetch.wiring.demo_shops import DEMO_EMAIL
from ppcfetch.wiring.running_database import running_database

_DEFAULT_FILE = Path(".env")
_REAL_ADS_FOLDER = "ppcfetch-data"
_PATH = click.Path(path_type=Path)


class _Database:
    """The site's database. It is opened on first use, so that an aborted setup creates none."""

    def __init__(self, stack: ExitStack, settings: Settings) -> None:
        self._stack = stack
        self._settings = settings

    @cached_property
    def url(self) -> str:
        """The database's URL. Reading it starts the embedded server, if that is needed."""
        return self._stack.enter_context(running_database(self._settings))

    @cached_property
    def engine(self) -> Engine:
        """An engine for the database, which need not have a schema yet."""
        return open_engine(self._stack, self.url, "ppcfetch command", size=1)

    def engine_if_migrated(self) -> Engine | None:
        """Return the engine, or None if the database does not exist yet or has no schema.

        Raises: ConfigurationError if the schema is from an older release.
        """
        is_embedded = self._settings.database_url is None
        if is_embedded and not (self._settings.data_dir / "postgres").exists():
            return None
        engine = self.engine
        revision = migrate.revision(self.url)
        if not revision:
            return None
        older_revisions = migrate.revisions()[:-1]
        if revision in older_revisions:
            raise ConfigurationError(
                "the database is from an older release: update it first, with `make run` or"
                " `ppcfetch db upgrade`"
            )
        return engine


@click.command()
@click.option("--source", help=f"One of {', '.join(REAL_SOURCES)} (PPCFETCH_SOURCE).")
@click.option(
    "--only-country",
    help="The country whose ads are read, such as GB, or all (PPCFETCH_ONLY_COUNTRY).",
)
@click.option("--email", "user_email", help="Your e-mail address (PPCFETCH_USER_EMAIL).")
@click.option("--mail-from", help="The address that mail comes from (PPCFETCH_MAIL_FROM).")
@click.option("--no-mail", is_flag=True, help="Send no mail, and remove the mail settings.")
@click.option(
    "--data-dir",
    type=_PATH,
    callback=refuse_dash,
    help=f"Folder for real ads, at first ~/{_REAL_ADS_FOLDER} (PPCFETCH_DATA_DIR).",
)
@click.option(
    "--file",
    type=_PATH,
    callback=refuse_dash,
    default=_DEFAULT_FILE,
    help="The file of settings to change, by default .env.",
)
@click.option(
    "--no-input", is_flag=True, help="Ask no questions. This is the default without a terminal."
)
def setup(file: Path, *, no_mail: bool, no_input: bool, **options: str | Path | None) -> None:
    """Set up real ads, your own account and mail. Each answer is tested, at no cost.

    To change an answer, run the command again, and press Enter to keep the other answers. Nothing
    is saved before the last answer. Scripts pass secrets as PPCFETCH_SOURCE_KEY,
    PPCFETCH_USER_PASSWORD and PPCFETCH_MAIL_URL (smtp://user:password@host:587).
    """
    with prefix_errors(file):
        require_lasting_folder(file.parent)
    env_file = SettingsFile(file)
    environment = settings_in_environment()
    presets = dict(environment)
    for name, value in options.items():
        if value:
            presets[name] = str(value)
    if no_mail:
        presets["mail_url"] = "none"
    questions = Questions(
        env_file.values, presets, is_interactive=sys.stdin.isatty() and not no_input
    )
    try:
        with ExitStack() as stack:
            _ask_and_save(questions, env_file, stack)
    except click.Abort, KeyboardInterrupt:
        raise SystemExit("\nStopped. Nothing was saved.") from None
    _warn_of_overrides(questions, environment)
    click.echo(f"The settings are in {file}, which only you can read.")
    if file == _DEFAULT_FILE:
        _print_next_steps(questions.settings())


def _warn_of_overrides(questions: Questions, environment: Mapping[str, str]) -> None:
    """Warn about environment variables that contradict an answer, since they override the file."""
    overrides = dict(environment)
    if "only_country" in overrides:
        # Normalise the country, so that UK equals the answer GB. Ignore "all" and invalid values.
        typed_country = overrides.pop("only_country")
        with suppress(InvalidFilter):
            country = parse_only_country(typed_country)
            if country:
                overrides["only_country"] = country
    for name, value in questions.answers.items():
        if name != "data_dir" and name in overrides and overrides[name] != value:
            variable = f"{PREFIX}{name.upper()}"
            click.echo(f"Unset {variable} in this shell, or it replaces your answer.", err=True)


def _ask_and_save(questions: Questions, env_file: SettingsFile, stack: ExitStack) -> None:
    """Ask all the questions, and only then write the database and the settings file."""
    # Saving disables the Ctrl-C handler, so restore it at the end.
    stack.callback(signal.signal, signal.SIGINT, signal.getsignal(signal.SIGINT))
    _choose_data_dir(questions)
    settings = questions.settings()
    database = _Database(stack, settings)
    migrated_engine = database.engine_if_migrated()
    address, password = _ask_questions(questions, migrated_engine)

    # Ignore Ctrl-C for a few seconds, so that the account is not saved without the settings.
    signal.signal(signal.SIGINT, lambda *_: None)
    click.echo("\nSaving …")
    engine = database.engine
    if migrated_engine is None:
        migrate.upgrade(database.url)
    _save_country(engine, questions.answers["only_country"])
    if questions.old_address:
        _change_address(engine, EmailAddress(questions.old_address), address)
    action = audit_entry(AuditAction.ADD_USER, "ppcfetch setup")
    click.echo(set_up_operator(engine, address, password, action, demo=DEMO_EMAIL))
    if settings.database_url is None:
        (settings.data_dir / DEMO_LOGIN).unlink(missing_ok=True)
        click.echo(_describe_data_location(settings.data_dir))
    env_file.save(questions.answers)


def _ask_questions(questions: Questions, engine: Engine | None) -> tuple[EmailAddress, str | None]:
    """Fill `questions.answers`. Return the user's address, and a password for a new account.

    `engine` is None if there is no database with a schema yet.
    """
    if engine is not None and is_drill(engine):  # A backup that was restored as a rehearsal.
        raise NotAllowedNow(
            "this database is a copy for a drill, and setup would try the source and the mail"
            " server: run `ppcfetch db go-live` first, or choose another database"
        )
    questions.ask_for_source()
    if engine is None:
        questions.ask_for_country(None, is_final=False)
        operator = None
    else:
        _refuse_demo_database(engine, questions.settings())
        with translate_db_errors(), engine.connect() as connection:
            stored_country = read_only_country(connection)
            is_final = is_country_final(connection)
        questions.ask_for_country(stored_country, is_final=is_final)
        operator = first_operator(engine, other_than=DEMO_EMAIL)
    address, password = questions.ask_for_account(operator, partial(_has_account, engine))
    questions.ask_for_mail(address)
    return address, password


def _describe_data_location(data_dir: Path) -> str:
    server_folder = (data_dir / "postgres").resolve()
    data_root = find_data_root(server_folder)
    if data_root in {None, server_folder}:
        return f"Your data is in {data_dir}."
    return (
        f"Your database is in {data_root}, because PostgreSQL's user cannot enter {data_dir},"
        " which holds the rest of your data and the backups."
    )


def _save_country(engine: Engine, country: str | None) -> None:
    """Store the country. Raises: ConfigurationError if another country is already final."""
    with translate_db_errors(), engine.begin() as connection:
        country_in_effect = choose_country(connection, country, replaces=True)
        require_same_country(country_in_effect, country)


def _change_address(engine: Engine, old: EmailAddress, new: EmailAddress) -> None:
    account = Users(engine).by_email(old)
    if account:
        action = audit_entry(AuditAction.CHANGE_ADDRESS, "ppcfetch setup")
        AddressChanges(engine).change(account.user, new, action)


def _choose_data_dir(questions: Questions) -> None:
    """Choose a writable data folder. Add it, and any port and site URL, to the answers."""
    # Options and the environment (`given`) override the settings file (`saved`).
    current = {**questions.saved, **questions.given}
    new_answers = {name: value for name, value in current.items() if name in {"port", "site_url"}}
    has_own_server = "database_url" in current
    # If the file names a real source but no folder, real ads are already in ./var and stay there.
    has_real_ads = questions.saved.get("source", "").strip().lower() in REAL_SOURCES
    if "data_dir" in questions.given:
        given_folder = data_folder(Path(questions.given["data_dir"]))
        new_answers["data_dir"] = str(given_folder.absolute())
    elif not (has_real_ads or has_own_server or "data_dir" in questions.saved):
        new_answers["data_dir"] = str(Path.home() / _REAL_ADS_FOLDER)

    folder = questions.settings(**new_answers).data_dir
    if not has_own_server:
        _require_writable(folder)
    questions.answers |= new_answers


def _require_writable(folder: Path) -> None:
    # The folder may not exist yet, so test the nearest part of its path that does.
    nearest = folder
    for parent in folder.absolute().parents:
        if os.path.lexists(nearest):
            break
        nearest = parent
    if not (os.access(nearest, os.W_OK) and nearest.is_dir()):
        raise ConfigurationError(f"{PREFIX}DATA_DIR: {nearest} is no folder that you may write to")


def _refuse_demo_database(engine: Engine, settings: Settings) -> None:
    """Raise ConfigurationError if real ads would be mixed with the demo's invented ones."""
    with translate_db_errors(), engine.connect() as connection:
        is_demo = is_demo_in_use(connection)
    if not is_demo or find_source(settings).is_invented:
        return
    if settings.database_url:
        place, setting = "the database", "DATABASE_URL"
    else:
        place, setting = str(settings.data_dir), "DATA_DIR"
    raise ConfigurationError(
        f"{place} holds the demo's invented ads, and real ones need a place of their own:"
        f" set {PREFIX}{setting} to a new one"
    )


def _has_account(engine: Engine | None, address: EmailAddress) -> bool:
    """Return whether the account exists. Raises: NotAllowedNow if it is the demo's or disabled."""
    if address.text == DEMO_EMAIL:
        raise NotAllowedNow("That is the demo's address; please give your own.")
    if engine is None:
        return False
    account = Users(engine).by_email(address)
    if account and account.is_disabled:
        raise NotAllowedNow(f"{address.text} is disabled; `ppcfetch user enable` undoes that.")
    return account is not None


def _print_next_steps(settings: Settings) -> None:
    command = "make run" if Path("Makefile").exists() else "ppcfetch up"
    is_running = running.find(settings.data_dir) is not None
    instruction = "stop ppcfetch with Ctrl-C, run" if is_running else "run"
    click.echo(f"\nNext: {instruction} `{command}`, and sign in at {settings.links_to}")
    click.echo("For a site that colleagues and clients can reach, see docs/install.md.")
