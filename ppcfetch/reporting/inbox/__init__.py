"""A person's inbox: what to decide, what is new and what is not working, for all they follow.

Start at `news`.

Only one position is stored for each person, because stored items would have to follow every
verdict, shared list and deleted account. So all unread events are ranked at each view, apart
from the new ads that `news.bound_unread` leaves out.
"""
