"""What automatic checks cost, and how requests are divided among users and their domains.

A *share* is one user's part of the requests for automatic checks, such as 400 of 800 searches.
Start at `share`. For a provider's plan, go on to `plan_share`, `domain_shares` and `selection`.
`agreements` asks watchers before a large first check. Prices come from `checks.billing`.
"""
