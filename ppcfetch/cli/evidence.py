"""`ppcfetch evidence` and `unmark`: export an advertiser's stored ads, or stop preserving them.

When a user marks an advertiser as "somebody else" (neither a domain's owner nor a partner), the
pictures of its ads are exempt from cleanup, so that they can be handed over as evidence.
"""

from collections.abc import Generator
from contextlib import ExitStack, closing
from hashlib import sha256
from pathlib import Path

import click

from ppcfetch.archive.postgres.origin import AdKind, read_kind
from ppcfetch.cli.files import FILE, is_standard_output, new_file
from ppcfetch.cli.terminal import audit_entry, json_option, prefix_errors, print_json, reason_option
from ppcfetch.domains.targets import parse_advertiser
from ppcfetch.evidence.bundle import write_evidence
from ppcfetch.evidence.unmark import release_pictures
from ppcfetch.infrastructure.audit import AuditAction
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.settings import load_settings
from ppcfetch.wiring.addresses import PUBLIC_ARCHIVE, find_addresses, is_invented
from ppcfetch.wiring.commands import open_commands
from ppcfetch.wiring.connections import open_engine


@click.command()
@click.argument("advertiser")
@click.argument("file", type=FILE)
@click.option("--ad", metavar="ID", help="Include only this ad.")
@click.option("--force", is_flag=True, help="Replace FILE if it exists.")
@json_option
def evidence(advertiser: str, file: Path, *, ad: str | None, force: bool, as_json: bool) -> None:
    """Write the stored ads of ADVERTISER, an ID or its link in the archive, to the ZIP FILE.

    FILE appears only once it is complete. Give - to write to standard output. Nothing is requested
    from the archive.
    """
    advertiser_id = parse_advertiser(advertiser).name
    use_stderr = is_standard_output(file)
    with prefix_errors(file):
        if not use_stderr and file.is_file() and not force:
            raise click.UsageError(f"{file} exists: choose another name, or use --force")
    settings = load_settings()
    with ExitStack() as stack:
        url = find_addresses(settings).database
        engine = open_engine(stack, url, "ppcfetch evidence", size=1, read_only=True)
        with translate_db_errors(), engine.connect() as connection:
            kind = read_kind(connection)
        invented = kind is AdKind.INVENTED
        if kind is None:  # The database has not recorded yet whether its ads are real.
            invented = is_invented(settings)
        chunks = write_evidence(
            engine, advertiser_id, ad, archive=PUBLIC_ARCHIVE, invented=invented
        )
        size, digest = _save(chunks, file)
    if as_json:
        print_json({"file": str(file), "bytes": size, "sha256": digest}, err=use_stderr)
    else:
        destination = "the ZIP" if use_stderr else file
        description = f"{destination} ({size / 2**20:,.1f} MiB)"
        click.echo(f"Wrote {description}. Unpack it and open index.html.", err=use_stderr)
        click.echo(f"SHA-256 of the ZIP: {digest}", err=use_stderr)


@click.command()
@click.argument("advertiser")
@reason_option
@json_option
def unmark(advertiser: str, reason: str | None, *, as_json: bool) -> None:
    """Remove everybody's verdict "somebody else" on ADVERTISER, for all domains.

    The verdict is also removed from look-alike domains whose ads the advertiser pays for, because
    it would still protect the pictures. The advertiser's pictures may then be deleted at any time,
    so save them first with `ppcfetch evidence`.
    """
    advertiser_id = parse_advertiser(advertiser).name
    action = audit_entry(AuditAction.REMOVE_VERDICT, reason)
    with open_commands(load_settings()) as services:
        removed = release_pictures(services.writing, advertiser_id, action)
    verdicts, domains = removed.verdicts, removed.look_alikes
    if as_json:
        print_json({"advertiser": advertiser_id, "removed": verdicts, "look_alikes": domains})
        return
    if domains:
        click.echo(f"These look-alike domains are no longer marked: {', '.join(domains)}.")
    click.echo(f"Verdicts removed: {verdicts:,}. Its pictures are no longer kept as evidence.")


def _save(chunks: Generator[bytes], file: Path) -> tuple[int, str]:
    """Write the chunks to the file, and return its size in bytes and its SHA-256."""
    with closing(chunks):
        first = next(chunks)  # Outside `prefix_errors`: an unknown advertiser is no file error.
        digest = sha256(first)
        with prefix_errors(file), new_file(file) as out:
            size = out.write(first)
            for chunk in chunks:
                digest.update(chunk)
                size += out.write(chunk)
    return size, digest.hexdigest()
