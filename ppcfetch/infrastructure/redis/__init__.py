"""Redis or Valkey: connections, names of keys, and Lua scripts ready to be called.

Start at `connections`.

A new Lua script goes into the folder `scripts` of `queue.redis` or `archive.rate_limit`, where it
is loaded with `prelude.lua`. Describe `KEYS`, `ARGV` and the result at its top, and
define keys in `keys`. Add its method to the port and to the fake in tests/support/fakes, and test
both with the `rig` fixture. If it guards the lease protocol, add a mutant to
tests/simulation/mutants.py and run `make proof`.
"""
