"""Install locked packages for the Makefile: with uv, which is much faster, or else with pip.

The arguments are those of `pip install`. Both programs check the locks' hashes. uv does not read
pip's settings, so they are translated here. pip does the work if its settings are not plain, or
if uv fails. This runs in a new environment, so it can import only the standard library.
"""

import ast
import os
import re
import subprocess
import sys
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import IO

_PIP = (sys.executable, "-m", "pip", "--no-input", "--disable-pip-version-check")
_PIP_INSTALL = (*_PIP, "install", "--quiet", "--require-hashes")
_UV = Path(sys.executable).with_name("uv")
_LOG = Path(sys.prefix, "uv.log")
# Variables and not arguments, because every user can read those, and a URL may contain a password.
_UV_VARIABLES = {
    "cert": ["SSL_CERT_FILE"],
    "client-cert": ["SSL_CLIENT_CERT"],
    "constraint": ["UV_CONSTRAINT"],
    "default-timeout": ["UV_HTTP_TIMEOUT"],
    "extra-index-url": ["UV_EXTRA_INDEX_URL"],
    "find-links": ["UV_FIND_LINKS"],
    "index-url": ["UV_INDEX_URL"],
    "no-cache-dir": ["UV_NO_CACHE"],
    "proxy": ["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"],
    "retries": ["UV_HTTP_RETRIES"],
    "timeout": ["UV_HTTP_TIMEOUT"],
    "trusted-host": ["UV_INSECURE_HOST"],
}
_IRRELEVANT_SETTINGS = {
    "break-system-packages",
    "cache-dir",
    "config-file",
    "disable-pip-version-check",
    "no-color",
    "no-compile",
    "no-input",
    "progress-bar",
    "quiet",
    "require-hashes",
    "require-virtualenv",
    "root-user-action",
}


def _pip_settings() -> dict[str, str]:
    """Return the settings of `pip install`. Raises: ValueError unless they are plain.

    A plain setting is one that we know, that no second file repeats, and that has no comma, at
    which uv might split a password. pip's listing does not show which of two files wins.
    """
    # A quiet pip would list nothing, and pip's own log would get the listing with its passwords.
    command = [*_PIP, "--log", os.devnull, "config", "list"]
    listing = subprocess.check_output(command, env=os.environ | {"PIP_QUIET": "0"}, text=True)
    settings = {}
    for section in ("global", "install", ":env:"):  # Each overrides the one before it.
        entries = re.findall(rf"(?m)^{section}\.([^=]+)=(.*)$", listing)
        for name, quoted in entries:
            if name in _IRRELEVANT_SETTINGS or not (value := ast.literal_eval(quoted)):
                continue
            is_repeated = sum(other == name for other, _ in entries) > 1
            if name not in _UV_VARIABLES or is_repeated or "," in value:
                raise ValueError(f"Only pip follows the setting {name} as it is written.")
            settings[name] = value
    return settings


def _uv_environment(settings: Mapping[str, str]) -> dict[str, str]:
    """Return the variables with which uv looks for packages where pip would, and nowhere else."""
    environment = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith("UV_") or "CACHE" in name
    }
    # Like pip, look in every index. The hashes make that safe.
    environment["UV_INDEX_STRATEGY"] = "unsafe-best-match"
    for name, value in settings.items():
        separator = "," if name == "find-links" else " "
        environment |= dict.fromkeys(_UV_VARIABLES[name], separator.join(value.split()))
    return environment


def _install_uv(log: IO[str]) -> None:
    """Install the version of uv that the tests' lock names, with its hashes."""
    lock = Path(__file__).with_name("dev.lock").read_text(encoding="utf-8")
    entry = Path(sys.prefix, "uv.txt")
    entry.write_text("".join(re.findall(r"(?m)^uv==(?:.*\\\n)*.*", lock)), encoding="utf-8")
    command = [*_PIP_INSTALL, "--only-binary", ":all:", "-r", str(entry)]
    subprocess.run(command, stdout=log, stderr=log, check=True)


def _try_uv(arguments: Sequence[str], log: IO[str]) -> bool:
    """Return whether uv has installed the packages. If it has not, the log says why."""
    command = [str(_UV), "--no-config", "--system-certs", "pip", "install", "--quiet", *arguments]
    command += ["--python", sys.executable]
    try:
        settings = _pip_settings()
        if not _UV.exists():
            _install_uv(log)
        environment = _uv_environment(settings)
        run = partial(subprocess.run, stdout=log, stderr=log, check=True)
        if "UV_CONSTRAINT" in environment:
            # uv refuses a constraint such as `numpy<3` while it requires hashes, so check it first.
            no_deps = [] if "--no-deps" in arguments else ["--no-deps"]  # uv refuses it twice.
            run([*command, "--dry-run", *no_deps], env=environment)
            del environment["UV_CONSTRAINT"]
        run([*command, "--require-hashes"], env=environment)
    except (OSError, ValueError, subprocess.CalledProcessError) as error:
        log.write(f"{error}\n")
        return False
    return True


def _main(arguments: Sequence[str]) -> int:
    with _LOG.open("a", encoding="utf-8") as log:
        if _try_uv(arguments, log):
            return 0
    sys.stderr.write(f"Going on with pip instead of uv; {os.path.relpath(_LOG)} says why.\n")
    return subprocess.call([*_PIP_INSTALL, "--no-compile", *arguments])


if __name__ == "__main__":
    try:
        sys.exit(_main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
