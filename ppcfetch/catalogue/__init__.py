"""Read-only queries on the stored domains, advertisers and ads, for the site and the CLI.

Start at `reader`, the entry point. `views` defines the query and result types.
"""
