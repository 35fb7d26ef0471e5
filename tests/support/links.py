"""Secret links to reports: as earlier releases stored them, and what one of them states."""

import re

from lxml import html


def store_as_earlier(site, assignment="edits = edits"):
    """Make all links like those of 0.8.0, without a page. An assignment makes them older."""
    site.run("DELETE FROM report_pages")
    site.run("DELETE FROM report_pictures")
    site.run(f"UPDATE reports SET {assignment}")  # noqa: S608


def as_the_client_reads(page):
    """Return a page's tree without the fields and unticked rows that a report has in its form."""
    tree = html.fromstring(page)
    for one in tree.xpath("//article//*[contains(@class, 'editing')]"):
        one.drop_tree()
    return tree


def statements_in(page):
    """Return the words, figures, shapes, pictures and links of a page's report, in their order."""
    found = as_the_client_reads(page).xpath(
        "//article//text() | //article//@*[name() = 'd' or name() = 'src' or name() = 'href']"
    )
    return [said for one in found if (said := " ".join(one.split()))]


def words_in(page):
    """Return the single words and numbers of a page's statements, in their order."""
    return re.findall(r"\w+", " ".join(statements_in(page)))


def corrections_in(page):
    """Return the corrections on a link's page or in its author's form, without their dates."""
    found = html.fromstring(page).find_class("correction")
    return [correction.text_content().partition(": ")[2] for correction in found]


def gained(before, after):
    """Return the first statement that is new, changed or moved; None if some were only lost."""
    remaining = iter(before)
    return next((one for one in after if one not in remaining), None)
