"""`ppcfetch setup`: the order of the questions, and what is stored once all are answered."""

import os
import signal
import sys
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
from ppcfetch.cli.terminal import by_this_user
from ppcfetch.cli.up import DEMO_LOGIN
from ppcfetch.errors import ConfigurationError, InvalidFilter, NotAllowedNow
from ppcfetch.infrastructure.audit import Action
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.engine import Engine, translated
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.infrastructure.embedded import running
from ppcfetch.settings import PREFIX, Settings, settings_in_environment
from ppcfetch.settings.parsing import data_folder
from ppcfetch.wiring.addresses import DEMO_EMAIL, find_source
from ppcfetch.wiring.connections import open_engine
from ppcfetch.wiring.local_stack import running_database

_OWN_FILE = Path(".env")
_OWN_FOLDER = "ppcfetch-data"
_PATH = click.Path(path_type=Path)


@click.command()
@click.option("--source", help=f"One of {', '.join(REAL_SOURCES)} (PPCFETCH_SOURCE).")
@click.option("--only-country", help="One country to read, or all (PPCFETCH_ONLY_COUNTRY).")
@click.option("--email", "user_email", help="Your own address (PPCFETCH_USER_EMAIL).")
@click.option("--mail-from", help="The address that mail comes from (PPCFETCH_MAIL_FROM).")
@click.option("--no-mail", is_flag=True, help="Send no mail, and forget the mail server.")
@click.option(
    "--data-dir",
    type=_PATH,
    callback=refuse_dash,
    help=f"Folder for real ads, at first ~/{_OWN_FOLDER} (PPCFETCH_DATA_DIR).",
)
@click.option(
    "--file",
    type=_PATH,
    callback=refuse_dash,
    default=_OWN_FILE,
    help="The file of settings to change, by default .env.",
)
@click.option("--no-input", is_flag=True, help="Ask nothing, as without a terminal.")
def setup(file: Path, *, no_mail: bool, no_input: bool, **options: str | Path | None) -> None:
    """Set up real ads, your own account and mail. Each answer is tried at once, at no cost.

    Run it again to change an answer: Enter keeps the others. Nothing is saved before the last
    answer. Scripts pass secrets as PPCFETCH_SOURCE_KEY, PPCFETCH_USER_PASSWORD and
    PPCFETCH_MAIL_URL (smtp://user:password@host:587).
    """
    stored, environment = SettingsFile(file), settings_in_environment()
    given = environment | {name: str(value) for name, value in options.items() if value}
    if no_mail:
        given["mail_url"] = "none"
    questions = Questions(stored.values, given, is_interactive=sys.stdin.isatty() and not no_input)
    try:
        with ExitStack() as stack:
            _ask_and_save(questions, stored, stack)
    except (click.Abort, KeyboardInterrupt):
        raise SystemExit("\nStopped. Nothing was saved.") from None
    with suppress(KeyError, InvalidFilter):  # "UK" in the shell agrees with the answer GB.
        if country := parse_only_country(environment.pop("only_country")):
            environment["only_country"] = country
    for name, value in questions.answers.items():
        if name != "data_dir" and environment.get(name, value) != value:
            variable = f"{PREFIX}{name.upper()}"
            click.echo(f"Unset {variable} in this shell, or it replaces your answer.", err=True)
    click.echo(f"The settings are in {file}, which only you can read.")
    if file == _OWN_FILE:
        _say_what_is_next(questions.settings())


def _ask_and_save(questions: Questions, stored: SettingsFile, stack: ExitStack) -> None:
    stack.callback(signal.signal, signal.SIGINT, signal.getsignal(signal.SIGINT))
    _choose_place(questions)
    settings = questions.settings()
    open_database = cache(partial(_open_database, stack, settings))
    is_new = settings.database_url is None and not (settings.data_dir / "postgres").exists()
    engine = None if is_new else _with_current_schema(*open_database())
    if engine is not None and is_drill(engine):
        raise NotAllowedNow(
            "this database is a copy for a drill, and setup would try the source and the mail"
            " server: run `ppcfetch db go-live` first, or choose another database"
        )
    questions.ask_for_source()
    if engine is not None:
        _require_same_kind(engine, questions.settings())
    _ask_for_country(questions, engine)
    operator = first_operator(engine, other_than=DEMO_EMAIL) if engine else None
    address, password = questions.ask_for_account(operator, partial(_has_account, engine))
    questions.ask_for_mail(address)
    # The rest takes seconds, and must not stop between the account and the settings.
    signal.signal(signal.SIGINT, lambda *_: None)
    click.echo("\nSaving …")
    url, database = open_database()
    if engine is None:
        migrate.upgrade(url)
    country = questions.answers["only_country"]
    with translated(), database.begin() as connection:
        require_same_country(choose_country(connection, country, replaces=True), country)
    before = questions.old_address
    if before and (old := Users(database).by_email(EmailAddress(before))):
        moving = by_this_user(Action.CHANGE_ADDRESS, "ppcfetch setup")
        AddressChanges(database).change(old.user, address, moving)
    action = by_this_user(Action.ADD_USER, "ppcfetch setup")
    click.echo(set_up_operator(database, address, password, action, demo=DEMO_EMAIL))
    if settings.database_url is None:
        (settings.data_dir / DEMO_LOGIN).unlink(missing_ok=True)
        click.echo(f"Your data is in {settings.data_dir}.")
    stored.save(questions.answers)


def _ask_for_country(questions: Questions, engine: Engine | None) -> None:
    stored, is_final = None, False
    if engine is not None:
        with translated(), engine.connect() as connection:
            stored, is_final = read_only_country(connection), is_country_final(connection)
    questions.ask_for_country(stored, is_final=is_final)


def _choose_place(questions: Questions) -> None:
    """Choose the data folder, and keep the address of the site if variables give one."""
    known = {**questions.saved, **questions.given}
    place = {name: value for name, value in known.items() if name in {"port", "site_url"}}
    # A file that names a real source but no folder already keeps real ads in the default folder.
    is_in_use = questions.saved.get("source", "").strip().lower() in REAL_SOURCES
    if "data_dir" in questions.given:
        place["data_dir"] = str(data_folder(Path(known["data_dir"])).absolute())
    elif not (is_in_use or "data_dir" in known or "database_url" in known):
        place["data_dir"] = str(Path.home() / _OWN_FOLDER)
    folder = questions.settings(**place).data_dir
    nearest = next(one for one in (folder, *folder.absolute().parents) if os.path.lexists(one))
    if "database_url" not in known and not (os.access(nearest, os.W_OK) and nearest.is_dir()):
        raise ConfigurationError(f"{PREFIX}DATA_DIR: {nearest} is no folder that you may write to")
    questions.answers |= place


def _open_database(stack: ExitStack, settings: Settings) -> tuple[str, Engine]:
    url = stack.enter_context(running_database(settings))
    return url, open_engine(stack, url, "ppcfetch command", size=1)


def _with_current_schema(url: str, engine: Engine) -> Engine | None:
    """Return the engine, or None for an empty database. Raises: ConfigurationError if outdated."""
    revision = migrate.revision(url)
    if revision in migrate.revisions()[:-1]:
        raise ConfigurationError(
            "the database is from an older release: update it first, with `make run` or"
            " `ppcfetch db upgrade`"
        )
    return engine if revision else None


def _require_same_kind(engine: Engine, settings: Settings) -> None:
    with translated(), engine.connect() as connection:
        is_demo = is_demo_in_use(connection)
    if is_demo and not find_source(settings).is_invented:
        place = "the database" if settings.database_url else settings.data_dir
        raise ConfigurationError(
            f"{place} holds the demo's invented ads, and real ones need a place of their own:"
            f" set {PREFIX}{'DATABASE_URL' if settings.database_url else 'DATA_DIR'} to a new one"
        )


def _has_account(engine: Engine | None, address: EmailAddress) -> bool:
    if address.text == DEMO_EMAIL:
        raise NotAllowedNow("That is the demo's address; please give your own.")
    account = engine and Users(engine).by_email(address)
    if account and account.is_disabled:
        raise NotAllowedNow(f"{address.text} is disabled; `ppcfetch user enable` undoes that.")
    return account is not None


def _say_what_is_next(settings: Settings) -> None:
    start = "make run" if Path("Makefile").exists() else "ppcfetch up"
    is_running = running.find(settings.data_dir) is not None
    first = "stop ppcfetch with Ctrl-C, run" if is_running else "run"
    click.echo(f"\nNext: {first} `{start}`, and sign in at {settings.links_to}")
    click.echo("For a site that colleagues and clients can reach, see docs/servers.md.")
