"""Nothing that is locked has to be compiled on a supported platform, says the package index."""

import os
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from ppcfetch.ad_content.model import has_rapid_wheels
from tests.support.programs import require
from tests.support.pythons import NEWEST, OLDEST
from tests.support.source import ROOT
from tests.support.tiers import sample

PLATFORMS = {
    "x86_64-manylinux_2_28": {"sys_platform": "linux", "platform_machine": "x86_64"},
    "aarch64-manylinux_2_28": {"sys_platform": "linux", "platform_machine": "aarch64"},
    "aarch64-apple-darwin": {"sys_platform": "darwin", "platform_machine": "arm64"},
}
TARGETS = [(version, name) for version in (OLDEST, NEWEST) for name in PLATFORMS]
DRY_RUN = "--quiet --system-certs pip install --dry-run --no-deps --only-binary :all:"


def optional_parts(**environment):
    """Return the extras that `pip install '.[local]'` adds on a platform, by default on this."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    extras = project["optional-dependencies"]
    marked = (line for line in extras["local"] if ";" in line)
    added = {
        line.split(";")[0] for line in marked if Requirement(line).marker.evaluate(environment)
    }
    return {name for name in ("ocr", "read") if added.issuperset(extras[name])}


@pytest.mark.parametrize(
    ("library", "version"), [("idna", "3.17"), ("msgspec", "0.22"), ("babel", "2.18")]
)
def test_no_version_is_allowed_with_which_tests_are_known_to_fail(library, version):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    allowed = {
        needed.name: needed.specifier for needed in map(Requirement, project["dependencies"])
    }

    assert version not in allowed[library]


@pytest.mark.proof
@pytest.mark.ci_cases("3.15-aarch64-manylinux_2_28")
@pytest.mark.parametrize(("version", "platform"), sample(TARGETS[2::2], soak=TARGETS))
def test_the_locks_resolve_to_wheels(version, platform, tmp_path):
    names = {"local", "dev"} | optional_parts(python_version=version, **PLATFORMS[platform])
    command = [Path(sys.executable).with_name("uv"), *DRY_RUN.split(), "--require-hashes"]
    command += ["--python-version", version, "--python-platform", platform, "--target", tmp_path]
    command += [f"-r{ROOT}/requirements/{name}.lock" for name in sorted(names)]

    tried = subprocess.run(
        command,
        env=os.environ | {"MACOSX_DEPLOYMENT_TARGET": "15.0"},
        capture_output=True,
        text=True,
        check=False,
    )

    require("A package index", found="Failed to fetch" not in tried.stderr)
    assert tried.returncode == 0, tried.stderr


def test_the_product_offers_rapidocr_where_pip_would_install_it():
    assert has_rapid_wheels() is ("ocr" in optional_parts())
