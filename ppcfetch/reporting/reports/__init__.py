"""Client reports: one domain of a list against the others, over a period.

Start at `competitor_report`.
"""
