"""Fold related events into one row, and rank the rows. No SQL.

Start at `ranking`.
"""
