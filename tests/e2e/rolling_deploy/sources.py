"""The source of other releases than this one. They run on this release's libraries."""

import shutil
import subprocess

from packaging.version import Version

from ppcfetch.infrastructure.database.backup import verify
from ppcfetch.infrastructure.database.releases import THIS_RELEASE, Release
from tests.support.programs import require
from tests.support.source import ROOT

RELEASES = ROOT / "tests/contract/releases"
PACKAGES = ("ppcfetch", "web", "workers", "migrations", "fixtures", "tests")
MIGRATION = '''"""Prepare the next release."""
from alembic import op
revision, down_revision = "9999", {head!r}
def upgrade():
    op.get_bind().exec_driver_sql({script!r})
'''


def previous_release(ours=THIS_RELEASE):
    """Return the newest listed release that differs from ours in its version or its schema."""
    # A name such as `0.5.0-agency.backup` is a further backup of a release.
    names = (file.stem for file in RELEASES.glob("*.backup") if "-" not in file.stem)
    versions = sorted(names, key=Version, reverse=True)
    listed = (_read_release(name) for name in versions if Version(name) <= Version(ours.version))
    return next(release for release in listed if release != ours)


def check_out(release, folder):
    """Put a listed release into an empty folder."""
    require("git with this repository", found=shutil.which("git") and (ROOT / ".git").exists())
    is_whole = _git("rev-parse", "--is-shallow-repository").strip() == b"false"
    require("the repository's whole history", found=is_whole)
    pinned = RELEASES / f"{release.version}.commit"
    if pinned.exists():
        commit = pinned.read_bytes()
    else:
        backup = pinned.with_suffix(".backup")
        commit = _git("log", "-1", "--diff-filter=A", "--format=%H", "--", backup)
    assert commit, f"release {release} is listed, but no commit has added its files"
    archive = _git("archive", commit.strip(), *PACKAGES)
    subprocess.run([shutil.which("tar"), "-xC", folder], input=archive, check=True)
    _name_version(folder, release.version)


def invent_next_release(folder, script):
    """Copy this release into an empty folder, as 99.0.0 with one more migration."""
    for package in PACKAGES:
        shutil.copytree(ROOT / package, folder / package)
    migration = MIGRATION.format(head=THIS_RELEASE.revision, script=script)
    (folder / "migrations/versions/9999_next.py").write_text(migration)
    _name_version(folder, "99.0.0")


def _read_release(version):
    backup = RELEASES / f"{version}.backup"
    with backup.open("rb") as file:
        return Release(version, verify(file).revision)


def _name_version(folder, version):
    about = folder / f"ppcfetch-{version}.dist-info"
    about.mkdir()
    (about / "METADATA").write_text(f"Metadata-Version: 2.1\nName: ppcfetch\nVersion: {version}\n")


def _git(*arguments):
    return subprocess.check_output([shutil.which("git"), "-C", ROOT, *arguments])
