"""Turn stored events into the news that users read in the inbox, notifications and reports.

`reading` selects events, `rows` folds and ranks them, and `words` makes a sentence of each row.
"""
