"""Views for the notification settings page and the unsubscribe link.

A subscription sends a user news about ads by e-mail or webhook. In routes, `number` is its ID.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from http import HTTPStatus

from babel.dates import format_datetime
from flask import Blueprint, make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response

from ppcfetch.catalogue.words import public_error
from ppcfetch.days import time_zones, zone_named
from ppcfetch.errors import UNEXPECTED, NotAllowedNow
from ppcfetch.formatting import LOCALE, _
from ppcfetch.notifications.chat import Service, service_of
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.subscriptions import (
    WEEKDAY_NAMES,
    Subscription,
    SubscriptionOptions,
    Subscriptions,
    describe_frequency,
)
from ppcfetch.notifications.webhook import mask_webhook_url, needs_secret
from web.http.confirmation import accepts_losses, ask_to_accept
from web.http.flash import FlashMessage, set_flash
from web.http.visitor import require_user, services, site
from web.rendering.formatting import safe_path

SCHEDULE_LABELS = {
    Frequency.AT_ONCE.value: _("Soon after a check has found something"),
    Frequency.DAILY.value: _("Every day"),
    **{str(number): _("Every {}").format(day) for number, day in enumerate(WEEKDAY_NAMES, start=1)},
}
"""The labels of the form's `time` field, by value: "at once", "daily" or a weekday's number."""
TIME_ZONE_AREAS = (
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
HOURS_PER_DAY = 24
CHAT_SERVICE_NAMES = {
    Service.SLACK: "Slack",
    Service.TEAMS: "Microsoft Teams",
    Service.DISCORD: "Discord",
    Service.GOOGLE_CHAT: "Google Chat",
    Service.MATTERMOST: "Mattermost",
}
_INTERNAL_ERROR_PATTERN = re.compile(rf"(?:gave up after \d+ attempts: )?{UNEXPECTED} ")

blueprint = Blueprint("messages", __name__, url_prefix="/messages")


@blueprint.get("")
def show() -> Response:
    """List the user's subscriptions, with forms to change them and to add one."""
    return _settings_page()


@blueprint.post("")
def add() -> Response:
    """Add a subscription. The secret of a webhook is shown only in this response.

    A weekly e-mail has a table of running ads, so by default it is sent even without news.
    """
    webhook = request.form.get("webhook", "").strip()
    by_mail = request.form.get("channel") != "webhook"
    if by_mail and webhook:
        return _settings_page(
            problem=_("Choose “A webhook” to use this URL, or clear the URL to get e-mail.")
        )
    options = _parse_options()
    if_no_news = request.form.get("quiet")
    is_weekly_mail = by_mail and options.frequency is Frequency.WEEKLY
    if if_no_news == "send" or (is_weekly_mail and if_no_news != "skip"):
        options = replace(options, even_if_nothing=True)
    try:
        secret = _subscriptions().add(require_user().id, options, None if by_mail else webhook)
    except NotAllowedNow as error:
        return _settings_page(problem=str(error))
    if secret is None or not needs_secret(webhook):
        return _redirect_with_flash(_("Saved."))
    return _settings_page(secret=secret)


@blueprint.post("/<int:number>/change")
def change(number: int) -> Response:
    """Change a subscription's domain list, schedule or webhook URL."""
    webhook = request.form.get("webhook", "").strip()
    secret = _subscriptions().change(require_user().id, number, _parse_options(), webhook)
    if secret:
        return _settings_page(secret=secret)
    return _redirect_with_flash(_("Saved."))


@blueprint.post("/<int:number>/pause")
def pause(number: int) -> Response:
    """Stop a subscription until it is resumed."""
    _subscriptions().pause(require_user().id, number)
    return _redirect_with_flash(_("Paused. What is new in the meantime is sent when you resume."))


@blueprint.post("/<int:number>/resume")
def resume(number: int) -> Response:
    """Resume a paused subscription."""
    _subscriptions().resume(require_user().id, number)
    return _redirect_with_flash(_("Resumed."))


@blueprint.post("/<int:number>/delete")
def delete(number: int) -> Response:
    """Delete a subscription. The user is asked first."""
    if not accepts_losses():
        loss = _(
            "The subscription ends, and its settings are lost. To keep them, pause it instead."
        )
        return ask_to_accept(
            [loss],
            question=_("Delete this subscription?"),
            button=_("Delete the subscription"),
            back=url_for("messages.show"),
        )
    _subscriptions().delete(require_user().id, number)
    return _redirect_with_flash(_("Deleted."))


@blueprint.post("/<int:number>/test")
def test(number: int) -> Response:
    """Queue a test notification."""
    _subscriptions().test(require_user().id, number)
    return _redirect_with_flash(
        _("A test notification is on its way. If it does not arrive, this page says why.")
    )


@blueprint.post("/time-zone")
def set_time_zone() -> Response:
    """Save the user's time zone."""
    _subscriptions().set_time_zone(require_user().id, request.form.get("zone", ""))
    return _redirect_with_flash(_("Saved."))


@blueprint.get("/stop/<token>")
def ask_stop(token: str) -> Response:
    """Ask for confirmation before unsubscribing, because mail clients may prefetch links."""
    return _stop_page(token)


@blueprint.post("/stop/<token>")
def stop(token: str) -> Response:
    """Unsubscribe, from the confirmation page or by a mail client's one-click POST (RFC 8058)."""
    _subscriptions().stop(token)
    return _stop_page(token)


def problem_of(subscription: Subscription) -> str:
    """Return why the last notification failed, hiding the details of internal errors."""
    problem = subscription.problem or ""
    if _INTERNAL_ERROR_PATTERN.match(problem):
        return public_error(problem)
    return problem


def _stop_page(token: str) -> Response:
    stopped = _subscriptions().is_stopped(token)
    return make_response(render_template("inbox/stop_messages.html", token=token, stopped=stopped))


def _settings_page(problem: str | None = None, secret: str | None = None) -> Response:
    """Render the settings page. With a `problem`, refill the form and respond with status 422."""
    user_id, store = require_user().id, _subscriptions()
    zone = store.time_zone_of(user_id)
    page = render_template(
        "inbox/messages.html",
        subscriptions=store.of(user_id),
        unscheduled=store.unscheduled(user_id, watched=site().schedule_every is not None),
        lists=store.lists_of(user_id),
        describe_frequency=describe_frequency,
        chosen_time=_time_field_value,
        masked=mask_webhook_url,
        service=lambda url: CHAT_SERVICE_NAMES.get(service_of(url)),
        problem_of=problem_of,
        times=SCHEDULE_LABELS,
        hours=range(HOURS_PER_DAY),
        zone=zone,
        zones=_zone_choices(zone),
        local=lambda moment: _format_local_time(moment, zone),
        sends_mail=site().sends_mail,
        typed=request.form if problem else {},
        problem=problem,
        secret=secret,
    )
    if problem:
        return make_response(page, HTTPStatus.UNPROCESSABLE_ENTITY)
    return make_response(page, HTTPStatus.OK)


def _parse_options() -> SubscriptionOptions:
    """Parse the subscription form. Invalid values fall back to the defaults."""
    schedule, defaults = request.form.get("time", ""), SubscriptionOptions()
    # The field `time` holds either a frequency, or the number of a weekday for a weekly message.
    frequency = Frequency.WEEKLY
    if schedule in Frequency:
        frequency = Frequency(schedule)
    weekday = defaults.weekday
    if schedule in SCHEDULE_LABELS and schedule.isdecimal():
        weekday = int(schedule)
    hour = request.form.get("hour", defaults.hour, type=int)
    if hour not in range(HOURS_PER_DAY):
        hour = defaults.hour
    return SubscriptionOptions(
        list_id=request.form.get("list", type=int),
        frequency=frequency,
        weekday=weekday,
        hour=hour,
        even_if_nothing="even_if_nothing" in request.form,
    )


def _time_field_value(options: SubscriptionOptions) -> str:
    if options.frequency is Frequency.WEEKLY:
        return str(options.weekday)
    return options.frequency


def _zone_choices(current: str) -> Sequence[str]:
    zones = ["UTC", *(name for name in time_zones() if name.startswith(TIME_ZONE_AREAS))]
    return zones if current in zones else [current, *zones]


def _format_local_time(moment: datetime, zone: str) -> str:
    return format_datetime(moment, "EEE d MMM, HH:mm", tzinfo=zone_named(zone), locale=LOCALE)


def _redirect_with_flash(confirmation: str) -> Response:
    """Redirect to the form's `next` page or the settings page, with a flash message."""
    next_url = safe_path(request.form.get("next"), url_for("messages.show"))
    response = redirect(next_url, HTTPStatus.SEE_OTHER)
    set_flash(response, FlashMessage(confirmation))
    return response


def _subscriptions() -> Subscriptions:
    return services().subscriptions
