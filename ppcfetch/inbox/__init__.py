"""Read a user's inbox: news of the followed domains, advertisers to review, and failing checks.

Start reading at `news`.

Only the position (serial number) of the last read event is stored per user. Stored inbox items
would need updating whenever a verdict changes, a list is shared or a user is deleted. So every page
view ranks all unread events, apart from the new ads that `news.limit_unread` omits.
"""
