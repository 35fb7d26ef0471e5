"""Whether a headline makes an offer. Migration 0037 asks this of the events before it."""

from ppcfetch.text.prices.terms import read_terms


def is_offer(headline: str | None) -> bool:
    """Return whether a headline makes an offer."""
    return bool(headline and read_terms(headline))
