-- Record a failed call. Return {ms until any egress is free, ms of this egress's cooldown}, or
-- {-1, 0} if this egress can still be used.
-- KEYS counter of all egresses, the egress, the others
-- ARGV refused, proxy or unanswered; ms that the archive asked for; first and longest cooldown ms;
--   failures in a row that open the breaker; smallest fraction of the rate; trial ms; reason as text
local state, now = load(KEYS[2])
local is_refused, is_proxy, requested = ARGV[1] == 'refused', ARGV[1] == 'proxy', tonumber(ARGV[2])
local cooldown = cooldown_left(state, now)
local is_trial = state.rest > 0
local total_failures = 0
if is_refused then
  state.failures = 0
  redis.call('DEL', KEYS[1])
elseif not is_proxy then
  state.failures = state.failures + 1
  -- An unavailable archive must be noticed before a job has tried every egress.
  total_failures = redis.call('HINCRBY', KEYS[1], 'failures', 1)
  redis.call('PEXPIRE', KEYS[1], A_DAY_MS)
end

if cooldown > 0 then
  -- Calls that were in flight when the breaker opened belong to the same event. They extend the
  -- cooldown only if the archive asks for a longer one.
  if requested > cooldown then state.opened, state.rest = now, requested end
elseif is_refused or is_proxy or is_trial or requested > 0
  or math.max(state.failures, total_failures) >= tonumber(ARGV[5]) then
  local backoff = math.min(tonumber(ARGV[3]) * 2 ^ math.min(state.opens, 30), tonumber(ARGV[4]))
  state.opened, state.rest, state.trial = now, math.max(backoff, requested), 0
  state.opens = state.opens + 1
  if is_refused then state.factor = math.max(state.factor / 2, tonumber(ARGV[6])) end
end
store(KEYS[2], state)
cooldown = cooldown_left(state, now)
if cooldown == 0 then return {-1, 0} end

redis.call('HSET', KEYS[2], 'why', ARGV[8])
local shortest_wait = cooldown
for n = 3, #KEYS do
  shortest_wait = math.min(shortest_wait, breaker_wait(load(KEYS[n]), now, tonumber(ARGV[7])))
end
return {math.ceil(shortest_wait), math.ceil(cooldown)}
