-- Apply what PostgreSQL knows about blocks. A rest is never shortened.
-- KEYS the egress   ARGV rest ms, part of the full rate, reason as text
local state, now = load(KEYS[1])
local rest = tonumber(ARGV[1])
if rest > remaining(state, now) then state.opened, state.rest, state.trial = now, rest, 0 end
state.factor = tonumber(ARGV[2])
store(KEYS[1], state)
if rest > 0 or state.factor < 1 then
  redis.call('HSET', KEYS[1], 'why', ARGV[3])
elseif state.rest == 0 then
  redis.call('HDEL', KEYS[1], 'why')
end
return 1
