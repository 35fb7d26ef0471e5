"""The operator's settings. Start with `definitions`, which lists them, and `loading`.

This package re-exports the names of those two modules and of `field_types`. They are loaded lazily,
because `worker --check` runs frequently and needs only `parsing`.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ppcfetch.settings.definitions import *  # noqa: F403
    from ppcfetch.settings.field_types import *  # noqa: F403
    from ppcfetch.settings.loading import *  # noqa: F403
else:

    def __getattr__(name: str) -> object:
        exported = {}
        for module_name in ("field_types", "definitions", "loading"):
            exported |= vars(import_module(f"ppcfetch.settings.{module_name}"))
        if name == "__all__":  # for `import *`
            return [attribute for attribute in exported if not attribute.startswith("_")]
        if name not in exported:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return exported[name]
