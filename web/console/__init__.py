"""The operators' web console at `/ops`, which calls the same functions as the CLI.

Start reading at `overview`.

Every route here is for operators only. The tests verify that automatically, without an entry in
their permission and route tables. A new route needs a URL in tests/bench/used_site/addresses.py.
"""

from flask import Blueprint

from ppcfetch.operations.jobs import describe_kind
from web.console import responses

blueprint = Blueprint("ops", __name__, url_prefix="/ops")
blueprint.add_app_template_filter(responses.diagnostic)
blueprint.add_app_template_filter(describe_kind)
