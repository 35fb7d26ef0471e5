"""A person's inbox: what to decide, what is new and what is not working, for all they follow."""
