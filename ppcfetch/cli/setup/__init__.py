"""`ppcfetch setup`: ask for a source, an account and a mail server, try them, and save them.

Start at `command`.
"""
