"""The search page: `views` searches stored data, and `name_search` Google's ad archive."""
