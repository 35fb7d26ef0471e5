"""Lists of domains: the pages, and the forms that change them."""

from flask import Blueprint

blueprint = Blueprint("lists", __name__)
