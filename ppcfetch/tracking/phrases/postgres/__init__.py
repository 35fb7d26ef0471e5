"""Store the phrases of ads, detect moves such as price cuts, and store those as events.

Start at `wording_queue`, then read `moves`.
"""
