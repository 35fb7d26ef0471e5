"""The composition root: builds the services of the site, workers and commands from the settings.

Only this package depends on every subject. Each kind of process gets a dataclass of the services
that it may use; for example, the site gets no client for the ad archive. Start reading at `worker`.
"""
