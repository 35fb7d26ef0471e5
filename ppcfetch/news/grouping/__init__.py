"""Fold related events into news rows, and rank the rows. No SQL. Start at `ranking`.

A *news row* is one item that a user reads; see `event.NewsRow`. To *fold* is to merge several
events into one row, such as a launch with the offers in its ads.
"""
