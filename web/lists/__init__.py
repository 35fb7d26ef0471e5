"""The pages that show users' domain lists, and the forms that change them. Start at `show`."""

from flask import Blueprint

blueprint = Blueprint("lists", __name__)
