"""Asking the archive by name: requests, the job, and the kept answers. Start at `request`."""
