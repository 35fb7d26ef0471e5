"""Detect offers in headlines. Migration 0037 uses this to classify older events."""

from ppcfetch.text.prices.terms import read_terms


def is_offer(headline: str | None) -> bool:
    """Return whether a headline makes an offer."""
    return bool(headline and read_terms(headline))
