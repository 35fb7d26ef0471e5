"""Jinja with quicker versions of what templates do hundreds of times for each page.

Each version returns what the original would.
"""

from collections.abc import Callable, MutableMapping
from types import FunctionType
from typing import Any

from flask.templating import Environment
from jinja2.runtime import Context


class _Context(Context):
    def call(self, function: Callable[..., Any], /, *args: Any, **options: Any) -> Any:
        """Call a plain function without looking for what Jinja should pass to it."""
        if type(function) is not FunctionType or hasattr(function, "jinja_pass_arg"):
            return super().call(function, *args, **options)
        options.pop("_block_vars", None)
        options.pop("_loop_vars", None)
        return function(*args, **options)


class QuickEnvironment(Environment):
    """For `Flask.jinja_environment`."""

    context_class = _Context

    def make_globals(self, d: MutableMapping[str, Any] | None) -> MutableMapping[str, Any]:
        """Spare each included template from copying a chain of two mappings."""
        return super().make_globals(d) if d else self.globals
