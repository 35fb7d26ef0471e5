-- Count a call over the first free egress and return {0, its number, clean, processes}, or return
-- {ms to wait, 0, 0, processes}. Clean is 1 if no egress has anything that a success would change.
-- KEYS counter of all egresses, processes, the egresses
-- ARGV calls per second or 0 for no limit, burst, reserve to leave, 1 if a new bucket is full,
--   trial ms, pool, name of the process, egress to look at first
local rate, burst, reserve = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
local trial_ms, first = tonumber(ARGV[5]), tonumber(ARGV[8])
local SEEN_EVERY, SEEN_FOR = 5, 3600

-- Return how many processes called recently, this one included.
local function askers(now)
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
local shortest, chosen, chosen_key, number, rank
local is_clean = tonumber(redis.call('HGET', KEYS[1], 'failures') or 0) == 0
for step = 0, count - 1 do
  local n = (first + step) % count
  local key = KEYS[n + 3]
  local state, now = load(key)
  local wait = shut(state, now, trial_ms)
  if rate > 0 and wait == 0 then
    local is_new = state.at == 0
    if is_new and ARGV[4] == '1' then state.tokens = burst end
    fill(state, now, rate, burst)
    wait = lacking(state, rate, reserve)
    -- One that was never used has to fill as well, or it always stays behind the others.
    if is_new then store(key, state) end
    if wait > 0 then redis.call('HSET', key, 'waited_' .. ARGV[6], math.floor(now)) end
  end
  if state.rest > 0 or state.failures > 0 or state.factor < 1 then is_clean = false end
  -- One that has rested comes first: somebody has to find out whether it works again.
  local own = state.rest > 0 and math.huge or state.tokens
  if wait == 0 and (not chosen or own > rank) then
    chosen, chosen_key, number, rank = state, key, n, own
  end
  shortest = math.min(shortest or wait, wait)
end

if not chosen then return {math.ceil(shortest), 0, 0, askers(now_ms())} end
if rate > 0 then chosen.tokens = math.max(chosen.tokens - 1, 0) end
if chosen.rest > 0 then chosen.trial = now_ms() end
if rate > 0 or chosen.rest > 0 then store(chosen_key, chosen) end
return {0, number, is_clean and 1 or 0, askers(now_ms())}
