"""Client reports of a list, and their secret links. Start at `views`."""

from flask import Blueprint

blueprint = Blueprint("reports", __name__)
