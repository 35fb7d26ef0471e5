"""Lists of domains: the pages, and the forms that change them. Start at `show`."""

from flask import Blueprint

blueprint = Blueprint("lists", __name__)
