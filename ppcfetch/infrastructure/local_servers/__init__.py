"""Embedded servers: the PostgreSQL and Valkey that `ppcfetch up` runs as child processes.

Start with `postgres` and `valkey`, which say what is run. `server` starts, watches and stops them,
with the help of `process`, `folder` and `system_user`. `choice` says which builds are preferred.
"""
