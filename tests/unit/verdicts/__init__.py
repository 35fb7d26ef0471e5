"""Whose account an advertiser is."""
