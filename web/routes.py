"""Find the routes. A view declares its own with `@blueprint.get` or `@blueprint.post`.

The blueprint gives the endpoint its first word. A module has its own, or imports that of its
folder. Only the API differs: it makes its routes and its documentation from `OPERATIONS`.
"""

from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from pkgutil import walk_packages

from flask import Blueprint


def _blueprints() -> Iterator[Blueprint]:
    """Import everything in the site's folders, and yield the blueprint of each module with one."""
    for found in walk_packages([str(Path(__file__).parent)], "web."):
        is_in_folder = found.ispkg or found.name.count(".") > 1
        if is_in_folder and (blueprint := vars(import_module(found.name)).get("blueprint")):
            yield blueprint


BLUEPRINTS = tuple(dict.fromkeys(_blueprints()))
