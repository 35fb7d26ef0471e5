"""Keep the Python names of earlier releases importable after they were moved or renamed.

The old names are only for other people's programs; our own code must use the new ones. Importing
`ppcfetch` calls `install`, which adds an import hook for the tables in `retired.old_names`.
"""

import sys
from collections.abc import Mapping, Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import find_spec
from types import ModuleType

from ppcfetch.retired.old_names import MOVED_ELSEWHERE, RENAMED


def _row_with_renames(module: str) -> dict[str, str | int]:
    """Return a module's renamed names, together with the names that have left it."""
    moved = MOVED_ELSEWHERE.get(module)
    renamed = {old: f"{module}:{new}" for old, new in RENAMED[module].items()}
    return {**(moved if isinstance(moved, Mapping) else {}), **renamed}


MOVED: Mapping[str, str | Mapping[str, str | int]] = {
    **MOVED_ELSEWHERE,
    **{module: _row_with_renames(module) for module in RENAMED},
}
"""Both tables together. An old module maps to its new name, or to a table of its old names. There,
each name maps to `module`, to `module:new_name`, or to the last value of a constant."""

_PARENTS = {name.rsplit(".", 1)[0] for name in MOVED}
_ANCESTORS = {name.rsplit(".", up)[0] for name in _PARENTS for up in range(name.count(".") + 1)}
_KNOWN = {*MOVED, *_ANCESTORS}
"""The modules in the table, and the packages that lead to them."""


def install() -> None:
    """Make the old names work, also in modules that are being imported already."""
    sys.meta_path.insert(0, _Finder())
    for name in _KNOWN & sys.modules.keys():
        _add_old_names(sys.modules[name])


def _successor(name: str) -> str | None:
    """Return the new name of a module that has moved, alone or with a package above it."""
    prefix = name
    while prefix:
        if isinstance(row := MOVED.get(prefix), str):
            return row + name.removeprefix(prefix)
        prefix = prefix.rpartition(".")[0]
    return None


class _Finder:
    """Takes over the import of the known modules and of those in moved packages, and no other."""

    def find_spec(
        self, name: str, path: Sequence[str] | None, _target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if successor := _successor(name):
            # With the successor's file, so that `python -m` finds the code too.
            new = find_spec(successor)
            return new and ModuleSpec(name, _Gone(name, new.origin or ""), origin=new.origin)
        if name not in _KNOWN:
            return None
        spec = PathFinder.find_spec(name, path)
        if spec and spec.origin:
            spec.loader = _Present(name, spec.origin)
            return spec
        # As a package, so that old modules can be looked for below it.
        return ModuleSpec(name, _Gone(name, ""), is_package=True)


class _Present(SourceFileLoader):
    """Loads a module that still has a file."""

    def exec_module(self, module: ModuleType) -> None:
        _add_old_names(module)
        super().exec_module(module)


class _Gone(SourceFileLoader):
    """Loads a module that has no file any more."""

    def exec_module(self, module: ModuleType) -> None:
        if successor := _successor(self.name):
            sys.modules[self.name] = import_module(successor)
        else:
            _add_old_names(module)


def _add_old_names(module: ModuleType) -> None:
    row = MOVED.get(module.__name__)
    left = row if isinstance(row, Mapping) else {}

    def find(name: str) -> object:
        if isinstance(place := left.get(name), str):
            home, _, renamed = place.partition(":")
            return getattr(import_module(home), renamed or name)
        if place is not None:
            return place
        if f"{module.__name__}.{name}" in _KNOWN:
            return import_module(f"{module.__name__}.{name}")
        if name == "__all__" and left:  # for `import *`
            return [key for key in (*vars(module), *left) if not key.startswith("_")]
        raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

    vars(module)["__getattr__"] = find
