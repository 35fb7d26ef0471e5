"""Languages, amounts and search words."""
