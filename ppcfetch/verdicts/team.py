"""SQL conditions about the team: the site's operators and colleagues, who share domain lists."""

from string.templatelib import Template


def is_in_team(person: int | Template) -> Template:
    """Return the condition that a user is an operator or a colleague."""
    return t"""EXISTS (
        SELECT FROM users member
        WHERE member.id = {person} AND (member.operator OR member.colleague)
    )"""


def is_team_domain(domain: Template) -> Template:
    """Return the condition that a domain is in a list that is open to the team."""
    return t"EXISTS (SELECT FROM team_domains WHERE team_domains.domain = {domain})"
