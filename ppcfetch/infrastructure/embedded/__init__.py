"""PostgreSQL and Valkey from wheels, run as child processes.

Start with `postgres` and `valkey`, which say what is run. `server` starts, watches and stops them,
with the help of `process`, `folder` and `system_user`.
"""
