"""The `ppcfetch setup` wizard, which configures a source of ads, an account and a mail server.

`command` drives it, `questions` prompts for and tests the answers, and `settings_file` saves them.
"""
