"""The audit log page of the operators' console."""

from werkzeug.wrappers import Response

from ppcfetch.infrastructure.audit import AuditAction
from ppcfetch.operations.console.audit_log import read_audit_log
from web.console import blueprint
from web.console.requests import after_id, field, ops_services
from web.console.responses import PAGE_SIZE, page


@blueprint.get("/audit")
def show_audit() -> Response:
    """Show who did what, newest first."""
    action = field("action")
    entries = ops_services().catalogue.read(
        read_audit_log, PAGE_SIZE + 1, action=action, after=after_id()
    )
    return page(
        "audit",
        entries=entries[:PAGE_SIZE],
        after=entries[PAGE_SIZE - 1].id if len(entries) > PAGE_SIZE else None,
        action=action,
        actions=sorted(set(AuditAction) - {AuditAction.OTHER}),
    )
