"""Notifications and evidence."""
