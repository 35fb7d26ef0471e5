"""Parse the domain names that users type, paste and upload.

Start at `domain_name`. `domain_list` reads whole files.
"""
