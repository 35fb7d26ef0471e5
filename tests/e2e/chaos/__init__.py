"""Random faults on real servers and processes, then calm, then a comparison with the archive.

Afterwards all ads, events and counters must be right, pages must be consecutive, and no message or
open transaction may remain. Only jobs that crash workers may have used up their starts. In `make
soak`, recovery may take six leases and a pool's standstill three, and a late schedule is run again
alone.
"""
