"""Monitoring of an installation: Prometheus metrics and alarm notifications.

Start reading at `metrics`.
"""
