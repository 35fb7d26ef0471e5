"""What happened to the ads of a domain: stored once, then selected, ranked and worded.

Start at `checks`, then read `selection`.
"""
