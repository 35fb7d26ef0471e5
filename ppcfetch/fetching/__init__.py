"""From a request to saved pages.

Start at `refresh.request`, which turns a stale domain into a job. `permits` decides whose search is
next. `walk.run_job` reads the archive page by page, and `walk.postgres.page_write` saves each page.
"""
