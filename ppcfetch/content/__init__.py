"""What ads say and look like: when their previews are read, and how that is stored.

Start at `previews`.
"""
