"""The life cycle of a check: its request and its end.

The archive lists the most recently shown ads first. A full check reads all pages. A short check
stops a little past the high-water mark, the time before which all ads are already stored: last
Monday, say, if the last complete check began then. A look-up is a check that a user waits for, as
after pressing the button on a domain's page.

Start at `request`. Each step asks `checks.billing` about its cost.
"""
