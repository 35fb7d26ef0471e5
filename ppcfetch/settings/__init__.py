"""The operator's settings. This package re-exports the names of `definitions`; start there.

The names are loaded lazily, because `worker --check` runs frequently and needs only `parsing`.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ppcfetch.settings.definitions import *  # noqa: F403
else:

    def __getattr__(name: str) -> object:
        definitions = import_module("ppcfetch.settings.definitions")
        if name == "__all__":  # for `import *`
            return [attribute for attribute in vars(definitions) if not attribute.startswith("_")]
        return getattr(definitions, name)
