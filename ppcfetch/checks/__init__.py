"""Download a domain's ads from Google's ad archive, from the request to the stored pages.

A check is one update of the ads of a domain or advertiser, such as today's update of `oak.example`.
The code and the database call it a fetch.

Start at `lifecycle.request`, which creates a check and its job. `permits` decides which job may
send the next request. `paging.run_job` reads the archive page by page, and
`paging.postgres.page_write` stores each page.
"""
