"""The phrases of ads, the offers in them, and the moves that their history shows.

The rules use no SQL: start at `levels`. `postgres` loads what they judge and stores the result.
"""
