-- Apply what PostgreSQL knows about blocks. A cooldown is never shortened.
-- KEYS the egress   ARGV cooldown ms, fraction of the full rate, reason as text
local state, now = load(KEYS[1])
local cooldown = tonumber(ARGV[1])
if cooldown > cooldown_left(state, now) then state.opened, state.rest, state.trial = now, cooldown, 0 end
state.factor = tonumber(ARGV[2])
store(KEYS[1], state)
if cooldown > 0 or state.factor < 1 then
  redis.call('HSET', KEYS[1], 'why', ARGV[3])
elseif state.rest == 0 then
  redis.call('HDEL', KEYS[1], 'why')
end
return 1
