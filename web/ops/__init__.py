"""`/ops`: the operators' pages, which call the same functions as the commands."""

from flask import Blueprint

from web.ops import audit, dead, jobs, names, overview, people, pools, responses

blueprint = Blueprint("ops", __name__, url_prefix="/ops")
blueprint.add_app_template_filter(responses.diagnostic)

for _method, _path, _view in (
    ("GET", "", overview.show_overview),
    ("GET", "/pools/<pool>/pause", pools.confirm_pause),
    ("POST", "/pools/<pool>/pause", pools.pause),
    ("POST", "/pools/<pool>/resume", pools.resume),
    ("GET", "/workers", pools.list_workers),
    ("POST", "/workers/remove", pools.remove_worker),
    ("GET", "/jobs", jobs.list_jobs),
    ("GET", "/jobs/<job>", jobs.show_job),
    ("GET", "/dead", dead.list_dead),
    ("GET", "/dead/<any(retry, discard):action>", dead.confirm_dead),
    ("POST", "/dead/retry", dead.retry),
    ("POST", "/dead/discard", dead.discard),
    ("GET", "/people", people.list_accounts),
    ("POST", "/people", people.invite),
    ("GET", "/people/<person>", people.show_account),
    ("POST", "/people/<person>", people.change_account),
    ("GET", "/names", names.list_names),
    ("POST", "/names", names.change_name),
    ("GET", "/audit", audit.show_audit),
):
    blueprint.add_url_rule(_path, view_func=_view, methods=[_method])
