"""What people and programs hear who watch an installation: metrics, and news of alarms.

Start at `metrics`.
"""
