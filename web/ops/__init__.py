"""`/ops`: the operators' pages, which call the same functions as the commands.

Start at `overview`.

Every route here is for operators only, and is tested for that without a row in the tables of
permissions and routes. A new one needs an address in tests/bench/used_site/addresses.py.
"""

from flask import Blueprint

from ppcfetch.operations.jobs import describe_kind
from web.ops import responses

blueprint = Blueprint("ops", __name__, url_prefix="/ops")
blueprint.add_app_template_filter(responses.diagnostic)
blueprint.add_app_template_filter(describe_kind)
