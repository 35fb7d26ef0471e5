"""`ppcfetch forget`: delete a domain that should never have been looked up."""

import click

from ppcfetch.catalogue.words import count_ads
from ppcfetch.cli.terminal import audit_entry, json_option, print_json, reason_option
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_target
from ppcfetch.errors import ReleaseOutdated
from ppcfetch.formatting import plural
from ppcfetch.infrastructure.audit import AuditAction
from ppcfetch.infrastructure.database.engine import maintenance_engine, translate_db_errors
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.operations.forgetting.deletion import forget_domain, require_right_to_forget
from ppcfetch.operations.forgetting.obstacles import require_unneeded
from ppcfetch.operations.forgetting.preview import ForgettingPreview, read_preview
from ppcfetch.settings import load_settings
from ppcfetch.wiring.addresses import find_addresses


@click.command()
@click.argument("domain")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@reason_option
@json_option
def forget(domain: str, reason: str | None, *, yes: bool, as_json: bool) -> None:
    """Delete DOMAIN with its ads, words, pictures, news and checks.

    The command refuses while somebody needs the domain, and says who. If it is interrupted, nothing
    is deleted. To delete the look-up of an advertiser, give its ID (AR...) as DOMAIN.
    """
    target = parse_target(domain)
    engine = maintenance_engine(find_addresses(load_settings()).database)
    with translate_db_errors(), engine.begin() as connection:
        if why_too_old := why_outdated(connection):
            raise ReleaseOutdated(why_too_old)
        require_right_to_forget(connection)
        require_unneeded(connection, target)
        preview = read_preview(connection, target)

    for sentence in _describe_preview(target, preview):
        click.echo(sentence, err=as_json or not yes)
    if not yes:
        click.confirm(f"Forget {target.unicode} for good?", abort=True, err=True)

    forget_domain(engine, target, audit_entry(AuditAction.FORGET, reason))
    if as_json:
        print_json(
            {
                "domain": target.name,
                "was_stored": preview.is_looked_up,
                "ads": preview.ads,
                "advertisers_with_copies": preview.advertisers_with_copies,
            }
        )
    elif preview.is_looked_up:
        click.echo(f"{target.unicode} is forgotten.")
    else:
        click.echo(f"No ads were deleted, because {target.unicode} has not been looked up.")


def _describe_preview(domain: DomainName, preview: ForgettingPreview) -> list[str]:
    """Return the sentences that say what will go and what will stay."""
    sentences = []
    if preview.is_looked_up:
        words = plural(preview.ads_with_words, "the words of {} ad", "the words of {} ads")
        pictures = plural(preview.pictures, "{} picture", "{} pictures")
        news = plural(preview.events, "{} piece of news", "{} pieces of news")
        checks = plural(preview.checks, "{} check", "{} checks")
        sentences.append(
            f"This deletes {domain.unicode} with {count_ads(preview.ads)}, {words}, {pictures},"
            f" {news} and {checks}. A picture that other ads also show stays."
        )
    else:
        sentences.append(
            f"No ads or checks of {domain.unicode} are stored, so please check the spelling."
        )
    for advertiser_id in preview.advertisers_with_copies:
        sentences.append(
            f"Its advertiser {advertiser_id} was looked up too, and keeps its own copies of the"
            f" ads. To delete those as well: ppcfetch forget {advertiser_id}"
        )
    if preview.is_looked_up and preview.is_formerly_listed:
        sentences.append(
            "It was once on a list. That list's new reports will no longer recognise its"
            " advertisers, and may name one that also advertises another domain in the report."
        )
    sentences.append("The audit log, the records of spending and the logs of the workers stay.")
    sentences.append("It comes back if somebody requests a check, but not if they open its page.")
    sentences.append("Backups keep the domain, so forget it again after a restore.")
    return sentences
