"""Select stored events for a viewer, and load the details of those that are shown.

Start at `ranked_news`, then read `selection` and `details`.
"""
