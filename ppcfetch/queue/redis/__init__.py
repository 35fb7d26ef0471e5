"""The Redis streams that announce jobs to workers, with at most one live message per job.

Start at `stream`.
"""
