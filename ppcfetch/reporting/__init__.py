"""Telling people what has changed: in the inbox, notifications, client reports and evidence.

Start at `inbox.news`, the simplest reader of events.
"""
