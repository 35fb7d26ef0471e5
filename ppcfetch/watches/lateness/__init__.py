"""Which watches are late, why, and what helps.

Start at `lateness`, then read `late_reasons` and `notices`.
"""
