-- Count a call over the best free egress and return {0, its index, is_healthy, process count}, or
-- return {ms to wait, 0, 0, process count}. is_healthy is 1 if no egress has a cooldown, a failure
-- or a reduced rate, so that a success would change nothing.
-- KEYS counter of all egresses, processes, the egresses
-- ARGV calls per second or 0 for no limit, burst, reserve to leave, 1 if a new bucket is full,
--   trial ms, pool, name of the process, egress to look at first
local rate, burst, reserve = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
local trial_ms, first = tonumber(ARGV[5]), tonumber(ARGV[8])
local SEEN_EVERY, SEEN_FOR = 5, 3600

-- Return how many processes called recently, this one included.
local function count_processes(now)
  local seconds = math.floor(now / 1000)
  local seen = tonumber(redis.call('ZSCORE', KEYS[2], ARGV[7]) or 0)
  if math.abs(seconds - seen) >= SEEN_EVERY then
    redis.call('ZADD', KEYS[2], seconds, ARGV[7])
    redis.call('ZREMRANGEBYSCORE', KEYS[2], '-inf', seconds - SEEN_FOR)
    redis.call('EXPIRE', KEYS[2], SEEN_FOR)
  end
  return redis.call('ZCARD', KEYS[2])
end

local count = #KEYS - 2
local shortest_wait, chosen, chosen_key, chosen_index, chosen_priority
local is_healthy = tonumber(redis.call('HGET', KEYS[1], 'failures') or 0) == 0
for step = 0, count - 1 do
  local n = (first + step) % count
  local key = KEYS[n + 3]
  local state, now = load(key)
  local wait = breaker_wait(state, now, trial_ms)
  if rate > 0 and wait == 0 then
    local is_new = state.at == 0
    if is_new and ARGV[4] == '1' then state.tokens = burst end
    fill(state, now, rate, burst)
    wait = token_wait(state, rate, reserve)
    -- An unused bucket has to start filling as well, or it always stays behind the others.
    if is_new then store(key, state) end
    if wait > 0 then redis.call('HSET', key, 'waited_' .. ARGV[6], math.floor(now)) end
  end
  if state.rest > 0 or state.failures > 0 or state.factor < 1 then is_healthy = false end
  -- An egress whose cooldown is over comes first, because a trial must show whether it works again.
  local priority = state.rest > 0 and math.huge or state.tokens
  if wait == 0 and (not chosen or priority > chosen_priority) then
    chosen, chosen_key, chosen_index, chosen_priority = state, key, n, priority
  end
  shortest_wait = math.min(shortest_wait or wait, wait)
end

if not chosen then return {math.ceil(shortest_wait), 0, 0, count_processes(now_ms())} end
if rate > 0 then chosen.tokens = math.max(chosen.tokens - 1, 0) end
if chosen.rest > 0 then chosen.trial = now_ms() end
if rate > 0 or chosen.rest > 0 then store(chosen_key, chosen) end
return {0, chosen_index, is_healthy and 1 or 0, count_processes(now_ms())}
