"""`ppcfetch unlist`: hide a domain from the start page, the index and search engines."""

import click

from ppcfetch.cli.terminal import audit_entry, json_option, print_json, reason_option
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.audit import AuditAction
from ppcfetch.operations.unlisting import read_unlisted, set_unlisted
from ppcfetch.settings import load_settings
from ppcfetch.wiring.commands import open_commands


@click.command("unlist")
@click.argument("domain", required=False)
@click.option("--undo", is_flag=True, help="List the domain again.")
@click.option("--show", is_flag=True, help="Print all unlisted domains instead.")
@reason_option
@json_option
def _unlist(
    domain: str | None, reason: str | None, *, undo: bool, show: bool, as_json: bool
) -> None:
    """Keep DOMAIN off the start page, the index and the sitemap.

    Its page, its feeds and the pages of its ads are marked noindex.
    Nothing else is hidden: its page, search, its advertisers' pages and the API still show it.
    """
    if show:
        if domain is not None or undo:
            raise click.UsageError("--show takes neither a domain nor --undo")
        _print_unlisted(as_json=as_json)
        return
    if domain is None:
        raise click.UsageError("name a domain, or use --show to see the unlisted domains")
    name = DomainName.parse(domain)
    action = audit_entry(AuditAction.RELIST if undo else AuditAction.UNLIST, reason)
    with open_commands(load_settings()) as services:
        has_changed = set_unlisted(services.writing, name, action, unlisted=not undo)
        is_stored = bool(services.imports.known_domains([name]))
    if as_json:
        print_json({"domain": name.name, "unlisted": not undo})
    elif undo and has_changed:
        click.echo(f"{name.unicode} is no longer unlisted.")
    elif undo:
        click.echo(f"{name.unicode} was not unlisted.")
    else:
        click.echo(
            f"{name.unicode} is off the start page, the index and the sitemap. Its page, its feeds"
            " and the pages of its ads are marked noindex.\nNothing else is hidden: its page,"
            " search, its advertisers' pages and the API still show it."
        )
        if not is_stored:
            click.echo("Nobody has looked it up yet, so please check the spelling.")


def _print_unlisted(*, as_json: bool) -> None:
    with open_commands(load_settings()) as services:
        domains = services.catalogue.read(read_unlisted)
    if as_json:
        print_json({"domains": [domain.name for domain in domains]})
    elif domains:
        click.echo("\n".join(domain.unicode for domain in domains))
    else:
        click.echo("No domain is unlisted.", err=True)
