-- Return for each egress {ms of cooldown left, 1 if one call may try it, millionths of the full
-- rate, reason}. Change nothing except times in the future.
-- KEYS the egresses
local result = {}
for n, key in ipairs(KEYS) do
  local state, now = load(key)
  local cooldown = cooldown_left(state, now)
  local is_trial = cooldown == 0 and state.rest > 0
  local why = redis.call('HGET', key, 'why') or ''
  result[n] = {math.ceil(cooldown), is_trial and 1 or 0, math.floor(state.factor * 1000000 + 0.5), why}
end
return result
