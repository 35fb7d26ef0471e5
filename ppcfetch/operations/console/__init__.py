"""What only the operators' pages show: the overview, recent activity, workers and egresses.

Start at `overview`.
"""
