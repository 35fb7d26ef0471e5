"""Read-only queries on the stored domains, advertisers and ads, for the site and the CLI.

Start at `reader`, the entry point. `views` defines the query and result types, and `figures` the
categories of ads: running, active, new and gone quiet.

An ad is *read* once its preview, the script or picture with its content, has been downloaded.
"""
