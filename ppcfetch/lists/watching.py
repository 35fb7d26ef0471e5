"""Start and end a user's watch of a domain list.

The domains of a watched list are checked for new ads regularly, and their news appears in the
user's inbox. A watch is normally a row of `list_watches`, with two special rules:

- A team shares one watch of a team list, which is stored under the list's owner. If Ann watches
  Ben's team list, the row names Ben, and any member can end the watch.
- Editors can choose the interval of a list's checks. A list with an interval counts as watched by
  its editors even without a row, so an editor who unwatches it also ends the interval.
"""

from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.followed import editable_lists_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.editing import log_edit
from ppcfetch.lists.team import is_member


def is_watched_sql(user_id: int) -> Template:
    """Return SQL for whether a user, or the user's team, watches a row of `lists`."""
    return t"""
        EXISTS (
            SELECT FROM list_watches
            WHERE list_id = lists.id AND user_id IN ({user_id}, {_watcher_sql(user_id)})
        )
        OR (lists.refresh_every IS NOT NULL AND lists.id IN ({_editable_ids_sql(user_id)}))
    """


def watch_list(connection: Connection, list_id: int, user_id: int) -> None:
    """Watch a list. If it is a team list and the user is an editor, the whole team watches it."""
    insert = t"""
        INSERT INTO list_watches (user_id, list_id)
        SELECT {_watcher_sql(user_id)}, id FROM lists WHERE id = {list_id}
        ON CONFLICT DO NOTHING
    """
    if run_sql(connection, insert).rowcount and is_member(connection, user_id):
        log_edit(connection, list_id, user_id, "watched it")


def unwatch_list(connection: Connection, list_id: int, user_id: int) -> None:
    """End a user's watch of a list and, if the user is an editor, the list's interval."""
    delete = t"""
        DELETE FROM list_watches
        WHERE list_id = {list_id} AND user_id IN (
            {user_id}, (SELECT {_watcher_sql(user_id)} FROM lists WHERE id = {list_id})
        )
    """
    end_interval = t"""
        UPDATE lists SET refresh_every = NULL, scheduled_at = now()
        WHERE id = {list_id} AND refresh_every IS NOT NULL AND id IN ({_editable_ids_sql(user_id)})
    """
    changed_rows = run_sql(connection, delete).rowcount + run_sql(connection, end_interval).rowcount
    if changed_rows and is_member(connection, user_id):
        log_edit(connection, list_id, user_id, "stopped watching it")


def _editable_ids_sql(user_id: int) -> Template:
    return t"SELECT id FROM ({editable_lists_sql(user_id)}) editable_lists"


def _watcher_sql(user_id: int) -> Template:
    """Return SQL for the user ID under which a user's watch of a row of `lists` is stored."""
    return t"""
        CASE WHEN lists.for_team AND lists.id IN ({_editable_ids_sql(user_id)})
            THEN lists.user_id ELSE {user_id} END
    """
