"""Pages for brand protection: alerts, a suspect's ads, and evidence files. Start at `alerts`."""
