"""Lists of domains: who sees and edits each, its clients and rivals, and its table.

Start at `lists`. Only this package, `watches` and `tracking.scope` name the tables of lists. Other
subjects take the SQL for their own statements from `tracking.scope`.
"""
