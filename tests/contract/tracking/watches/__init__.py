"""Watches and their schedule."""
