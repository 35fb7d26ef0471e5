"""Queries behind the operators' web console (`web.ops`). The CLI reuses a few of them.

Start reading at `overview`.
"""
