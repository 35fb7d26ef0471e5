"""Users' lists of domains: permissions, client and rival roles, and the table on a list's page.

Start at `lists`. Only this package, `watches` and `followed` refer to the database tables of
lists. Other packages build their statements from the SQL fragments in `followed`.
"""
