"""The domain page: how fresh it is, its figures, its ads, and the form that requests a fetch.

An open page is morphed, and the server keeps its order, so one template serves both the first view
and updates.
"""
