"""The pages that belong to no other subject. Start at `home`."""

from flask import Blueprint

blueprint = Blueprint("pages", __name__)
"""Search and feeds use it too, since their endpoints were released as `pages.…`."""
