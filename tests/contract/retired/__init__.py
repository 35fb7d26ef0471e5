"""Names that only earlier releases used still work."""
