"""Notifications and reports."""
