"""Find out what a change to a domain list would cost its users, before the change is committed.

Removing a domain, closing a list or unwatching it can end report links that clients hold, drafts
and a team's news. `refusing_losses` makes the change, compares what the list had before and after
it, and rolls back if something is gone. No rule about what a change deletes is repeated here.
"""

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from sqlalchemy import Connection, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import UnacceptedLosses
from ppcfetch.followed import visible_lists_sql
from ppcfetch.formatting import plural
from ppcfetch.verdicts.team import is_in_team

# The checks in progress that have bought several pages, with the ID of the user who pays, as text.
# A cancelled check keeps its ads, but the next check has to start from the first page.
_PAID_CHECKS_SQL = """
SELECT fetches.id, domain, coalesce(payer, CAST(asked_by AS text)) AS payer
FROM fetches JOIN jobs ON jobs.id = job_id WHERE fetches.state = 'active' AND searches > 1
"""

_SELECT_PAID_CHECK = text(f"""
SELECT id FROM ({_PAID_CHECKS_SQL}) paid WHERE domain = :domain AND payer = CAST(:user AS text)
""")

# One row per thing that depends on the list. `key` tells the things of one kind apart.
_SELECT_DEPENDENTS = text(f"""
SELECT kind, key FROM (
    SELECT 'link' AS kind, CAST(id AS text) AS key, user_id FROM reports WHERE list_id = :list
    UNION ALL
    -- A link that loses a rival gets another key. A legacy link without `rivals` names them all.
    SELECT 'rivals in link', concat(id, ':', (
        SELECT count(*) FROM list_domains
        WHERE list_id = :list AND coalesce(domain = ANY(rivals), true)
            AND (added_at <= created_at) IS NOT false
    )), user_id
    FROM reports WHERE list_id = :list
    UNION ALL
    SELECT 'draft', concat_ws(':', user_id, client, first_day, last_day), user_id
    FROM report_drafts WHERE list_id = :list
    UNION ALL
    SELECT 'choices', concat(user_id, ':', client), user_id
    FROM report_choices WHERE list_id = :list
    UNION ALL
    SELECT 'preset', domain, :user FROM report_presets
    WHERE list_id = :list AND (name <> '' OR pins <> '{{}}')
    UNION ALL
    SELECT 'spreadsheet', CAST(user_id AS text), user_id FROM offer_links WHERE list_id = :list
    UNION ALL
    SELECT 'subscription', CAST(id AS text), user_id FROM subscriptions WHERE list_id = :list
    UNION ALL
    -- Other users who get the list's news: by their own watch, or because it is checked for them.
    SELECT 'follower', CAST(users.id AS text), users.id FROM users, lists
    WHERE lists.id = :list AND users.id <> :user AND disabled_at IS NULL AND (
        EXISTS (SELECT FROM list_watches WHERE list_id = :list AND user_id = users.id)
        OR for_team AND {is_in_team("users.id")} AND (refresh_every IS NOT NULL OR EXISTS (
            SELECT FROM list_watches WHERE list_id = :list AND user_id = lists.user_id
        ))
    )
    UNION ALL
    SELECT 'check', CAST(paid.id AS text), :user
    FROM lists JOIN list_domains ON list_id = lists.id JOIN ({_PAID_CHECKS_SQL}) paid USING (domain)
    WHERE list_id = :list AND payer = CAST(lists.user_id AS text)
) dependent
-- What stays stored is lost all the same if its user can no longer see the list.
WHERE EXISTS (SELECT FROM ({visible_lists_sql("dependent.user_id")}) seen WHERE id = :list)
""")


@contextmanager
def refusing_losses(
    connection: Connection, list_id: int, user_id: int, *, accepts_losses: bool
) -> Iterator[None]:
    """Raise UnacceptedLosses if the block's change to a list loses something.

    The exception rolls the connection's transaction back. With `accepts_losses`, nothing is read.
    """
    if accepts_losses:
        yield
        return
    parameters = {"list": list_id, "user": user_id}
    before = set(connection.execute(_SELECT_DEPENDENTS, parameters))
    yield
    lost = before.difference(connection.execute(_SELECT_DEPENDENTS, parameters))
    if lost:
        raise UnacceptedLosses(_describe_losses(Counter(row.kind for row in lost)))


def require_no_paid_check(connection: Connection, user_id: int, domain: DomainName) -> None:
    """Raise UnacceptedLosses if the user is paying for a check of a domain that is partly done."""
    if connection.scalar(_SELECT_PAID_CHECK, {"user": user_id, "domain": domain.name}):
        raise UnacceptedLosses(_describe_losses(Counter(check=1)))


def _describe_losses(lost: Counter[str]) -> list[str]:
    """Return a sentence for each kind of thing that is lost, given how many are."""
    # A link that has ended is missing under both of its kinds.
    counts = lost - Counter({"rivals in link": lost["link"]})
    sentences = {
        "link": plural(
            counts["link"],
            "{} secret link to a report stops working for good.",
            "{} secret links to reports stop working for good.",
        ),
        "rivals in link": plural(
            counts["rivals in link"],
            "{} report with a secret link loses a rival for good.",
            "{} reports with a secret link lose a rival for good.",
        ),
        "draft": plural(
            counts["draft"], "{} draft of a report is lost.", "{} drafts of reports are lost."
        ),
        "choices": plural(
            counts["choices"],
            "{} report form loses its title, and which rivals and rows were unticked.",
            "{} report forms lose their titles, and which rivals and rows were unticked.",
        ),
        "preset": plural(
            counts["preset"],
            "{} domain loses the name or the pinned offers that it has in reports.",
            "{} domains lose the names or the pinned offers that they have in reports.",
        ),
        "spreadsheet": plural(
            counts["spreadsheet"],
            "{} secret address for a spreadsheet stops working.",
            "{} secret addresses for spreadsheets stop working.",
        ),
        "subscription": plural(
            counts["subscription"],
            "{} subscription to the list ends.",
            "{} subscriptions to the list end.",
        ),
        "follower": plural(
            counts["follower"],
            "{} other user no longer gets the list’s checks and news.",
            "{} other users no longer get the list’s checks and news.",
        ),
        "check": plural(
            counts["check"],
            "{} check may end midway, so that its pages have to be paid for again.",
            "{} checks may end midway, so that their pages have to be paid for again.",
        ),
    }
    return [sentence for kind, sentence in sentences.items() if counts[kind]]
