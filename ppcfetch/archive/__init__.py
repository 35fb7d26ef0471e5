"""Access to "the archive": Google's public Ads Transparency Center, where all our ads come from.

This package builds requests, parses responses and enforces rate limits. Read `ad`, `ports` and
`client` first, then `transport`, `wire`, `preview` and `rate_limit`.
"""
