"""The one way to compare words, for search and brand alerts. docs/usage.md lists the rules."""
