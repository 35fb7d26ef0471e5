-- Count a call that was made without a permit. The bucket may go into debt.
-- KEYS the egress   ARGV calls per second, burst
local state, now = load(KEYS[1])
fill(state, now, tonumber(ARGV[1]), tonumber(ARGV[2]))
state.tokens = state.tokens - 1
store(KEYS[1], state)
return 1
