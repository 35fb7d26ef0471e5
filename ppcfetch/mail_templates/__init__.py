"""The templates of mail. HTML is escaped automatically, and loads nothing from any server."""

from functools import cache

from jinja2 import Environment, PackageLoader, StrictUndefined, select_autoescape

from ppcfetch.words import _


def render(template: str, **values: object) -> str:
    """Return a template of this folder, filled in."""
    return _environment().get_template(template).render(values)


@cache
def _environment() -> Environment:
    environment = Environment(
        loader=PackageLoader(__name__, "."),
        autoescape=select_autoescape(),
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    environment.globals["_"] = _
    return environment
