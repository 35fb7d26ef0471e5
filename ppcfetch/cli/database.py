"""`ppcfetch db`, `backup` and `restore`: the whole database."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import asdict
from pathlib import Path
from typing import IO, cast

import click

from ppcfetch.archive.postgres.origin import AdKind, read_kind, read_origin, set_kind
from ppcfetch.cli.files import FILE, Counted, is_standard_output, new_file, source
from ppcfetch.cli.terminal import (
    by_this_user,
    json_option,
    naming,
    print_json,
    printable,
    reason_option,
)
from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.audit import Action, note
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.backup import Backup, back_up, verify
from ppcfetch.infrastructure.database.backup import restore as restore_from
from ppcfetch.infrastructure.database.engine import Engine, maintenance_engine, translated
from ppcfetch.infrastructure.database.grants import Part, grant
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.infrastructure.database.restored import (
    RestoreNotice,
    dismiss_restore_notice,
    go_live,
    read_restore_notice,
)
from ppcfetch.operations.running_releases import advice_after_upgrade, read_running_releases
from ppcfetch.operations.upkeep import note_backup, note_failed_backup
from ppcfetch.settings import load_settings
from ppcfetch.wiring.addresses import find_addresses
from ppcfetch.wiring.connections import open_engine
from ppcfetch.wiring.local_stack import running_database

REDIS_RIGHTS = "reset on >PASSWORD ~{ppcfetch}:* +@all -@admin -@dangerous +info"
_NOTABLE_MIB = 50


@click.group()
def db() -> None:
    """Manage the database schema."""


@db.command()
@json_option
def upgrade(*, as_json: bool) -> None:
    """Update the schema to the newest revision. Safe to repeat, even from several machines.

    The previous release can keep running. Its processes are named on standard error, with what to
    do about them.
    """
    url = find_addresses(load_settings()).database
    before = migrate.revision(url)
    if before in migrate.revisions()[:-1]:
        _upgrade_with_progress(url)
    else:
        migrate.upgrade(url)
    after = migrate.revision(url)
    with translated(), maintenance_engine(url).connect() as connection:
        outdated, running = why_outdated(connection), read_running_releases(connection)
    if as_json:
        print_json({"before": before, "after": after})
    elif outdated:
        click.echo(f"{outdated} The schema ({after}) stays as it is.")
    elif after not in migrate.revisions():
        click.echo(f"The schema ({after}) is newer than this release, which can use it as it is.")
    elif before == after:
        click.echo(f"The schema is already at the newest revision ({after}).")
    else:
        click.echo(f"Updated the schema from {before or 'nothing'} to {after}.")
    for advice in advice_after_upgrade(running, before):
        click.echo(advice, err=True)


@db.command("kind")
@click.argument("kind", type=click.Choice([kind.value for kind in AdKind]), required=False)
@reason_option
@json_option
def _kind(kind: str | None, reason: str | None, *, as_json: bool) -> None:
    """Show whether the stored ads are real or invented, or declare them to be of KIND.

    Workers check and send nothing while their source is of the other kind. No stored ad changes, so
    those that the source does not have will be reported as gone. Running processes follow at once.
    """
    with _database() as engine, engine.begin() as connection:
        before = read_kind(connection)
        if kind is not None:
            set_kind(connection, AdKind(kind))
            note(connection, by_this_user(Action.SET_KIND, reason), f"{kind} ads")
        now, warning = read_kind(connection), read_origin(connection).warning
    if as_json:
        print_json({"before": before, "kind": now})
    elif now is None:
        click.echo("The kind is not settled: the database takes that of its first start.")
    elif before in {None, now}:
        click.echo(f"The ads of this database are {now}.")
    else:
        click.echo(
            f"The ads of this database now count as {now}. The {before} ones stay, and a check of"
            " their domains will report them as gone."
        )
    if warning:
        click.echo(warning, err=True)


def _upgrade_with_progress(url: str) -> None:
    def say(line: str) -> None:
        click.echo(line, err=True)

    size, needed = (one / 2**20 for one in migrate.disk_space(url))
    say(
        f"The database takes {size:,.0f} MiB, and the upgrade may need up to {needed:,.0f} MiB more"
        " on its disk. Ctrl-C undoes it."
    )
    migrate.upgrade(url, progress=lambda step, steps, what: say(f"  {step} of {steps}, {what}"))
    if (grown := migrate.disk_space(url)[0] / 2**20) > size + _NOTABLE_MIB:
        say(
            f"It now takes {grown:,.0f} MiB. New rows reuse the space of old ones; to get it back"
            " at once, run VACUUM FULL while ppcfetch is stopped."
        )


@db.command("grant")
@click.argument("login")
@click.option(
    "--for",
    "part",
    type=click.Choice([part.value for part in Part]),
    required=True,
    help="What the login is for.",
)
def grant_(login: str, part: str) -> None:
    """Let LOGIN do what the site or the workers need, and no more.

    PostgreSQL must have the login already. Run this as the owner of the tables; safe to repeat. It
    also prints how to limit a Redis user to our keys.
    """
    grant(find_addresses(load_settings()).database, login, Part(part))
    click.echo(f"{login} can now be used for the {part} in PPCFETCH_DATABASE_URL.")
    click.echo("A Redis user who can do no more than necessary, after you choose a PASSWORD:")
    click.echo(f"  ACL SETUSER {login} {REDIS_RIGHTS}")


@click.command()
@click.argument("file", type=FILE)
@json_option
def backup(file: Path, *, as_json: bool) -> None:
    """Write the database to FILE, as it is at this moment. Everything can keep running.

    Only your user can read the file, since it holds e-mail addresses and password hashes. An older
    FILE is replaced when the new one is complete. Redis needs no backup. With - the backup goes to
    standard output, and the summary to standard error.
    """
    err = is_standard_output(file)
    with running_database(load_settings()) as url:
        try:
            with naming(file), new_file(file) as out:
                counted = Counted(out)
                made = back_up(url, cast("IO[bytes]", counted))
        except PpcFetchError as failure:
            note_failed_backup(url, str(failure))
            raise
        try:
            note_backup(url)
        except PpcFetchError as error:  # A standby takes no writes, and the backup is still good.
            click.echo(f"`ppcfetch doctor` will not know of this backup: {error}", err=True)
    _name_left_out(made)
    if as_json:
        print_json({"file": str(file), "bytes": counted.size, **asdict(made)}, err=err)
    else:
        place = "standard output" if err else file
        click.echo(
            f"Wrote {made.rows:,} rows to {place} ({counted.size / 2**20:,.1f} MiB).", err=err
        )


@click.command()
@click.argument("file", type=FILE)
@click.option("--check", is_flag=True, help="Only verify FILE; this needs no database.")
@click.option("--drill", is_flag=True, help="Make a copy that sends nothing and asks no source.")
@json_option
def restore(file: Path, *, check: bool = False, drill: bool = False, as_json: bool) -> None:
    """Fill an empty database from FILE (- for standard input), and update its schema.

    If anything goes wrong, the database stays empty. Workers publish waiting jobs to Redis
    afterwards, whatever it holds. All sessions and password links end, and a checklist says what to
    do again. Give a drill a Redis database of its own; `db go-live` makes it the real site.
    """
    if check and drill:
        raise click.UsageError("--check restores nothing: use either --check or --drill")
    notice, warning = None, ""
    if check:
        with naming(file), source(file) as content:
            made = verify(content)
    else:
        with running_database(load_settings()) as url, naming(file), source(file) as content:
            action = by_this_user(Action.RESTORE_DRILL if drill else Action.RESTORE, None)
            made = restore_from(url, content, as_drill=drill, record=action.record)
            with translated(), maintenance_engine(url).connect() as connection:
                notice, warning = read_restore_notice(connection), read_origin(connection).warning
    _name_left_out(made)
    if as_json:
        print_json({"file": str(file), **asdict(made), "drill": drill, **_notice_fields(notice)})
    elif check:
        click.echo(f"The backup is intact: {made.rows:,} rows as they were at {made.made_at}.")
    else:
        click.echo(f"Restored {made.rows:,} rows as they were at {made.made_at}.")
        _print_notice(notice, warning)


@db.command("go-live")
@reason_option
@json_option
def _go_live(reason: str | None, *, as_json: bool) -> None:
    """Make a drill the real site. Stop the original first, or both check and send.

    Running processes follow within seconds. Run this also on a database that has come back by other
    means than `restore`: its news then gets positions above all that programs may hold.
    """
    with _database() as engine, engine.begin() as connection:
        notice = go_live(connection, by_this_user(Action.GO_LIVE, reason).record)
        warning = read_origin(connection).warning
    if as_json:
        print_json({"was_drill": notice is not None, **_notice_fields(notice)})
    elif notice:
        click.echo("The drill has ended: this is now the real site.")
        _print_notice(notice, warning)
    else:
        click.echo("This database is no drill. Later news gets positions above all earlier ones.")


@db.command("dismiss-restore")
@reason_option
@json_option
def _dismiss_restore(reason: str | None, *, as_json: bool) -> None:
    """Stop `doctor` and the console from repeating the checklist of a restore."""
    with _database() as engine, engine.begin() as connection:
        changed = dismiss_restore_notice(
            connection, by_this_user(Action.DISMISS_RESTORE, reason).record
        )
    if as_json:
        print_json({"changed": changed})
    else:
        click.echo("The notice is dismissed." if changed else "There is no notice of a restore.")


@contextmanager
def _database() -> Iterator[Engine]:
    with running_database(load_settings()) as url, ExitStack() as stack, translated():
        yield open_engine(stack, url, "ppcfetch command", size=1)


def _notice_fields(notice: RestoreNotice | None) -> dict[str, object]:
    if notice is None:
        return {}
    age = round((notice.restored_at - notice.made_at).total_seconds())
    return {"age_seconds": age, "checklist": notice.checklist, "effects": notice.effects}


def _print_notice(notice: RestoreNotice | None, warning: str) -> None:
    if notice:
        tasks = (f"  - {task}" for task in notice.checklist)
        click.echo("\n".join((notice.summary, "", notice.request, *tasks, "", *notice.effects)))
        click.echo(
            "`doctor` and the console repeat this until you run: ppcfetch db dismiss-restore"
        )
    if warning:
        click.echo(f"\n{warning}")


def _name_left_out(made: Backup) -> None:
    if made.left_out:
        names = ", ".join(map(printable, made.left_out))
        click.echo(f"Left out, because ppcfetch did not create them: {names}", err=True)
