"""Select stored events for a viewer, and load the details of those that are shown.

Start at `selection`.
"""
