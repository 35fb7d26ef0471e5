"""Link the weekly e-mail to the form of each client's report, for last week and last month.

Only the e-mail has these links, because it goes to the report's author. A client may read a chat.
"""

from dataclasses import replace

from ppcfetch.days import zone_named
from ppcfetch.formatting import _, isolate_bidi, name_days, sanitise_text
from ppcfetch.lists.due_reports import due_periods, read_due_clients
from ppcfetch.notifications.draft import Draft
from ppcfetch.notifications.notice import Notice, NoticeLink, ReportsRow


def with_due_reports(draft: Draft, notice: Notice) -> Notice:
    """Return the notice with a row of links for each client that its subscription covers."""
    subscription = draft.subscription
    today = draft.period.now.astimezone(zone_named(subscription.time_zone)).date()
    periods = [period.days_on(today) for period in due_periods(today)]
    clients, has_more = read_due_clients(
        draft.connection, subscription.user_id, subscription.choice.list_id
    )
    rows = []
    for client in clients:
        links = tuple(NoticeLink(name_days(*days), client.form_path(*days)) for days in periods)
        list_name = isolate_bidi(sanitise_text(client.list_name))
        rows.append(ReportsRow(isolate_bidi(client.title), list_name, links))
    more = NoticeLink(_("The lists of your other clients"), "/lists") if has_more else None
    return replace(notice, reports=tuple(rows), more_reports=more)
