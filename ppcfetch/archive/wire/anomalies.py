"""Collects warnings about values that were dropped or repaired while parsing a response."""

from collections import Counter

_UNSTORABLE_CHARACTERS = {0: None} | dict.fromkeys(range(0xD800, 0xE000))
"""NUL and lone surrogates, which PostgreSQL cannot store."""


class Anomalies:
    """Counts anomalies by kind, so that a page with a hundred of them has one warning."""

    def __init__(self) -> None:
        self._counts: Counter[str] = Counter()

    def note(self, what: str) -> None:
        """Count one anomaly. Use few and fixed kinds, so that warnings stay short."""
        self._counts[what] += 1

    def warnings(self) -> tuple[str, ...]:
        """Return one text for each kind, in the order of their first occurrence."""
        return tuple(f"{count} × {what}" for what, count in self._counts.items())

    def text(self, value: str, *, max_length: int, name: str) -> str:
        """Drop unstorable characters and truncate to `max_length`. Callers clean it for display."""
        cleaned = value if value.isprintable() else value.translate(_UNSTORABLE_CHARACTERS)
        if len(cleaned) < len(value):
            self.note(f"{name} with characters that cannot be stored")
        if len(cleaned) > max_length:
            self.note(f"{name} cut to {max_length} characters")
        return cleaned[:max_length]
