"""The review row, in which a user classifies a company, say as a partner or as somebody else.

The inbox, a list's review page and a brand alert's findings all show these rows. Start at `rows`.
"""

from flask import Blueprint

from web.review import rows

blueprint = Blueprint("deciding", __name__)
blueprint.record_once(
    lambda state: state.app.jinja_env.globals.update(review_words=rows.REVIEW_LABELS)
)
blueprint.add_app_template_global(rows.keys_of, "keys_of")
blueprint.add_app_template_global(rows.reason_of, "reason_of")
blueprint.add_app_template_global(rows.answers_to, "answers_to")
