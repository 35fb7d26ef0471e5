"""Share the rate limit for Google's ad archive fairly among jobs, and count billed requests.

A permit allows one call to the archive, such as the request for page 3. Jobs wait for permits in a
queue (`permit_queue`), ordered by `rule`. The `gate` grants the permits, the `meter` counts the
requests that a provider bills, and `forecast` estimates waiting times. Start at `rule`.
"""
