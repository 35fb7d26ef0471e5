"""What a domain's page says, as short texts that tests can compare."""

import re

from bs4 import BeautifulSoup


def _words(element):
    return " ".join(element.text.split())


def latest_news(browser, address):
    """Return each warning and each card under *Latest* as its label, a colon and its words."""
    cards = BeautifulSoup(browser.get(address).text, "lxml").select(
        ":is(#warnings, #latest) .news > li"
    )
    return [f"{_words(one.b)}: {_words(one.select('p')[1])}" for one in cards]


def option_counts(browser, address, name="shown"):
    """Return the number of ads that a filter gives for each of its options that has one."""
    options = BeautifulSoup(browser.get(address).text, "lxml").select(f"#{name} > option")
    found = (
        (one["value"], re.search(r"\((?:at least )?([\d,]+)\)$", _words(one))) for one in options
    )
    return {value: int(count[1].replace(",", "")) for value, count in found if count}
