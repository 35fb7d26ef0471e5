"""Queries behind the operators' web console (`web.console`). The CLI reuses a few of them.

Start reading at `overview`.
"""
