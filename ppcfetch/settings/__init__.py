"""What an operator can set. Start at `definitions`, whose names this package offers.

Those names are loaded on first use, because `worker --check` runs all day and needs only `parsing`.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ppcfetch.settings.definitions import *  # noqa: F403
else:

    def __getattr__(name: str) -> object:
        definitions = import_module("ppcfetch.settings.definitions")
        if name == "__all__":  # for `import *`
            return [one for one in vars(definitions) if not one.startswith("_")]
        return getattr(definitions, name)
