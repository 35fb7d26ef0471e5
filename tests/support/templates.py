"""Compile each template and route once for a run of the tests, not once for each site."""

from pathlib import Path

from flask import Flask
from jinja2 import FileSystemBytecodeCache
from werkzeug.routing import Rule

_BUILDERS = {}


class CompiledOnce(Rule):
    """A route that takes the function which builds its URL from an earlier site."""

    def _compile_builder(self, append_unknown):
        key = self.rule, repr(self.defaults), append_unknown
        if key not in _BUILDERS:
            _BUILDERS[key] = super()._compile_builder(append_unknown)
        return _BUILDERS[key]


def share_compiled_templates(folder: Path) -> None:
    """Let all later sites of this process, and of its forks, keep their templates in a folder."""
    Flask.jinja_options = {"bytecode_cache": FileSystemBytecodeCache(str(folder))}
    Flask.url_rule_class = CompiledOnce
