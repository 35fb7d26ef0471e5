"""Turn stored events into the news that users read in the inbox, notifications and reports.

`queries` selects events, `grouping` folds and ranks them, and `sentences` describes each row.
"""
