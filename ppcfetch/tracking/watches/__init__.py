"""Watched domains: who watches them, when a check is due, and the schedule that requests it.

Start at `schedule`, then read `watches` and `due`.
"""
