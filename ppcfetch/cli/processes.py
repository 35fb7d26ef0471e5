"""`ppcfetch web` and `transcribe`: the long-running web server and OCR processes.

Google's archive supplies many text ads only as screenshots. The transcriber extracts their text
with OCR, so that they can be searched and compared.
"""

import os
import signal
import sys
from contextlib import ExitStack, closing
from dataclasses import asdict
from functools import partial
from pathlib import Path
from threading import Event

import click
import structlog

from ppcfetch.ad_content.model import (
    has_rapid_wheels,
    installed_engines,
    installed_models,
    ocr_install_advice,
    rapid_model_files,
)
from ppcfetch.ad_content.ocr.install import ensure_engine
from ppcfetch.cli.terminal import json_option, log_unknown_settings, print_rows
from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure import logs
from ppcfetch.settings import load_settings
from ppcfetch.wiring.addresses import any_host_warning, find_addresses, may_transcribe, secret_key
from ppcfetch.wiring.site_server import PROCESSES, THREADS, gunicorn_arguments

NICENESS = 10
_DISABLED_MESSAGE = "PPCFETCH_TRANSCRIBE is false, so pictures are not read"

install_ocr_option = click.option(
    "--install-ocr",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    callback=lambda _context, _option, lock: lock if has_rapid_wheels() else None,
    help="Lock file from which to install RapidOCR, if there is no other OCR engine.",
)


@click.command()
@click.option("--host", help="Address to listen on (PPCFETCH_HOST).")
@click.option("--port", type=int, help="Port to listen on (PPCFETCH_PORT).")
@click.option(
    "--processes",
    type=click.IntRange(1, 64),
    default=PROCESSES,
    show_default=True,
    help="Number of web processes.",
)
@click.option(
    "--threads",
    type=click.IntRange(1, 256),
    default=THREADS,
    show_default=True,
    help="Number of threads in each process.",
)
def web(host: str | None, port: int | None, processes: int, threads: int) -> None:
    """Run the site under gunicorn until SIGTERM."""
    logs.configure()
    log_unknown_settings()
    settings = load_settings(host=host, port=port)
    find_addresses(settings)
    secret_key(settings)  # Both calls fail early if a required setting is missing.
    if warning := any_host_warning(settings):
        structlog.get_logger().warning("site.any_host", message="; ".join(warning))
    arguments = gunicorn_arguments(settings.host, settings.port, workers=processes, threads=threads)
    # gunicorn's processes load the settings again, and must see the same host.
    environment = os.environ | {"PPCFETCH_HOST": settings.host}
    os.execve(sys.executable, [sys.executable, "-m", "gunicorn", *arguments], environment)  # noqa: S606 - our own interpreter, no shell


@click.command()
@click.option(
    "--sample",
    type=click.IntRange(1, 1000),
    help="Print the words in this many pictures, and store nothing.",
)
@click.option(
    "--idle-if-off",
    is_flag=True,
    help="With PPCFETCH_TRANSCRIBE=false, wait instead of exiting, so that nothing restarts it.",
)
@json_option
@install_ocr_option
def transcribe(
    sample: int | None, *, as_json: bool, install_ocr: Path | None = None, idle_if_off: bool = False
) -> None:
    """Read the words in pictures of ads until SIGTERM, on one core and at a low priority.

    For each picture, a suitable model is chosen from the installed Tesseract and RapidOCR models.
    Some characters will be misread; use --sample to judge the accuracy.
    """
    if idle_if_off and not may_transcribe(load_settings()):
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
        click.echo(_DISABLED_MESSAGE, err=True)
        signal.pause()
    if install_ocr is None and (missing := ocr_install_advice()):
        raise ConfigurationError(missing)
    from ppcfetch.ad_content.reader_process import ReaderProcess
    from ppcfetch.ad_content.transcribe import read_sample, sending_heartbeats, transcribe_all
    from ppcfetch.archive.content import Words
    from ppcfetch.infrastructure.database.engine import make_engine
    from ppcfetch.infrastructure.database.releases import with_release
    from ppcfetch.operations.running_releases import TRANSCRIBER_CONNECTION
    from workers.signals import on_signals

    settings = load_settings()
    if sample is None:
        if not may_transcribe(settings):
            raise ConfigurationError(_DISABLED_MESSAGE)
        logs.configure()
        os.nice(NICENESS)
    if rapid_models := settings.rapidocr_models_dir:
        rapid_model_files(rapid_models)  # Fail now, since RapidOCR may be loaded much later.
    os.environ.setdefault("OMP_THREAD_LIMIT", "1")
    with ExitStack() as stack:
        database_url = find_addresses(settings).database
        application = with_release(TRANSCRIBER_CONNECTION)
        engine = make_engine(database_url, application=application, pool_size=1, ping=False)
        stack.callback(engine.dispose)
        if install_ocr is not None:
            ensure_engine(
                install_ocr, partial(sending_heartbeats, engine, "RapidOCR (being installed)")
            )
        if sample is not None:
            from ppcfetch.ad_content.screenshots import PictureReader

            read_picture = stack.enter_context(PictureReader(rapid_models=rapid_models)).read
            rows = [asdict(words or Words()) for words in read_sample(engine, read_picture, sample)]
            empty = "There are no pictures of text ads yet."
            print_rows(rows, as_json=as_json, title="Words in pictures", empty=empty)
            return
        stopping = Event()  # Handle signals first, or an early one would orphan the OCR process.
        on_signals((signal.SIGTERM, signal.SIGINT), stopping.set)
        reader = stack.enter_context(closing(ReaderProcess(rapid_models=rapid_models)))
        transcribe_all(
            engine,
            reader.transcribe,
            stopping,
            name=" with ".join(installed_engines()),
            models=installed_models,
            when_idle=reader.close_if_idle,
        )
