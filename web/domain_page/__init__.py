"""The domain page: a domain's ads and figures, how fresh they are, and the button to update them.

Start at `views` and `render`. An open page polls for changes, which htmx merges into its DOM. The
server keeps visible rows in their order, so one template serves both the first view and updates.
"""
