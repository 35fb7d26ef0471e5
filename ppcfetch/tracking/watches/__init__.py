"""Automatic checks of watched domains: when a check is due, what it may cost, and why it is late.

Start at `schedule`, then read `watches` and `due`.
"""
