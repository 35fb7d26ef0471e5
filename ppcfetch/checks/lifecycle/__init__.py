"""The life cycle of a check (one update of a domain's ads): its request, its cost and its end.

The archive lists the most recently shown ads first. A full check reads all pages. A short check
stops a little past the high-water mark, the time before which all ads are already stored: last
Monday, say, if the last complete check began then. A look-up is a check that a user waits for, as
after pressing the button on a domain's page.

Start at `request`.
"""
