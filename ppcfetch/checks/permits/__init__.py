"""Share the rate limit for Google's ad archive fairly among jobs.

A permit allows one call to the archive, such as the request for page 3. Jobs wait for permits in a
queue (`permit_queue`), ordered by `rule`. The `gate` grants the permits, and at a provider divides
the `room` that its `hourly_limit` and plan leave. `forecast` estimates waiting times,
unless a `shortage` of room decides them. Start at `rule`.
"""
