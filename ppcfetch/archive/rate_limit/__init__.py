"""Rate limiters for requests to the ad archive.

Start at `shared`, which coordinates all workers through Redis; `local` is its fallback. `polite`
adds long cooldowns and a daily budget, and `billed` adds a paid provider's quota.
"""
