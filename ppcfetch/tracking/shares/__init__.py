"""What automatic checks cost, and how searches are divided among people and their domains.

Start at `share`. For a provider's plan, go on with `plan_share`, `domain_shares` and `fitting`.
"""
