"""Build the query of everything that counts against a user's daily allowance of pages.

A *charge* is a number of pages, with the time from which they count for 24 hours. If Ada starts a
check at 09:00 that reads 12 pages, she has a charge of 12 until 09:00 tomorrow. `user_limits` adds
up the charges. What makes a charge depends on how the site reads the archive:

- If a paid provider reads it for us, each search that the provider bills is a charge.
- Otherwise each check, and each other search, is one charge, dated by its request. A *look-up* (a
  check that a user starts and waits for) then costs at most a quarter of the allowance: with 200
  pages a day, 251 pages count as 50.

A check names up to two users. `asked_by` requested it. `promoted_by` made it urgent while it was
background work, or pays for a part of it; `handover` explains how its pages are divided.

In these queries, OFFSET 0 keeps the planner from merging a subquery, so that each job is found by
its index. `user_id` is an ID, or SQL that gives one, such as a column of an outer query.
"""

from string.templatelib import Template

_MAX_PROMOTION_PAGES = 20
"""The most that a user pays for making somebody else's check urgent, since they cannot stop it."""


def charges_sql(user_id: int | Template, per_day: int | None) -> Template:
    """Return a query with one row for each of a user's charges. `per_day` is the daily allowance.

    - `charged_at` and `pages` are the charge. An active check is listed even after a day.
    - `is_active` marks an active check that counts for this user.
    - `reserves_page` marks work that will need at least one page, even if it has used none yet.
    """
    has_provider = t"EXISTS (SELECT FROM quota)"
    return t"""
        SELECT charged_at, is_active, pages, reserves_page
        FROM ({_billed_charges_sql(user_id)}) billed
        WHERE {has_provider}
        UNION ALL
        SELECT charged_at, is_active, pages, is_active AS reserves_page
        FROM (
            {_own_checks_sql(user_id, per_day)}
            UNION ALL {_other_searches_sql(user_id)}
            UNION ALL {_shared_checks_sql(user_id, per_day)}
        ) unbilled
        WHERE NOT {has_provider}
    """


def _billed_charges_sql(user_id: int | Template) -> Template:
    billed_searches = t"""
        SELECT sent_at AS charged_at, false AS is_active, searches AS pages, false AS reserves_page
        FROM spending
        WHERE spending.user_id = {user_id} AND sent_at BETWEEN now() - interval '1 day' AND now()
    """
    # A check counts for the user who requested it, unless somebody has taken it over.
    responsible_user = t"""CASE job.payer
        WHEN 'command' THEN NULL
        WHEN CAST(promoted_by AS text) THEN promoted_by
        ELSE asked_by
    END"""
    active_checks = t"""
        SELECT asked_at AS charged_at, true AS is_active, 0 AS pages,
            -- A continued check inherits its earlier searches, so its state is tested too.
            (job.searches = 0 OR job.state = 'queued') AS reserves_page
        FROM (
            SELECT job_id, asked_at, asked_by, promoted_by FROM fetches
            WHERE asked_by = {user_id} AND state = 'active'
            UNION
            SELECT job_id, asked_at, asked_by, promoted_by FROM fetches
            WHERE promoted_by = {user_id} AND state = 'active'
        ) checks, LATERAL (
            SELECT payer, searches, state FROM jobs WHERE jobs.id = checks.job_id OFFSET 0
        ) job
        WHERE {responsible_user} = {user_id}
    """
    # Searches that have not begun: by advertiser name, which are queued as `suggestions:7`, and by
    # country or platform, which are queued as `previews:7`.
    waiting_searches = t"""
        SELECT created_at AS charged_at, false AS is_active, 0 AS pages, true AS reserves_page
        FROM jobs
        WHERE pool IN ('interactive', 'bulk') AND state IN ('queued', 'running')
            AND requester IN (
                'suggestions:' || CAST({user_id} AS bigint),
                'previews:' || CAST({user_id} AS bigint)
            )
            AND kind IN ('suggestions', 'countries') AND searches = 0
    """
    return t"{billed_searches} UNION ALL {active_checks} UNION ALL {waiting_searches}"


def _own_checks_sql(user_id: int | Template, per_day: int | None) -> Template:
    """Return a query of the checks that a user requested in the last day, or still pays for."""
    # `least` ignores nulls: a check without a handover has no `handover_page`, and only a look-up
    # has a cap.
    paid_pages = t"least(own.pages, handover_page) - coalesce(resume_page, 0)"
    cap = t"CASE WHEN reason = 'person' THEN {_look_up_cap_sql(per_day)} END"
    return t"""
        SELECT asked_at AS charged_at,
            (state = 'active' AND handover_page IS NULL) AS is_active,
            least({paid_pages}, {cap}) AS pages
        FROM fetches AS own
        LEFT JOIN LATERAL (
            -- Others pay for the pages before the user resumed the check, and for those after the
            -- user handed it over. Each is null if that has not happened.
            SELECT CAST(task -> 'handover' ->> 'pages' AS bigint) AS handover_page,
                CAST(task -> 'resumed' ->> 'pages' AS bigint) AS resume_page
            FROM jobs WHERE jobs.id = own.job_id OFFSET 0
        ) split ON true
        WHERE asked_by = {user_id}
            AND (state = 'active' OR asked_at > now() - interval '1 day')
            AND (handover_page IS NULL OR asked_at > now() - interval '1 day')
    """


def _other_searches_sql(user_id: int | Template) -> Template:
    """Return a query of the last day's searches: by advertiser name, country or platform."""
    return t"""
        SELECT searched.asked_at AS charged_at, false AS is_active, 1 AS pages
        FROM suggestion_requests AS searched
        WHERE searched.user_id = {user_id} AND charged
            AND searched.asked_at > now() - interval '1 day'
        UNION ALL
        SELECT search_job.created_at AS charged_at, false AS is_active,
            greatest(search_job.pages, 1) AS pages
        FROM jobs AS search_job
        WHERE search_job.kind = 'countries'
            AND search_job.task ->> 'person' = CAST(CAST({user_id} AS bigint) AS text)
            AND search_job.created_at > now() - interval '1 day'
    """


def _shared_checks_sql(user_id: int | Template, per_day: int | None) -> Template:
    """Return a query of the checks that a user has promoted, or partly paid, in the last day."""
    cap = _look_up_cap_sql(per_day)

    # The user has taken the check over, and pays for the pages since then.
    has_taken_over = t"task -> 'handover' ->> 'to' = CAST(promoted_by AS text)"
    pages_since_handover = t"greatest(pages - CAST(task -> 'handover' ->> 'pages' AS bigint), 1)"

    # The user paid until the check was continued as a watcher's scheduled check. That renewed
    # `asked_at`, so the old charge, dated by `promoted_at`, is the earlier of the two.
    paid_until_resumed = t"(promoted_at < asked_at AND task -> 'resumed' ->> 'charge' IS NOT NULL)"
    pages_until_resumed = t"CAST(task -> 'resumed' ->> 'charge' AS bigint)"
    cap_if_look_up = t"CASE WHEN task -> 'resumed' ->> 'was_look_up' = 'true' THEN {cap} END"

    return t"""
        SELECT promoted_at AS charged_at, false AS is_active,
            CASE
                WHEN {has_taken_over} THEN least({pages_since_handover}, {cap})
                WHEN {paid_until_resumed} THEN least({pages_until_resumed}, {cap_if_look_up})
                WHEN promoted_by = asked_by THEN 0  -- It is already charged as their own check.
                -- The user has only made somebody else's check urgent.
                ELSE least(greatest(pages, 1), {_MAX_PROMOTION_PAGES:literal}, {cap})
            END AS pages
        FROM fetches AS promoted
        LEFT JOIN LATERAL (
            SELECT task FROM jobs WHERE jobs.id = promoted.job_id OFFSET 0
        ) job ON true
        WHERE promoted_by = {user_id} AND promoted_at > now() - interval '1 day'
    """


def _look_up_cap_sql(per_day: int | None) -> Template:
    """Return SQL for the most that a look-up costs. It is null if there is no allowance."""
    return t"""(
        SELECT greatest(CAST({per_day} AS bigint) / 4, 1)
        WHERE CAST({per_day} AS bigint) IS NOT NULL
    )"""
