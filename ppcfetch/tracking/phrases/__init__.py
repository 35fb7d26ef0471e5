"""The phrases of ads, the offers in them, and the moves that their history shows. No SQL.

Start at `levels`.
"""
