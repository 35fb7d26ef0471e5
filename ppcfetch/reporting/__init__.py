"""Present changes in ads to users: the inbox, notifications, client reports and evidence files.

Start at `inbox.news`, the simplest reader of events.
"""
