"""Store the phrases of ads, have the rules judge them, and store the moves as events.

Start at `wording_queue`, then read `moves`.
"""
