"""The work of a check's job: paging through the archive's listing of a domain's ads.

A page has 100 ads and a cursor to the next page, so 250 ads take three pages. Each page is stored
before the next is requested. Start at `run_job`.
"""
