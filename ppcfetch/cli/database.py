"""`ppcfetch db`, `backup` and `restore`: migrate, back up and restore the database.

An operator who has lost a server runs `ppcfetch restore FILE` on a new one. The restored site is
*closed*: nobody gets in and no job runs. A *notice* lists the changes that the operator must
repeat, and `db dismiss-restore` then opens the site.

A *drill* is a rehearsal of a restore: the restored copy contacts nobody until `db go-live`.
"""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path

import click

from ppcfetch.accounts.reopening import Reopening, reopen_site
from ppcfetch.archive.postgres.origin import AdKind, read_kind, read_origin, set_kind
from ppcfetch.cli.backup_file import write_backup
from ppcfetch.cli.files import FILE, is_standard_output, is_stream, open_input
from ppcfetch.cli.terminal import (
    audit_entry,
    json_option,
    prefix_errors,
    print_json,
    printable,
    reason_option,
)
from ppcfetch.cli.upgrade_backup import require_backup_before_upgrade
from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.audit import AuditAction, record_audit
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.backup import Backup, verify
from ppcfetch.infrastructure.database.backup import restore as restore_from
from ppcfetch.infrastructure.database.engine import Engine, maintenance_engine, translate_db_errors
from ppcfetch.infrastructure.database.grants import LoginPurpose, grant
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.infrastructure.database.restored import (
    RestoreNotice,
    go_live,
    is_drill,
    read_restore_notice,
)
from ppcfetch.operations.running_releases import advice_after_upgrade, read_running_releases
from ppcfetch.operations.upkeep import record_backup, record_failed_backup
from ppcfetch.settings import load_settings
from ppcfetch.wiring.addresses import find_addresses
from ppcfetch.wiring.connections import open_engine
from ppcfetch.wiring.running_database import running_database

REDIS_RIGHTS = "reset on >PASSWORD ~{ppcfetch}:* +@all -@admin -@dangerous +info"
"""The Redis ACL rules that restrict a user to ppcfetch's keys and to safe commands."""
_MIB = 2**20
_VACUUM_HINT_BYTES = 50 * _MIB
"""If an upgrade grows the database by more than this, the command suggests VACUUM FULL."""


@click.group()
def db() -> None:
    """Manage the database schema."""


@db.command()
@click.option("--dry-run", is_flag=True, help="Only say whether the old release must stop first.")
@json_option
def upgrade(*, dry_run: bool, as_json: bool) -> None:
    """Update the schema to the newest revision. Safe to repeat, even from several machines.

    The previous release can normally keep running. The command lists that release's processes on
    standard error, and says what to do about them.

    A breaking upgrade, which shuts the previous release out, is refused unless a backup was
    recorded in the last day, or PPCFETCH_BACKUP_DAYS is 0.
    """
    settings = load_settings()
    url = find_addresses(settings).database
    if dry_run:
        _print_upgrade_plan(migrate.revision(url), as_json=as_json)
        return
    expects_backups = bool(settings.backup_overdue)  # False if PPCFETCH_BACKUP_DAYS is 0.
    if expects_backups:
        require_backup_before_upgrade(url)
    upgrade_schema(url, as_json=as_json)


def upgrade_schema(url: str, *, as_json: bool = False) -> None:
    """Update the schema and print the result. The caller sees to any backup that is needed."""
    old_revision = migrate.revision(url)
    older_revisions = migrate.revisions()[:-1]
    if old_revision in older_revisions:
        _upgrade_with_progress(url)
    else:
        migrate.upgrade(url)
    new_revision = migrate.revision(url)
    with translate_db_errors(), maintenance_engine(url).connect() as connection:
        why_too_old = why_outdated(connection)
        releases = read_running_releases(connection)
    if as_json:
        print_json({"before": old_revision, "after": new_revision})
    elif why_too_old:
        click.echo(f"{why_too_old} The schema ({new_revision}) stays as it is.")
    elif new_revision not in migrate.revisions():
        click.echo(
            f"The schema ({new_revision}) is newer than this release, which can use it as it is."
        )
    elif old_revision == new_revision:
        click.echo(f"The schema is already at the newest revision ({new_revision}).")
    else:
        click.echo(f"Updated the schema from {old_revision or 'nothing'} to {new_revision}.")
    for advice in advice_after_upgrade(releases):
        click.echo(advice, err=True)


@db.command("kind")
@click.argument("kind", type=click.Choice([kind.value for kind in AdKind]), required=False)
@reason_option
@json_option
def kind_command(kind: str | None, reason: str | None, *, as_json: bool) -> None:
    """Show whether the stored ads are real or invented, or declare them to be of KIND.

    While the source and the database are of different kinds, workers run no checks and send
    nothing. Declaring a kind changes no stored ad, so ads that the source lacks will be reported as
    gone. Running processes notice the change immediately.
    """
    with _open_database() as engine, engine.begin() as connection:
        before = read_kind(connection)
        if kind is not None:
            set_kind(connection, AdKind(kind))
            record_audit(connection, audit_entry(AuditAction.SET_KIND, reason), f"{kind} ads")
        after = read_kind(connection)
        warning = read_origin(connection).warning  # Why workers will not run, if they will not.
    if as_json:
        print_json({"before": before, "kind": after})
    elif after is None:
        click.echo("The kind is not settled: the database takes that of its first start.")
    elif before in {None, after}:
        click.echo(f"The ads of this database are {after}.")
    else:
        click.echo(
            f"The ads of this database now count as {after}. The {before} ones stay, and a check of"
            " their domains will report them as gone."
        )
    if warning:
        click.echo(warning, err=True)


def _print_upgrade_plan(revision: str | None, *, as_json: bool) -> None:
    is_breaking = migrate.is_breaking_upgrade(revision)
    if as_json:
        print_json({"before": revision, "is_breaking": is_breaking})
    elif is_breaking:
        click.echo(
            "This is a breaking upgrade: the old release cannot use the new schema. First stop the"
            " site, the workers and the transcriber, and make a backup. See docs/upgrade.md."
        )
    else:
        click.echo("This is no breaking upgrade: nothing needs to be stopped for it.")


def _upgrade_with_progress(url: str) -> None:
    echo = partial(click.echo, err=True)
    old_size, extra_size = migrate.disk_space(url)
    echo(
        f"The database takes {old_size / _MIB:,.0f} MiB, and the upgrade may need up to"
        f" {extra_size / _MIB:,.0f} MiB more on its disk. Ctrl-C undoes it."
    )

    def print_step(step: int, steps: int, title: str) -> None:
        echo(f"  {step} of {steps}, {title}")

    migrate.upgrade(url, progress=print_step)
    new_size, _ = migrate.disk_space(url)
    if new_size - old_size > _VACUUM_HINT_BYTES:
        echo(
            f"It now takes {new_size / _MIB:,.0f} MiB. New rows reuse the space of old ones; to"
            " get it back at once, run VACUUM FULL while ppcfetch is stopped."
        )


@db.command("grant")
@click.argument("login")
@click.option(
    "--for",
    "part",
    type=click.Choice([part.value for part in LoginPurpose]),
    required=True,
    help="What the login is for.",
)
def grant_command(login: str, part: str) -> None:
    """Give the database LOGIN only the rights that the site or the workers need.

    The login must already exist in PostgreSQL. Run this command as the owner of the tables; it is
    safe to repeat. It also prints how to limit a Redis user to ppcfetch's keys.
    """
    grant(find_addresses(load_settings()).database, login, LoginPurpose(part))
    click.echo(f"{login} can now be used for the {part} in PPCFETCH_DATABASE_URL.")
    click.echo("A Redis user who can do no more than necessary, after you choose a PASSWORD:")
    click.echo(f"  ACL SETUSER {login} {REDIS_RIGHTS}")


@click.command()
@click.argument("file", type=FILE)
@json_option
def backup(file: Path, *, as_json: bool) -> None:
    """Write the database to FILE, as it is at this moment. Everything can keep running.

    Only your user can read the file, since it holds e-mail addresses and password hashes. Redis
    needs no backup. With - the backup goes to standard output, and the summary to standard error.

    An older backup of the same database is replaced when the new one is complete. Any other backup
    is kept under a new name, such as FILE.kept-1. A FILE that is no backup is refused.

    Only a backup to a file counts for `doctor` and the alarm. If you write to standard output or a
    pipe, run `db record-backup` once you have stored the backup.
    """
    use_stderr = is_standard_output(file)
    with running_database(load_settings(), may_create=False) as url:
        try:
            with prefix_errors(file):
                summary, size = write_backup(url, file)
        except PpcFetchError as failure:
            # If the database cannot store the failure, the backup is reported as overdue later.
            with suppress(PpcFetchError):
                record_failed_backup(url, str(failure))
            raise
        _record_if_stored(url, file)
    _print_omitted(summary)
    if as_json:
        print_json({"file": str(file), "bytes": size, **asdict(summary)}, err=use_stderr)
    else:
        destination = "standard output" if use_stderr else file
        click.echo(
            f"Wrote {summary.rows:,} rows to {destination} ({size / _MIB:,.1f} MiB).",
            err=use_stderr,
        )


def _record_if_stored(url: str, file: Path) -> None:
    """Record a successful backup, unless it went to a stream, whose reader may yet lose it."""
    if is_stream(file):
        return
    try:
        record_backup(url)
    except PpcFetchError as error:  # A standby server is read-only, but its backup is valid.
        click.echo(f"`ppcfetch doctor` will not know of this backup: {error}", err=True)


@db.command("record-backup")
@click.option("--failed", "failure", metavar="WHY", help="Record that the backup was not stored.")
def record_backup_command(failure: str | None) -> None:
    """Tell `doctor` and the alarm that the output of `backup -` is now safely stored."""
    with running_database(load_settings(), may_create=False) as url:
        if failure is None:
            record_backup(url)
            confirmation = "The backup is recorded."
        else:
            record_failed_backup(url, failure)
            confirmation = "The failure is recorded."
    click.echo(confirmation)


@click.command()
@click.argument("file", type=FILE)
@click.option("--check", is_flag=True, help="Only verify FILE; this needs no database.")
@click.option("--drill", is_flag=True, help="Make a copy that sends nothing and requests no ads.")
@json_option
def restore(file: Path, *, check: bool = False, drill: bool = False, as_json: bool) -> None:
    """Fill an empty database from FILE (- for standard input), and update its schema.

    If anything goes wrong, the database stays empty. Redis needs no restoring, because workers
    publish the waiting jobs again. All users are signed out, and password links stop working. A
    checklist says which changes you need to repeat. The site is closed, so nobody gets in and no
    job runs, until you run `db dismiss-restore`.

    A drill is a rehearsal of a restore, and needs a Redis database of its own. `db go-live` turns a
    drill into the real site.
    """
    if check and drill:
        raise click.UsageError("--check restores nothing: use either --check or --drill")
    notice, warning = None, ""
    if check:
        with prefix_errors(file), open_input(file) as content:
            summary = verify(content)
    else:
        summary, notice, warning = _restore_file(file, as_drill=drill)
    _print_omitted(summary)
    contents = f"{summary.rows:,} rows as they were at {summary.made_at}"
    if as_json:
        print_json({"file": str(file), **asdict(summary), "drill": drill, **_notice_fields(notice)})
    elif check:
        click.echo(f"The backup is intact: {contents}.")
    else:
        click.echo(f"Restored {contents}.")
        _print_notice(notice, warning)


def _restore_file(file: Path, *, as_drill: bool) -> tuple[Backup, RestoreNotice | None, str]:
    """Restore a backup. Return its summary, the operator's checklist, and any source warning."""
    with running_database(load_settings()) as url, prefix_errors(file), open_input(file) as content:
        if as_drill:
            action = audit_entry(AuditAction.RESTORE_DRILL, None)
        else:
            action = audit_entry(AuditAction.RESTORE, None)
        summary = restore_from(url, content, as_drill=as_drill, record=action.record)
        with translate_db_errors(), maintenance_engine(url).connect() as connection:
            return summary, read_restore_notice(connection), read_origin(connection).warning


@db.command("go-live")
@click.option("--restored", is_flag=True, help="The database holds older data: close the site.")
@reason_option
@json_option
def go_live_command(reason: str | None, *, restored: bool, as_json: bool) -> None:
    """Make this database the real one: after a failover, a return to older data, or a drill.

    Future news, lists and so on get higher numbers than any that programs have seen.
    Future backups do not replace earlier ones. After a failover, that is all.

    Add --restored if you have returned to older data without `ppcfetch restore`, such as a snapshot
    or a pg_dump. Stop the site and the workers first. As after a restore, everybody is signed out,
    and the site is closed until you run `db dismiss-restore`.

    A drill, a copy made with `restore --drill`, is closed in the same way. Stop the original site
    first, or both sites will check domains and send notifications.
    """
    record = audit_entry(AuditAction.GO_LIVE, reason).record
    with _open_database() as engine:
        was_drill = is_drill(engine)
        with engine.begin() as connection:
            notice = go_live(connection, record, is_restored=restored)
            warning = read_origin(connection).warning
    if as_json:
        print_json({"was_drill": was_drill, **_notice_fields(notice)})
        return
    if was_drill:
        click.echo("The drill has ended: this is now the real site.")
    if notice:
        _print_notice(notice, warning)
    else:
        click.echo(
            "New positions and IDs are above all earlier ones, and later backups replace no earlier"
            " one. Nothing was closed or revoked; after a return to older data, add --restored."
        )


@db.command("dismiss-restore")
@click.option("--revoke", is_flag=True, help="End all API keys, feed URLs, CSV links and webhooks.")
@click.option("--keep", is_flag=True, help="Let them all work, because no data was lost.")
@reason_option
@json_option
def dismiss_restore_command(reason: str | None, *, revoke: bool, keep: bool, as_json: bool) -> None:
    """Open the site after a restore, so that users get in, and waiting jobs and mail go ahead.

    First repeat the changes that the restore has undone; `doctor` shows the checklist.

    A restore also brings back the API keys, feed URLs, CSV links and webhooks that users had ended.
    If the site has any, you must choose. --revoke ends them all, as a new password does for one
    user. --keep is for data that lacks no revocation, as after a planned move or an undone restore.
    """
    if revoke and keep:
        raise click.UsageError("use either --revoke or --keep")
    should_revoke = None  # Without a choice, a site that has keys or secret links stays closed.
    if revoke:
        should_revoke = True
        reason = _reason_with_option("--revoke", reason)
    elif keep:
        should_revoke = False
        reason = _reason_with_option("--keep", reason)
    record = audit_entry(AuditAction.DISMISS_RESTORE, reason).record
    with _open_database() as engine, engine.begin() as connection:
        reopening = reopen_site(connection, record, revoke=should_revoke)
    if as_json:
        print_json({"changed": reopening.had_notice, "revoked": asdict(reopening.revoked)})
    else:
        click.echo(_describe_reopening(reopening))


def _reason_with_option(option: str, reason: str | None) -> str:
    """Return the reason for the audit log, such as "--keep: planned move"."""
    if reason:
        return f"{option}: {reason}"
    return option


def _describe_reopening(reopening: Reopening) -> str:
    if not reopening.had_notice:
        return "There is no notice of a restore, so nothing was changed."
    if not reopening.was_closed:
        return "The notice is dismissed. The site was not closed, so nothing was revoked."
    return f"The site is open. Revoked: {reopening.revoked.list_counts() or 'nothing'}."


@contextmanager
def _open_database() -> Iterator[Engine]:
    with running_database(load_settings()) as url, ExitStack() as stack, translate_db_errors():
        yield open_engine(stack, url, "ppcfetch command", size=1)


def _notice_fields(notice: RestoreNotice | None) -> dict[str, object]:
    if notice is None:
        return {}
    age = None
    if notice.is_age_known:
        age = round((notice.restored_at - notice.made_at).total_seconds())
    return {"age_seconds": age, "checklist": notice.checklist, "effects": notice.effects}


def _print_notice(notice: RestoreNotice | None, warning: str) -> None:
    if notice:
        tasks = (f"  - {task}" for task in notice.checklist)
        click.echo("\n".join((notice.summary, "", notice.request, *tasks, "", *notice.effects)))
        click.echo(notice.last_step)
    if warning:
        click.echo(f"\n{warning}")


def _print_omitted(summary: Backup) -> None:
    if summary.left_out:
        names = ", ".join(map(printable, summary.left_out))
        click.echo(f"Left out, because ppcfetch did not create them: {names}", err=True)
