"""Generic support for PostgreSQL, Redis, HTTP, e-mail, logging and time.

It imports none of the product's feature packages. Start at `database.engine` and
`redis.connections`.
"""
