"""What each kind of process is made of; the only folder that knows every subject.

Start at `worker`.

The fields of a bundle show what a process may touch: the site never gets an archive client.
"""
