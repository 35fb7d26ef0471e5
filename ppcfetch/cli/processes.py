"""`ppcfetch web` and `transcribe`: the long-running web server and OCR processes.

Google's archive supplies many text ads only as screenshots. The transcriber extracts their text
with OCR, so that they can be searched and compared.

`ppcfetch up` loads this module and must stay small, so heavy modules are imported inside functions.
"""

import os
import signal
import sys
from contextlib import closing
from dataclasses import asdict
from functools import partial
from pathlib import Path
from threading import Event
from typing import TYPE_CHECKING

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
from ppcfetch.wiring.addresses import find_addresses
from ppcfetch.wiring.site_security import any_host_warning, secret_key
from ppcfetch.wiring.site_server import PROCESSES, THREADS, gunicorn_arguments

if TYPE_CHECKING:
    from ppcfetch.infrastructure.database.engine import Engine

NICENESS = 10
_DISABLED_MESSAGE = "PPCFETCH_TRANSCRIBE is false, so pictures are not read"


def _ignore_if_unsupported(
    _context: click.Context, _option: click.Parameter, lock_file: Path | None
) -> Path | None:
    """Ignore `--install-ocr` on a platform for which RapidOCR has no packages."""
    if has_rapid_wheels():
        return lock_file
    return None


install_ocr_option = click.option(
    "--install-ocr",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    callback=_ignore_if_unsupported,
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
    # These two calls raise if a required setting is missing, before gunicorn starts.
    find_addresses(settings)
    secret_key(settings)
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
    if idle_if_off and not load_settings().may_transcribe:
        _idle_until_sigterm()
    if install_ocr is None:
        install_advice = ocr_install_advice()
        if install_advice:  # No OCR engine is installed.
            raise ConfigurationError(install_advice)

    from ppcfetch.ad_content.transcribe import sending_heartbeats
    from ppcfetch.infrastructure.database.engine import make_engine
    from ppcfetch.infrastructure.database.releases import with_release
    from ppcfetch.operations.running_releases import TRANSCRIBER_CONNECTION

    settings = load_settings()
    if sample is None:  # A sample runs even if transcribing is off, and at the normal priority.
        if not settings.may_transcribe:
            raise ConfigurationError(_DISABLED_MESSAGE)
        logs.configure()
        os.nice(NICENESS)
    models_dir = settings.rapidocr_models_dir
    if models_dir:
        # This raises for a bad folder. Fail now, since RapidOCR may be loaded much later.
        rapid_model_files(models_dir)
    os.environ.setdefault("OMP_THREAD_LIMIT", "1")

    database_url = find_addresses(settings).database
    application = with_release(TRANSCRIBER_CONNECTION)
    engine = make_engine(database_url, application=application, pool_size=1, ping=False)
    try:
        if install_ocr is not None:
            heartbeats = partial(sending_heartbeats, engine, "RapidOCR (being installed)")
            ensure_engine(install_ocr, heartbeats)
        if sample is None:
            _transcribe_until_stopped(engine, models_dir)
        else:
            _print_sample(engine, models_dir, sample, as_json=as_json)
    finally:
        engine.dispose()


def _idle_until_sigterm() -> None:
    """Wait for SIGTERM, and then exit the process."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    click.echo(_DISABLED_MESSAGE, err=True)
    signal.pause()


def _print_sample(engine: Engine, models_dir: Path | None, count: int, *, as_json: bool) -> None:
    from ppcfetch.ad_content.screenshots import PictureReader
    from ppcfetch.ad_content.transcribe import read_sample
    from ppcfetch.archive.content import Words

    with PictureReader(rapid_models=models_dir) as reader:
        rows = [asdict(words or Words()) for words in read_sample(engine, reader.read, count)]
        empty = "There are no pictures of text ads yet."
        print_rows(rows, as_json=as_json, title="Words in pictures", empty=empty)


def _transcribe_until_stopped(engine: Engine, models_dir: Path | None) -> None:
    from ppcfetch.ad_content.reader_process import ReaderProcess
    from ppcfetch.ad_content.transcribe import transcribe_all
    from workers.signals import on_signals

    stopping = Event()  # Handle signals first, or an early one would orphan the OCR process.
    on_signals((signal.SIGTERM, signal.SIGINT), stopping.set)
    with closing(ReaderProcess(rapid_models=models_dir)) as reader:
        transcribe_all(
            engine,
            reader.transcribe,
            stopping,
            name=" with ".join(installed_engines()),
            models=installed_models,
            when_idle=reader.close_if_idle,
        )
