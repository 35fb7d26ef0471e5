"""Delete a domain that should never have been looked up, for `ppcfetch forget`.

To *forget* a domain is to delete its ads and everything that was derived from them, so that a later
look-up works like a first one. An advertiser that was looked up by its ID is forgotten in the same
way.

- `obstacles` finds the users' work that still needs the domain, and prevents forgetting it.
- `preview` tells the operator what would go and what would stay.
- `tables` lists the rows that simply go, and says what to do about a new table with a domain.
- `deletion` deletes the rows, in one transaction.

`checks.lifecycle.postgres.forgotten` keeps visits and brand alerts from bringing the domain back.
"""
