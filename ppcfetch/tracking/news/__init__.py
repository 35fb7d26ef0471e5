"""Turn stored events into the news that people read.

`reading` selects events, `rows` folds and ranks them, and `words` makes a sentence of each row.
"""
