"""Parse the domain names that users type, paste and upload.

Start at `domain_name`. `ppcfetch.list_import` reads whole files.
"""
