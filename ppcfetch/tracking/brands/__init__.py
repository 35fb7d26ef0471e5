"""Brand alerts: who else uses a name, in ads or as their own. Start at `alerts`."""
