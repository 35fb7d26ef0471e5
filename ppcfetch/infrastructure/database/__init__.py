"""PostgreSQL: connections, prepared statements, arrays and migrations; no subject's tables.

Start at `engine`.
"""

WAITING = "Waiting for the database"
"""How `busy` announces another attempt. The launcher needs the text without a database driver."""
