"""The command behind `make replay`."""

import logging
import os
import signal
import sys
from contextlib import chdir, contextmanager
from pathlib import Path

import click
import structlog
from werkzeug.serving import make_server

from ppcfetch.days import archive_today
from tests.support.replay.files import ReplayError, read_shops
from tests.support.replay.output import event_lines, mail_text, page_text, totals_line
from tests.support.replay.player import IDLE_CLIENT, open_player
from tests.support.servers.chosen import (
    ChosenPostgres,
    ChosenValkey,
)
from tests.support.servers.embedded import Databases, libpq, short_folder, tune


@click.command()
@click.argument("file", type=click.Path(exists=True, dir_okay=False, path_type=Path))
@click.option("--shops", default="", help="Only these shops or sets, separated by commas.")
@click.option("--client", help="The list's client among the shops. [default: one without ads]")
@click.option(
    "--days",
    type=click.IntRange(0, 3660),
    help="Begin so many days before the end; 0 is a first check. [default: all; 35 for ads]",
)
@click.option(
    "--every", type=click.IntRange(1), default=1, help="Days between checks; below 7, Mondays too."
)
@click.option("--page", "pages", multiple=True, help="Also print this path of the site.")
@click.option(
    "--serve",
    type=click.IntRange(0, 65535),
    metavar="PORT",
    help="Then serve the site until Ctrl-C; 0 takes a free port.",
)
def main(*, file, shops, client, days, every, pages, serve):
    """Serve FILE from the emulator day by day, and print e-mails, report, events and totals.

    tests/support/replay/files.py describes the file.
    """
    try:
        chosen = shops.replace(",", " ").split()
        shops = read_shops(file, today=archive_today(), chosen=chosen, days=days)
        client = _find_client(shops, client) if client else IDLE_CLIENT
    except ReplayError as error:
        raise click.ClickException(f"{file}: {error}") from None
    with _servers() as (database_url, redis_url), open_player(database_url, redis_url) as player:
        for title, text in replay(player, shops, client=client, every=every, pages=pages):
            click.echo(f"\n==== {title}\n{text}")
        if serve is not None:
            _serve(player, serve, database_url)


def replay(player, shops, *, client=IDLE_CLIENT, every=1, pages=()):
    """Play the shops, and yield the title and text of each section of the output."""
    if moved := [f"{shop.domain}: {shop.moved.days:+} days" for shop in shops if shop.moved]:
        yield "Moved in time (the columns of events have the file's dates)", "\n".join(moved)
    for day, mails in player.play(shops, client=client, every=every):
        for mail in mails:
            yield f"E-mail of {day}", mail_text(mail)
    yield "Report", page_text(player.person.get(f"{player.list_path}/report"))
    for path in pages:
        yield path, page_text(player.person.get(path))
    for shop in shops:
        yield f"Events of {shop.domain}", "\n".join(event_lines(player, shop)) or "None."
    yield "Totals", "\n".join(totals_line(player, shop) for shop in shops)


def _find_client(shops, name):
    for shop in shops:
        if shop.domain in {name, f"{name}.example"}:
            return shop.domain
    raise ReplayError(f"the client {name} is not among the chosen shops")


@contextmanager
def _servers():
    """Yield the addresses of temporary servers. The developer's own settings are ignored."""
    for name in [name for name in os.environ if name.startswith("PPCFETCH_")]:
        del os.environ[name]
    structlog.configure(
        wrapper_class=structlog.make_filtering_bound_logger(logging.ERROR),
        logger_factory=structlog.PrintLoggerFactory(sys.stderr),
    )
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with short_folder() as folder, chdir(folder):
        postgres = ChosenPostgres(folder / "postgres", durable=False)
        valkey = ChosenValkey(folder / "valkey")
        with postgres, valkey:
            tune(postgres)
            yield Databases(postgres).empty(), valkey.url


def _serve(player, port, database_url):
    logging.getLogger("werkzeug").setLevel(logging.ERROR)
    player.site.app.jinja_env.auto_reload = True
    server = make_server("127.0.0.1", port, player.site.app, threaded=True)
    email, password = player.allow_signing_in()
    click.echo(f"\n==== Site\nhttp://localhost:{server.port}{player.list_path}")
    click.echo(f'Sign in as {email} with "{password}". No worker runs. Process: {os.getpid()}')
    click.echo(f"Database: {libpq(database_url)}")
    server.serve_forever()


if __name__ == "__main__":
    main()
