"""Watched domains: who watches them, when a check is due, and the scheduler that requests it.

To *watch* a domain, advertiser or list is to have its ads checked regularly, say daily, and to see
the changes in the inbox. Start at `schedule`, then read `planning` and `due`.
"""
