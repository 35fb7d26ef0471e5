"""Download a domain's ads from Google's ad archive, from the request to the stored pages.

A check is one update of the ads of a domain or advertiser, such as today's update of `oak.example`.
The database stores it in the table `fetches`, and its job has the kind `walk`.

Start at `lifecycle.request`, which creates a check and its job. `permits` decides which job may
send the next request. `paging.run_job` reads the archive page by page, and
`paging.postgres.page_write` stores each page. `billing` decides what that costs, and who pays.
"""
