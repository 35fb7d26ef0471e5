"""The life cycle of a check: its request, its cost and its end.

The archive lists the most recently shown ads first. A full check reads all pages. A short check
stops a little past the high-water mark, the time before which all ads are already stored: last
Monday, say, if the last complete check began then. A look-up is a check that a user waits for, as
after pressing the button on a domain's page.

A search is a request that a provider such as SerpApi bills. A check's ceiling is the most searches
that it may use. It stops there, and can be continued once somebody agrees to the remaining cost.

Start at `request`.
"""
