"""New wordings worked out on demand, for programs that call this. The product reads events."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from sqlalchemy import Connection

from ppcfetch.catalogue.same_wording import read_older
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import SameAds, wordings
from ppcfetch.retired.news import Wording as Wording  # noqa: PLC0414 - released here
from ppcfetch.retired.replaced import ENDED as ENDED  # noqa: PLC0414 - released here
from ppcfetch.retired.replaced import TRIES as TRIES  # noqa: PLC0414 - released here
from ppcfetch.retired.replaced import read_replaced
from ppcfetch.retired.wordings import is_rereading as is_rereading  # noqa: PLC0414 - released here
from ppcfetch.retired.wordings import without
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.phrases.postgres.older_ads import NewAds as NewAds  # noqa: PLC0414 - released here
from ppcfetch.tracking.phrases.postgres.older_ads import read_ready_domains as read_ready_domains  # noqa: PLC0414 - released here

WORDINGS = frozenset({Kind.WORDING_NEW, Kind.WORDING_CHANGED, Kind.WORDING_ENDED})


@dataclass(frozen=True, slots=True)
class NewWordings:
    """What a domain's new ads say that no older one did, those with the most ads first."""

    wordings: Sequence[Wording] = ()
    read_ads: int | None = None
    """How many active ads are read, if the domain has more."""


def read_unsaid(
    connection: Connection, new: NewAds, told: Sequence[StoredAd] = ()
) -> Sequence[SameAds]:
    """Return the wordings of new ads that neither an older ad has, nor one that was `told`."""
    every = wordings(new.ads)
    found = without(every, [*told, *read_older(connection, list(map(new.question, every)))])
    return sorted(found, key=lambda same: len(same.ads), reverse=True)


def read_new_wordings(connection: Connection, asked: Iterable[NewAds]) -> Mapping[str, NewWordings]:
    """Return the new wordings of those domains that have any."""
    asked = [one for one in asked if not is_rereading(connection, one)]
    ready = read_ready_domains(connection, asked)
    new = {one.domain: read_unsaid(connection, one) for one in asked if one.domain in ready}
    return {
        domain: NewWordings(list(map(Wording, new[domain], before)), ready[domain])
        for domain, before in read_replaced(connection, new).items()
        if before
    }
