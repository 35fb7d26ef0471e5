"""Client reports of a list, and their secret links. Start at `views`."""
