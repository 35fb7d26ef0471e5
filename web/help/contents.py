"""List the guides, and read their files."""

from functools import cache
from pathlib import Path

from ppcfetch.formatting import _

GUIDE_FOLDER = Path(__file__).parent / "guides"
GUIDE_SUMMARIES = {
    "look-up": _("See who advertises a domain, filter its ads and compare domains."),
    "follow": _("Watch domains, read your inbox and say whose account an advertiser is."),
    "lists": _("Group clients with their rivals, and work with your colleagues."),
    "reports": _("Prepare a report, and send it as a PDF or a secret link."),
    "brands": _("Find out who else uses your brand in ads."),
    "notifications": _("Get the news by e-mail, in a chat or in a feed reader."),
    "assistants": _("Let an AI assistant answer questions about your clients’ rivals."),
    "news": _("Read the chart, and learn what counts as a launch or a price cut."),
    "costs": _("Understand your allowance, and when the site asks you to agree."),
    "downloads": _("Save the data as files, and look up what each column means."),
    "account": _("Manage your account, and learn what other people can see."),
    "limits": _("Learn what the data cannot show, and how much you can store."),
    "glossary": _("Look up the words that this site uses."),
}
"""What each guide covers, by its file name without `.md`. The site lists them in this order."""


def read_guide(name: str) -> str:
    """Return the Markdown of a guide. `name` must be a key of `GUIDE_SUMMARIES`."""
    return (GUIDE_FOLDER / f"{name}.md").read_text("utf-8")


@cache
def guide_titles() -> dict[str, str]:
    """Return the title in each guide's first line, by the guide's name."""
    return {name: read_guide(name).splitlines()[0].removeprefix("# ") for name in GUIDE_SUMMARIES}
