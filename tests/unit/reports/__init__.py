"""Client reports."""
