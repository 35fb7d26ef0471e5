"""Show the cost of large first checks in a form, and record the user's agreement to it.

A user is about to watch a shop with 10,000 ads. Reading them all for the first time takes about 100
billed requests ("searches"), so the form names that price. It also sends the price back, so that
the user agrees only to what they saw. `ppcfetch.watches.budget.agreements` says when an agreement
is needed, and its `FirstCheck` is one domain with its price.
"""

import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from flask import request

from ppcfetch.archive.pace import read_default_ceiling
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_target
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _, number
from ppcfetch.lists.roles import read_roles
from ppcfetch.watches.budget.agreements import (
    MAX_AGREEMENT_DOMAINS,
    FirstCheck,
    describe_searches,
    read_awaiting_agreement,
    read_first_checks,
)
from ppcfetch.watches.budget.outlook import Outlook, read_outlook
from ppcfetch.watches.budget.watch_cost import describe_share
from web.http.visitor import current_user, require_user, services, site

# Matches one entry of the form field, such as "a.example:100/140". The maximum is optional.
_ENTRY_PATTERN = re.compile(r"(?P<name>[^:]*):(?P<searches>\d{1,9})(/(?P<maximum>\d{1,9}))?")


@dataclass(frozen=True, slots=True)
class AgreementForm:
    """The first checks that a user agrees to by pressing one button."""

    checks: Sequence[FirstCheck]
    limit: str = ""
    """A sentence on how many of the site's searches this user's automatic checks may use."""
    more: int = 0
    """The number of checks that do not fit into the form, and are offered afterwards."""
    outlook: Outlook | None = None
    """The forecast of the user's automatic checks, from which `effect` is worked out."""

    def effect(self, *, is_brief: bool = False) -> str:
        """Say when the checks would start, and how often watched domains would then be checked."""
        if not self.outlook:
            return ""
        return self.outlook.describe(self.checks, is_brief=is_brief)

    @property
    def price(self) -> str:
        """The total cost, such as "about 100 searches, at most 140"."""
        return describe_searches(self.checks)

    @property
    def field(self) -> str:
        """The form field `agreed`, as domain:estimate/maximum, e.g. "a.example:100/140"."""
        return " ".join(
            f"{check.domain.name}:{check.searches}/{check.maximum}" for check in self.checks
        )

    @property
    def each(self) -> Sequence[AgreementForm]:
        """One instance per check, for forms with a button for each domain."""
        return [AgreementForm([check], outlook=self.outlook) for check in self.checks]


def first_checks_of(
    domains: Collection[DomainName | str] = (), list_id: int | None = None
) -> AgreementForm | None:
    """Return the first checks that need agreement to watch `domains` or a domain list, if any."""
    if not site().source.is_billed or not current_user():
        return None
    if not site().schedule_every:  # Watched domains are not checked automatically.
        return None
    read = services().catalogue.read
    if not list_id:  # Single domains count as rivals.
        return _build_form(read(read_first_checks, list(domains)), rivals=domains)
    roles = read(read_roles, list_id)  # A list's domains are the user's clients or their rivals.
    checks = read(read_first_checks, [*roles.rivals, *roles.clients])
    return _build_form(checks, roles.rivals, roles.clients)


def checks_awaiting_agreement() -> AgreementForm | None:
    """Return the first checks that are waiting for the signed-in user's agreement, if any."""
    if not site().source.is_billed:
        return None
    read = services().catalogue.read
    return _build_form(read(read_awaiting_agreement, require_user().id, site().schedule_every))


def watch_limit() -> str:
    """Explain what watching a new domain may cost; empty if requests are free."""
    if not (site().source.is_billed and current_user()):
        return ""
    template = _(
        "Automatic checks cost one search for every 100 ads, up to your share of the plan. A first"
        " check uses at most {} until you agree to its price."
    )
    return template.format(number(services().catalogue.read(read_default_ceiling)))


def record_form_agreement() -> None:
    """Record the agreement in the submitted form, if any. Raises: InvalidDomain, NotAllowedNow."""
    estimates: dict[DomainName, int | None] = {}
    maximums: dict[DomainName, int] = {}
    for entry in request.form.get("agreed", "").split():
        match = _ENTRY_PATTERN.fullmatch(entry)
        if not match or len(estimates) >= MAX_AGREEMENT_DOMAINS:
            raise NotAllowedNow(_("That is not the price that was shown. Please reload the page."))
        domain = parse_target(match["name"])
        estimates[domain] = int(match["searches"])
        if match["maximum"]:
            maximums[domain] = int(match["maximum"])
    if not estimates:
        return
    underpriced = services().watches.agree(require_user().id, estimates, maximums)
    if underpriced:
        text = _("Reading all of {} now costs more than was shown. Your inbox has the new price.")
        raise NotAllowedNow(text.format(", ".join(target.unicode for target in underpriced)))


def _build_form(
    checks: Sequence[FirstCheck],
    rivals: Collection[DomainName | str] = (),
    clients: Collection[DomainName] = (),
) -> AgreementForm | None:
    """Build the form's data. `rivals` and `clients` are the domains that it starts to watch."""
    if not checks:
        return None
    read, user_id, interval = services().catalogue.read, require_user().id, site().schedule_every
    outlook = read(read_outlook, user_id, interval, rivals, clients=clients)
    limit = read(describe_share, user_id, interval)
    shown, remaining = checks[:MAX_AGREEMENT_DOMAINS], checks[MAX_AGREEMENT_DOMAINS:]
    return AgreementForm(shown, limit=limit, more=len(remaining), outlook=outlook)
