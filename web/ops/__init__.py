"""`/ops`: the operators' pages, which call the same functions as the commands."""

from flask import Blueprint

from web.ops import responses

blueprint = Blueprint("ops", __name__, url_prefix="/ops")
blueprint.add_app_template_filter(responses.diagnostic)
