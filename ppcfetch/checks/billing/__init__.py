"""Money: what a check costs, who pays for it, and what they have agreed to.

A *search* is a request that a provider such as SerpApi bills. A check stops at its *ceiling*, the
most searches that it may use, and continues once a user agrees to the rest and becomes its *payer*.
Without a provider, users pay with a daily allowance of pages instead.

- What it costs: `price`, from `domain_size` and `page_count`. `total_cost` adds up the prices of
  many domains, and `schedule_price` has the estimates for watched domains.
- What a user may spend: `allowance` in searches, and `user_limits` in pages and concurrent checks.
  `charges` lists what counts against a user's pages. `outsiders` limits all users outside the team
  together.
- Who pays: `agreement` stores the payer, and `handover` divides the pages between two users.

A single request asks `steps` when its check is started, joined, continued or passed on. Requests
for many checks, from lists, imports and the schedule, use `price` and `handover` directly. Every
check asks `meter` before each search, so nothing is left to settle when it ends. The budget for
automatic checks, with watchers' agreements and the monthly report, is in `watches.budget`.
"""
