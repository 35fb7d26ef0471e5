"""Store which rivals the reports to a client name, once for all editors of the domain list.

Ann unticks elm.example in the report to Oak, because Elm is a client too. When Ben stands in for
her, his report to Oak must not name Elm either. A user who only reads a shared list has a choice of
their own, which affects nobody else.

The editors' choice is in `report_rivals`, with a copy in each editor's row of `report_choices`.
These can differ, because a reader may become an editor, and because release 0.18 writes only the
author's own row. Hiding then wins: a rival is *hidden* if any of the rows lacks it, although it was
on the list when that row was saved.
"""

from collections.abc import Sequence
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import editable_lists_sql, list_entry_sql, visible_list_entries_sql
from ppcfetch.infrastructure.database.sql import run_sql


def read_named_rivals(
    connection: Connection, list_id: int, client: DomainName, user_id: int
) -> Sequence[str] | None:
    """Return the ticked rivals that are still in the list, or None if nobody has chosen yet."""
    is_editor = _is_editor_sql(list_id, user_id)
    # One row, unless no saved form applies to the user.
    query = t"""
        WITH forms AS (
            SELECT rivals, chosen_at, false AS is_shared FROM report_choices
            WHERE list_id = {list_id} AND client = {client.name} AND (
                user_id = {user_id}
                OR ({is_editor} AND {_is_editor_sql(list_id, t"report_choices.user_id")})
            )
            UNION ALL
            SELECT rivals, chosen_at, true FROM report_rivals
            WHERE list_id = {list_id} AND client = {client.name} AND {is_editor}
        )
        SELECT ARRAY(
            SELECT domain
            FROM ({visible_list_entries_sql(user_id)}) listed
            CROSS JOIN LATERAL ({list_entry_sql(list_id, t"listed.domain")}) entry
            CROSS JOIN forms
            CROSS JOIN LATERAL (
                SELECT domain = ANY(rivals) AS is_ticked, (added_at > chosen_at) IS true AS is_newer
            ) in_form
            WHERE listed.list_id = {list_id} AND domain IN (SELECT unnest(rivals) FROM forms)
            GROUP BY domain
            -- Release 0.18 leaves the shared tick behind when it removes a domain from the list.
            HAVING bool_or(is_ticked AND NOT (is_shared AND is_newer))
                AND bool_and(is_ticked OR is_newer)
            ORDER BY domain
        )
        WHERE EXISTS (SELECT FROM forms)
    """
    return run_sql(connection, query, plan_once=True).scalar()


def share_named_rivals(
    connection: Connection, list_id: int, client: DomainName, rivals: list[str]
) -> None:
    """Store an editor's choice of rivals for all editors. The list must be locked."""
    upsert = t"""
        INSERT INTO report_rivals (list_id, client, rivals)
        VALUES ({list_id}, {client.name}, CAST({rivals} AS text[]))
        ON CONFLICT (list_id, client)
        DO UPDATE SET rivals = excluded.rivals, chosen_at = excluded.chosen_at
    """
    run_sql(connection, upsert)
    update_copies = t"""
        UPDATE report_choices SET rivals = CAST({rivals} AS text[])
        WHERE list_id = {list_id} AND client = {client.name}
            AND rivals <> CAST({rivals} AS text[])
            AND {_is_editor_sql(list_id, t"report_choices.user_id")}
    """
    run_sql(connection, update_copies)


def _is_editor_sql(list_id: int, user: int | Template) -> Template:
    return t"EXISTS (SELECT FROM ({editable_lists_sql(user)}) edited WHERE edited.id = {list_id})"
