"""SQL conditions about the team: the site's operators and colleagues, who share domain lists.

Arguments are SQL expressions such as `:user`, never values.
"""


def is_in_team(person: str) -> str:
    """Return the condition that a user is an operator or a colleague."""
    return f"""EXISTS (
        SELECT FROM users member
        WHERE member.id = {person} AND (member.operator OR member.colleague)
    )"""


def is_team_domain(domain: str) -> str:
    """Return the condition that a domain is in a list that is open to the team."""
    return f"EXISTS (SELECT FROM team_domains WHERE team_domains.domain = {domain})"
