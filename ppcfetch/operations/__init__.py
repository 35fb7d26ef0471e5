"""What operators see and do, for commands, workers and the site. Start at `status`."""
