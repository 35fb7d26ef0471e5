"""`ppcfetch setup`: the wizard that switches an installation from the demo to real ads.

It asks for a source of ads (Google or a paid provider), an optional country, an operator
(administrator) account and a mail server. `Questions` prompts for and tests each answer. This
module orders the questions, and finally writes the database and the settings file.
"""

import os
import signal
import sys
from collections.abc import Mapping
from contextlib import ExitStack, suppress
from functools import cache, partial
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
from ppcfetch.wiring.addresses import DEMO_EMAIL, find_source
from ppcfetch.wiring.connections import open_engine
from ppcfetch.wiring.running_database import running_database

_DEFAULT_FILE = Path(".env")
_REAL_ADS_FOLDER = "ppcfetch-data"
_PATH = click.Path(path_type=Path)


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
    env_file, environment = SettingsFile(file), settings_in_environment()
    presets = environment | {name: str(value) for name, value in options.items() if value}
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
    with suppress(KeyError, InvalidFilter):  # Normalise, so that UK equals the answer GB.
        if country := parse_only_country(overrides.pop("only_country")):
            overrides["only_country"] = country
    for name, value in questions.answers.items():
        if name != "data_dir" and overrides.get(name, value) != value:
            variable = f"{PREFIX}{name.upper()}"
            click.echo(f"Unset {variable} in this shell, or it replaces your answer.", err=True)


def _ask_and_save(questions: Questions, env_file: SettingsFile, stack: ExitStack) -> None:
    """Ask all the questions, and only then write the database and the settings file."""
    # Saving disables the Ctrl-C handler, so restore it at the end.
    stack.callback(signal.signal, signal.SIGINT, signal.getsignal(signal.SIGINT))
    _choose_data_dir(questions)
    settings = questions.settings()
    # Open the database lazily, so that an aborted setup does not create an embedded one.
    open_database = cache(partial(_open_database, stack, settings))
    is_new = settings.database_url is None and not (settings.data_dir / "postgres").exists()
    # `engine` is None if there is no schema yet.
    engine = None if is_new else _engine_if_migrated(*open_database())
    if engine is not None and is_drill(engine):  # A backup that was restored as a rehearsal.
        raise NotAllowedNow(
            "this database is a copy for a drill, and setup would try the source and the mail"
            " server: run `ppcfetch db go-live` first, or choose another database"
        )
    questions.ask_for_source()
    if engine is not None:
        _refuse_demo_database(engine, questions.settings())
    _ask_for_country(questions, engine)
    operator = first_operator(engine, other_than=DEMO_EMAIL) if engine else None
    address, password = questions.ask_for_account(operator, partial(_has_account, engine))
    questions.ask_for_mail(address)

    # Ignore Ctrl-C for a few seconds, so that the account is not saved without the settings.
    signal.signal(signal.SIGINT, lambda *_: None)
    click.echo("\nSaving …")
    url, database = open_database()
    if engine is None:
        migrate.upgrade(url)
    _save_country(database, questions.answers["only_country"])
    if questions.old_address:
        _change_address(database, EmailAddress(questions.old_address), address)
    action = audit_entry(AuditAction.ADD_USER, "ppcfetch setup")
    click.echo(set_up_operator(database, address, password, action, demo=DEMO_EMAIL))
    if settings.database_url is None:
        (settings.data_dir / DEMO_LOGIN).unlink(missing_ok=True)
        click.echo(_describe_data_location(settings.data_dir))
    env_file.save(questions.answers)


def _describe_data_location(data_dir: Path) -> str:
    server_folder = (data_dir / "postgres").resolve()
    data_root = find_data_root(server_folder)
    if data_root in {None, server_folder}:
        return f"Your data is in {data_dir}."
    return (
        f"Your database is in {data_root}, because PostgreSQL's user cannot enter {data_dir},"
        " which holds the rest of your data and the backups."
    )


def _save_country(database: Engine, country: str | None) -> None:
    """Store the country. Raises: ConfigurationError if another country is already final."""
    with translate_db_errors(), database.begin() as connection:
        country_in_effect = choose_country(connection, country, replaces=True)
        require_same_country(country_in_effect, country)


def _change_address(database: Engine, old: EmailAddress, new: EmailAddress) -> None:
    account = Users(database).by_email(old)
    if account:
        action = audit_entry(AuditAction.CHANGE_ADDRESS, "ppcfetch setup")
        AddressChanges(database).change(account.user, new, action)


def _ask_for_country(questions: Questions, engine: Engine | None) -> None:
    stored, is_final = None, False
    if engine is not None:
        with translate_db_errors(), engine.connect() as connection:
            stored, is_final = read_only_country(connection), is_country_final(connection)
    questions.ask_for_country(stored, is_final=is_final)


def _choose_data_dir(questions: Questions) -> None:
    """Choose a writable data folder. Add it, and any port and site URL, to the answers."""
    # `saved` comes from the settings file, and `given` from options and the environment.
    values = {**questions.saved, **questions.given}
    location = {name: value for name, value in values.items() if name in {"port", "site_url"}}
    # If the file names a real source but no folder, real ads are already in ./var and stay there.
    has_real_ads = questions.saved.get("source", "").strip().lower() in REAL_SOURCES
    if "data_dir" in questions.given:
        location["data_dir"] = str(data_folder(Path(values["data_dir"])).absolute())
    elif not (has_real_ads or "data_dir" in values or "database_url" in values):
        location["data_dir"] = str(Path.home() / _REAL_ADS_FOLDER)
    folder = questions.settings(**location).data_dir
    # The folder may not exist yet, so test the nearest part of its path that does.
    nearest = next(path for path in (folder, *folder.absolute().parents) if os.path.lexists(path))
    if "database_url" not in values and not (os.access(nearest, os.W_OK) and nearest.is_dir()):
        raise ConfigurationError(f"{PREFIX}DATA_DIR: {nearest} is no folder that you may write to")
    questions.answers |= location


def _open_database(stack: ExitStack, settings: Settings) -> tuple[str, Engine]:
    url = stack.enter_context(running_database(settings))
    return url, open_engine(stack, url, "ppcfetch command", size=1)


def _engine_if_migrated(url: str, engine: Engine) -> Engine | None:
    """Return the engine, or None for an empty database. Raises: ConfigurationError if outdated."""
    revision = migrate.revision(url)
    if revision in migrate.revisions()[:-1]:
        raise ConfigurationError(
            "the database is from an older release: update it first, with `make run` or"
            " `ppcfetch db upgrade`"
        )
    return engine if revision else None


def _refuse_demo_database(engine: Engine, settings: Settings) -> None:
    """Raise ConfigurationError if real ads would be mixed with the demo's invented ones."""
    with translate_db_errors(), engine.connect() as connection:
        is_demo = is_demo_in_use(connection)
    if is_demo and not find_source(settings).is_invented:
        place = "the database" if settings.database_url else settings.data_dir
        raise ConfigurationError(
            f"{place} holds the demo's invented ads, and real ones need a place of their own:"
            f" set {PREFIX}{'DATABASE_URL' if settings.database_url else 'DATA_DIR'} to a new one"
        )


def _has_account(engine: Engine | None, address: EmailAddress) -> bool:
    """Return whether the account exists. Raises: NotAllowedNow if it is the demo's or disabled."""
    if address.text == DEMO_EMAIL:
        raise NotAllowedNow("That is the demo's address; please give your own.")
    account = Users(engine).by_email(address) if engine else None
    if account and account.is_disabled:
        raise NotAllowedNow(f"{address.text} is disabled; `ppcfetch user enable` undoes that.")
    return account is not None


def _print_next_steps(settings: Settings) -> None:
    command = "make run" if Path("Makefile").exists() else "ppcfetch up"
    is_running = running.find(settings.data_dir) is not None
    instruction = "stop ppcfetch with Ctrl-C, run" if is_running else "run"
    click.echo(f"\nNext: {instruction} `{command}`, and sign in at {settings.links_to}")
    click.echo("For a site that colleagues and clients can reach, see docs/install.md.")
