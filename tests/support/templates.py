"""Compile each template once for a run of the tests, not once for each site."""

from pathlib import Path

from flask import Flask
from jinja2 import FileSystemBytecodeCache


def share_compiled_templates(folder: Path) -> None:
    """Let all later sites of this process, and of its forks, keep their templates in a folder."""
    Flask.jinja_options = {"bytecode_cache": FileSystemBytecodeCache(str(folder))}
