"""Say in SQL who may *browse*, which is to list or search what other people have looked up.

An agency invites a freelancer, who must not learn who the agency's other clients are. So only the
team (operators and colleagues) may browse, unless the site is public. Every other user is a
*guest*. A guest can open any domain by its name, and has watches, lists and reports.

`web.http.permissions` refuses a guest every feature that spans domains. Two of those features also
work in the background: brand alerts, and watches of advertisers. A guest's are kept but paused, by
`ppcfetch.followed`. Workers need not have the site's settings, so the site records in the database
whether it is public. A paused alert still matches new ads, which costs nothing, so that its
findings are complete when it resumes.
"""

from string.templatelib import Template

from sqlalchemy import Connection, Engine

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.facts import delete_fact, write_fact
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.team import is_in_team

_PRIVATE_SITE_FACT = "private site"
IS_PUBLIC_SQL = t"NOT EXISTS (SELECT FROM facts WHERE facts.name = {_PRIVATE_SITE_FACT:literal})"


def may_browse_sql(user: int | Template) -> Template:
    """Return the condition that a user may browse. `user` is a user's ID, or SQL for one."""
    return t"({IS_PUBLIC_SQL} OR {is_in_team(user)})"


def is_recorded_as_public(connection: Connection) -> bool:
    """Return whether the database takes the site for public."""
    return bool(run_sql(connection, t"SELECT {IS_PUBLIC_SQL}").scalar())


def record_whether_public(engine: Engine, is_public: bool) -> None:  # noqa: FBT001 - the value itself
    """Tell the workers whether the site is public. Raises: DatabaseUnavailable."""
    with translate_db_errors(), engine.begin() as connection:
        if is_public:
            delete_fact(connection, _PRIVATE_SITE_FACT)
        else:
            write_fact(connection, _PRIVATE_SITE_FACT, "")
