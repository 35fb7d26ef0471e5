-- Count a call that was made without a permit. The bucket may go into debt.
-- KEYS the egress   ARGV calls per second, burst, share kept for bulk
local state, now = load(KEYS[1])
fill(state, now, tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3]))
state.tokens = state.tokens - 1
store(KEYS[1], state)
return 1
