"""One job's walk through the archive: page by page, each stored before the next is asked for.

Start at `run_job`.
"""
