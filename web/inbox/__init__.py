"""The inbox, which is the start page of whoever is signed in, and its count in the menu."""
