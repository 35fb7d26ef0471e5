"""Discover the site's Flask blueprints for `create_app`.

Views declare their routes with `@blueprint.get` or `@blueprint.post`. A module defines its own
`blueprint` or imports its package's; the blueprint's name prefixes the endpoint, as in
`accounts.show`. Only the API differs: it generates its routes and documentation from `OPERATIONS`.
"""

from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from pkgutil import walk_packages

from flask import Blueprint


def _discover_blueprints() -> Iterator[Blueprint]:
    """Import every module in the subpackages of `web`, and yield its `blueprint` if it has one."""
    for module in walk_packages([str(Path(__file__).parent)], "web."):
        is_in_subpackage = module.ispkg or module.name.count(".") > 1
        if is_in_subpackage and (blueprint := vars(import_module(module.name)).get("blueprint")):
            yield blueprint


BLUEPRINTS = tuple(dict.fromkeys(_discover_blueprints()))
