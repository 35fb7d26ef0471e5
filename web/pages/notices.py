"""Flask views for the site's status, privacy, removal and terms pages."""

from flask import render_template

from ppcfetch.catalogue.backlog import describe_ad_backlog, read_backlog
from ppcfetch.formatting import _
from ppcfetch.operations.public_status import MAX_COUNTED_CHECKS, PublicStatus, read_status
from web.http.health import Health, read_health
from web.http.visitor import services, site
from web.pages import blueprint


@blueprint.get("/status")
def status() -> str:
    """Say whether domains are being checked as usual."""
    site_status = services().catalogue.read(read_status)
    backlog = describe_ad_backlog(services().catalogue.read(read_backlog))
    return render_template(
        "pages/status.html",
        status=site_status,
        backlog=backlog,
        sentence=describe_status(site_status, read_health()),
        most=MAX_COUNTED_CHECKS,
    )


def describe_status(status: PublicStatus, health: Health) -> str:
    """Summarise whether checks work. A look-up is a check that a user awaits."""
    if health.stops_jobs or not status.has_workers:
        return _("Checks are not running at the moment. Stored pages can be read as usual.")
    if status.is_only_bulk_paused and not status.look_ups_wait:
        return _("Lists, scheduled checks and long look-ups are paused; short look-ups still run.")
    if status.pauses:
        return _("Checks are paused. Stored pages can be read as usual.")
    if status.pace.continues_at:
        if status.look_ups_wait:
            headline = _("Checks are waiting.")
        else:
            headline = _(
                "Lists, scheduled checks and long look-ups wait; short look-ups still run."
            )
        return f"{headline} {status.pace.sentence}"
    if status.pace.outage:
        return f"{_('Checks are waiting.')} {status.pace.outage}"
    if status.mostly_fails:
        return _("Most checks are failing at the moment. Stored pages can be read as usual.")
    if status.has_alarm:
        return _("The site has a problem that may delay checks.")
    return status.pace.sentence or _("Checks are running as usual.")


@blueprint.get("/privacy")
def privacy() -> str:
    """Say what is stored about visitors and about people with an account."""
    return render_template("pages/privacy.html", session_length=site().session_length)


@blueprint.get("/removal")
def removal() -> str:
    """Say how to have a name removed."""
    return render_template("pages/removal.html")


@blueprint.get("/terms")
def terms() -> str:
    """Say what people can expect of this site, and what it expects of them."""
    return render_template("pages/terms.html", most=site().checks_at_once)
