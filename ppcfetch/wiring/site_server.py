"""How gunicorn is started, without importing the site that it is going to import itself."""

from pathlib import Path

CONFIGURATION = Path(__file__).parents[2] / "web" / "gunicorn_conf.py"
PROCESSES, THREADS = 2, 8
"""Unless the command line says otherwise."""


def gunicorn_arguments(host: str, port: int, *, workers: int, threads: int) -> list[str]:
    """Return gunicorn's command line. Everything constant is in the configuration file."""
    place = f"[{host}]" if ":" in host else host
    return [
        "--config",
        str(CONFIGURATION),
        "--bind",
        f"{place}:{port}",
        "--workers",
        str(workers),
        "--threads",
        str(threads),
        f"web.wsgi:application(threads={threads})",
    ]
