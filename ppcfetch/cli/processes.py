"""`ppcfetch web` and `transcribe`: processes that run until they are stopped."""

import os
import signal
import sys
from contextlib import ExitStack
from dataclasses import asdict
from threading import Event

import click

from ppcfetch import logs
from ppcfetch.archive.content import Words
from ppcfetch.cli.terminal import json_option, log_unknown_settings, print_rows
from ppcfetch.cli.worker import MAX_SILENCE_SECONDS, worker
from ppcfetch.content.model import missing_part
from ppcfetch.content.transcribe import read_sample, transcribe_all
from ppcfetch.errors import ConfigurationError
from ppcfetch.settings import load_settings
from ppcfetch.wiring.addresses import find_addresses, may_transcribe, secret_key
from ppcfetch.wiring.connections import open_engine
from ppcfetch.wiring.site_server import gunicorn_arguments

__all__ = ["MAX_SILENCE_SECONDS", "transcribe", "web", "worker"]


@click.command()
@click.option("--host", help="Address to listen on (PPCFETCH_HOST).")
@click.option("--port", type=int, help="Port to listen on (PPCFETCH_PORT).")
@click.option("--processes", type=click.IntRange(1, 64), default=2, show_default=True)
@click.option("--threads", type=click.IntRange(1, 256), default=8, show_default=True)
def web(host: str | None, port: int | None, processes: int, threads: int) -> None:
    """Run the site until SIGTERM."""
    logs.configure()
    log_unknown_settings()
    settings = load_settings(host=host, port=port)
    find_addresses(settings)
    secret_key(settings)
    arguments = gunicorn_arguments(settings.host, settings.port, workers=processes, threads=threads)
    # The site reads its settings again, and has to know the same address.
    environment = os.environ | {"PPCFETCH_HOST": settings.host}
    os.execve(sys.executable, [sys.executable, "-m", "gunicorn", *arguments], environment)  # noqa: S606 - our own interpreter, no shell


@click.command()
@click.option(
    "--sample",
    type=click.IntRange(1, 1000),
    help="Print the words in this many pictures, and store nothing.",
)
@json_option
def transcribe(sample: int | None, *, as_json: bool) -> None:
    """Read the words in pictures of text ads until SIGTERM.

    Some letters will be wrong, so for the real archive this is off until you set
    PPCFETCH_TRANSCRIBE=true. Look at a --sample first.
    """
    if missing := missing_part():
        raise ConfigurationError(missing)
    from ppcfetch.content.screenshots import PictureReader
    from workers.signals import on_signals

    settings = load_settings()
    with ExitStack() as stack:
        address = find_addresses(settings).database
        engine = open_engine(stack, address, "ppcfetch transcribe", size=1)
        if sample is None and not may_transcribe(settings):
            raise ConfigurationError(
                "words in pictures of the real archive are only read with PPCFETCH_TRANSCRIBE=true;"
                " `ppcfetch transcribe --sample 10` shows how well that works"
            )
        reader = stack.enter_context(PictureReader())
        if sample is not None:
            rows = [asdict(words or Words()) for words in read_sample(engine, reader.read, sample)]
            empty = "There are no pictures of text ads yet."
            print_rows(rows, as_json=as_json, title="Words in pictures", empty=empty)
            return
        logs.configure()
        stopping = Event()
        on_signals((signal.SIGTERM, signal.SIGINT), stopping.set)
        transcribe_all(engine, reader.read, stopping)
