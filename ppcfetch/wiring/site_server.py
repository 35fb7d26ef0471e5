"""Build gunicorn's command line for `ppcfetch web` and `up`, without importing the site."""

from pathlib import Path

CONFIGURATION = Path(__file__).parents[2] / "web" / "gunicorn_conf.py"
PROCESSES, THREADS = 2, 8
"""The default numbers of gunicorn processes, and of threads in each."""


def gunicorn_arguments(host: str, port: int, *, workers: int, threads: int) -> list[str]:
    """Return gunicorn's command line. Everything constant is in the configuration file."""
    bind_host = f"[{host}]" if ":" in host else host
    return [
        "--config",
        str(CONFIGURATION),
        "--bind",
        f"{bind_host}:{port}",
        "--workers",
        str(workers),
        "--threads",
        str(threads),
        f"web.wsgi:application(threads={threads})",
    ]
