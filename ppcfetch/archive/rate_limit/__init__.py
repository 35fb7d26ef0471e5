"""How often each egress may ask the archive: shared by all workers, or alone without Redis.

Start at `shared`.
"""
