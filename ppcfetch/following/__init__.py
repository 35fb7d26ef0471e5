"""What people follow: lists, watches, visits, verdicts, the schedule, and what is new for them.

No other subject names these tables. For their own statements they take SQL from `scope`.
"""
