"""Domain names as people type, paste and list them.

Start at `domain_name`. `domain_list` reads whole files.
"""
