"""The page where people choose messages about what is new, and the link that stops them."""

import re
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from http import HTTPStatus
from zoneinfo import ZoneInfo

from babel.dates import format_datetime
from flask import Blueprint, make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response as Answer

from ppcfetch.catalogue.words import public_error
from ppcfetch.errors import UNEXPECTED, NotAllowedNow
from ppcfetch.reporting.messages.chat import Service, service_of
from ppcfetch.reporting.messages.rhythm import Rhythm, is_time_zone, time_zones
from ppcfetch.reporting.messages.subscriptions import (
    DAYS,
    Choice,
    Subscription,
    Subscriptions,
    describe_rhythm,
)
from ppcfetch.reporting.messages.webhook import masked
from ppcfetch.words import LOCALE, _
from web.http.notes import Note, leave_note
from web.http.visitor import require_user, services, site
from web.rendering.formatting import safe_path

TIMES = {
    Rhythm.AT_ONCE.value: _("Soon after a check has found something"),
    Rhythm.DAILY.value: _("Every day"),
    **{str(number): _("Every {}").format(day) for number, day in enumerate(DAYS, start=1)},
}
"""What can be chosen, by the value of the field: a rhythm, or the number of a weekday."""
AREAS = (
    "Africa",
    "America",
    "Antarctica",
    "Arctic",
    "Asia",
    "Atlantic",
    "Australia",
    "Europe",
    "Indian",
    "Pacific",
)
HOURS = 24
SERVICES = {
    Service.SLACK: "Slack",
    Service.TEAMS: "Microsoft Teams",
    Service.DISCORD: "Discord",
    Service.GOOGLE_CHAT: "Google Chat",
    Service.MATTERMOST: "Mattermost",
}
_INTERNAL = re.compile(rf"(?:gave up after \d+ attempts: )?{UNEXPECTED} ")

blueprint = Blueprint("messages", __name__, url_prefix="/messages")


@blueprint.get("")
def show() -> Answer:
    """List the person's subscriptions, with forms to change them and to add one."""
    return _page()


@blueprint.post("")
def add() -> Answer:
    """Add a subscription. The secret of a webhook is only shown in this answer.

    A weekly e-mail shows the running ads, so it comes every week unless the form says otherwise.
    """
    webhook = request.form.get("webhook", "").strip()
    by_mail = request.form.get("channel") != "webhook"
    choice, quiet = _choice(), request.form.get("quiet")
    is_weekly_mail = by_mail and choice.rhythm is Rhythm.WEEKLY
    if quiet == "send" or (is_weekly_mail and quiet != "skip"):
        choice = replace(choice, even_if_nothing=True)
    try:
        secret = _subscriptions().add(require_user().id, choice, None if by_mail else webhook)
    except NotAllowedNow as refused:
        return _page(problem=str(refused))
    # A chat checks no signatures. A workflow of Teams may be a program that does.
    if secret is None or service_of(webhook) not in {Service.OTHER, Service.TEAMS}:
        return _done(_("Saved."))
    return _page(secret=secret)


@blueprint.post("/<int:number>/change")
def change(number: int) -> Answer:
    """Change what a subscription is about, and when messages are sent."""
    _subscriptions().change(require_user().id, number, _choice())
    return _done(_("Saved."))


@blueprint.post("/<int:number>/pause")
def pause(number: int) -> Answer:
    """Stop a subscription until it is resumed."""
    _subscriptions().pause(require_user().id, number)
    return _done(_("Paused. What is new in the meantime is sent when you resume."))


@blueprint.post("/<int:number>/resume")
def resume(number: int) -> Answer:
    """Continue a subscription."""
    _subscriptions().resume(require_user().id, number)
    return _done(_("Resumed."))


@blueprint.post("/<int:number>/delete")
def delete(number: int) -> Answer:
    """Delete a subscription."""
    _subscriptions().delete(require_user().id, number)
    return _done(_("Deleted."))


@blueprint.post("/<int:number>/test")
def test(number: int) -> Answer:
    """Send a message now."""
    _subscriptions().test(require_user().id, number)
    return _done(_("A test notification is on its way. If it does not arrive, this page says why."))


@blueprint.post("/time-zone")
def set_time_zone() -> Answer:
    """Store the time zone in which the person reads times."""
    _subscriptions().set_time_zone(require_user().id, request.form.get("zone", ""))
    return _done(_("Saved."))


@blueprint.get("/stop/<token>")
def ask_stop(token: str) -> Answer:
    """Show the button that stops the messages of a link. Mail programs may open links."""
    return _stop_page(token)


@blueprint.post("/stop/<token>")
def stop(token: str) -> Answer:
    """Stop the messages of a link, also when a mail program asks for it (RFC 8058)."""
    _subscriptions().stop(token)
    return _stop_page(token)


def problem_of(subscription: Subscription) -> str:
    """Return why the last notification was not sent, without what is only for operators."""
    said = subscription.problem or ""
    return public_error(said) if _INTERNAL.match(said) else said


def _stop_page(token: str) -> Answer:
    stopped = _subscriptions().is_stopped(token)
    return make_response(render_template("inbox/stop_messages.html", token=token, stopped=stopped))


def _page(problem: str | None = None, secret: str | None = None) -> Answer:
    """Return the page, with what was typed if that was refused."""
    user, found = require_user().id, _subscriptions()
    zone = found.time_zone_of(user)
    page = render_template(
        "inbox/messages.html",
        subscriptions=found.of(user),
        unscheduled=found.unscheduled(user, watched=site().schedule_every is not None),
        lists=found.lists_of(user),
        describe_rhythm=describe_rhythm,
        chosen_time=_chosen_time,
        masked=masked,
        service=lambda address: SERVICES.get(service_of(address)),
        problem_of=problem_of,
        times=TIMES,
        hours=range(HOURS),
        zone=zone,
        zones=_zones(zone),
        local=lambda moment: _local(moment, zone),
        sends_mail=site().sends_mail,
        typed=request.form if problem else {},
        problem=problem,
        secret=secret,
    )
    return make_response(page, HTTPStatus.UNPROCESSABLE_ENTITY if problem else HTTPStatus.OK)


def _choice() -> Choice:
    """Read what a form says. Values that it does not offer become the usual ones."""
    time, usual = request.form.get("time", ""), Choice()
    rhythm = next((one for one in Rhythm if one == time), Rhythm.WEEKLY)
    hour = request.form.get("hour", usual.hour, type=int)
    return Choice(
        list_id=request.form.get("list", type=int),
        rhythm=rhythm,
        weekday=int(time) if time in TIMES and time.isdecimal() else usual.weekday,
        hour=hour if hour in range(HOURS) else usual.hour,
        even_if_nothing="even_if_nothing" in request.form,
    )


def _chosen_time(choice: Choice) -> str:
    return str(choice.weekday) if choice.rhythm is Rhythm.WEEKLY else choice.rhythm


def _zones(current: str) -> Sequence[str]:
    found = ["UTC", *(name for name in time_zones() if name.startswith(AREAS))]
    return found if current in found else [current, *found]


def _local(moment: datetime, zone: str) -> str:
    known = ZoneInfo(zone if is_time_zone(zone) else "UTC")
    return format_datetime(moment, "EEE d MMM, HH:mm", tzinfo=known, locale=LOCALE)


def _done(words: str) -> Answer:
    response = redirect(
        safe_path(request.form.get("next"), url_for("messages.show")), HTTPStatus.SEE_OTHER
    )
    leave_note(response, Note(words))
    return response


def _subscriptions() -> Subscriptions:
    return services().subscriptions
