"""Guarding a brand: alerts, the case against a suspect, and evidence. Start at `alerts`."""
