"""The durable job queue: job rows in PostgreSQL, and Redis streams that announce them.

Start at `job`, then read `lease`. docs/protocol.md describes the whole protocol.

- A *job* is a row of work, such as checking one domain, and a *run* is one execution of it. A
  *step* is one saved unit, such as an archive page; the *checkpoint* says where to resume.
- An *attempt* is a run that reported an error, such as a timeout. A *start* is counted with each
  lease and refunded when the worker requeues the job, so only crashes and hangs add up. Saving a
  step resets both counts.
- A *message* is a stream entry that names a job. A *delivery* is a message held by a *consumer*,
  the name under which a worker reads the stream, such as `bulk.1`.
- A *lease* is a worker's expiring right to run a job. A *suspect* is a job that may have crashed
  its workers; see `postgres.crash_loops`.
- The *sweep* is the workers' periodic maintenance round.
"""
